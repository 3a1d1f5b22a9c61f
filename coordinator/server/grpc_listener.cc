#include "coordinator/server/grpc_listener.h"

#include <sys/socket.h>

#include <asio/ip/v6_only.hpp>
#include <cerrno>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/server/ports.h"

namespace synod::server {
namespace {

constexpr int kGrpcAcceptsPerTurn = 64;
constexpr absl::Duration kGrpcAcceptRetry = absl::Milliseconds(100);

}  // namespace

absl::StatusOr<std::unique_ptr<GrpcListener>> GrpcListener::Start(const std::string& host, uint16_t port,
                                                                  process::Loop* loop, std::function<void(int)> take) {
  using asio::ip::tcp;
  auto listener = std::make_unique<GrpcListener>(loop, std::move(take));
  listener->port_ = port;
  asio::error_code error;
  tcp::resolver resolver(loop->context());
  for (const auto& result : resolver.resolve(host, "0", tcp::resolver::passive, error)) {
    const asio::ip::address address = result.endpoint().address();
    if (!address.is_unspecified()) {
      error = listener->Listen(address);
    } else if (listener->Listen(asio::ip::address_v6::any())) {
      error = listener->Listen(asio::ip::address_v4::any());
    }
  }
  if (listener->acceptors_.empty()) {
    return absl::UnavailableError(absl::StrCat("gRPC: cannot listen on ", HostPort(host, port), ": ", error.message()));
  }
  return listener;
}

asio::error_code GrpcListener::Listen(const asio::ip::address& address) {
  using asio::ip::tcp;
  const tcp::endpoint endpoint(address, port_);
  tcp::acceptor acceptor(loop_->context());
  asio::error_code error;
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error && address.is_v6()) acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(tcp::acceptor::max_listen_connections, error);
  if (!error) acceptor.non_blocking(true, error);
  if (!error) port_ = acceptor.local_endpoint(error).port();
  if (!error) WaitForConnections(&acceptors_.emplace_back(std::move(acceptor)));
  return error;
}

void GrpcListener::WaitForConnections(asio::ip::tcp::acceptor* acceptor) {
  acceptor->async_wait(asio::ip::tcp::acceptor::wait_read,
                       [this, acceptor, alive = std::weak_ptr<bool>(alive_)](const asio::error_code&) {
                         if (!alive.expired()) Accept(acceptor);
                       });
}

void GrpcListener::Accept(asio::ip::tcp::acceptor* acceptor) {
  for (int i = 0; i < kGrpcAcceptsPerTurn; ++i) {
    const int socket = accept4(acceptor->native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    const int error = errno;
    if (socket >= 0) {
      take_(socket);
    } else if (error == EAGAIN) {
      failing_ = false;
      break;
    } else if (error != EINTR && error != ECONNABORTED) {
      // Out of descriptors or memory. New clients wait in the backlog.
      if (!std::exchange(failing_, true)) {
        SLOG_WARN("gRPC: cannot accept connections: {}; retrying", std::generic_category().message(error));
      }
      loop_->PostAfter(kGrpcAcceptRetry, [this, acceptor, alive = std::weak_ptr<bool>(alive_)] {
        if (!alive.expired()) Accept(acceptor);
      });
      return;
    }
  }
  WaitForConnections(acceptor);
}

void GrpcListener::Stop() {
  alive_.reset();
  acceptors_.clear();
}

}  // namespace synod::server
