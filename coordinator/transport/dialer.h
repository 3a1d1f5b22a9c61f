// Connects to "host:port".
#pragma once

#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/process/name_resolver.h"

namespace synod::transport {

// "host:port" or "[ipv6]:port". InvalidArgument if it is neither.
absl::StatusOr<std::pair<std::string, uint16_t>> SplitAddress(const std::string& address);

// Resolves the host and connects, trying each address that it has; each of the two steps may take `timeout`. `done`
// runs on the loop, at most once, never inside the call: NotFound if the name does not resolve, Unavailable or
// DeadlineExceeded if there is no connection, InvalidArgument for a malformed address.
void Dial(asio::io_context* context, process::NameResolver* resolver, const std::string& address,
          absl::Duration timeout, absl::AnyInvocable<void(absl::StatusOr<asio::ip::tcp::socket>)> done);

// An acceptor that listens at `endpoint`, which may have port 0. Unavailable if it is taken or not ours; the message
// calls it `address`.
absl::StatusOr<asio::ip::tcp::acceptor> Listen(asio::io_context* context, const asio::ip::tcp::endpoint& endpoint,
                                               const std::string& address);

}  // namespace synod::transport
