// The resources of one server that all of its clients share (L14).
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "coordinator/server/service/service.h"
#include "coordinator/server/service/shared_resource.h"

namespace synod::service {

struct ServerResources {
  ServerResources(const ServiceConfig& config, const Clock* clock)
      : watch_bytes(clock, "watch_bytes", config.watch_bytes_max),
        watch_streams(clock, "watch_streams", config.max_watch_streams),
        connections(clock, "connections", config.max_connections),
        detached_sessions(clock, "detached_sessions", std::max<uint64_t>(2 * uint64_t{config.max_connections}, 10'000)),
        unary_calls(clock, "unary_calls", config.max_unary_calls),
        request_bytes(clock, "request_bytes", config.total_bytes_max) {}

  std::array<const SharedResource*, 6> All() const {
    return {&watch_bytes, &watch_streams, &connections, &detached_sessions, &unary_calls, &request_bytes};
  }

  SharedResource watch_bytes;  // of sessions and Watch streams
  SharedResource watch_streams;
  SharedResource connections;
  SharedResource detached_sessions;  // see DetachedSessions
  SharedResource unary_calls;        // unanswered
  SharedResource request_bytes;      // unanswered, of sessions and unary calls
};

// What one connection holds of them.
struct ConnectionShares {
  ConnectionShares(ServerResources& resources, std::string_view address)
      : connection(resources.connections, address),
        watch_bytes(resources.watch_bytes, address),
        request_bytes(resources.request_bytes, address) {}

  SharedResource::Share connection;
  SharedResource::Share watch_bytes;
  SharedResource::Share request_bytes;
};

}  // namespace synod::service
