#include "coordinator/server/grpc_listener.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::server {

absl::StatusOr<std::unique_ptr<GrpcListener>> GrpcListener::Start(const std::string& host, uint16_t port,
                                                                  process::Loop* loop, std::function<void(int)> take) {
  auto listener = std::make_unique<GrpcListener>();
  listener->port_ = port;
  const net::Acceptor::Handler handler = [take = std::move(take)](net::AcceptedSocket socket) {
    take(socket.Release());
  };
  // If any free port will do, all addresses use the one that the first was given.
  auto listen = [&](const asio::ip::address& address) {
    auto acceptor = net::Acceptor::ListenOn(loop, address, {"grpcPort", host, listener->port_}, handler);
    if (!acceptor.ok()) return acceptor.status();
    listener->port_ = (*acceptor)->port();
    listener->acceptors_.push_back(*std::move(acceptor));
    return absl::OkStatus();
  };
  const auto addresses = net::ResolveListenHost(loop, host);
  absl::Status status = addresses.status();
  for (const asio::ip::address& address : addresses.value_or(std::vector<asio::ip::address>())) {
    if (!address.is_unspecified()) {
      status = listen(address);
    } else if (!listen(asio::ip::address_v6::any()).ok()) {
      status = listen(asio::ip::address_v4::any());
    }
  }
  if (listener->acceptors_.empty()) return absl::UnavailableError(absl::StrCat("gRPC: ", status.message()));
  return listener;
}

void GrpcListener::Stop() { acceptors_.clear(); }

}  // namespace synod::server
