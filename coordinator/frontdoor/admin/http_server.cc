#include "coordinator/frontdoor/admin/http_server.h"

#include <httplib.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "coordinator/base/server_number.h"
#include "coordinator/frontdoor/admin/http_listener.h"
#include "coordinator/frontdoor/admin/metrics.h"
#include "coordinator/frontdoor/admin/recent_latency.h"
#include "coordinator/frontdoor/commands/commands.h"
#include "coordinator/frontdoor/commands/escape.h"
#include "coordinator/frontdoor/commands/monitor.h"
#include "coordinator/service/credentials.h"

namespace synod::frontdoor {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::chrono::seconds kLoopMustAnswerWithin{2};
constexpr absl::Duration kIdleMax = absl::Seconds(1);

// The socket's address, and "Authorization: Basic BASE64" or, as ZooKeeper has it, "Authorization: digest
// user:password".
access::IdentitySet HttpCaller(const httplib::Request& request) {
  const std::string header = request.get_header_value("Authorization");
  const std::pair<std::string, std::string> parts = absl::StrSplit(header, absl::MaxSplits(' ', 1));
  std::string secret;
  if (absl::EqualsIgnoreCase(parts.first, "digest")) secret = parts.second;
  if (absl::EqualsIgnoreCase(parts.first, "Basic") && !absl::Base64Unescape(parts.second, &secret)) secret.clear();
  std::vector<service::Credential> credentials;
  if (!secret.empty()) credentials.push_back({"digest", std::move(secret)});
  return service::IdentitiesOf(credentials, request.remote_addr).value_or(access::IdentitySet());
}

// httplib compresses with Brotli at its slowest level for any client that accepts it, and has no option for this. It
// chooses the encoding by the request's header, after the handler has run; the request itself is not a const object.
void OfferGzipOnly(const httplib::Request& request) {
  const bool gzip = absl::StrContains(request.get_header_value("Accept-Encoding"), "gzip");
  auto& headers = const_cast<httplib::Headers&>(request.headers);
  headers.erase("Accept-Encoding");
  if (gzip) headers.emplace("Accept-Encoding", "gzip");
}

class AdminServerImpl final : public AdminServer {
 public:
  using Route = std::pair<std::string, void (AdminServerImpl::*)(httplib::Response&)>;
  static std::vector<Route> Routes() {
    return {{"/metrics", &AdminServerImpl::Metrics},
            {"/live", &AdminServerImpl::Live},
            {"/ready", &AdminServerImpl::Ready},
            {"/status", &AdminServerImpl::Status},
            {"/slow", &AdminServerImpl::Slow}};
  }

  AdminServerImpl(const AdminConfig& config, Executor* loop, const commands::CommandContext* context,
                  const SlowLog* slow, std::function<AdminProcess()> process)
      : loop_(loop), context_(context), slow_(slow), process_(std::move(process)), command_url_(config.command_url) {
    while (command_url_.ends_with('/')) command_url_.pop_back();
    // A connection holds a thread until it has sent its request: silent ones are given up soon, and none is kept alive.
    absl::Duration idle = std::clamp(config.idle_timeout, absl::Milliseconds(1), kIdleMax);
    server_.set_read_timeout(absl::ToInt64Microseconds(idle) / 1'000'000, absl::ToInt64Microseconds(idle) % 1'000'000);
    server_.set_keep_alive_max_count(1);
    server_.set_keep_alive_timeout(absl::ToInt64Seconds(kIdleMax));  // until the first byte
    server_.set_write_timeout(5);
    server_.set_payload_max_length(64 << 10);
    server_.set_default_headers({{"X-Content-Type-Options", "nosniff"}});
    for (const Route& route : Routes()) {
      if (config.metrics_only && route.first != "/metrics") continue;
      server_.Get(route.first, [this, route](const httplib::Request& request, httplib::Response& out) {
        Serve(route, request, out);
      });
    }
    // Not by a pattern: the URL is the operator's, and httplib would take it as a regular expression.
    server_.set_pre_routing_handler(
        [this, metrics_only = config.metrics_only](const httplib::Request& request, httplib::Response& out) {
          OfferGzipOnly(request);
          return !metrics_only && Commands(request, out) ? httplib::Server::HandlerResponse::Handled
                                                         : httplib::Server::HandlerResponse::Unhandled;
        });
  }
  ~AdminServerImpl() override { Stop(); }

  absl::Status Listen(const AdminConfig& config) {
    // Without it a second server would share the port silently.
    server_.set_socket_options([](socket_t socket) {
      int yes = 1;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });
    port_ = config.port;
    if (config.port == 0) port_ = static_cast<uint16_t>(std::max(server_.bind_to_any_port(config.address), 0));
    if (config.port == 0 ? port_ == 0 : !server_.bind_to_port(config.address, config.port)) {
      return absl::UnavailableError(absl::StrCat("admin HTTP: cannot listen on ", config.address, ":", config.port));
    }
    server_.StartAccepting();
    return absl::OkStatus();
  }

  uint16_t port() const override { return port_; }

  void Stop() override { server_.StopAccepting(); }

 private:
  struct View {
    service::ServerStatus status;
    service::ServiceStats stats;
    std::vector<service::MemberStatus> members;
  };

  // What `look` finds on the loop; nullopt if that does not answer.
  template <typename Function>
  auto Ask(Function look) -> std::optional<decltype(look(std::declval<const commands::CommandContext&>()))> {
    using Found = decltype(look(*context_));
    auto promise = std::make_shared<std::promise<Found>>();
    std::future<Found> future = promise->get_future();
    loop_->Post([context = context_, promise, look = std::move(look)] { promise->set_value(look(*context)); });
    if (future.wait_for(kLoopMustAnswerWithin) != std::future_status::ready) return std::nullopt;
    return future.get();
  }

  std::optional<View> Look() {
    return Ask([](const commands::CommandContext& context) {
      return View{context.service->Status(), context.service->Stats(), context.service->Members()};
    });
  }

  static void AskForCredentials(httplib::Response& out) { out.set_header("WWW-Authenticate", "Basic realm=\"Synod\""); }

  void Serve(const Route& route, const httplib::Request& request, httplib::Response& out) {
    const access::Policy& policy = context_->facts->policy;  // constant, so readable on any thread
    if (policy.Decide(access::Channel::kHttpRoute, route.first, HttpCaller(request)) == access::Decision::kAllow) {
      return (this->*route.second)(out);
    }
    AskForCredentials(out);
    Answer(out, 401, Json{{"error", commands::kCredentialsNeeded}});
  }

  // False: the request is for another page.
  bool Commands(const httplib::Request& request, httplib::Response& out) {
    std::string_view rest = request.path;
    if (!rest.starts_with(command_url_)) return false;
    rest.remove_prefix(command_url_.size());
    if (rest.empty() || rest == "/") {
      if (command_url_.empty() && rest.empty()) return false;
      const std::string url =
          absl::StrReplaceAll(command_url_, {{"&", "&amp;"}, {"\"", "&quot;"}, {"<", "&lt;"}, {">", "&gt;"}});
      std::string links;
      for (const std::string& name : commands::CommandNames()) {
        absl::StrAppend(&links, "<a href=\"", url, "/", name, "\">", name, "</a>\n<br/>\n");
      }
      out.set_content(links, "text/html");
      return true;
    }
    if (!rest.starts_with('/') || rest.find('/', 1) != std::string_view::npos) return false;
    std::string name(rest.substr(1));
    if (request.method != "GET" && request.method != "HEAD") {
      Answer(out, 405, Json{{"command", name}, {"error", "Only GET is answered"}});
      return true;
    }
    std::optional<commands::CommandAnswer> answer =
        Ask([name, caller = HttpCaller(request)](commands::CommandContext context) {
          context.caller = caller;
          return commands::RunCommand(name, context);
        });
    // At the root of the server the other pages are no commands.
    if (answer && answer->status == 404 && command_url_.empty()) return false;
    if (!answer) answer = commands::CommandWithoutLoop(name);
    out.status = answer->status;
    if (out.status == 401) AskForCredentials(out);
    out.set_content(answer->body, "application/json");
    return true;
  }

  static void Answer(httplib::Response& out, int code, const Json& body) {
    out.status = code;
    // Bytes that are no UTF-8 are an exception otherwise.
    const std::string text = body.dump(2, ' ', false, Json::error_handler_t::replace);
    std::string escaped;
    for (const absl::string_view line : absl::StrSplit(text, '\n')) {
      absl::StrAppend(&escaped, commands::EscapeControls({line.data(), line.size()}), "\n");
    }
    out.set_content(escaped, "application/json");
  }

  void Live(httplib::Response& out) {
    bool live = Look().has_value();
    Answer(out, live ? 200 : 503, Json{{"live", live}});
  }

  void Ready(httplib::Response& out) {
    std::optional<View> view = Look();
    if (!view) return Answer(out, 503, Json{{"ready", false}, {"reason", "the loop does not answer"}});
    const service::ServerStatus& status = view->status;
    if (status.ready) return Answer(out, 200, Json{{"ready", true}, {"leader_id", ServerNumber(status.leader)}});
    Answer(out, 503,
           Json{{"ready", false},
                {"reason",
                 status.leader.value() == 0 ? "no leader is known" : "not confirmed by a quorum, or not caught up"}});
  }

  void Status(httplib::Response& out) {
    std::optional<View> view = Look();
    if (!view) return Answer(out, 503, Json{{"error", "the loop does not answer"}});
    const service::ServerStatus& s = view->status;
    AdminProcess process = process_();
    Json members = Json::array();
    for (const service::MemberStatus& member : view->members) {
      members.push_back(Json{{"server_id", ServerNumber(member.server)},
                             {"storage", absl::StrFormat("%016x", member.storage.value())},
                             {"role", member.role},
                             {"address", member.address},
                             {"leader", member.leader},
                             {"connected", member.connected}});
    }
    Answer(out, 200,
           Json{{"server_id", ServerNumber(s.server)},
                {"role", s.role},
                {"term", s.term.value()},
                {"leader_id", ServerNumber(s.leader)},
                {"leader_known", s.leader != ServerId(0)},
                {"ready", s.ready},
                {"commit_index", s.commit.value()},
                {"applied_index", s.applied.value()},
                {"last_index", s.last.value()},
                {"snapshot_index", s.snapshot.value()},
                {"zxid", s.zxid.value()},
                {"znodes", s.znodes},
                {"sessions", s.sessions},
                {"ephemerals", s.ephemerals},
                {"watches", s.watches},
                {"connections", s.connections},
                {"state_bytes", s.memory_bytes},
                {"log_bytes", s.log_bytes},
                {"snapshot_bytes", s.snapshot_bytes},
                {"damaged_records", s.damaged_records},
                {"writes_stopped", s.writes_stopped},
                {"refusing_growth", s.refusing_growth},
                {"ensemble", absl::StrFormat("%016x", s.ensemble.value())},
                {"state_machine_version", s.state_machine_version},
                {"version", process.version},
                {"uptime_ms", process.uptime_ms},
                {"resident_bytes", process.resident_bytes},
                {"members", std::move(members)}});
  }

  void Metrics(httplib::Response& out) {
    auto found = Ask([](const commands::CommandContext& context) {
      return Measured{commands::Figures(context), context.service->Status(), context.service->Stats(),
                      context.connections == nullptr ? commands::DoorCounters() : context.connections->Counters(),
                      context.clock->Monotonic()};
    });
    if (!found) return Answer(out, 503, Json{{"error", "the loop does not answer"}});
    {
      absl::MutexLock lock(&recent_mutex_);
      SetRecentQuantiles(recent_reads_.Since(found->at, found->stats.read_latency),
                         recent_writes_.Since(found->at, found->stats.write_latency), &found->figures);
    }
    out.set_content(MetricsText(*found, process_()), "text/plain; version=0.0.4");
  }

  void Slow(httplib::Response& out) {
    Json lines = Json::array();
    for (const SlowLog::Line& line : slow_->Lines()) {
      lines.push_back(Json{{"wall_ms", line.wall_ms},
                           {"operation", line.operation},
                           {"path", line.path},
                           {"duration_us", absl::ToInt64Microseconds(line.duration)},
                           {"session", absl::StrFormat("%x", line.session.value())}});
    }
    Answer(out, 200, lines);
  }

  Executor* const loop_;
  const commands::CommandContext* const context_;  // on the loop
  const SlowLog* const slow_;
  const std::function<AdminProcess()> process_;
  std::string command_url_;  // without "/" at the end
  absl::Mutex recent_mutex_;
  RecentLatency recent_reads_ ABSL_GUARDED_BY(recent_mutex_);
  RecentLatency recent_writes_ ABSL_GUARDED_BY(recent_mutex_);
  HttpListener server_;
  uint16_t port_ = 0;
};

}  // namespace

std::vector<std::string> AdminRoutes() {
  std::vector<std::string> paths;
  for (const AdminServerImpl::Route& route : AdminServerImpl::Routes()) paths.push_back(route.first);
  return paths;
}

absl::StatusOr<std::unique_ptr<AdminServer>> AdminServer::Start(const AdminConfig& config, Executor* loop,
                                                                const commands::CommandContext* context,
                                                                const SlowLog* slow,
                                                                std::function<AdminProcess()> process) {
  auto server = std::make_unique<AdminServerImpl>(config, loop, context, slow, std::move(process));
  if (absl::Status status = server->Listen(config); !status.ok()) return status;
  return std::unique_ptr<AdminServer>(std::move(server));
}

}  // namespace synod::frontdoor
