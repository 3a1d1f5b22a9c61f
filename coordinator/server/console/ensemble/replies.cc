#include "coordinator/server/console/ensemble/replies.h"

#include <cmath>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "coordinator/access/tenant_limits.h"

namespace synod::console {
namespace {

Json NullUnless(bool present, Json value) { return present ? std::move(value) : Json(); }

// JSON has no infinity and no NaN.
double RoundedNumber(double value) {
  const double rounded = std::round(value * 1000) / 1000;
  return std::isfinite(rounded) ? rounded : 0;
}

Json LatencyJson(bool present, double ms) { return NullUnless(present && std::isfinite(ms), RoundedNumber(ms)); }

// Invalid UTF-8 is replaced when the response is written.
Json ItemJson(const std::string& text) { return text; }
Json ItemJson(uint32_t number) { return number; }

template <typename Items>
Json ListJson(const Items& items);

Json ItemJson(const v1::ServerReport& report) {
  return {{"ready", report.ready()},
          {"problem", report.problem()},
          {"lag_entries", NullUnless(report.has_lag_entries(), report.lag_entries())},
          {"disk_used_bytes", report.disk_used_bytes()},
          {"disk_free_bytes", report.disk_free_bytes()},
          {"resident_bytes", report.resident_bytes()},
          {"connections", report.connections()},
          {"version", report.version()},
          {"uptime_ms", report.uptime_ms()},
          {"console_url", NullUnless(report.has_console_url(), report.console_url())}};
}

Json ItemJson(const v1::ServerOverview& server) {
  return {{"id", server.id()},       {"address", server.address()},
          {"voter", server.voter()}, {"role", server.role()},
          {"self", server.self()},   {"report", NullUnless(server.has_report(), ItemJson(server.report()))}};
}

Json ItemJson(const v1::HistorySample& sample) {
  return {{"time_ms", sample.time_ms()},
          {"reads", RoundedNumber(sample.reads())},
          {"writes", RoundedNumber(sample.writes())},
          {"read_p50_ms", LatencyJson(sample.has_read_p50_ms(), sample.read_p50_ms())},
          {"read_p99_ms", LatencyJson(sample.has_read_p99_ms(), sample.read_p99_ms())},
          {"write_p50_ms", LatencyJson(sample.has_write_p50_ms(), sample.write_p50_ms())},
          {"write_p99_ms", LatencyJson(sample.has_write_p99_ms(), sample.write_p99_ms())}};
}

Json ItemJson(const v1::LeaderElection& election) {
  return {{"time_ms", election.time_ms()}, {"term", election.term()}, {"leader_id", election.leader_id()}};
}

Json ItemJson(const v1::LoadRates& rates) {
  return {{"reads", RoundedNumber(rates.reads())},
          {"writes", RoundedNumber(rates.writes())},
          {"bytes", RoundedNumber(rates.bytes())},
          {"watches", RoundedNumber(rates.watches())}};
}

Json ItemJson(const v1::PathLoad& load) {
  return {{"path", NullUnless(load.has_path(), load.path())}, {"rates", ItemJson(load.rates())}};
}

Json ItemJson(const v1::ClientLoad& load) {
  return {{"session", NullUnless(load.has_session(), HexText(load.session()))},
          {"address", load.address()},
          {"identities", ListJson(load.identities())},
          {"server_id", load.server_id()},
          {"rates", ItemJson(load.rates())}};
}

Json ItemJson(const v1::SubtreeSize& subtree) {
  return {{"path", subtree.path()}, {"znodes", subtree.znodes()}, {"bytes", subtree.bytes()}};
}

Json ItemJson(const v1::SlowOperation& slow) {
  return {{"time_ms", slow.time_ms()},
          {"server_id", slow.server_id()},
          {"operation", slow.operation()},
          {"path", NullUnless(slow.has_path(), slow.path())},
          {"duration_ms", RoundedNumber(slow.duration_ms())},
          {"session", NullUnless(slow.has_session(), HexText(slow.session()))}};
}

Json ItemJson(const v1::SessionInfo& session) {
  return {{"id", HexText(session.id())},
          {"timeout_ms", session.timeout_ms()},
          {"identities", ListJson(session.identities())},
          {"ephemerals", session.ephemerals()},
          {"server_id", NullUnless(session.has_server_id(), session.server_id())},
          {"address", NullUnless(session.has_address(), session.address())},
          {"protocol", NullUnless(session.has_protocol(), session.protocol())},
          {"watches", NullUnless(session.has_watches(), session.watches())}};
}

Json ItemJson(const v1::WatcherInfo& watcher) {
  return {{"session", NullUnless(watcher.has_session(), HexText(watcher.session()))},
          {"address", watcher.address()},
          {"server_id", watcher.server_id()},
          {"kind", watcher.kind()},
          {"path", watcher.path()}};
}

Json ItemJson(const v1::LimitUse& use) {
  return {{"resource", use.resource()},
          {"limit", NullUnless(use.limit() != access::kUnlimited, use.limit())},
          {"scope", use.scope()},
          {"used", use.used()},
          {"limited", use.limited()}};
}

Json ItemJson(const v1::TenantLimits& tenant) {
  return {{"subject", tenant.subject()},
          {"configured", tenant.configured()},
          {"any_password", tenant.any_password()},
          {"limits", ListJson(tenant.limits())}};
}

Json ItemJson(const v1::Shortage& shortage) {
  return {{"server_id", shortage.server_id()},
          {"resource", shortage.resource()},
          {"used", shortage.used()},
          {"capacity", shortage.capacity()},
          {"largest_holder", shortage.largest_holder()},
          {"held", shortage.held()},
          {"session", NullUnless(shortage.has_session(), HexText(shortage.session()))}};
}

template <typename Items>
Json ListJson(const Items& items) {
  Json list = Json::array();
  for (const auto& item : items) list.push_back(ItemJson(item));
  return list;
}

}  // namespace

Json ReplyJson(const v1::OverviewReply& reply) {
  const v1::EnsembleHealth& health = reply.health();
  return {{"health", {{"level", health.level()}, {"summary", health.summary()}, {"advice", health.advice()}}},
          {"quorum", reply.quorum()},
          {"leader_id", NullUnless(reply.has_leader_id(), reply.leader_id())},
          {"term", reply.term()},
          {"failures_tolerated", reply.failures_tolerated()},
          {"servers", ListJson(reply.servers())},
          {"znodes", reply.znodes()},
          {"sessions", reply.sessions()},
          {"watches", reply.watches()},
          {"connections", reply.connections()},
          {"tenants_limited", reply.tenants_limited()},
          {"resources_short", reply.resources_short()}};
}

Json ReplyJson(const v1::HistoryReply& reply) {
  return {{"samples", ListJson(reply.samples())},
          {"elections", ListJson(reply.elections())},
          {"missing_servers", ListJson(reply.missing_servers())}};
}

Json ReplyJson(const v1::LoadReply& reply) {
  return {{"enabled", reply.enabled()},           {"window_seconds", RoundedNumber(reply.window_seconds())},
          {"total", ItemJson(reply.total())},     {"paths", ListJson(reply.paths())},
          {"clients", ListJson(reply.clients())}, {"missing_servers", ListJson(reply.missing_servers())}};
}

Json ReplyJson(const v1::SubtreesReply& reply) {
  return {{"subtrees", ListJson(reply.subtrees())}, {"complete", reply.complete()}};
}

Json ReplyJson(const v1::SlowReply& reply) {
  return {{"operations", ListJson(reply.operations())}, {"missing_servers", ListJson(reply.missing_servers())}};
}

Json ReplyJson(const v1::ListLimitsReply& reply) {
  return {{"tenants", ListJson(reply.tenants())},
          {"shortages", ListJson(reply.shortages())},
          {"notes", ListJson(reply.notes())},
          {"truncated", reply.truncated()},
          {"missing_servers", ListJson(reply.missing_servers())},
          {"outdated_servers", ListJson(reply.outdated_servers())}};
}

Json ReplyJson(const v1::ListSessionsReply& reply) {
  return {{"sessions", ListJson(reply.sessions())},
          {"total", reply.total()},
          {"next", NullUnless(reply.has_next(), HexText(reply.next()))},
          {"missing_servers", ListJson(reply.missing_servers())}};
}

Json ReplyJson(const v1::GetSessionReply& reply) {
  return {{"session", ItemJson(reply.session())},
          {"ephemeral_paths", ListJson(reply.ephemeral_paths())},
          {"next", NullUnless(reply.has_next(), absl::WebSafeBase64Escape(reply.next()))}};
}

Json ReplyJson(const v1::WatchersReply& reply) {
  return {{"watchers", ListJson(reply.watchers())},
          {"total", reply.total()},
          {"missing_servers", ListJson(reply.missing_servers())}};
}

}  // namespace synod::console
