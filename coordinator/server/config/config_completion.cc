#include "coordinator/server/config/config_completion.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/config/config_access.h"
#include "coordinator/server/config/config_console.h"
#include "coordinator/server/config/config_listeners.h"
#include "coordinator/server/config/config_peer_tls.h"

namespace synod::server {
namespace {

class Completion {
 public:
  explicit Completion(RawConfig* raw) : raw_(*raw), c_(raw->config) {}

  absl::Status Run(std::string_view my_id) {
    if (c_.data_dir.empty())
      return absl::InvalidArgumentError("dataDir is missing: set it to the directory for this server's data");
    if (c_.data_log_dir.empty()) c_.data_log_dir = c_.data_dir;
    SYNOD_RETURN_IF_ERROR(TakeMyId(my_id));
    SYNOD_RETURN_IF_ERROR(CompleteServers());
    SYNOD_RETURN_IF_ERROR(CompletePeerTls(&raw_));
    SYNOD_RETURN_IF_ERROR(CompleteClientPort());
    SYNOD_RETURN_IF_ERROR(CompleteTimeouts());
    SYNOD_RETURN_IF_ERROR(CompleteAccessPolicy(&raw_));
    CompleteMetrics();
    CompleteGrpcPort();
    SYNOD_RETURN_IF_ERROR(CompleteListenerSecurity(&raw_));
    WarnOfConsole(&c_);
    CompleteWords();
    return CheckPorts();
  }

 private:
  bool Given(const std::string& key) const { return raw_.given.contains(key); }
  void WarnOf(const std::string& key, absl::string_view why) {
    auto line = raw_.given.find(key);
    const std::string where = line == raw_.given.end() ? "" : absl::StrCat("line ", line->second, ": ");
    c_.warnings.push_back(absl::StrCat(where, key, " ", why));
  }

  absl::Status TakeMyId(std::string_view my_id) {
    const std::string text(absl::StripAsciiWhitespace(absl::string_view(my_id.data(), my_id.size())));
    uint32_t id = 0;
    if (text.empty()) {
      if (raw_.servers.size() > 1) {
        return absl::InvalidArgumentError(
            absl::StrCat(c_.data_dir, "/myid is missing: create it with this server's ID, the N of its server.N line"));
      }
      id = raw_.servers.empty() ? 1 : raw_.servers.begin()->first;
    } else if (!absl::SimpleAtoi(text, &id) || id > kMaxServerNumber) {
      return absl::InvalidArgumentError(absl::StrCat(c_.data_dir, "/myid must contain one integer in the range 0..",
                                                     kMaxServerNumber, ", got \"", text, "\""));
    }
    c_.id = ServerWithNumber(id);
    return absl::OkStatus();
  }

  absl::Status CompleteServers() {
    if (raw_.servers.empty()) {
      c_.seeds.push_back({c_.id, consensus::MemberRole::kVoter, ""});
      return absl::OkStatus();
    }
    auto self = raw_.servers.find(ServerNumber(c_.id));
    if (self == raw_.servers.end()) {
      return absl::InvalidArgumentError(absl::StrCat("there is no line server.", ServerNumber(c_.id),
                                                     " for the ID in myid: add the line or correct myid"));
    }
    SYNOD_RETURN_IF_ERROR(CompleteSeeds());
    c_.servers = raw_.servers;
    c_.observer = self->second.observer;
    c_.standalone = raw_.servers.size() == 1 && c_.standalone_enabled;
    if (!c_.standalone || c_.reconfig_enabled) c_.membership = roster::FormatRoster(raw_.servers);
    c_.peer_port = self->second.peer_port;
    c_.election_port = self->second.election_port;
    c_.peer_listen_address = raw_.listen_on_all ? "0.0.0.0" : self->second.host;
    return CheckPeerType(self->second);
  }

  absl::Status CompleteSeeds() {
    size_t voters = 0;
    std::set<std::string> addresses;
    for (const auto& [id, line] : raw_.servers) {
      node::Seed seed;
      seed.server = ServerWithNumber(id);
      seed.role = line.observer ? consensus::MemberRole::kLearner : consensus::MemberRole::kVoter;
      seed.address = roster::PeerAddress(line);
      if (!addresses.insert(seed.address).second) {
        return absl::InvalidArgumentError(absl::StrCat("two server.N lines have the same address ", seed.address));
      }
      voters += line.observer ? 0 : 1;
      c_.seeds.push_back(std::move(seed));
    }
    if (voters == 0) return absl::InvalidArgumentError("all servers are observers: at least one must be a participant");
    if (voters % 2 == 0) {
      c_.warnings.push_back(
          absl::StrCat(voters, " voters tolerate no more failures than ", voters - 1, ": use an odd number"));
    }
    return absl::OkStatus();
  }

  // As in ZooKeeper, the server line decides.
  absl::Status CheckPeerType(const roster::ServerLine& self) {
    if (raw_.peer_type.empty()) return absl::OkStatus();
    const std::string type = absl::AsciiStrToLower(raw_.peer_type);
    if (type != "observer" && type != "participant")
      return absl::InvalidArgumentError(
          absl::StrCat("peerType must be participant or observer, got \"", raw_.peer_type, "\""));
    if ((type == "observer") != self.observer) {
      WarnOf("peerType", absl::StrCat("has no effect: this server's server.N line says ",
                                      self.observer ? "observer" : "participant"));
    }
    return absl::OkStatus();
  }

  static bool IsAnyAddress(const std::string& address) { return address == "0.0.0.0" || address == "::"; }
  static std::string WithoutBrackets(const std::string& address) {
    const bool brackets = address.size() > 2 && address.front() == '[' && address.back() == ']';
    return brackets ? address.substr(1, address.size() - 2) : address;
  }

  absl::Status CompleteClientPort() {
    auto self = raw_.servers.find(ServerNumber(c_.id));
    const roster::ServerLine line = self == raw_.servers.end() ? roster::ServerLine() : self->second;
    c_.client_address = WithoutBrackets(c_.client_address);
    if (line.client_port != 0) {
      if (Given("clientPort") && c_.client_port != line.client_port)
        return absl::InvalidArgumentError(absl::StrCat("clientPort contradicts this server's server.N line (",
                                                       c_.client_port, " versus ", line.client_port,
                                                       "): remove one of them"));
      c_.client_port = line.client_port;
    }
    // /zookeeper/config shows ";2181" as ";0.0.0.0:2181", and people copy its lines.
    const bool narrowed =
        Given("clientPortAddress") && !IsAnyAddress(c_.client_address) && line.client_host == "0.0.0.0";
    if (!line.client_host.empty() && !narrowed) {
      const std::string host = WithoutBrackets(line.client_host);
      if (Given("clientPortAddress") && !IsAnyAddress(c_.client_address) && c_.client_address != host)
        return absl::InvalidArgumentError(absl::StrCat("clientPortAddress contradicts this server's server.N line (",
                                                       c_.client_address, " versus ", host, "): remove one of them"));
      c_.client_address = host;
    }
    SYNOD_RETURN_IF_ERROR(CompleteSecureClientPort(&raw_));
    const bool port_named = (Given("clientPort") || line.client_port != 0) && !HasOnlySecurePort(c_);
    if (port_named && !Given("clientPortAddress") && line.client_host.empty()) {
      WarnOf("clientPortAddress",
             absl::StrCat("is not set: clients are served only on 127.0.0.1:", c_.client_port,
                          "; to listen on all addresses as ZooKeeper does, set clientPortAddress=0.0.0.0"));
    }
    c_.admin_address = WithoutBrackets(c_.admin_address);
    c_.metrics_address = WithoutBrackets(c_.metrics_address);
    return absl::OkStatus();
  }

  absl::Status CompleteTimeouts() {
    if (c_.session_timeout_min == absl::ZeroDuration()) c_.session_timeout_min = 2 * c_.tick_time;
    if (c_.session_timeout_max == absl::ZeroDuration()) c_.session_timeout_max = 20 * c_.tick_time;
    if (c_.session_timeout_min > c_.session_timeout_max)
      return absl::InvalidArgumentError(
          absl::StrCat("minSessionTimeout (", absl::FormatDuration(c_.session_timeout_min),
                       ") must not exceed maxSessionTimeout (", absl::FormatDuration(c_.session_timeout_max), ")"));
    if (c_.election_timeout_min >= c_.election_timeout_max)
      return absl::InvalidArgumentError(
          absl::StrCat("electionTimeoutMin (", absl::FormatDuration(c_.election_timeout_min),
                       ") must be below electionTimeoutMax (", absl::FormatDuration(c_.election_timeout_max), ")"));
    return absl::OkStatus();
  }

  // The default gRPC port is a convenience, since clientPort serves gRPC too. It gives way to every other port.
  void CompleteGrpcPort() {
    c_.grpc_port_named = Given("grpcPort");
    if (c_.grpc_port_named) return;
    if (HasOnlySecurePort(c_)) {
      c_.grpc_listener = false;
      return;
    }
    const int port = c_.client_port + 100;
    const ListenerSecurity& security = c_.listener_security;
    c_.grpc_listener = port <= 65535 && port != c_.peer_port && port != security.secure_port &&
                       port != security.metrics_port && !(c_.admin_enabled && port == c_.admin_port) &&
                       !(c_.metrics_door && port == c_.metrics_port);
    if (c_.grpc_listener) {
      c_.grpc_port = static_cast<uint16_t>(port);
    } else {
      WarnOf("grpcPort", absl::StrCat("is not set and its default, ", port, ", is out of range or is another port of ",
                                      "this server: gRPC is served on the client port only"));
    }
  }

  void CompleteMetrics() {
    const std::string& name = raw_.metrics_class;
    c_.metrics_door = absl::StrContains(name, "Prometheus");
    if (!name.empty() && !c_.metrics_door && !absl::EndsWith(name, "DefaultMetricsProvider")) {
      WarnOf("metricsProvider.className",
             "has no effect: metrics are always collected, and Java classes are not loaded");
    }
    for (const char* key : {"metricsProvider.httpHost", "metricsProvider.httpPort"}) {
      if (!c_.metrics_door && Given(key)) {
        WarnOf(key,
               "has no effect: metricsProvider.className is not the Prometheus provider; /metrics is served on "
               "admin.serverPort");
      }
    }
    if (c_.metrics_door && !Given("metricsProvider.httpHost")) {
      WarnOf("metricsProvider.httpHost",
             absl::StrCat("is not set: /metrics is served only on 127.0.0.1:", c_.metrics_port,
                          "; to listen on all addresses as ZooKeeper does, set metricsProvider.httpHost=0.0.0.0"));
    }
  }

  // Two words that ZooKeeper does not allow to be taken away: its scripts live by them.
  void CompleteWords() {
    std::vector<std::string>& words = c_.four_letter_words;
    auto add = [&](const std::string& word) {
      if (std::find(words.begin(), words.end(), word) == words.end()) words.push_back(word);
    };
    add("srvr");
    if (c_.read_only_mode) add("isro");
  }

  absl::Status CheckPorts() const {
    std::vector<std::pair<absl::string_view, uint16_t>> ports = {
        {"clientPort", c_.client_port},
        {"grpcPort", c_.grpc_port},
        {"secureClientPort", c_.listener_security.secure_port},
        {"metricsProvider.httpsPort", c_.listener_security.metrics_port}};
    if (c_.peer_port != 0) ports.emplace_back("the peer port", c_.peer_port);
    if (c_.admin_enabled) ports.emplace_back("admin.serverPort", c_.admin_port);
    if (c_.metrics_door) ports.emplace_back("metricsProvider.httpPort", c_.metrics_port);
    for (size_t i = 0; i < ports.size(); ++i) {
      for (size_t j = i + 1; j < ports.size(); ++j) {
        if (ports[i].second != 0 && ports[i].second == ports[j].second) {
          return absl::InvalidArgumentError(absl::StrCat(ports[i].first, " and ", ports[j].first, " are both ",
                                                         ports[i].second, ": choose different ports"));
        }
      }
    }
    return absl::OkStatus();
  }

  RawConfig& raw_;
  ServerConfig& c_;
};

}  // namespace

absl::Status CompleteConfig(std::string_view my_id, RawConfig* raw) { return Completion(raw).Run(my_id); }

}  // namespace synod::server
