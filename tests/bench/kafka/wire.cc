#include "tests/bench/kafka/wire.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/bench/measure.h"

namespace synod::bench {

std::pair<std::string, int> FirstBroker(const std::string& brokers) {
  const std::string address = brokers.substr(0, brokers.find(','));
  const std::vector<std::string> parts = absl::StrSplit(address, ':');
  int port = 0;
  if (parts.size() != 2 || !absl::SimpleAtoi(parts[1], &port)) Fail(absl::StrCat("not host:port: ", address));
  return {parts[0], port};
}

Connection::Connection(const std::string& host, int port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  if (::inet_pton(AF_INET, host.c_str(), &address.sin_addr) != 1) Fail(absl::StrCat(host, " is no IPv4 address"));
  if (::connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    Fail(absl::StrCat("connect to ", host, ":", port, ": ", std::strerror(errno)));
  }
  const int on = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const timeval timeout{.tv_sec = 90, .tv_usec = 0};
  ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
}

Connection::~Connection() { ::close(fd_); }

void Connection::Send(std::string_view frames) {
  while (!frames.empty()) {
    const ssize_t sent = ::send(fd_, frames.data(), frames.size(), MSG_NOSIGNAL);
    if (sent <= 0) Fail(absl::StrCat("send: ", std::strerror(errno)));
    frames.remove_prefix(static_cast<size_t>(sent));
  }
}

void Connection::WaitUntilClosed() const {
  char byte = 0;
  const ssize_t got = ::recv(fd_, &byte, 1, 0);
  if (got > 0 || (got < 0 && errno == EAGAIN)) Fail("the broker's connection is still open; was it the one killed?");
}

std::string_view Connection::Receive(bool wait) {
  for (;;) {
    if (in_.size() - read_ >= 4) {
      const auto length = static_cast<uint32_t>(broker::protocol::FrameSize(std::string_view(in_).substr(read_)));
      if (in_.size() - read_ >= 4 + static_cast<size_t>(length)) {
        const std::string_view reply = std::string_view(in_).substr(read_ + 4, length);
        read_ += 4 + static_cast<size_t>(length);
        return reply;
      }
    }
    in_.erase(0, read_);
    read_ = 0;
    std::array<char, 65536> buffer;
    const ssize_t got = ::recv(fd_, buffer.data(), buffer.size(), wait ? 0 : MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN && !wait) return {};
    if (got <= 0) Fail(got == 0 ? "the broker closed the connection" : absl::StrCat("recv: ", std::strerror(errno)));
    in_.append(buffer.data(), static_cast<size_t>(got));
  }
}

}  // namespace synod::bench
