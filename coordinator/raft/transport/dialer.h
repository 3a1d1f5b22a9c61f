// Connects to "host:port".
#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/runtime/net/tcp_stream.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::transport {

// "host:port" or "[ipv6]:port". InvalidArgument if it is neither.
absl::StatusOr<std::pair<std::string, uint16_t>> SplitAddress(const std::string& address);

// net::ConnectTcp for an address in that form. InvalidArgument for a malformed one.
void Dial(asio::io_context* context, process::NameResolver* resolver, const std::string& address,
          absl::Duration timeout, net::ConnectCallback done);

}  // namespace synod::transport
