#include "broker/tools/cli/election_preview.h"

#include <algorithm>
#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "broker/cluster/log_comparison.h"
#include "broker/tools/cli/broker_connections.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

using ReportedLogs = std::map<broker::BrokerId, const broker::cluster::ReplicaReport*>;

// Null if there is none.
const broker::cluster::ReplicaReport* MostRecentOf(const ReportedLogs& logs) {
  const broker::cluster::ReplicaReport* best = nullptr;
  for (const auto& [id, log] : logs) {
    if (best == nullptr || broker::cluster::IsOlderLog(*best, *log)) best = log;
  }
  return best;
}

// The members of the ISR and the eligible replicas, with the ids of the log directories that had the records.
std::map<broker::BrokerId, std::string> HoldersOf(const broker::cluster::PartitionState& state) {
  std::map<broker::BrokerId, std::string> holders = state.eligible;
  for (const broker::BrokerId id : state.isr)
    holders[id] = state.registrations.contains(id) ? state.registrations.at(id).log_dir_id : "";
  return holders;
}

// What the state says about the logs that are left out.
void AddStoredKnowledge(const StoredCluster& stored, const broker::cluster::PartitionState& state,
                        const ReportedLogs& logs, ElectionPreview* preview) {
  const bool alone = state.isr.size() == 1;
  ReportedLogs complete;
  for (const auto& [id, log_dir_id] : HoldersOf(state)) {
    const bool kept = logs.contains(id) && !logs.at(id)->damaged &&
                      stored.brokers.at(id).registration.log_dir_id == log_dir_id &&
                      !(alone && id == state.isr.front() && logs.at(id)->end_offset < state.alone_at.offset);
    if (kept) complete[id] = logs.at(id);
    if (!kept) preview->left_out.insert(id.value());
  }
  // The controller prefers such a log to a more recent one that may have replaced committed records.
  const broker::cluster::ReplicaReport* const best = MostRecentOf(complete);
  for (const auto& [id, log] : complete) {
    if (log != best) continue;
    preview->complete_on = id.value();
    preview->lost_from = std::min(preview->lost_from, log->end_offset);
  }
  if (!alone || preview->lost_from < 0 || state.alone_at.offset <= preview->lost_from) return;
  preview->lost_end = state.alone_at.offset;
  preview->nothing_later = !state.eligible.empty();
}

}  // namespace

std::string ElectionPreview::LossText() const {
  if (most_recent.empty()) return "unknown, because no running replica has reported its log";
  const std::string offsets = lost_end < 0 ? absl::StrCat("offsets from ", lost_from)
                                           : absl::StrCat("offsets ", lost_from, " to ", lost_end - 1,
                                                          nothing_later ? "" : " and any later ones");
  if (complete_on.has_value())
    return absl::StrCat(offsets, ", but only if the disk of broker ", *complete_on, " is outdated");
  return left_out.empty() ? offsets : absl::StrCat(offsets, ", as written to ", kafka::BrokerNames(left_out));
}

ElectionPreview PreviewElection(const StoredCluster& cluster, const broker::TopicPartition& name,
                                const broker::cluster::RecoveryReports& reports) {
  const broker::cluster::PartitionInfo& partition = cluster.partitions.at(name);
  ReportedLogs logs;
  for (const auto& [id, report] : reports) {
    const auto log = report.partitions.find(name.partition);
    if (log != report.partitions.end() && log->second.end_offset >= 0 && !Contains(partition.offline, id))
      logs[id] = &log->second;
  }
  ElectionPreview preview;
  const broker::cluster::ReplicaReport* const best = MostRecentOf(logs);
  if (best != nullptr) preview.lost_from = preview.end_offset = best->end_offset;
  for (const auto& [id, log] : logs) {
    if (!broker::cluster::IsOlderLog(*log, *best)) preview.most_recent.insert(id.value());
  }
  for (const auto& [id, reason] : cluster.health.leaderless.at(name).waits) preview.left_out.insert(id);
  if (!cluster.IsRecovering(name)) AddStoredKnowledge(cluster, *partition.state, logs, &preview);
  return preview;
}

absl::Status PrintElectionPreviews(Environment& env, StoredClusterReader& reader, const StoredCluster& cluster,
                                   const std::vector<broker::TopicPartition>& partitions) {
  SYNOD_ASSIGN_OR_RETURN(auto reports, reader.ReadReports(cluster));
  std::vector<std::vector<std::string>> rows = {{"PARTITION", "MOST RECENT LOG", "END", "MAY BE LOST"}};
  for (const broker::TopicPartition& name : partitions) {
    const ElectionPreview preview = PreviewElection(cluster, name, reports[name.topic]);
    const bool known = !preview.most_recent.empty();
    rows.push_back({ToString(name), known ? kafka::BrokerNames(preview.most_recent) : "-",
                    known ? absl::StrCat(preview.end_offset) : "-", preview.LossText()});
    if (!env.settings.json) continue;
    env.io.out << JsonText({{"topic", name.topic},
                            {"partition", name.partition},
                            {"most_recent", preview.most_recent},
                            {"end_offset", NullIfNegative(preview.end_offset)},
                            {"left_out", preview.left_out},
                            {"lost_from_offset", NullIfNegative(preview.lost_from)},
                            {"left_out_reached", NullIfNegative(preview.lost_end)},
                            {"only_if_outdated", preview.complete_on.has_value()}})
               << "\n";
  }
  if (!env.settings.json && rows.size() > 1) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  return absl::OkStatus();
}

}  // namespace synod::cli
