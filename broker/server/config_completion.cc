#include "broker/server/config_completion.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/group_settings.h"
#include "broker/server/config_authorizer.h"
#include "broker/server/config_log_dirs.h"
#include "broker/server/config_security.h"
#include "broker/server/ensemble_security.h"
#include "broker/server/listeners.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

// A peer is probed only after it has been silent for a while, and needs time to answer.
constexpr absl::Duration kShortestPeerTimeout = absl::Seconds(3);

constexpr std::string_view kCompleted[] = {"advertised.listeners",
                                           "broker.id",
                                           "broker.id.generation.enable",
                                           "controller.listener.names",
                                           "cordoned.log.dirs",
                                           "inter.broker.listener.name",
                                           "listener.security.protocol.map",
                                           "listeners",
                                           "log.dir",
                                           "log.dirs",
                                           "node.id",
                                           "reserved.broker.max.id",
                                           "security.inter.broker.protocol",
                                           "synod.log.dirs.removed",
                                           "zookeeper.connect",
                                           "zookeeper.set.acl",
                                           "zookeeper.ssl.client.enable"};

constexpr char kConnect[] = "zookeeper.connect";

class Completion {
 public:
  Completion(std::string_view host_name, RawConfig* raw) : host_name_(host_name), raw_(*raw), config_(raw->config) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(CheckRoles());
    SYNOD_RETURN_IF_ERROR(CheckAddressFilter());
    SYNOD_RETURN_IF_ERROR(TakeId());
    SYNOD_RETURN_IF_ERROR(CompleteLogDirs(&raw_));
    SYNOD_RETURN_IF_ERROR(TakeEnsemble());
    SYNOD_RETURN_IF_ERROR(CompleteListeners(host_name_, &raw_));
    SYNOD_RETURN_IF_ERROR(CompleteSecurity(&raw_));
    SYNOD_RETURN_IF_ERROR(CompleteEnsembleSecurity(&raw_));
    ReconcileGroups();
    if (raw_.Find("synod.absent.replica.wait.ms") == nullptr)
      config_.options.absent_replica_wait = config_.session_timeout;
    config_.options.peer_timeout = std::max(config_.session_timeout, kShortestPeerTimeout);
    config_.options.removes_silent_followers = raw_.Find("replica.lag.time.max.ms") == nullptr;
    return CheckTogether();
  }

 private:
  // A file for one of KRaft's controllers describes no broker.
  absl::Status CheckRoles() const {
    const Property* roles = raw_.Find("process.roles");
    if (roles == nullptr || absl::StrContains(roles->value, "broker")) return absl::OkStatus();
    return InvalidProperty(*roles,
                           "this file configures a KRaft controller, which Synod does not need: the brokers elect a "
                           "controller among themselves");
  }

  absl::Status CheckAddressFilter() const {
    const absl::Status status = config_.connections.CheckSomeAddressIsAllowed();
    return status.ok() ? absl::OkStatus() : InvalidProperty(*raw_.Find("max.connections.per.ip"), status.message());
  }

  // Kafka refuses these contradictions, but earlier releases of Synod started with them.
  void ReconcileGroups() {
    const auto reconcile = [this]<typename Options>(const char* prefix, Options* options) {
      if (options->heartbeat_interval.value < options->session_timeout.value) return;
      config_.warnings.push_back(absl::StrCat(prefix, "heartbeat.interval.ms must be less than ", prefix,
                                              "session.timeout.ms; both have their defaults"));
      options->heartbeat_interval = Options().heartbeat_interval;
      options->session_timeout = Options().session_timeout;
    };
    reconcile("group.consumer.", &config_.options.consumer_groups);
    reconcile("group.share.", &config_.options.share_groups);
    for (const cluster::GroupSetting& setting : cluster::NumericGroupSettings()) {
      const auto [value, min, max] = setting.of_broker(config_.options);
      if (min <= value && value <= max) continue;
      config_.warnings.push_back(absl::StrCat(setting.BrokerKey(), " (", value, ") is not between ",
                                              setting.BrokerKey("min."), " and ", setting.BrokerKey("max."),
                                              "; the bounds are widened to include it"));
      setting.set(&config_.options, {value, std::min(min, value), std::max(max, value)});
    }
  }

  absl::Status TakeId() {
    const Property *broker = raw_.Find("broker.id"), *node = raw_.Find("node.id");
    if (broker != nullptr && node != nullptr && broker->value != node->value)
      return InvalidProperty(
          *node, absl::StrCat("contradicts broker.id=", broker->value, ": both keys set the broker ID; remove one"));
    // KRaft reserves no ids for generation, so its files may use any.
    bool generate = raw_.Find("process.roles") == nullptr || (broker == nullptr && node == nullptr) ||
                    raw_.ValueOf("broker.id") == "-1" || raw_.ValueOf("node.id") == "-1";
    if (const Property* property = raw_.Find("broker.id.generation.enable")) {
      SYNOD_ASSIGN_OR_RETURN(generate, runtime::ParseBoolean(*property, kDialect));
    }
    constexpr int32_t kMax = std::numeric_limits<int32_t>::max();
    if (const Property* property = raw_.Find("reserved.broker.max.id")) {
      SYNOD_ASSIGN_OR_RETURN(int64_t value, runtime::ParseInteger(*property, kDialect, 0, kMax / 2));
      config_.reserved_broker_max_id = static_cast<int32_t>(value);
    }
    const Property* property = broker != nullptr ? broker : node;
    int64_t id = -1;
    if (property != nullptr) {
      SYNOD_ASSIGN_OR_RETURN(
          id, runtime::ParseInteger(*property, kDialect, -1, generate ? config_.reserved_broker_max_id : kMax));
    }
    if (id < 0 && !generate) {
      return absl::InvalidArgumentError(
          "broker.id is missing and ID generation is disabled (broker.id.generation.enable): give every broker a "
          "unique, non-negative ID");
    }
    config_.options.id = BrokerId(static_cast<int32_t>(id));
    return absl::OkStatus();
  }

  absl::Status TakeEnsemble() {
    const Property* property = raw_.Find(kConnect);
    if (property == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat(
          kConnect, " is missing: list the client addresses of the coordinators, as in ", kConnect,
          "=127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183/kafka",
          raw_.Find("process.roles") == nullptr ? "" : " (KRaft is not supported, so process.roles has no effect)"));
    }
    const std::string& text = property->value;
    const size_t slash = std::min(text.find('/'), text.size());
    config_.chroot = text.substr(slash);
    while (absl::EndsWith(config_.chroot, "/")) config_.chroot.pop_back();
    if (absl::StrContains(config_.chroot, "//") || config_.chroot.find_first_of(", ") != std::string::npos)
      return InvalidProperty(*property,
                             "the chroot must appear once, after the last server, as in host1:2181,host2:2181/kafka");
    for (absl::string_view server : absl::StrSplit(absl::string_view(text).substr(0, slash), ',')) {
      SYNOD_RETURN_IF_ERROR(AddServer(*property, absl::StripAsciiWhitespace(server)));
    }
    if (config_.ensemble.empty())
      return InvalidProperty(*property, "must list at least one server as host:port, separated by commas");
    return absl::OkStatus();
  }

  // Without a port it is ZooKeeper's.
  absl::Status AddServer(const Property& property, absl::string_view server) {
    if (server.empty()) return absl::OkStatus();
    const size_t bracket = server.rfind(']');
    const size_t colon = server.find(':', bracket == absl::string_view::npos ? 0 : bracket);
    uint32_t port = 2181;
    const bool has_port = colon != absl::string_view::npos;
    if (colon == 0 || (has_port && (!absl::SimpleAtoi(server.substr(colon + 1), &port) || port < 1 || port > 65535)))
      return InvalidProperty(property, absl::StrCat("\"", server, "\" is not host:port"));
    absl::StrAppend(&config_.ensemble, config_.ensemble.empty() ? "" : ",", server.substr(0, colon), ":", port);
    return absl::OkStatus();
  }

  absl::Status CheckTogether() const {
    const BrokerOptions& options = config_.options;
    if (options.group_session_timeout_min > options.group_session_timeout_max)
      return absl::InvalidArgumentError(absl::StrCat("group.min.session.timeout.ms (",
                                                     absl::FormatDuration(options.group_session_timeout_min),
                                                     ") must not exceed group.max.session.timeout.ms (",
                                                     absl::FormatDuration(options.group_session_timeout_max), ")"));
    if (options.replica_fetch_wait_max > options.replica_lag_time_max) {
      return absl::InvalidArgumentError(absl::StrCat(
          "replica.fetch.wait.max.ms (", absl::FormatDuration(options.replica_fetch_wait_max),
          ") must not exceed replica.lag.time.max.ms (", absl::FormatDuration(options.replica_lag_time_max),
          "): idle followers would keep dropping out of the ISR"));
    }
    const bool clash = config_.admin_enabled && config_.admin_port != 0 &&
                       std::any_of(config_.listeners.begin(), config_.listeners.end(),
                                   [&](const Listener& listener) { return listener.port == config_.admin_port; });
    if (clash)
      return absl::InvalidArgumentError(absl::StrCat("synod.admin.port and a listener both use port ",
                                                     config_.admin_port, ": choose different ports"));
    return absl::OkStatus();
  }

  const std::string_view host_name_;
  RawConfig& raw_;
  BrokerConfig& config_;
};

}  // namespace

bool IsCompleted(std::string_view key) {
  if (IsAuthorizerKey(key)) return true;
  return std::find(std::begin(kCompleted), std::end(kCompleted), key) != std::end(kCompleted);
}

absl::Status CompleteConfig(std::string_view host_name, RawConfig* raw) { return Completion(host_name, raw).Run(); }

}  // namespace synod::broker::server
