// What the leader of a linked partition does with the source's records (C1 to C3).
#include <algorithm>

#include "broker/replication/partition.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {

absl::Status Partition::AppendCopied(const OwnedBytes& batches) {
  SYNOD_CHECK(linked());
  if (!directory_->is_open() || !Intact()) return absl::UnavailableError("the log directory is offline");
  const int64_t before = log_->end_offset();
  // As for any leader that was elected while it was still copying a compacted log (B19).
  absl::Status status = log_->purged_offset() > before ? log_->SetPurgedOffset(before) : absl::OkStatus();
  if (status.ok()) status = log_->AppendAsFollower(batches, surroundings_->clock->WallMillis());
  if (!status.ok() && !absl::IsInvalidArgument(status)) FinishAppend(status, 0);
  // After a shortage, the first batches may be there.
  if (log_->end_offset() > before && !log_dead_ && linked()) {
    leadership_->OnCopied(log_->end_offset());
    FinishAppend(log::Appended{.base_offset = before}, 0);
  }
  return status;
}

void Partition::FollowSourceStart(int64_t offset) {
  SYNOD_CHECK(linked());
  const bool skips = offset > log_->end_offset();
  if (!skips) offset = std::min(offset, high_watermark_);
  if (offset <= log_->start_offset() || !directory_->is_open() || !Intact()) return;
  if (skips) {
    if (StartAnewAt(offset, "the link's source starts after its end") != Taken::kMoved) return;
    leadership_->OnSkippedTo(offset, surroundings_->clock->Monotonic());
  } else if (absl::Status status = log_->RaiseStart(offset); !status.ok()) {
    return FatalUnlessShortage(std::move(status));
  }
  // As after an election, every waiting fetch must be judged again.
  Notify(skips ? PartitionObserver::Change::kRole : PartitionObserver::Change::kStart);
  Settle();
  MaybeWantChange();
}

}  // namespace synod::broker::replication
