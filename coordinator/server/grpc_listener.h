// The listener of grpcPort. We accept the connections ourselves, because gRPC neither limits them nor accepts again
// after it has run out of file descriptors.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::server {

// Loop only, but Start and the destructor may run while the loop does not.
class GrpcListener {
 public:
  // Listens on every address of `host`; a wildcard means IPv4 and IPv6. Port 0: any free one. `take` owns each accepted
  // socket, which is non-blocking. Unavailable: no address can be bound.
  static absl::StatusOr<std::unique_ptr<GrpcListener>> Start(const std::string& host, uint16_t port,
                                                             process::Loop* loop, std::function<void(int)> take);

  uint16_t port() const { return port_; }
  // Closes the port.
  void Stop();

 private:
  std::vector<std::unique_ptr<net::Acceptor>> acceptors_;
  uint16_t port_ = 0;
};

}  // namespace synod::server
