#include "coordinator/runtime/http/server.h"

#include <httplib.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/host_port.h"
#include "coordinator/base/log.h"
#include "coordinator/runtime/http/acceptor.h"
#include "coordinator/runtime/http/connection.h"
#include "coordinator/runtime/http/connection_pool.h"
#include "coordinator/runtime/http/exchange.h"
#include "coordinator/runtime/http/query.h"
#include "coordinator/tls/context.h"

namespace synod::http {
namespace {

constexpr size_t kMaxBodyBytes = 64 << 10;
constexpr absl::Duration kMaxIdle = absl::Seconds(1);
constexpr std::chrono::milliseconds kLinger{100};
constexpr std::chrono::milliseconds kLingerAfterBody{5000};  // the client may still be sending a refused body

// httplib passes its handlers nothing that leads to the connection.
thread_local ConnectionExchange* current_exchange = nullptr;

// httplib parses, routes and answers; the connections are ours. Its public interface serves only sockets of its own,
// with an SSLServer that can neither reload its certificates nor serve plaintext on the same port. So this class uses
// the two protected members that httplib offers its subclasses, process_request and svr_sock_.
class Listener final : public httplib::Server {
 public:
  explicit Listener(ServerOptions options)
      : options_(std::move(options)),
        pool_(options_.max_connections, std::clamp(options_.idle_timeout, absl::Milliseconds(1), kMaxIdle),
              [this](Connection* connection) { connection->Finish(Serve(connection)); }) {
    // Without a socket, httplib takes itself to be stopping, and sends no streams. It never uses this one.
    svr_sock_ = std::numeric_limits<socket_t>::max();
  }

  // As in Acceptor.
  uint16_t Open(const std::string& address, uint16_t port) { return acceptor_.Open(address, port); }
  void Close() { acceptor_.Close(); }

 private:
  // httplib 0.11 asks the stream for its addresses, and 0.18 takes them as arguments.
  template <typename Setup>
  void ProcessRequest(Connection* connection, const Setup& setup) {
    bool closed = false;
    if constexpr (requires { this->process_request(*connection, true, closed, setup); }) {
      process_request(*connection, /*close_connection=*/true, closed, setup);
    } else {
      std::string remote_address, local_address;
      int remote_port = 0, local_port = 0;
      connection->get_remote_ip_and_port(remote_address, remote_port);
      connection->get_local_ip_and_port(local_address, local_port);
      process_request(*connection, remote_address, remote_port, local_address, local_port, /*close_connection=*/true,
                      closed, setup);
    }
  }

  bool AcceptTls(Connection* connection) const {
    std::string address;
    int port = 0;
    connection->get_remote_ip_and_port(address, port);
    const absl::Status accepted = connection->AcceptTls(options_.tls.get(), options_.plaintext_allowed);
    if (!accepted.ok() && !absl::IsCancelled(accepted))
      SLOG_WARN_LIMITED("refused an HTTPS connection from {}: {}", address, std::string(accepted.message()));
    return accepted.ok();
  }

  // Serves one request. Returns how long to wait for the client to close.
  std::chrono::milliseconds Serve(Connection* connection) {
    if (options_.tls != nullptr && !AcceptTls(connection)) return kLinger;
    ConnectionExchange exchange(connection);
    current_exchange = &exchange;
    ProcessRequest(connection, [&exchange](httplib::Request& request) { exchange.Begin(&request); });
    current_exchange = nullptr;
    return exchange.announces_body() ? kLingerAfterBody : kLinger;
  }

  const ServerOptions options_;
  ConnectionPool pool_;
  Acceptor acceptor_{&pool_};
};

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
  request.query = QueryOf(in.target);
  if (in.ssl != nullptr) {
    if (auto peer = tls::PeerCertificateOf(const_cast<SSL*>(in.ssl))) request.certificate_subject = peer->subject;
  }
  return request;
}

// For the requests that httplib refuses by itself, without a word.
httplib::Server::HandlerResponse ExplainRefusal(const httplib::Request& /*request*/, httplib::Response& out) {
  if (!out.body.empty() || (out.status != 400 && out.status != 414)) return httplib::Server::HandlerResponse::Unhandled;
  const char* const message = out.status == 414
                                  ? "the URL is longer than 8 KiB"
                                  : "the request is malformed or incomplete; in a parameter, write a space as %20 and "
                                    "a question mark as %3F";
  const Response response = JsonResponse(out.status, {{"error", message}, {"code", "BadArguments"}});
  out.set_content(response.body, response.content_type);
  return httplib::Server::HandlerResponse::Handled;
}

Response GetOrPutOnly(const Request& /*request*/, const LoopCaller& /*loop*/) {
  Response response = ErrorResponse(405, "this path accepts only GET and PUT");
  response.headers["Allow"] = "GET, HEAD, PUT";
  return response;
}

class HttplibServer final : public Server {
 public:
  HttplibServer(const ServerOptions& options, Executor* loop, Routes routes)
      : loop_(loop), routes_(std::move(routes)), listener_(std::make_unique<Listener>(options)) {
    listener_->set_error_handler(httplib::Server::HandlerWithResponse(ExplainRefusal));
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
      current_exchange->Respond(handler(FromLibrary(request), loop_), &out);
    };
  }

  httplib::Server::HandlerResponse BeforeRouting(const httplib::Request& request, httplib::Response& out) {
    std::optional<Response> response;
    if (routes_.dynamic) response = routes_.dynamic(FromLibrary(request), loop_);
    if (!response && routes_.gateway) response = routes_.gateway(FromLibrary(request), loop_, *current_exchange);
    if (!response && HasUnboundedBody(request)) {
      response = ErrorResponse(411, "the request must have a Content-Length, and its body must not be compressed");
    }
    // httplib would match the header of each part with std::regex, which recurses for each character.
    if (!response && absl::StartsWith(request.get_header_value("Content-Type"), "multipart/")) {
      response = ErrorResponse(415, "multipart bodies are not supported; send the body as it is");
    }
    if (!response) {
      current_exchange->AskForBody();
      return httplib::Server::HandlerResponse::Unhandled;
    }
    current_exchange->Respond(*std::move(response), &out);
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
