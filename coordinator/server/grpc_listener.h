// The listener of grpcPort. We accept the connections ourselves, because gRPC neither limits them nor accepts again
// after it has run out of file descriptors.
#pragma once

#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/process/loop.h"

namespace synod::server {

// Loop only, but Start and the destructor may run while the loop does not.
class GrpcListener {
 public:
  // Listens on every address of `host`; a wildcard means IPv4 and IPv6. Port 0: any free one. `take` owns each accepted
  // socket, which is non-blocking. Unavailable: no address can be bound.
  static absl::StatusOr<std::unique_ptr<GrpcListener>> Start(const std::string& host, uint16_t port,
                                                             process::Loop* loop, std::function<void(int)> take);
  GrpcListener(process::Loop* loop, std::function<void(int)> take) : loop_(loop), take_(std::move(take)) {}

  uint16_t port() const { return port_; }
  // Closes the port.
  void Stop();

 private:
  asio::error_code Listen(const asio::ip::address& address);
  void Accept(asio::ip::tcp::acceptor* acceptor);
  void WaitForConnections(asio::ip::tcp::acceptor* acceptor);

  process::Loop* const loop_;
  const std::function<void(int)> take_;
  std::list<asio::ip::tcp::acceptor> acceptors_;
  uint16_t port_ = 0;
  bool failing_ = false;                                        // accept has failed since the backlog was last empty
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // handlers on the loop hold it weakly
};

}  // namespace synod::server
