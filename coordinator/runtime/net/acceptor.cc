#include "coordinator/runtime/net/acceptor.h"

#include <sys/socket.h>
#include <unistd.h>

#include <asio/ip/v6_only.hpp>
#include <cerrno>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::net {
namespace {

using asio::ip::tcp;

constexpr int kAcceptsPerIteration = 64;
constexpr absl::Duration kAcceptRetryDelay = absl::Milliseconds(100);

}  // namespace

AcceptedSocket::~AcceptedSocket() {
  if (descriptor_ >= 0) close(descriptor_);
}

tcp::endpoint AcceptedSocket::peer() const {
  const asio::ip::address address = peer_.address();
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return peer_;
  return {asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()), peer_.port()};
}

absl::StatusOr<std::vector<asio::ip::address>> ResolveListenHost(process::Loop* loop, const std::string& host) {
  asio::error_code error;
  std::vector<asio::ip::address> addresses = {asio::ip::make_address(host, error)};
  if (!error) return addresses;
  addresses.clear();
  tcp::resolver resolver(loop->context());
  for (const auto& result : resolver.resolve(host, "", tcp::resolver::passive, error)) {
    addresses.push_back(result.endpoint().address());
  }
  if (addresses.empty()) return absl::UnavailableError(absl::StrCat("cannot resolve ", host, ": ", error.message()));
  return addresses;
}

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Listen(process::Loop* loop, const ListenOptions& options,
                                                           Handler handler) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<asio::ip::address> addresses, ResolveListenHost(loop, options.host));
  return ListenOn(loop, addresses.front(), options, std::move(handler));
}

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::ListenOn(process::Loop* loop, const asio::ip::address& address,
                                                             const ListenOptions& options, Handler handler) {
  std::unique_ptr<Acceptor> acceptor(new Acceptor(loop, options.name, std::move(handler)));
  if (const asio::error_code error = acceptor->Bind({address, options.port}, options.backlog)) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", HostPort(options.host, options.port), ": ", error.message()));
  }
  acceptor->WaitForConnections();
  return acceptor;
}

Acceptor::Acceptor(process::Loop* loop, std::string name, Handler handler)
    : loop_(loop), name_(std::move(name)), handler_(std::move(handler)), socket_(loop->context()) {}

asio::error_code Acceptor::Bind(const tcp::endpoint& endpoint, int backlog) {
  asio::error_code error;
  socket_.open(endpoint.protocol(), error);
  if (!error) socket_.set_option(tcp::acceptor::reuse_address(true), error);
  // "::" includes IPv4, as it does for ZooKeeper and Kafka.
  if (!error && endpoint.address().is_v6()) socket_.set_option(asio::ip::v6_only(false), error);
  if (!error) socket_.bind(endpoint, error);
  if (!error) socket_.listen(backlog > 0 ? backlog : int{tcp::acceptor::max_listen_connections}, error);
  if (!error) socket_.non_blocking(true, error);
  if (!error) port_ = socket_.local_endpoint(error).port();
  return error;
}

void Acceptor::WaitForConnections() {
  socket_.async_wait(tcp::acceptor::wait_read, scope_.Bind([this](const asio::error_code&) { AcceptBatch(); }));
}

void Acceptor::AcceptBatch() {
  for (int i = 0; i < kAcceptsPerIteration; ++i) {
    tcp::endpoint peer;
    auto size = static_cast<socklen_t>(peer.capacity());
    const int descriptor = accept4(socket_.native_handle(), peer.data(), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    const int error = errno;
    if (descriptor >= 0) {
      handler_(AcceptedSocket(descriptor, peer));
      if (!socket_.is_open()) return;
    } else if (error == EAGAIN) {
      if (std::exchange(failing_, false)) SLOG_INFO_LIMITED("{}: accepting connections again", name_);
      break;
    } else if (error != EINTR && error != ECONNABORTED && error != EPROTO) {
      return RetryLater(error);
    }
  }
  WaitForConnections();
}

void Acceptor::RetryLater(int error) {
  if (!std::exchange(failing_, true)) {
    SLOG_WARN_LIMITED("{}: cannot accept connections: {}; retrying{}", name_, std::generic_category().message(error),
                      error == EMFILE ? ". Raise the limit on open files (ulimit -n)" : "");
  }
  loop_->PostAfter(kAcceptRetryDelay, scope_.Bind([this] { AcceptBatch(); }));
}

void Acceptor::Close() {
  scope_.Cancel();
  asio::error_code ignored;
  socket_.close(ignored);
}

}  // namespace synod::net
