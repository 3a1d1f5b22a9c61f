// Connects TLS clients to gRPC (A5). TLS ends in our own stream, and gRPC gets one end of a socket pair that nobody
// else can reach. docs/internals/decisions/0023 says why gRPC's own TLS is not used.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/runtime/net/tls_handshaker.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/server/frontdoor/grpc/grpc_server.h"

namespace synod::server {

// Loop only, but the destructor may run while the loop does not. An idle connection holds no buffer.
class GrpcRelays {
 public:
  // What a connection needs besides its TCP socket.
  static constexpr size_t kExtraDescriptors = 2;

  // `loop` and `grpc` outlive this object.
  GrpcRelays(process::Loop* loop, frontdoor::GrpcServer* grpc) : loop_(loop), grpc_(grpc) {}
  // Closes all connections.
  ~GrpcRelays();
  GrpcRelays(const GrpcRelays&) = delete;

  // Serves the client until either side closes. After an error the client is closed.
  absl::Status Add(net::SecuredStream client);
  size_t size() const { return relays_.size(); }

 private:
  class Relay;

  process::Loop* const loop_;
  frontdoor::GrpcServer* const grpc_;
  std::vector<char> buffer_ = std::vector<char>(64 << 10);
  std::map<std::string, std::shared_ptr<Relay>> relays_;  // by the name of our end of the socket pair
};

}  // namespace synod::server
