// Retention, compaction's two ends, and the ways in which a log is given up.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compaction.h"
#include "broker/log/disk_log.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

bool DiskLog::TooOld(size_t i, int64_t now_ms) const {
  if (!settings_.delete_old || settings_.retention_ms < 0) return false;
  const Segment& segment = state_.segments[i];
  // No record is younger than the segment behind it: a clock that was ahead at some producer's keeps nothing for ever.
  const int64_t bound = i + 1 < state_.segments.size() ? state_.segments[i + 1].created_ms : now_ms;
  const int64_t newest =
      segment.largest_timestamp < 0 ? segment.created_ms : std::min(segment.largest_timestamp, bound);
  return now_ms - newest > settings_.retention_ms;
}

absl::Status DiskLog::Retain(int64_t high_watermark, int64_t now_ms) {
  state_.producers.Expire(now_ms, settings_.producer_id_expiration_ms);
  DropIndex();
  if (state_.segments.empty()) return absl::OkStatus();
  const Segment& last = state_.segments.back();
  const int64_t age_max = settings_.SegmentAgeMax(path_, last.base_offset);
  if (now_ms - last.created_ms >= age_max || TooOld(state_.segments.size() - 1, now_ms)) last_closed_ = true;
  const size_t closed = last_closed_ ? state_.segments.size() : state_.segments.size() - 1;
  int64_t excess =
      settings_.delete_old && settings_.retention_bytes >= 0 ? size_bytes() - settings_.retention_bytes : 0;
  size_t gone = 0;
  for (; gone < closed && state_.EndOf(gone) <= high_watermark; ++gone) {
    const auto bytes = static_cast<int64_t>(state_.segments[gone].bytes);
    const bool unread = state_.EndOf(gone) <= state_.start_offset;
    if (!unread && !TooOld(gone, now_ms) && excess < bytes) break;
    excess -= bytes;
  }
  if (gone == 0) return absl::OkStatus();
  state_.start_offset = std::max(state_.start_offset, state_.EndOf(gone - 1));
  state_.epochs.CutBelow(state_.start_offset);
  while (!state_.damage.empty() && state_.damage.front().to <= state_.start_offset)
    state_.damage.erase(state_.damage.begin());
  return RemoveFirstSegments(gone);
}

absl::Status DiskLog::CloseCleanly() {
  if (synced_offset_ < state_.end_offset || !unsynced_.empty()) SYNOD_RETURN_IF_ERROR(SyncHere());
  if (CheckpointIsCurrent()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  return WriteCheckpoint(state_);
}

absl::Status DiskLog::Delete() {
  for (const Segment& segment : state_.segments) files_->Drop(segment.file_id);
  return files_->Discard(path_);
}

size_t DiskLog::Compactable(int64_t high_watermark, int64_t now_ms) const {
  size_t n = 0;
  for (; n + 1 < state_.segments.size(); ++n) {
    const int64_t end = state_.EndOf(n);
    // Behind them a committed record must follow; and a start must find the segment in which the checkpoint ends as it
    // was.
    if (end >= high_watermark || end > synced_offset_ || end > checkpoint_tail_) break;
    if (!state_.damage.empty() && state_.damage.front().from < end) break;
    const int64_t newest = std::min(state_.segments[n].largest_timestamp, state_.segments[n + 1].created_ms);
    if (now_ms - newest < settings_.min_compaction_lag_ms) break;
  }
  return n;
}

std::optional<PartitionLog::Compaction> DiskLog::BeginCompaction(int64_t high_watermark, int64_t now_ms) {
  if (!settings_.compact || now_ms < compact_after_ms_) return std::nullopt;
  const size_t n = Compactable(high_watermark, now_ms);
  if (n == 0 || state_.EndOf(n - 1) <= state_.cleaned_offset) return std::nullopt;
  auto plan = std::make_shared<CompactionPlan>();
  double dirty = 0;
  double all = 0;
  bool overdue = false;
  for (size_t i = 0; i < n; ++i) {
    const Segment& segment = state_.segments[i];
    const auto bytes = static_cast<double>(segment.bytes);
    all += bytes;
    if (state_.EndOf(i) > state_.cleaned_offset) {
      dirty += bytes;
      overdue = overdue || now_ms - segment.created_ms >= settings_.max_compaction_lag_ms;
    }
    // Small neighbours become one segment, as far as that surely does not get too large.
    const bool joins =
        !plan->groups.empty() && state_.EndOf(i) - plan->groups.back().from() <= INT32_MAX &&
        plan->groups.back().merged.bytes + segment.bytes <= static_cast<uint64_t>(settings_.segment_bytes);
    if (!joins) plan->groups.emplace_back();
    plan->groups.back().segments.push_back(segment);
    plan->groups.back().merged.bytes += segment.bytes;
    plan->groups.back().to = state_.EndOf(i);
  }
  if (dirty < settings_.min_cleanable_dirty_ratio * all && !overdue) return std::nullopt;
  plan->file_system = file_system_;
  plan->path = path_;
  plan->topic_id = state_.topic_id;
  plan->cleaned_offset = state_.cleaned_offset;
  plan->now_ms = now_ms;
  plan->delete_retention_ms = settings_.delete_retention_ms;
  plan->index_interval_bytes = settings_.index_interval_bytes;
  return Compaction{[plan] { return plan->Run(); },
                    [this, plan](const absl::Status& status) { return FinishCompaction(*plan, status); }};
}

absl::StatusOr<bool> DiskLog::Swap(const CompactionGroup& group) {
  const std::string name = PathOf(CleanedName(group.from(), group.to));
  const std::string cleaned = absl::StrCat(name, Sv(kCleanedSuffix));
  auto first = std::find_if(state_.segments.begin(), state_.segments.end(),
                            [&group](const Segment& segment) { return segment.file_id == group.segments[0].file_id; });
  const auto n = static_cast<ptrdiff_t>(group.segments.size());
  const bool same =
      state_.segments.end() - first > n && (first + n)->base_offset == group.to &&
      std::equal(group.segments.begin(), group.segments.end(), first,
                 [](const Segment& a, const Segment& b) { return a.file_id == b.file_id && a.bytes == b.bytes; });
  if (!same) {
    SYNOD_RETURN_IF_ERROR(file_system_->Remove(cleaned));
    return false;
  }
  SYNOD_RETURN_IF_ERROR(file_system_->Rename(cleaned, absl::StrCat(name, Sv(kSwapSuffix))));
  for (const Segment& segment : group.segments) RemoveFiles(segment);
  *first = group.merged;
  first->file_id = files_->NewId();
  state_.segments.erase(first + 1, first + n);
  state_.gaps = true;
  return true;
}

absl::Status DiskLog::FinishCompaction(const CompactionPlan& plan, const absl::Status& status) {
  if (!status.ok()) {
    // Nothing was changed. It may go better when there is room, or when the replica is repaired.
    for (const CompactionGroup& group : plan.groups) {
      file_system_->Remove(absl::StrCat(PathOf(CleanedName(group.from(), group.to)), Sv(kCleanedSuffix))).IgnoreError();
    }
    constexpr int64_t kPauseMs = 3600 * 1000;
    SLOG_WARN("{}: compaction failed, and is tried again in an hour: {}", path_, std::string(status.message()));
    compact_after_ms_ = plan.now_ms + kPauseMs;
    return absl::OkStatus();
  }
  std::vector<const CompactionGroup*> swapped;
  int64_t cleaned = plan.cleaned_offset;
  for (const CompactionGroup& group : plan.groups) {
    if (!group.changed) continue;
    SYNOD_ASSIGN_OR_RETURN(const bool done, Swap(group));
    if (done) swapped.push_back(&group);
    if (!done && group.to > state_.start_offset) cleaned = std::min(cleaned, group.from());
  }
  state_.cleaned_offset = std::clamp(cleaned, state_.cleaned_offset, state_.end_offset);
  ++changes_;
  if (swapped.empty()) return absl::OkStatus();
  written_.Clear();
  read_.Clear();
  // The checkpoint must know the new sizes before the names tell nothing of what was done.
  SYNOD_RETURN_IF_ERROR(SyncHere());
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  SYNOD_RETURN_IF_ERROR(WriteCheckpoint(state_));
  for (const CompactionGroup* group : swapped) {
    const std::string name = PathOf(CleanedName(group->from(), group->to));
    SYNOD_RETURN_IF_ERROR(file_system_->Rename(absl::StrCat(name, Sv(kSwapSuffix)), PathOf(group->merged.LogName())));
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> index,
                           file_system_->Open(PathOf(group->merged.IndexName()), storage::OpenMode::kCreate));
    SYNOD_RETURN_IF_ERROR(index->WriteAt(0, group->index.Encode(group->merged.bytes)));
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::log
