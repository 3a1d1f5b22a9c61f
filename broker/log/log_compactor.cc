#include "broker/log/log_compactor.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

// After a failed pass, for one that a repair waits for.
constexpr int64_t kDemandedRetryMs = 5000;

size_t LogCompactor::CountCompactable(int64_t stable_offset, int64_t now_ms) {
  size_t n = 0;
  for (; n < segments_.size(); ++n) {
    const int64_t end = segments_.EndOf(n);
    if (demanded() && segments_[n].base_offset >= demanded_offset_) break;
    if (n + 1 < segments_.size()) {
      // A committed record must follow, and recovery must find the checkpoint's last segment unchanged.
      if (end >= stable_offset || end > syncer_.checkpoint_tail()) break;
    } else {
      // max.compaction.lag.ms applies even if no write ever rolls the active segment. Its last batch is kept.
      const bool overdue = segments_.active_sealed() &&
                           (demanded() || now_ms - segments_[n].created_ms >= settings_.max_compaction_lag_ms);
      if (!overdue || end > stable_offset || end != syncer_.checkpoint_offset()) break;
    }
    if (end > syncer_.synced_offset() ||
        (!segments_.state().damage.empty() && segments_.state().damage.front().from < end))
      break;
    if (!demanded() && settings_.min_compaction_lag_ms > 0 &&
        !retention_.IsOlderThan(n, settings_.min_compaction_lag_ms - 1, now_ms))
      break;
  }
  return n;
}

bool LogCompactor::CompactTo(int64_t offset) {
  const LogState& state = segments_.state();
  if (!settings_.compact || segments_.empty()) return false;
  const size_t last = segments_.Locate(offset - 1);
  if (!state.damage.empty() && state.damage.front().from < segments_.EndOf(last)) return false;
  // A follower that is still behind is asked again.
  if (offset > state.end_offset) return true;
  demanded_offset_ = std::max(demanded_offset_, offset);
  if (last + 1 == segments_.size()) segments_.SealActive();
  syncer_.RequireCheckpoint();
  return true;
}

std::optional<PartitionLog::Compaction> LogCompactor::Begin(int64_t stable_offset, int64_t now_ms) {
  if (Poll()) return std::nullopt;
  if (std::optional<SegmentDraft::Work> work = draft_.BeginInstall()) {
    return PartitionLog::Compaction{
        std::move(work->run), [this, plan = work->plan](const absl::Status& status) { return Finish(plan, status); }};
  }
  if (!settings_.compact || draft_.state() != SegmentDraft::State::kNone) return std::nullopt;
  // The cause of the failure is known now, and CountCompactable leaves it out until it is repaired.
  if (std::exchange(damage_found_, segments_.damage_found()) != segments_.damage_found()) retry_after_ms_ = 0;
  if (now_ms < (demanded() ? failed_at_ms_ + kDemandedRetryMs : retry_after_ms_)) return std::nullopt;
  const size_t n = CountCompactable(stable_offset, now_ms);
  const int64_t keep_tombstones_from = std::min(keep_tombstones_from_, segments_.state().cleaned_offset);
  const bool expired = (tombstones_expire_ms_ >= 0 && tombstones_expire_ms_ <= now_ms) ||
                       (last_held_tombstone_ >= 0 && last_held_tombstone_ < keep_tombstones_from);
  if (n == 0 || (segments_.EndOf(n - 1) <= segments_.state().cleaned_offset && !expired)) return std::nullopt;
  auto plan = std::make_shared<CompactionPlan>();
  double dirty = 0;
  double all = 0;
  bool overdue = expired || demanded();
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
  if (demanded()) plan->limit_offset = std::exchange(demanded_offset_, 0);
  plan->now_ms = now_ms;
  plan->delete_retention_ms = settings_.delete_retention_ms;
  plan->keep_tombstones_from = keep_tombstones_from;
  plan->index_interval_bytes = settings_.index_interval_bytes;
  plan->aborted = segments_.state().transactions.aborted();
  plan->last_markers = segments_.state().transactions.LastMarkerOffsets();
  plan->purged_offset = purged_.value();
  plan->damage_found = damage_found_;
  return PartitionLog::Compaction{[plan] { return plan->Run(); },
                                  [this, plan](const absl::Status& status) { return Finish(plan, status); }};
}

absl::Status LogCompactor::Finish(std::shared_ptr<const CompactionPlan> plan, const absl::Status& ran) {
  if (plan->directory_sync_failed) return ran;
  install_ = std::make_unique<CompactionInstall>(
      CompactionInstall::Parts{directory_, segments_, syncer_, purged_, rewind_}, std::move(plan));
  if (const absl::Status status = ran.ok() ? CheckCanInstall() : ran; !status.ok()) install_->Abandon(status);
  syncer_.SetStagedChange(install_.get());
  return absl::OkStatus();
}

bool LogCompactor::Poll() {
  if (install_ == nullptr) return false;
  install_->RequestRelease();
  if (!install_->outcome().has_value()) return true;
  const CompactionPlan& plan = install_->plan();
  if (const absl::Status& status = *install_->outcome(); plan.draft.has_value()) {
    draft_.OnInstallEnded(status);
  } else if (status.ok()) {
    // A demanded pass may have left out later segments.
    const bool partial = plan.limit_offset != INT64_MAX;
    last_held_tombstone_ = std::max(plan.last_held_tombstone, partial ? last_held_tombstone_ : -1);
    tombstones_expire_ms_ = std::max(plan.tombstones_expire_ms, partial ? tombstones_expire_ms_ : -1);
  } else {
    // The log is unchanged. A later pass may succeed once there is space or the replica is repaired.
    const int64_t pause_minutes = absl::IsDataLoss(status) ? 60 : 1;
    SLOG_WARN_LIMITED("{}: compaction failed; retrying within {} min: {}", directory_.path(), pause_minutes,
                      std::string(status.message()));
    failed_at_ms_ = plan.now_ms;
    retry_after_ms_ = plan.now_ms + pause_minutes * 60'000;
  }
  syncer_.SetStagedChange(nullptr);
  install_.reset();
  return false;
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

}  // namespace synod::broker::log
