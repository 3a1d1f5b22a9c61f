// The admin HTTP server of both programs.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/http/loop_caller.h"
#include "coordinator/runtime/http/message.h"

namespace synod::tls {
class Context;
}  // namespace synod::tls

namespace synod::http {

// Called on the server's threads, several at a time.
using Handler = std::function<Response(const Request&, const LoopCaller&)>;

struct Route {
  std::string path;       // letters and slashes
  Handler get;            // also serves HEAD
  Handler put = nullptr;  // optional
};

// The connection of a request whose body has not been read yet.
class Exchange {
 public:
  virtual ~Exchange() = default;
  // The body, unchanged whatever its Content-Type; empty if there is none. At most once. OutOfRange: it is larger than
  // `max_bytes`. Unimplemented: it is chunked or compressed. InvalidArgument: it is malformed or incomplete.
  virtual absl::StatusOr<std::string> ReadBody(size_t max_bytes) = 0;
  // Keeps `resource` until the response has been sent.
  virtual void Hold(std::shared_ptr<void> resource) = 0;
};

struct Routes {
  std::vector<Route> fixed;
  // Optional; for paths that depend on the configuration. It sees every request first, without the body, and returns
  // nullopt to pass it on.
  std::function<std::optional<Response>(const Request&, const LoopCaller&)> dynamic = nullptr;
  // Optional; like `dynamic` and after it, for handlers that decide by the headers whether to read the body.
  std::function<std::optional<Response>(Request, const LoopCaller&, Exchange&)> gateway = nullptr;
};

struct ServerOptions {
  std::string address = "127.0.0.1";
  uint16_t port = 0;  // 0: any free port
  // How long a client may be silent in the middle of a request. Capped at one second, because it holds a thread.
  absl::Duration idle_timeout = absl::Seconds(1);
  std::shared_ptr<tls::Context> tls = nullptr;  // null: plain HTTP
  bool plaintext_allowed = false;               // with `tls`: the port serves plain HTTP too
  // Each has a thread. At the limit, a new connection replaces the one whose client has kept the server waiting
  // longest.
  size_t max_connections = 32;
};

// Serves one request per connection, on threads of its own. The listening port stays open from Start until Stop.
class Server {
 public:
  // `loop` must outlive the server. Unavailable: the port is in use, or the address is not one of this machine's.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options, Executor* loop, Routes routes);
  // Calls Stop.
  virtual ~Server() = default;

  virtual uint16_t port() const = 0;
  // Ends all streams, and returns when no handler is running. Nothing that a handler has posted starts on the loop
  // afterwards. Idempotent; must not be called on the loop while it runs.
  virtual void Stop() = 0;
};

}  // namespace synod::http
