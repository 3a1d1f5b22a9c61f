#include "coordinator/http/server.h"

#include <fcntl.h>
#include <httplib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/log.h"
#include "coordinator/http/tls_connection.h"
#include "coordinator/tls/context.h"

namespace synod::http {
namespace {

constexpr size_t kThreads = 8;
constexpr size_t kMaxConnections = 32;  // further ones wait in the kernel's backlog, where they cost no descriptor
constexpr size_t kMaxBodyBytes = 64 << 10;
constexpr absl::Duration kMaxIdle = absl::Seconds(1);
constexpr std::chrono::seconds kWriteTimeout{5};
constexpr std::chrono::milliseconds kAcceptRetryDelay{100};

// Blocks the accepting thread while kMaxConnections connections are open.
class BoundedPool final : public httplib::TaskQueue {
 public:
  explicit BoundedPool(std::function<void()> before_shutdown) : before_shutdown_(std::move(before_shutdown)) {}

  void enqueue(std::function<void()> serve) override {
    {
      std::unique_lock lock(mutex_);
      room_.wait(lock, [this] { return open_ < kMaxConnections; });
      ++open_;
    }
    pool_.enqueue([this, serve = std::move(serve)] {
      serve();
      const std::lock_guard lock(mutex_);
      --open_;
      room_.notify_one();
    });
  }

  void shutdown() override {
    before_shutdown_();
    pool_.shutdown();
  }

 private:
  const std::function<void()> before_shutdown_;
  std::mutex mutex_;
  std::condition_variable room_;
  size_t open_ = 0;  // guarded by mutex_
  httplib::ThreadPool pool_{kThreads};
};

// httplib alone has a backlog of 5, accepts any number of connections that its threads have no time for, and closes
// its port for good on most errors of accept. This class corrects all three.
class Listener : public httplib::Server {
 public:
  Listener() {
    new_task_queue = [this] {
      // httplib has closed its socket when it shuts the pool down. Marking it invalid makes the threads skip the
      // connections that are still waiting.
      return new BoundedPool([this] {
        if (stopping_) svr_sock_ = INVALID_SOCKET;
      });
    };
    // The default includes SO_REUSEPORT, with which a second server would silently share the port.
    set_socket_options([](socket_t socket) {
      const int yes = 1;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
  }
  ~Listener() override { Close(); }

  // Starts accepting on a thread of its own. Returns the port, or 0 if it cannot be bound.
  uint16_t Open(const std::string& address, uint16_t port) {
    SYNOD_CHECK(socket_ < 0);
    const int bound = port == 0 ? bind_to_any_port(address) : bind_to_port(address, port) ? port : -1;
    if (bound <= 0) return 0;
    socket_ = svr_sock_.exchange(INVALID_SOCKET);
    ::listen(socket_, SOMAXCONN);
    thread_ = std::thread([this, bound] { AcceptUntilClosed(bound); });
    return static_cast<uint16_t>(bound);
  }

  // Returns when all handlers have ended. Idempotent.
  void Close() {
    if (!thread_.joinable()) return;
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
      ::shutdown(socket_, SHUT_RDWR);  // makes accept fail
    }
    wake_.notify_all();
    thread_.join();
    close(socket_);
  }

 private:
  void AcceptUntilClosed(int port) {
    std::unique_lock lock(mutex_);
    while (!stopping_) {
      // Under the lock, because listen would undo the shutdown in Close.
      svr_sock_ = ::listen(socket_, SOMAXCONN) == 0 ? fcntl(socket_, F_DUPFD_CLOEXEC, 0) : INVALID_SOCKET;
      if (svr_sock_ != INVALID_SOCKET) {
        lock.unlock();
        listen_after_bind();  // closes the duplicate
        lock.lock();
      }
      if (wake_.wait_for(lock, kAcceptRetryDelay, [this] { return stopping_.load(); })) return;
      SLOG_WARN_LIMITED("cannot accept an HTTP connection on port {}, retrying; check the limit on open files", port);
    }
  }

  int socket_ = -1;  // httplib gets duplicates, so that it cannot close the port
  std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<bool> stopping_ = false;  // written under mutex_
  std::thread thread_;
};

// httplib's own SSLServer can neither reload its certificates nor serve plaintext on the same port. It must be closed
// before it is destroyed.
class TlsListener final : public Listener {
 public:
  explicit TlsListener(ServerOptions options) : options_(std::move(options)) {}

 private:
  bool process_and_close_socket(socket_t socket) override {
    TlsConnection connection(socket, std::clamp(options_.idle_timeout, absl::Milliseconds(1), kMaxIdle));
    if (svr_sock_ == INVALID_SOCKET) return false;  // the server is stopping
    std::string address;
    int port = 0;
    connection.get_remote_ip_and_port(address, port);
    const absl::Status accepted = connection.Accept(options_.tls.get(), options_.plaintext_allowed);
    if (absl::IsCancelled(accepted)) return false;
    if (!accepted.ok()) {
      SLOG_WARN_LIMITED("refused an HTTPS connection from {}: {}", address, std::string(accepted.message()));
      return false;
    }
    bool closed = false;
    return process_request(connection, /*close_connection=*/true, closed,
                           [&](httplib::Request& request) { request.ssl = connection.ssl(); });
  }

  const ServerOptions options_;
};

// httplib compresses with Brotli at its slowest level for any client that accepts it, and has no option for this. It
// chooses the encoding by the request's header after the handler has run; the request itself is not a const object.
void OfferGzipOnly(const httplib::Request& request) {
  const bool gzip = absl::StrContains(request.get_header_value("Accept-Encoding"), "gzip");
  auto& headers = const_cast<httplib::Headers&>(request.headers);
  headers.erase("Accept-Encoding");
  if (gzip) headers.emplace("Accept-Encoding", "gzip");
}

// httplib applies its size limit only to Content-Length: not to chunks, decompressed data or a body without a length.
bool HasUnboundedBody(const httplib::Request& request) {
  const bool expects_body =
      request.method == "PUT" || request.method == "POST" || request.method == "PATCH" || request.method == "PRI";
  return request.has_header("Transfer-Encoding") || request.has_header("Content-Encoding") ||
         (expects_body && !request.has_header("Content-Length"));
}

Request FromLibrary(const httplib::Request& in) {
  Request request{in.method, in.path, in.remote_addr, {}, in.body};
  for (const auto& [name, value] : in.headers) request.headers.emplace(absl::AsciiStrToLower(name), value);
  if (in.ssl != nullptr) {
    if (auto peer = tls::PeerCertificateOf(const_cast<SSL*>(in.ssl))) request.certificate_subject = peer->subject;
  }
  return request;
}

void ToLibrary(Response response, httplib::Response& out) {
  out.status = response.status;
  out.body = std::move(response.body);
  out.set_header("Content-Type", response.content_type);
  for (const auto& [name, value] : response.headers) out.set_header(name, value);
}

Response GetOrPutOnly(const Request& /*request*/, const LoopCaller& /*loop*/) {
  Response response = ErrorResponse(405, "this path accepts only GET and PUT");
  response.headers["Allow"] = "GET, HEAD, PUT";
  return response;
}

class HttplibServer final : public Server {
 public:
  HttplibServer(const ServerOptions& options, Executor* loop, Routes routes)
      : loop_(loop),
        routes_(std::move(routes)),
        listener_(options.tls == nullptr ? std::make_unique<Listener>() : std::make_unique<TlsListener>(options)) {
    // A connection holds a thread until it has sent its request, so silent ones are closed soon and none is kept alive.
    listener_->set_read_timeout(
        absl::ToChronoMicroseconds(std::clamp(options.idle_timeout, absl::Milliseconds(1), kMaxIdle)));
    listener_->set_keep_alive_timeout(absl::ToInt64Seconds(kMaxIdle));  // until the first byte
    listener_->set_keep_alive_max_count(1);
    listener_->set_write_timeout(kWriteTimeout);
    listener_->set_payload_max_length(kMaxBodyBytes);
    listener_->set_default_headers({{"X-Content-Type-Options", "nosniff"}});
    listener_->set_pre_routing_handler(
        [this](const httplib::Request& request, httplib::Response& out) { return BeforeRouting(request, out); });
    listener_->set_logger([](const httplib::Request& request, const httplib::Response& response) {
      SLOG_DEBUG("HTTP {} {} from {}: status {}", request.method, request.path, request.remote_addr, response.status);
    });
    for (const Route& route : routes_.fixed) {
      listener_->Get(route.path, Adapt(route.get));
      if (route.put) listener_->Put(route.path, Adapt(route.put)).Post(route.path, Adapt(GetOrPutOnly));
    }
    port_ = listener_->Open(options.address, options.port);
  }
  ~HttplibServer() override { Stop(); }

  uint16_t port() const override { return port_; }

  void Stop() override {
    loop_.Close();
    listener_->Close();
  }

 private:
  httplib::Server::Handler Adapt(Handler handler) {
    return [this, handler = std::move(handler)](const httplib::Request& request, httplib::Response& out) {
      ToLibrary(handler(FromLibrary(request), loop_), out);
    };
  }

  httplib::Server::HandlerResponse BeforeRouting(const httplib::Request& request, httplib::Response& out) {
    OfferGzipOnly(request);
    std::optional<Response> response;
    if (routes_.dynamic) response = routes_.dynamic(FromLibrary(request), loop_);
    if (!response && HasUnboundedBody(request)) {
      response = ErrorResponse(411, "the request must have a Content-Length, and its body must not be compressed");
    }
    if (!response) return httplib::Server::HandlerResponse::Unhandled;
    ToLibrary(*std::move(response), out);
    return httplib::Server::HandlerResponse::Handled;
  }

  LoopCaller loop_;
  const Routes routes_;
  const std::unique_ptr<Listener> listener_;
  uint16_t port_ = 0;  // 0: binding failed
};

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options, Executor* loop, Routes routes) {
  std::unique_ptr<Server> server = std::make_unique<HttplibServer>(options, loop, std::move(routes));
  if (server->port() != 0) return server;
  return absl::UnavailableError(absl::StrCat("cannot listen on ", HostPort(options.address, options.port),
                                             " (the port is in use or the address is not local)"));
}

}  // namespace synod::http
