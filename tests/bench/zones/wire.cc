// wire DESCRIPTOR...: carries IPv4 packets between tun devices, with a delay. Host N is the Nth device, and has an
// address that ends in N. Each line of the input is "FROM TO MICROSECONDS", the delay in one direction; a negative one
// drops all packets. It ends with its input.
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <deque>
#include <iostream>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

constexpr ssize_t kHeaderSize = 20;
constexpr size_t kLastByteOfDestination = 19;

struct Packet {
  Clock::time_point due;
  std::string bytes;
};

struct Link {
  std::chrono::microseconds delay{0};
  std::deque<Packet> packets;
};

class Wire {
 public:
  explicit Wire(const std::vector<std::string>& devices) {
    for (const std::string& device : devices) inputs_.push_back({std::stoi(device), POLLIN, 0});
  }

  void Run() {
    while (true) {
      const auto wait = std::max(Deliver() - Clock::now(), Clock::duration::zero());
      const timespec timeout{0, std::chrono::nanoseconds(wait).count()};
      if (ppoll(inputs_.data(), inputs_.size(), &timeout, nullptr) <= 0) continue;
      if (inputs_[0].revents != 0 && !ReadCommand()) return;
      for (size_t host = 1; host < inputs_.size(); ++host) {
        if (inputs_[host].revents != 0) Receive(host);
      }
    }
  }

 private:
  // Returns when to call it again.
  Clock::time_point Deliver() {
    Clock::time_point next = Clock::now() + std::chrono::milliseconds(500);
    for (auto& [ends, link] : links_) {
      for (; !link.packets.empty() && link.packets.front().due <= Clock::now(); link.packets.pop_front()) {
        const std::string& bytes = link.packets.front().bytes;
        if (write(inputs_[ends.second].fd, bytes.data(), bytes.size()) < 0) std::perror("wire: a packet is lost");
      }
      if (!link.packets.empty()) next = std::min(next, link.packets.front().due);
    }
    return next;
  }

  bool ReadCommand() {
    size_t from = 0;
    size_t to = 0;
    int microseconds = 0;
    if (!(std::cin >> from >> to >> microseconds).ignore()) return false;
    links_[{from, to}].delay = std::chrono::microseconds(microseconds);
    return true;
  }

  void Receive(size_t from) {
    const ssize_t size = read(inputs_[from].fd, buffer_.data(), buffer_.size());
    const size_t to = static_cast<unsigned char>(buffer_[kLastByteOfDestination]);
    if (size < kHeaderSize || buffer_[0] >> 4 != 4 || to == 0 || to >= inputs_.size()) return;
    Link& link = links_[{from, to}];
    if (link.delay.count() < 0) return;
    link.packets.push_back({Clock::now() + link.delay, std::string(buffer_.data(), static_cast<size_t>(size))});
  }

  std::vector<pollfd> inputs_ = {{STDIN_FILENO, POLLIN, 0}};  // then the hosts
  std::map<std::pair<size_t, size_t>, Link> links_;
  std::array<char, 1 << 16> buffer_{};
};

}  // namespace

int main(int argc, char** argv) {
  std::setvbuf(stdin, nullptr, _IONBF, 0);  // ppoll would miss a command in a buffer
  prctl(PR_SET_TIMERSLACK, 1);
  Wire({argv + 1, argv + argc}).Run();
}
