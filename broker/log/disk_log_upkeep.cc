// Retention, compaction's two ends, and the ways in which a log is given up.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compaction.h"
#include "broker/log/disk_log.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// How far behind the largest timestamp of a segment the loop looks for batches without one.
constexpr uint64_t kUntimedSearchBytes = 16 << 20;

}  // namespace

absl::StatusOr<bool> DiskLog::EndsUntimed(size_t i) {
  const Segment& segment = state_.segments[i];
  if (segment.largest_timestamp < 0) return true;
  SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, IndexOf(i, true));
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, Open(segment));
  const uint64_t from = index.ForTime(segment.largest_timestamp).position;
  BatchScanner scanner(file.get(), from, std::min(segment.bytes, from + kUntimedSearchBytes),
                       BatchScanner::Depth::kHeaders);
  while (scanner.Next()) {
    if (scanner.header().max_timestamp < 0) return true;
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  return false;
}

bool DiskLog::OlderThan(size_t i, int64_t age_ms, int64_t now_ms) {
  Segment& segment = state_.segments[i];
  const auto old = [&](int64_t time_ms) { return now_ms - time_ms > age_ms; };
  // No record is younger than the segment behind it: a clock that was ahead at some producer's keeps nothing for ever.
  if (i + 1 < state_.segments.size() && old(state_.segments[i + 1].created_ms)) return true;
  if (segment.largest_timestamp >= 0 && !old(segment.largest_timestamp)) return false;
  if (segment.untimed_write_ms == Segment::kUnknown) {
    // An earlier process or compaction wrote the file. While it cannot be examined, it is kept.
    const absl::StatusOr<int64_t> modified_ms = file_system_->ModifiedMillis(PathOf(segment.LogName()));
    if (!modified_ms.ok()) return false;
    const int64_t written_ms = std::max(*modified_ms, segment.created_ms);
    if (old(written_ms)) return true;
    const absl::StatusOr<bool> untimed = EndsUntimed(i);
    if (!untimed.ok()) return false;
    segment.untimed_write_ms = *untimed ? written_ms : -1;
  }
  return segment.untimed_write_ms < 0 || old(segment.untimed_write_ms);
}

bool DiskLog::TooOld(size_t i, int64_t now_ms) {
  return settings_.delete_old && settings_.retention_ms >= 0 && OlderThan(i, settings_.retention_ms, now_ms);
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
    // A segment that compaction has emptied stays: compaction never moves the start of the log.
    const bool too_large = excess > 0 && excess >= bytes;
    if (!unread && !too_large && !TooOld(gone, now_ms)) break;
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
  if (synced_offset_ < state_.end_offset || !unsynced_indexes_.empty()) SYNOD_RETURN_IF_ERROR(SyncHere());
  if (CheckpointIsCurrent()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  return WriteCheckpoint(state_);
}

absl::Status DiskLog::Delete() {
  for (const Segment& segment : state_.segments) files_->Drop(segment.file_id);
  return files_->Discard(path_);
}

size_t DiskLog::Compactable(int64_t high_watermark, int64_t now_ms) {
  size_t n = 0;
  for (; n < state_.segments.size(); ++n) {
    const int64_t end = state_.EndOf(n);
    if (n + 1 < state_.segments.size()) {
      // Behind them a committed record must follow; and a start must find the segment in which the checkpoint ends as
      // it was.
      if (end >= high_watermark || end > checkpoint_tail_) break;
    } else {
      // No write may come to end the last segment, and max.compaction.lag.ms holds all the same. Its last batch stays.
      const bool overdue = last_closed_ && now_ms - state_.segments[n].created_ms >= settings_.max_compaction_lag_ms;
      if (!overdue || end > high_watermark || end != checkpoint_offset_) break;
    }
    if (end > synced_offset_ || (!state_.damage.empty() && state_.damage.front().from < end)) break;
    if (settings_.min_compaction_lag_ms > 0 && !OlderThan(n, settings_.min_compaction_lag_ms - 1, now_ms)) break;
  }
  return n;
}

std::optional<PartitionLog::Compaction> DiskLog::BeginCompaction(int64_t high_watermark, int64_t now_ms) {
  if (!settings_.compact || now_ms < compact_after_ms_) return std::nullopt;
  const size_t n = Compactable(high_watermark, now_ms);
  const bool expired = tombstones_expire_ms_ >= 0 && tombstones_expire_ms_ <= now_ms;
  if (n == 0 || (state_.EndOf(n - 1) <= state_.cleaned_offset && !expired)) return std::nullopt;
  auto plan = std::make_shared<CompactionPlan>();
  double dirty = 0;
  double all = 0;
  bool overdue = expired;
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
  plan->file_system = files_->file_system();
  plan->groups.back().keeps_last_batch = n == state_.segments.size();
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
  const auto last = static_cast<size_t>(first - state_.segments.begin() + n - 1);
  const bool ends_log = last + 1 == state_.segments.size();
  const bool same =
      last < state_.segments.size() && state_.EndOf(last) == group.to &&
      (!ends_log || (group.keeps_last_batch && checkpoint_offset_ == group.to)) &&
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
  if (ends_log) {
    state_.index = group.index;
    index_dropped_ = false;
    trusted_from_ = state_.end_offset;
  }
  return true;
}

absl::Status DiskLog::CheckCanInstall() {
  SYNOD_RETURN_IF_ERROR(CheckDescriptors());
  SYNOD_RETURN_IF_ERROR(NeedIndex());
  // The index in the checkpoint may become that of a compacted segment.
  if (files_->space()->MakeRoom(state_.Encode().size() + SegmentIndex::kMaxEntries * sizeof(SegmentIndex::Entry))) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError("the disk has no room for a checkpoint");
}

absl::Status DiskLog::FinishCompaction(const CompactionPlan& plan, const absl::Status& ran) {
  if (plan.directory_sync_failed) return ran;
  const absl::Status status = ran.ok() ? CheckCanInstall() : ran;
  if (status.ok()) return AsFatal(InstallCompaction(plan));
  // Nothing was changed. It may go better when there is room, or when the replica is repaired.
  for (const CompactionGroup& group : plan.groups) {
    file_system_->Remove(absl::StrCat(PathOf(CleanedName(group.from(), group.to)), Sv(kCleanedSuffix))).IgnoreError();
  }
  const int64_t pause_minutes = absl::IsDataLoss(status) ? 60 : 1;
  SLOG_WARN("{}: compaction failed, and is tried again in {} min: {}", path_, pause_minutes,
            std::string(status.message()));
  compact_after_ms_ = plan.now_ms + pause_minutes * 60'000;
  return absl::OkStatus();
}

absl::Status DiskLog::InstallCompaction(const CompactionPlan& plan) {
  std::vector<const CompactionGroup*> swapped;
  int64_t cleaned = plan.cleaned_offset;
  for (const CompactionGroup& group : plan.groups) {
    if (!group.changed) continue;
    SYNOD_ASSIGN_OR_RETURN(const bool done, Swap(group));
    if (done) swapped.push_back(&group);
    if (!done && group.to > state_.start_offset) cleaned = std::min(cleaned, group.from());
  }
  state_.cleaned_offset = std::clamp(cleaned, state_.cleaned_offset, state_.end_offset);
  // One that had expired before this pass is in a batch that must stay; it must not cause pass after pass.
  tombstones_expire_ms_ = plan.tombstones_expire_ms >= plan.now_ms ? plan.tombstones_expire_ms : -1;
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
    const absl::Status indexed =
        WriteFile(file_system_, PathOf(group->merged.IndexName()), group->index.Encode(group->merged.bytes));
    if (!IsShortage(indexed)) SYNOD_RETURN_IF_ERROR(indexed);
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::log
