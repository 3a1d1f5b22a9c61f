#include "broker/cluster/links/link_rewind.h"

#include <algorithm>

namespace synod::broker::cluster {

bool MayMissTombstone(int64_t end, int64_t tombstones_from, int64_t behind_ms, int64_t tombstone_ms) {
  if (tombstone_ms < 0 || (tombstones_from >= 0 && tombstones_from <= end)) return false;
  // Half of the time is a margin for clocks, and for a former leader of the source that told an old end.
  return behind_ms > tombstone_ms / 2;
}

int64_t BehindMs(int64_t current_ms, int64_t stale_before_ms, int64_t now_ms) {
  return current_ms < stale_before_ms ? INT64_MAX : now_ms - current_ms;
}

RewindPlan PlanRewind(const ComparedLogs& logs) {
  using Action = RewindPlan::Action;
  const int64_t end = logs.end.offset, agreed = logs.epochs_agree_to;
  RewindPlan plan{.action = Action::kCopyAgain, .lost_from = end, .end = logs.end, .source_start = logs.source_start};
  if (logs.start == end && (end == 0 || end <= logs.source_start)) {
    plan.cut = end;
    plan.action = Action::kKeep;
  } else if (logs.source_start < 0) {
    plan.cut = 0;
    plan.lost_from = logs.start;
  } else if (agreed == 0 || (agreed > 0 && logs.share_a_batch)) {
    plan.cut = agreed;
    plan.lost_from = std::max(agreed, logs.start);
    // If the source does not say what it has removed, the leader judges by the gaps that it meets.
    const bool outdated = agreed > logs.start && logs.tombstones_from >= 0 &&
                          MayMissTombstone(agreed, logs.tombstones_from, logs.behind_ms, logs.tombstone_ms);
    if (!outdated) plan.action = agreed < end ? Action::kCut : Action::kKeep;
  } else if (agreed > 0) {
    plan.lost_from = std::clamp(agreed, logs.start, end);
  }
  if (logs.stale || (logs.epochs_may_repeat && plan.action == Action::kCut)) plan.action = Action::kCopyAgain;
  return plan;
}

absl::Status PermitRewind(const std::map<int32_t, RewindPlan>& plans, LeaderEpoch highest_epoch, LinkedTopic* topic) {
  if (topic->promoted) return absl::FailedPreconditionError("topic " + topic->name + " was promoted meanwhile");
  const LeaderEpoch floor = std::max(topic->epoch_floor, highest_epoch);
  if (floor > kSourceEpochMax)
    return absl::FailedPreconditionError("topic " + topic->name +
                                         " has used up its leader epochs; use `synod link failover` for it");
  topic->epoch_floor = floor + kLinkEpochGap;
  for (const auto& [index, plan] : plans) {
    LinkedPartition& partition = topic->partitions[index];
    // An empty log with a time after since_ms follows the source from offset 0, so a later start there is a loss.
    const int64_t emptied_ms = plan.source_start == 0 ? topic->since_ms + 1 : 0;
    if (plan.action == RewindPlan::Action::kCopyAgain) {
      partition = {.current_ms = emptied_ms, .restart_epoch = topic->epoch_floor};
      continue;
    }
    partition.unconfirmed = false;
    if (plan.action == RewindPlan::Action::kKeep) continue;
    partition.rewind_epoch = plan.end.epoch;
    partition.rewind_offset = plan.cut;
    // It may be the time of a batch that is cut. The leader takes that of the last one that stays.
    if (topic->since_ms == 0) partition.current_ms = 0;
    if (plan.cut == 0) partition.current_ms = emptied_ms;
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::cluster
