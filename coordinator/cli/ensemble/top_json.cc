// The JSON of `synod top`, `synod health` and `synod limit list`. Its parts have the fields of the console's API.
#include <string>
#include <utility>
#include <vector>

#include "coordinator/access/tenant_limits.h"
#include "coordinator/cli/ensemble/inspection_client.h"
#include "coordinator/cli/ensemble/top_report.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

JsonValue TopOptional(bool present, JsonValue value) { return present ? std::move(value) : JsonValue(); }

template <typename Items>
JsonValue TopArray(const Items& items) {
  return std::vector<typename Items::value_type>(items.begin(), items.end());
}

JsonValue TopRatesJson(const v1::LoadRates& rates) {
  return {{"reads", rates.reads()}, {"writes", rates.writes()}, {"bytes", rates.bytes()}, {"watches", rates.watches()}};
}

JsonValue TopServerJson(const v1::ServerOverview& server) {
  const v1::ServerReport& report = server.report();
  JsonValue json = {{"ready", report.ready()},
                    {"problem", report.problem()},
                    {"lag_entries", TopOptional(report.has_lag_entries(), report.lag_entries())},
                    {"disk_used_bytes", report.disk_used_bytes()},
                    {"disk_free_bytes", report.disk_free_bytes()},
                    {"resident_bytes", report.resident_bytes()},
                    {"connections", report.connections()},
                    {"version", report.version()},
                    {"uptime_ms", report.uptime_ms()},
                    {"console_url", TopOptional(report.has_console_url(), report.console_url())}};
  return {{"id", server.id()},       {"address", server.address()},
          {"voter", server.voter()}, {"role", server.role()},
          {"self", server.self()},   {"report", TopOptional(server.has_report(), std::move(json))}};
}

JsonValue TopOverviewJson(const v1::OverviewReply& reply) {
  JsonValue servers = JsonValue::array();
  for (const v1::ServerOverview& server : reply.servers()) servers.push_back(TopServerJson(server));
  const v1::EnsembleHealth& health = reply.health();
  return {{"health", {{"level", health.level()}, {"summary", health.summary()}, {"advice", health.advice()}}},
          {"quorum", reply.quorum()},
          {"leader_id", TopOptional(reply.has_leader_id(), reply.leader_id())},
          {"term", reply.term()},
          {"failures_tolerated", reply.failures_tolerated()},
          {"servers", std::move(servers)},
          {"znodes", reply.znodes()},
          {"sessions", reply.sessions()},
          {"watches", reply.watches()},
          {"connections", reply.connections()},
          {"tenants_limited", reply.tenants_limited()},
          {"resources_short", reply.resources_short()}};
}

JsonValue TopLoadJson(const v1::LoadReply& reply) {
  JsonValue paths = JsonValue::array();
  for (const v1::PathLoad& path : reply.paths())
    paths.push_back({{"path", TopOptional(path.has_path(), path.path())}, {"rates", TopRatesJson(path.rates())}});
  JsonValue clients = JsonValue::array();
  for (const v1::ClientLoad& client : reply.clients()) {
    clients.push_back({{"session", TopOptional(client.has_session(), SessionIdText(client.session()))},
                       {"address", client.address()},
                       {"identities", TopArray(client.identities())},
                       {"server_id", client.server_id()},
                       {"rates", TopRatesJson(client.rates())}});
  }
  return {{"enabled", reply.enabled()},           {"window_seconds", reply.window_seconds()},
          {"total", TopRatesJson(reply.total())}, {"paths", std::move(paths)},
          {"clients", std::move(clients)},        {"missing_servers", TopArray(reply.missing_servers())}};
}

JsonValue TopSubtreesJson(const v1::SubtreesReply& reply) {
  JsonValue subtrees = JsonValue::array();
  for (const v1::SubtreeSize& subtree : reply.subtrees())
    subtrees.push_back({{"path", subtree.path()}, {"znodes", subtree.znodes()}, {"bytes", subtree.bytes()}});
  return {{"subtrees", std::move(subtrees)}, {"complete", reply.complete()}};
}

JsonValue TopSlowJson(const v1::SlowReply& reply, size_t limit) {
  JsonValue operations = JsonValue::array();
  for (const v1::SlowOperation& slow : reply.operations()) {
    if (operations.size() == limit) break;
    operations.push_back({{"time_ms", slow.time_ms()},
                          {"server_id", slow.server_id()},
                          {"operation", slow.operation()},
                          {"path", TopOptional(slow.has_path(), slow.path())},
                          {"duration_ms", slow.duration_ms()},
                          {"session", TopOptional(slow.has_session(), SessionIdText(slow.session()))}});
  }
  return {{"operations", std::move(operations)}, {"missing_servers", TopArray(reply.missing_servers())}};
}

JsonValue TopTenantJson(const v1::TenantLimits& tenant) {
  JsonValue limits = JsonValue::array();
  for (const v1::LimitUse& use : tenant.limits()) {
    limits.push_back({{"resource", use.resource()},
                      {"limit", TopOptional(use.limit() != access::kUnlimited, use.limit())},
                      {"scope", use.scope()},
                      {"used", use.used()},
                      {"limited", use.limited()}});
  }
  return {{"subject", tenant.subject()},
          {"configured", tenant.configured()},
          {"any_password", tenant.any_password()},
          {"limits", std::move(limits)}};
}

JsonValue TopLimitsJson(const v1::ListLimitsReply& reply) {
  JsonValue tenants = JsonValue::array();
  for (const v1::TenantLimits& tenant : reply.tenants()) tenants.push_back(TopTenantJson(tenant));
  JsonValue shortages = JsonValue::array();
  for (const v1::Shortage& shortage : reply.shortages()) {
    shortages.push_back({{"server_id", shortage.server_id()},
                         {"resource", shortage.resource()},
                         {"used", shortage.used()},
                         {"capacity", shortage.capacity()},
                         {"largest_holder", shortage.largest_holder()},
                         {"held", shortage.held()},
                         {"session", TopOptional(shortage.has_session(), SessionIdText(shortage.session()))}});
  }
  return {{"tenants", std::move(tenants)},
          {"shortages", std::move(shortages)},
          {"notes", TopArray(reply.notes())},
          {"truncated", reply.truncated()},
          {"missing_servers", TopArray(reply.missing_servers())},
          {"outdated_servers", TopArray(reply.outdated_servers())}};
}

JsonValue TopBrokersJson(const BrokerReports& reports) {
  if (!reports.ok()) return nullptr;
  JsonValue clusters = JsonValue::array();
  for (const BrokerReport& report : *reports) {
    clusters.push_back({{"chroot", report.chroot},
                        {"health", {{"level", report.level}, {"summary", report.summary}, {"advice", report.advice}}},
                        {"online", report.online},
                        {"down", report.down},
                        {"stopped", report.stopped},
                        {"unreachable", report.unreachable},
                        {"partitions", report.partitions},
                        {"without_leader", report.without_leader},
                        {"under_replicated", report.under_replicated},
                        {"unacknowledged_losses",
                         report.unacknowledged_losses ? JsonValue(*report.unacknowledged_losses) : JsonValue()}});
  }
  return clusters;
}

JsonValue TopBrokersError(const BrokerReports& reports) {
  return TopOptional(!reports.ok(), std::string(reports.status().message()));
}

}  // namespace

std::string HealthJson(const std::string& level, const v1::OverviewReply& overview, const BrokerReports& brokers,
                       const absl::StatusOr<v1::ListLimitsReply>& limits) {
  return JsonText({{"level", level},
                   {"overview", TopOverviewJson(overview)},
                   {"brokers", TopBrokersJson(brokers)},
                   {"brokers_error", TopBrokersError(brokers)},
                   {"limits", limits.ok() ? TopLimitsJson(*limits) : JsonValue()}});
}

std::string LimitsJson(const v1::ListLimitsReply& limits) { return JsonText(TopLimitsJson(limits)); }

std::string TopJson(const TopReport& report) {
  return JsonText({{"time_ms", report.time_ms},
                   {"overview", TopOverviewJson(*report.overview)},
                   {"load", report.load.ok() ? TopLoadJson(*report.load) : JsonValue()},
                   {"subtrees", report.subtrees.ok() ? TopSubtreesJson(*report.subtrees) : JsonValue()},
                   {"slow", report.slow.ok() ? TopSlowJson(*report.slow, report.limit) : JsonValue()},
                   {"brokers", TopBrokersJson(report.brokers)},
                   {"brokers_error", TopBrokersError(report.brokers)},
                   {"limits", report.limits.ok() ? TopLimitsJson(*report.limits) : JsonValue()}});
}

}  // namespace synod::cli
