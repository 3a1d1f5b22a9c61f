// ZooKeeper's client protocol on clientPort: accepts connections, and runs their sessions on the loop. Those that
// speak gRPC are passed on, so that one port serves both protocols. secureClientPort does the same over TLS (A5).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/tls_handshaker.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/server/frontdoor/commands/connection_facts.h"
#include "coordinator/server/frontdoor/zookeeper/client_session.h"
#include "coordinator/server/service/service.h"

namespace synod::frontdoor::zookeeper {

// Answers a four-letter word that came from a client with these identities.
using WordHandler = std::function<std::string(std::string_view word, const access::IdentitySet& caller)>;

struct ClientTlsConfig {
  std::shared_ptr<tls::Context> context;  // null: no TLS
  std::string address;                    // secureClientPortAddress
  std::optional<uint16_t> port;           // secureClientPort; 0: any free one
  bool port_unification = false;          // the plaintext port accepts TLS too
  net::HandshakeLimits limits;
  // Gets the clients that have negotiated HTTP/2. `socket` is the descriptor of the stream, which owns it.
  std::function<void(net::SecuredStream client, int socket)> take_http2;
};

struct DoorConfig {
  std::string address = "127.0.0.1";          // clientPortAddress: a name or a number; "0.0.0.0" or "::" for all
  std::optional<uint16_t> port = 2181;        // 0: any free one; nullopt: no plaintext port
  int backlog = -1;                           // clientPortListenBacklog; -1: the system's
  uint32_t connections_per_address_max = 60;  // maxClientCnxns; 0: no limit
  // Of all sockets of this door, with a session or without (those with one: ServiceConfig::max_connections). The door
  // keeps it below what the process may open, so that the server's own files are not refused.
  uint32_t sockets_max = 24'000;
  // Optional: whether a further client socket fits beside this many, where another listener shares the limit.
  std::function<bool(size_t open)> has_room;
  // Throttle of new sessions by tokens (connectionMaxTokens, connectionTokenFillTime, connectionTokenFillCount): each
  // connect request takes one, `token_fill_count` come back every `token_fill_time`, at most `tokens_max` wait. 0: off.
  uint32_t tokens_max = 0;
  uint32_t token_fill_count = 1;
  absl::Duration token_fill_time = absl::Milliseconds(1);
  // zookeeper.sessionlessCnxnTimeout: no connect request by then, and the connection is closed. As much time has a
  // client that does not read the last words of a closed connection.
  absl::Duration sessionless_timeout = absl::Seconds(10);
  // A connection ends if its output is not acknowledged for this long. A delayed session counts as alive while its
  // connection is open (L17), and this notices that its host has vanished.
  absl::Duration unacknowledged_timeout = absl::Seconds(40);
  bool tcp_keep_alive = false;  // clientTcpKeepAlive
  size_t io_threads = 0;        // 0: the loop reads and writes the sockets
  ClientSessionOptions session;
  ClientTlsConfig tls;
};

// `wanted`, or fewer if the limit on open files would otherwise leave too few for the server itself.
size_t SocketsMax(uint32_t wanted);

// Loop only, but for Start, which may run before the loop does. Owned by the server; outlived by the loop and the
// service. Its connections are read one after another into one buffer; a connection that is idle holds none.
class Door : public commands::ConnectionSource {
 public:
  // Unavailable, naming the key: the address is taken or not ours, or its name cannot be resolved. `answer_word` runs
  // one of the four-letter words.
  // `take_http2` gets the connections that turn out to speak HTTP/2, which is gRPC's: the socket, non-blocking and the
  // taker's to close, and the bytes that were read from it. Null: they are closed, as whoever speaks no known protocol.
  static absl::StatusOr<std::unique_ptr<Door>> Start(const DoorConfig& config, process::Loop* loop,
                                                     service::Service* service, const Clock* clock,
                                                     WordHandler answer_word,
                                                     std::function<void(int, std::string_view)> take_http2 = nullptr);
  // 0: there is no such port.
  virtual uint16_t port() const = 0;
  virtual uint16_t secure_port() const = 0;
  // Treats a connection that somebody else has accepted like one of the secure port. Requires a TLS context.
  virtual void AdoptSecure(net::AcceptedSocket socket) = 0;
  // Accepts nobody any more and closes what is open; what was answered is written as far as the kernel takes it at
  // once. To be called after Service::Stop. Idempotent; the destructor does it too.
  virtual void Stop() = 0;
  // Sockets, with a session or without, including those in a TLS handshake.
  virtual size_t open_connections() const = 0;
};

}  // namespace synod::frontdoor::zookeeper
