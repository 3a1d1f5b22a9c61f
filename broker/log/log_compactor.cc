#include "broker/log/log_compactor.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

size_t LogCompactor::CountCompactable(int64_t stable_offset, int64_t now_ms) {
  size_t n = 0;
  for (; n < segments_.size(); ++n) {
    const int64_t end = segments_.EndOf(n);
    if (n + 1 < segments_.size()) {
      // A committed record must follow, and recovery must find the checkpoint's last segment unchanged.
      if (end >= stable_offset || end > syncer_.checkpoint_tail()) break;
    } else {
      // max.compaction.lag.ms applies even if no write ever rolls the active segment. Its last batch is kept.
      const bool overdue =
          segments_.active_sealed() && now_ms - segments_[n].created_ms >= settings_.max_compaction_lag_ms;
      if (!overdue || end > stable_offset || end != syncer_.checkpoint_offset()) break;
    }
    if (end > syncer_.synced_offset() ||
        (!segments_.state().damage.empty() && segments_.state().damage.front().from < end))
      break;
    if (settings_.min_compaction_lag_ms > 0 && !retention_.IsOlderThan(n, settings_.min_compaction_lag_ms - 1, now_ms))
      break;
  }
  return n;
}

std::optional<PartitionLog::Compaction> LogCompactor::Begin(int64_t stable_offset, int64_t now_ms) {
  if (!settings_.compact || now_ms < retry_after_ms_) return std::nullopt;
  const size_t n = CountCompactable(stable_offset, now_ms);
  const int64_t keep_tombstones_from = std::min(keep_tombstones_from_, segments_.state().cleaned_offset);
  const bool expired = (tombstones_expire_ms_ >= 0 && tombstones_expire_ms_ <= now_ms) ||
                       (last_held_tombstone_ >= 0 && last_held_tombstone_ < keep_tombstones_from);
  if (n == 0 || (segments_.EndOf(n - 1) <= segments_.state().cleaned_offset && !expired)) return std::nullopt;
  auto plan = std::make_shared<CompactionPlan>();
  double dirty = 0;
  double all = 0;
  bool overdue = expired;
  for (size_t i = 0; i < n; ++i) {
    const Segment& segment = segments_[i];
    const auto bytes = static_cast<double>(segment.bytes);
    all += bytes;
    if (segments_.EndOf(i) > segments_.state().cleaned_offset) {
      dirty += bytes;
      overdue = overdue || now_ms - segment.created_ms >= settings_.max_compaction_lag_ms;
    }
    // Small adjacent segments are merged as long as the result cannot exceed segment.bytes.
    const bool joins =
        !plan->groups.empty() && segments_.EndOf(i) - plan->groups.back().from() <= INT32_MAX &&
        plan->groups.back().merged.bytes + segment.bytes <= static_cast<uint64_t>(settings_.segment_bytes);
    if (!joins) plan->groups.emplace_back();
    plan->groups.back().segments.push_back(segment);
    plan->groups.back().merged.bytes += segment.bytes;
    plan->groups.back().to = segments_.EndOf(i);
  }
  if (dirty < settings_.min_cleanable_dirty_ratio * all && !overdue) return std::nullopt;
  plan->file_system = directory_.files()->file_system();
  plan->groups.back().keeps_last_batch = n == segments_.size();
  plan->path = directory_.path();
  plan->topic_id = segments_.state().topic_id;
  plan->cleaned_offset = segments_.state().cleaned_offset;
  plan->now_ms = now_ms;
  plan->delete_retention_ms = settings_.delete_retention_ms;
  plan->keep_tombstones_from = keep_tombstones_from;
  plan->index_interval_bytes = settings_.index_interval_bytes;
  plan->aborted = segments_.state().transactions.aborted();
  plan->last_markers = segments_.state().transactions.LastMarkerOffsets();
  plan->purged_offset = purged_.value();
  return PartitionLog::Compaction{[plan] { return plan->Run(); },
                                  [this, plan](const absl::Status& status) { return Finish(*plan, status); }};
}

absl::Status LogCompactor::Finish(const CompactionPlan& plan, const absl::Status& ran) {
  if (plan.directory_sync_failed) return ran;
  absl::Status status = ran.ok() ? CheckCanInstall() : ran;
  if (status.ok() && plan.removed_markers && plan.purged_offset != purged_.value())
    status = absl::AbortedError("the purged offset changed during the pass");
  if (status.ok()) {
    if (std::ranges::any_of(plan.groups, &CompactionGroup::changed))
      status = directory_.files()->ReleaseFromWal(directory_.path());
    if (status.ok()) status = RaisePurgedOffset(plan);
    if (status.ok()) status = RaiseCompactedOffset(plan);
    if (!status.ok() && !IsShortage(status)) return status;
  }
  if (status.ok()) return AsFatal(Install(plan));
  // The log is unchanged. A later pass may succeed once there is space or the replica is repaired.
  for (const CompactionGroup& group : plan.groups) {
    directory_.file_system()->Remove(PathOf(group, kCleanedSuffix)).IgnoreError();
  }
  const int64_t pause_minutes = absl::IsDataLoss(status) ? 60 : 1;
  SLOG_WARN_LIMITED("{}: compaction failed; retrying in {} min: {}", directory_.path(), pause_minutes,
                    std::string(status.message()));
  retry_after_ms_ = plan.now_ms + pause_minutes * 60'000;
  return absl::OkStatus();
}

absl::Status LogCompactor::CheckCanInstall() {
  SYNOD_RETURN_IF_ERROR(directory_.CheckDescriptors());
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  // The index in the checkpoint may become that of a compacted segment.
  if (directory_.files()->space()->MakeRoom(segments_.state().Encode().size() +
                                            SegmentIndex::kMaxEntries * sizeof(SegmentIndex::Entry))) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError("the disk has no room for a checkpoint");
}

// Stored even if it does not rise: without the file, the next start would assume the cleaned offset.
absl::Status LogCompactor::RaisePurgedOffset(const CompactionPlan& plan) {
  int64_t offset = purged_.value();
  for (const CompactionGroup& group : plan.groups) {
    if (FindUnchanged(group).has_value()) offset = std::max(offset, group.purged_offset);
  }
  return purged_.Store(offset);
}

// The cleaned offset is not enough: recovery may finish a swap whose checkpoint was never written.
absl::Status LogCompactor::RaiseCompactedOffset(const CompactionPlan& plan) {
  RewindState state = rewind_.value();
  state.compacted_offset = std::max(state.compacted_offset, plan.cleaned_offset);
  return rewind_.Store(state);
}

absl::Status LogCompactor::Install(const CompactionPlan& plan) {
  std::vector<const CompactionGroup*> swapped;
  int64_t cleaned = plan.cleaned_offset;
  for (const CompactionGroup& group : plan.groups) {
    const std::optional<size_t> first = FindUnchanged(group);
    // Records that were fetched again after a truncation have not been compacted.
    if (!first && group.to > segments_.state().start_offset) cleaned = std::min(cleaned, group.from());
    if (!group.changed) continue;
    if (!first) {
      SYNOD_RETURN_IF_ERROR(directory_.file_system()->Remove(PathOf(group, kCleanedSuffix)));
      continue;
    }
    SYNOD_RETURN_IF_ERROR(directory_.file_system()->Rename(PathOf(group, kCleanedSuffix), PathOf(group, kSwapSuffix)));
    segments_.ReplaceWithCompacted(*first, group);
    swapped.push_back(&group);
  }
  last_held_tombstone_ = plan.last_held_tombstone;
  segments_.RaiseCleanedOffset(cleaned);
  tombstones_expire_ms_ = plan.tombstones_expire_ms;
  syncer_.OnChanged();
  if (swapped.empty() && !segments_.state().transactions.used()) return absl::OkStatus();
  // The checkpoint must have the new sizes before the .swap names, which tell recovery about the swap, are renamed.
  SYNOD_RETURN_IF_ERROR(syncer_.SyncNow());
  SYNOD_RETURN_IF_ERROR(syncer_.WriteCheckpoint());
  for (const CompactionGroup* group : swapped) {
    SYNOD_RETURN_IF_ERROR(
        directory_.file_system()->Rename(PathOf(*group, kSwapSuffix), directory_.PathOf(group->merged.LogName())));
    const absl::Status indexed = WriteFile(directory_.file_system(), directory_.PathOf(group->merged.IndexName()),
                                           group->index.Encode(group->merged.bytes));
    if (!IsShortage(indexed)) SYNOD_RETURN_IF_ERROR(indexed);
  }
  return absl::OkStatus();
}

std::optional<size_t> LogCompactor::FindUnchanged(const CompactionGroup& group) const {
  const std::vector<Segment>& all = segments_.state().segments;
  const auto found = std::find_if(all.begin(), all.end(), [&group](const Segment& segment) {
    return segment.file_id == group.segments[0].file_id;
  });
  const auto first = static_cast<size_t>(found - all.begin());
  const size_t end = first + group.segments.size();
  const bool unchanged =
      end <= all.size() && segments_.EndOf(end - 1) == group.to &&
      (end < all.size() || (group.keeps_last_batch && syncer_.checkpoint_offset() == group.to)) &&
      std::equal(group.segments.begin(), group.segments.end(), found,
                 [](const Segment& a, const Segment& b) { return a.file_id == b.file_id && a.bytes == b.bytes; });
  return unchanged ? std::optional(first) : std::nullopt;
}

std::string LogCompactor::PathOf(const CompactionGroup& group, std::string_view suffix) const {
  return absl::StrCat(directory_.PathOf(CleanedName(group.from(), group.to)), Sv(suffix));
}

}  // namespace synod::broker::log
