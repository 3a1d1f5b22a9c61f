#include "tests/chaos/campaign/network.h"

#include <array>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>
#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "coordinator/base/check.h"

namespace synod::testing {
namespace {

using asio::ip::tcp;
using Clock = std::chrono::steady_clock;

constexpr int kServersMax = 10;
constexpr int64_t kBlocked = -1;
constexpr auto kLook = std::chrono::milliseconds(2);  // how often a blocked way is looked at
// A connection that meets a blocked way is given up after this time, as if its first packet was lost for good.
constexpr auto kConnectPatience = std::chrono::seconds(1);

// One direction between two servers: microseconds of delay, or kBlocked.
using Way = std::atomic<int64_t>;
using SocketPtr = std::shared_ptr<tcp::socket>;

// Carries the bytes of one direction of one connection, until either end closes.
class Pump : public std::enable_shared_from_this<Pump> {
 public:
  Pump(SocketPtr source, SocketPtr sink, const Way* way)
      : source_(std::move(source)), sink_(std::move(sink)), way_(way), timer_(source_->get_executor()) {}

  void Read() {
    source_->async_read_some(asio::buffer(buffer_), [self = shared_from_this()](asio::error_code error, size_t bytes) {
      if (error) return self->Close();
      self->bytes_ = bytes;
      self->came_ = Clock::now();
      self->Carry();
    });
  }

 private:
  void Carry() {
    const int64_t delay = *way_;
    const auto due = came_ + std::chrono::microseconds(delay);
    if (delay == kBlocked || Clock::now() < due) {
      timer_.expires_at(delay == kBlocked ? Clock::now() + kLook : due);
      return timer_.async_wait([self = shared_from_this()](asio::error_code) { self->Carry(); });
    }
    asio::async_write(*sink_, asio::buffer(buffer_.data(), bytes_),
                      [self = shared_from_this()](asio::error_code error, size_t) {
                        if (error) return self->Close();
                        self->Read();
                      });
  }
  void Close() {
    asio::error_code ignored;
    source_->close(ignored);
    sink_->close(ignored);
  }

  const SocketPtr source_, sink_;
  const Way* const way_;
  asio::steady_timer timer_;
  std::array<char, 64 * 1024> buffer_;
  size_t bytes_ = 0;
  Clock::time_point came_;
};

// Where one server connects to reach another.
class Gate {
 public:
  Gate(asio::io_context* context, int port, const Way* there, const Way* back)
      : acceptor_(*context, tcp::endpoint(asio::ip::address_v4::loopback(), 0)),
        target_(asio::ip::address_v4::loopback(), static_cast<uint16_t>(port)),
        there_(there),
        back_(back) {
    Accept();
  }
  int port() const { return acceptor_.local_endpoint().port(); }

 private:
  void Accept() {
    acceptor_.async_accept([this](asio::error_code error, tcp::socket socket) {
      if (error) return;
      Connect(std::make_shared<tcp::socket>(std::move(socket)), Clock::now() + kConnectPatience);
      Accept();
    });
  }
  void Connect(const SocketPtr& caller, Clock::time_point deadline) {
    if (*there_ == kBlocked || *back_ == kBlocked) {
      if (Clock::now() > deadline) return;
      const auto timer = std::make_shared<asio::steady_timer>(acceptor_.get_executor(), kLook);
      return timer->async_wait([this, timer, caller, deadline](asio::error_code) { Connect(caller, deadline); });
    }
    const auto callee = std::make_shared<tcp::socket>(acceptor_.get_executor());
    callee->async_connect(target_, [this, caller, callee](asio::error_code error) {
      if (error) return;
      for (const SocketPtr& socket : {caller, callee}) socket->set_option(tcp::no_delay(true), error);
      std::make_shared<Pump>(caller, callee, there_)->Read();
      std::make_shared<Pump>(callee, caller, back_)->Read();
    });
  }

  tcp::acceptor acceptor_;
  const tcp::endpoint target_;
  const Way* const there_;
  const Way* const back_;
};

}  // namespace

struct Network::Impl {
  Way& way(int from, int to) {
    SYNOD_CHECK(from >= 1 && from <= kServersMax && to >= 1 && to <= kServersMax);
    return ways[static_cast<size_t>(from)][static_cast<size_t>(to)];
  }

  std::array<std::array<Way, kServersMax + 1>, kServersMax + 1> ways{};
  asio::io_context context;
  asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
  std::vector<std::unique_ptr<Gate>> gates;
  std::thread thread;
};

Network::Network() : impl_(std::make_unique<Impl>()) {
  impl_->thread = std::thread([this] { impl_->context.run(); });
}

Network::~Network() {
  impl_->context.stop();
  impl_->thread.join();
}

int Network::Route(int from, int to, int port) {
  // Made here, before anybody knows its port: the loop meets it when the first connection comes.
  impl_->gates.push_back(std::make_unique<Gate>(&impl_->context, port, &impl_->way(from, to), &impl_->way(to, from)));
  return impl_->gates.back()->port();
}

void Network::Block(int from, int to) { impl_->way(from, to) = kBlocked; }

void Network::Delay(int from, int to, absl::Duration delay) { impl_->way(from, to) = absl::ToInt64Microseconds(delay); }

void Network::Heal() {
  for (auto& ways : impl_->ways) {
    for (Way& way : ways) way = 0;
  }
}

}  // namespace synod::testing
