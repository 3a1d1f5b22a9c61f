// A listening TCP socket and its accept loop.
#pragma once

#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::net {

// Owns a connected, non-blocking socket that is not registered with a loop. Destroying it refuses the connection.
class AcceptedSocket {
 public:
  AcceptedSocket(int descriptor, asio::ip::tcp::endpoint peer) : descriptor_(descriptor), peer_(std::move(peer)) {}
  AcceptedSocket(AcceptedSocket&& other) noexcept : descriptor_(other.Release()), peer_(std::move(other.peer_)) {}
  AcceptedSocket& operator=(AcceptedSocket&&) = delete;
  ~AcceptedSocket();

  int descriptor() const { return descriptor_; }
  asio::ip::tcp protocol() const { return peer_.protocol(); }
  // An IPv4 peer has an IPv4 address, also on a dual-stack listener.
  asio::ip::tcp::endpoint peer() const;
  // The caller owns the descriptor from here on.
  int Release() { return std::exchange(descriptor_, -1); }

 private:
  int descriptor_;
  asio::ip::tcp::endpoint peer_;
};

struct ListenOptions {
  std::string name;   // of the listener, for the log: "clientPort"
  std::string host;   // a name or an IP address; "::" includes IPv4
  uint16_t port = 0;  // 0: any free port
  int backlog = 0;    // 0 or less: the system's maximum
};

// The addresses of `host`, at least one. Blocks, so it is for start-up only. Unavailable: the name does not resolve.
absl::StatusOr<std::vector<asio::ip::address>> ResolveListenHost(process::Loop* loop, const std::string& host);

// Accepts a bounded batch of connections in each loop iteration. When the process runs out of descriptors or memory,
// new clients wait in the backlog and the acceptor retries; established connections are not affected.
//
// Loop thread only, but it may be created and destroyed while the loop is not running.
class Acceptor {
 public:
  // May close the acceptor, but must not destroy it.
  using Handler = std::function<void(AcceptedSocket)>;

  // Listens on the first address of options.host (see ResolveListenHost). Unavailable: the name does not resolve, or
  // the address is in use or does not belong to this machine.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Listen(process::Loop* loop, const ListenOptions& options,
                                                          Handler handler);
  // The same for one address that the caller has resolved options.host to. Does not block.
  static absl::StatusOr<std::unique_ptr<Acceptor>> ListenOn(process::Loop* loop, const asio::ip::address& address,
                                                            const ListenOptions& options, Handler handler);

  // The port that was bound, also after Close.
  uint16_t port() const { return port_; }
  // The handler is not called afterwards. Idempotent.
  void Close();

 private:
  Acceptor(process::Loop* loop, std::string name, Handler handler);

  asio::error_code Bind(const asio::ip::tcp::endpoint& endpoint, int backlog);
  void WaitForConnections();
  void AcceptBatch();
  void RetryLater(int error);

  process::Loop* const loop_;
  const std::string name_;
  const Handler handler_;
  asio::ip::tcp::acceptor socket_;
  uint16_t port_ = 0;
  bool failing_ = false;  // accept has failed since the backlog was last empty
  TaskScope scope_;
};

}  // namespace synod::net
