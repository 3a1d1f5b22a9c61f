// Plain TCP as a ByteStream, for accepted and for outgoing connections. All streams have TCP_NODELAY set.
#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::net {

struct TcpOptions {
  bool keep_alive = false;  // SO_KEEPALIVE
};

// Returns null if the socket cannot be set up, for example because the peer has already reset the connection.
std::unique_ptr<ByteStream> MakeTcpStream(asio::io_context* context, AcceptedSocket socket, TcpOptions options = {});

// The descriptor of an open stream that MakeTcpStream or ConnectTcp has made, which keeps owning it.
int DescriptorOfTcpStream(ByteStream* stream);

using ConnectCallback = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<ByteStream>>)>;

// Resolves `host` and connects to each of its addresses until one accepts; each of the two steps may take `timeout`.
// `done` runs on the loop, at most once, never inside the call. NotFound: the name does not resolve. Unavailable or
// DeadlineExceeded: there is no connection.
void ConnectTcp(asio::io_context* context, process::NameResolver* resolver, const std::string& host, uint16_t port,
                absl::Duration timeout, ConnectCallback done);

}  // namespace synod::net
