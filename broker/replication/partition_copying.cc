// What the leader of a linked partition does with the source's records (C1 to C3).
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

}  // namespace synod::broker::replication
