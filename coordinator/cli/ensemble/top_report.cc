#include "coordinator/cli/ensemble/top_report.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "coordinator/cli/ensemble/inspection_client.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

uint64_t WholeRate(double rate) { return rate > 0 && rate < 1e18 ? static_cast<uint64_t>(std::round(rate)) : 0; }

std::string TopRate(double rate) {
  return rate > 0 && rate < 9.95 ? absl::StrFormat("%.1f", rate) : Grouped(WholeRate(rate));
}

std::string TopCount(uint64_t count, const char* noun, const char* plural = "s") {
  return absl::StrCat(Grouped(count), " ", noun, count == 1 ? "" : plural);
}

std::string TopClock(int64_t ms) { return absl::FormatTime("%H:%M:%S", absl::FromUnixMillis(ms), absl::UTCTimeZone()); }

std::string TopUptime(uint64_t ms) {
  const uint64_t minutes = ms / 60'000;
  if (minutes == 0) return absl::StrCat(ms / 1000, "s");
  if (minutes < 60) return absl::StrCat(minutes, "m");
  return minutes < 2880 ? absl::StrCat(minutes / 60, "h") : absl::StrCat(minutes / 1440, "d");
}

std::string TopNote(const absl::Status& status, bool empty) {
  if (absl::IsUnknown(status)) return "waiting for the answer";
  if (!status.ok()) return std::string(status.message());
  return empty ? "none" : "";
}

Dashboard::Table TopServers(const v1::OverviewReply& overview) {
  Dashboard::Table table{{{"SERVER", true},
                          {"ROLE"},
                          {"ADDRESS", false, 5},
                          {"LAG", true, 1},
                          {"CONNECTIONS", true, 3},
                          {"MEMORY", true, 4},
                          {"DISK USED", true, 7},
                          {"DISK FREE", true, 2},
                          {"UPTIME", true, 6},
                          {"STATE"}}};
  table.first = true;
  for (const v1::ServerOverview& server : overview.servers()) {
    std::vector<std::string> row = {absl::StrCat(server.id()), server.role(), server.address()};
    const v1::ServerReport& report = server.report();
    if (server.has_report()) {
      const std::string state = report.ready() ? "ready" : "not ready";
      row.insert(row.end(), {report.has_lag_entries() ? Grouped(report.lag_entries()) : "-",
                             Grouped(report.connections()), HumanBytes(report.resident_bytes()),
                             HumanBytes(report.disk_used_bytes()), HumanBytes(report.disk_free_bytes()),
                             TopUptime(report.uptime_ms()), report.problem().empty() ? state : report.problem()});
    } else {
      row.resize(table.columns.size(), "-");
      row.back() = "no report";
    }
    table.rows.push_back(std::move(row));
  }
  return table;
}

// A narrow window keeps the columns that decide the order.
Dashboard::Table TopLoadTable(const TopReport& report) {
  const auto order = [&report](v1::LoadOrder by, int otherwise) { return report.by == by ? 0 : otherwise; };
  return {{{"READS/S", true, order(v1::LOAD_ORDER_READS, 1)},
           {"WRITES/S", true, order(v1::LOAD_ORDER_WRITES, 2)},
           {"BYTES/S", true, order(v1::LOAD_ORDER_BYTES, 4)},
           {"WATCHES/S", true, order(v1::LOAD_ORDER_WATCHES, 5)}}};
}

std::vector<std::string> TopRateCells(const v1::LoadRates& rates, std::string subject) {
  return {TopRate(rates.reads()), TopRate(rates.writes()), HumanBytes(WholeRate(rates.bytes())),
          TopRate(rates.watches()), std::move(subject)};
}

void AddTopLoad(const TopReport& report, Dashboard* dashboard) {
  const std::string by = LoadOrderNames()[static_cast<size_t>(report.by)].first;
  Dashboard::Table paths = TopLoadTable(report);
  Dashboard::Table clients = paths;
  paths.columns.push_back({"PATHS by " + by});
  clients.columns.insert(clients.columns.end(), {{"SERVER", true, 6}, {"SESSION", false, 3}, {"CLIENTS by " + by}});
  const v1::LoadReply load = report.load.value_or(v1::LoadReply());
  for (const v1::PathLoad& path : load.paths())
    paths.rows.push_back(TopRateCells(path.rates(), path.has_path() ? path.path() : "(hidden by an ACL)"));
  for (const v1::ClientLoad& client : load.clients()) {
    std::vector<std::string> row = TopRateCells(client.rates(), absl::StrCat(client.server_id()));
    row.push_back(client.has_session() ? SessionIdText(client.session()) : "-");
    row.push_back(client.address());
    for (const std::string& identity : client.identities()) row.back() += " " + identity;
    clients.rows.push_back(std::move(row));
  }
  for (Dashboard::Table* table : {&paths, &clients}) {
    table->note = report.load.ok() && !load.enabled() ? "loadAccounting is off on every server"
                                                      : TopNote(report.load.status(), table->rows.empty());
    dashboard->tables.push_back(std::move(*table));
  }
  if (!load.enabled()) return;
  const v1::LoadRates& total = load.total();
  dashboard->sentences.push_back({absl::StrFormat(
      "Per second, over %.0f s: %s reads, %s writes, %s, %s watches", load.window_seconds(), TopRate(total.reads()),
      TopRate(total.writes()), HumanBytes(WholeRate(total.bytes())), TopRate(total.watches()))});
  if (!load.missing_servers().empty()) {
    dashboard->sentences.push_back(
        {"The load of " + ServerIdsText(load.missing_servers()) + " is missing.", Dashboard::Tone::kWarning});
  }
}

Dashboard::Table TopSubtrees(const TopReport& report) {
  std::string title = report.subtrees_by == v1::SUBTREE_ORDER_BYTES ? "SUBTREES by bytes" : "SUBTREES by znodes";
  Dashboard::Table table{{{"ZNODES", true}, {"BYTES", true}}};
  if (report.subtrees.ok()) {
    absl::StrAppend(&title, " at ", TopClock(report.subtrees_time_ms), " UTC",
                    report.subtrees->complete() ? "" : " (incomplete scan)");
    for (const v1::SubtreeSize& subtree : report.subtrees->subtrees())
      table.rows.push_back({Grouped(subtree.znodes()), HumanBytes(subtree.bytes()), subtree.path()});
  }
  table.columns.push_back({title});
  table.note = TopNote(report.subtrees.status(), table.rows.empty());
  return table;
}

Dashboard::Table TopSlow(const TopReport& report) {
  Dashboard::Table table{
      {{"TIME (UTC)", false, 1}, {"DURATION", true}, {"SERVER", true, 3}, {"SESSION", false, 2}, {"SLOW OPERATIONS"}}};
  const v1::SlowReply slow = report.slow.value_or(v1::SlowReply());
  for (const v1::SlowOperation& operation : slow.operations()) {
    if (table.rows.size() == report.limit) break;
    table.rows.push_back(
        {absl::FormatTime("%m-%d %H:%M:%S", absl::FromUnixMillis(operation.time_ms()), absl::UTCTimeZone()),
         TopRate(operation.duration_ms()) + " ms", absl::StrCat(operation.server_id()),
         operation.has_session() ? SessionIdText(operation.session()) : "-",
         operation.operation() + " " + operation.path()});
  }
  table.note = slow.missing_servers().empty() ? TopNote(report.slow.status(), table.rows.empty())
                                              : "without " + ServerIdsText(slow.missing_servers());
  return table;
}

}  // namespace

std::vector<std::pair<std::string, v1::LoadOrder>> LoadOrderNames() {
  return {{"operations", v1::LOAD_ORDER_OPERATIONS},
          {"reads", v1::LOAD_ORDER_READS},
          {"writes", v1::LOAD_ORDER_WRITES},
          {"bytes", v1::LOAD_ORDER_BYTES},
          {"watches", v1::LOAD_ORDER_WATCHES}};
}

bool HasLimitNotes(const v1::OverviewReply& overview) {
  return overview.tenants_limited() || overview.resources_short();
}

void AddLimitSentences(const v1::OverviewReply& overview, const absl::StatusOr<v1::ListLimitsReply>& limits,
                       Dashboard* dashboard) {
  if (limits.ok()) {
    for (const std::string& note : limits->notes()) dashboard->sentences.push_back({note});
  } else if (overview.tenants_limited()) {
    dashboard->sentences.push_back(
        {"In the last minute, a limit has delayed or refused a tenant; `synod limit list` names it."});
  }
}

Dashboard TopDashboard(const TopReport& report) {
  using Tone = Dashboard::Tone;
  Dashboard dashboard;
  dashboard.keys = "q quit  sort by: o operations  r reads  w writes  b bytes  t watches  s subtrees";
  if (absl::IsUnknown(report.overview.status())) {
    dashboard.sentences.push_back({"Connecting..."});
    return dashboard;
  }
  if (!report.overview.ok()) {
    dashboard.sentences.push_back({std::string(report.overview.status().message()), Tone::kCritical});
    dashboard.sentences.push_back(
        {report.time_ms == 0 ? "Still trying; check --servers."
                             : "Still trying. The last answer came at " + TopClock(report.time_ms) + " UTC."});
    return dashboard;
  }
  const v1::OverviewReply& overview = *report.overview;
  const v1::EnsembleHealth& health = overview.health();
  AddHealthSentences(health.level(), health.summary(), health.advice(), &dashboard);
  if (!absl::IsUnknown(report.brokers.status())) AddBrokerSentences(report.brokers, &dashboard);
  AddLimitSentences(overview, report.limits, &dashboard);
  dashboard.sentences.push_back(
      {absl::StrCat(TopClock(report.time_ms), " UTC: ", TopCount(overview.znodes(), "znode"), ", ",
                    TopCount(overview.sessions(), "session"), ", ", TopCount(overview.connections(), "connection"),
                    ", ", TopCount(overview.watches(), "watch", "es"))});
  dashboard.tables.push_back(TopServers(overview));
  AddTopLoad(report, &dashboard);
  dashboard.tables.push_back(TopSubtrees(report));
  dashboard.tables.push_back(TopSlow(report));
  return dashboard;
}

}  // namespace synod::cli
