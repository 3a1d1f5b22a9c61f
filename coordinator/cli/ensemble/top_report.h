// What `synod top` shows, for people and as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/ensemble/broker_health.h"
#include "coordinator/cli/ensemble/dashboard.h"
#include "synod/v1/inspection.pb.h"

namespace synod::cli {

struct TopReport {
  int64_t time_ms = 0;  // of the last overview that a server sent; 0: none yet
  size_t limit = 0;     // rows of each table
  v1::LoadOrder by = v1::LOAD_ORDER_OPERATIONS;
  v1::SubtreeOrder subtrees_by = v1::SUBTREE_ORDER_ZNODES;
  int64_t subtrees_time_ms = 0;
  // Unknown until the first call has ended.
  absl::StatusOr<v1::OverviewReply> overview;
  absl::StatusOr<v1::LoadReply> load;
  absl::StatusOr<v1::SubtreesReply> subtrees;
  absl::StatusOr<v1::SlowReply> slow;
  BrokerReports brokers;
  absl::StatusOr<v1::ListLimitsReply> limits;  // asked for only if HasLimitNotes
};

// The values of --by, in the order of their numbers.
std::vector<std::pair<std::string, v1::LoadOrder>> LoadOrderNames();

// Whether ListLimits has a tenant or a largest holder to name.
bool HasLimitNotes(const v1::OverviewReply& overview);
// `limits` is an error if the caller may not see clients.
void AddLimitSentences(const v1::OverviewReply& overview, const absl::StatusOr<v1::ListLimitsReply>& limits,
                       Dashboard* dashboard);

Dashboard TopDashboard(const TopReport& report);
// One line. A part that could not be read is null. REQUIRES: report.overview.ok().
std::string TopJson(const TopReport& report);
// The line of `synod health --json`.
std::string HealthJson(const std::string& level, const v1::OverviewReply& overview, const BrokerReports& brokers,
                       const absl::StatusOr<v1::ListLimitsReply>& limits);
// The line of `synod limit list --json`.
std::string LimitsJson(const v1::ListLimitsReply& limits);

}  // namespace synod::cli
