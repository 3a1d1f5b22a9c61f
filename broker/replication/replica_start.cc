#include "broker/replication/replica_start.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_image.h"
#include "broker/cluster/mixed_cluster.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {

bool ReplicaStart::OnState(const cluster::PartitionState& state, bool feature_in_force) {
  in_force_ = feature_in_force;
  // The first value may include a deletion that this replica has missed, without saying that it was one.
  const bool is_first = std::exchange(agreed_, {}).epoch == kNoEpoch;
  const std::optional<int64_t> erased =
      std::exchange(has_had_state_, true) ? std::nullopt : log().start_without_checkpoint();
  // An image that is behind this replica may show the start from before a rewind.
  if (!state.start.has_value() || state.leader_epoch < log().stored_start().epoch) return true;
  agreed_ = {state.leader_epoch, *state.start};
  in_sync_ = Contains(state.isr, partition_.directory()->broker());
  if (erased.has_value() && !MarkMissingFrom(std::max(*erased, offset()))) {
    has_had_state_ = false;
    return false;
  }
  if (!pending()) return true;
  const bool at_once = is_first || state.leader_epoch != partition_.epoch() || offset() > log().end_offset() ||
                       agreed_.start.deleted > std::min(log().stored_start().start.deleted, log().start_offset()) ||
                       partition_.directory()->image().links().Following(partition_.topic_id()) != nullptr;
  return !at_once || Apply();
}

bool ReplicaStart::MarkMissingFrom(int64_t from) {
  if (!Lacks(from)) return true;
  SLOG_ERROR("{}: offsets {} to {} are missing here, although nobody has deleted them", partition_.name().ToString(),
             from, log().start_offset() - 1);
  return replica_log_.LowerStart(from);
}

bool ReplicaStart::IsBehind() const {
  return agreed_.epoch != kNoEpoch && (offset() > log().start_offset() || agreed_.start != log().stored_start().start);
}

bool ReplicaStart::Apply() {
  if (!partition_.directory()->is_open() || !replica_log_.Intact()) return offset() <= log().start_offset();
  // Only a leader of an earlier epoch can be behind the agreed start.
  if (offset() > partition_.high_watermark() && partition_.role() == Partition::Role::kLeader) partition_.Rest();
  // After a shortage the records still go, and pending() has the value stored later.
  if (agreed_.start != log().stored_start().start) replica_log_.Succeeded(log().SetStoredStart(agreed_));
  if (!partition_.directory()->is_open()) return false;
  if (offset() > log().end_offset()) return replica_log_.StartAnewAt(offset(), "all its records were deleted");
  return offset() <= log().start_offset() || RaiseTo(offset());
}

bool ReplicaStart::RaiseTo(int64_t offset) {
  const int64_t bytes = log().size_bytes();
  if (!replica_log_.Succeeded(log().RaiseStart(offset))) return false;
  if (in_force_ && log().size_bytes() < bytes) {
    partition_.LogInfo("deleted segments (log start offset)",
                       absl::StrCat(bytes - log().size_bytes(), " bytes; the log starts at offset ", offset));
  }
  OnRaised();
  return true;
}

void ReplicaStart::OnRaised() {
  if (log().start_offset() > partition_.high_watermark()) replica_log_.RaiseHighWatermark(log().start_offset());
  replica_log_.syncs().SyncStart();
  replica_log_.Notify(PartitionObserver::Change::kStart);
}

void ReplicaStart::LogDeletion(const log::DeletedSegments& deleted) {
  if (deleted.count == 0) return;
  partition_.LogInfo(absl::StrCat("deleted segments (", deleted.cause, ")"),
                     absl::StrCat(deleted.count, " segments, ", deleted.bytes, " bytes; the log starts at offset ",
                                  log().start_offset()));
}

void ReplicaStart::Retain() {
  const int64_t start = log().start_offset();
  if (pending() && partition_.role() != Partition::Role::kNone && (offset() > log().end_offset() || !Apply())) return;
  const int64_t now_ms = surroundings_.clock->WallMillis();
  absl::StatusOr<log::DeletedSegments> deleted;
  // A replica that has had no role yet does not know whether the feature is in force.
  if (in_force_ || partition_.epoch() == kNoEpoch) {
    const log::Expiry expiry = log().FindExpired(partition_.high_watermark(), now_ms);
    const bool full = partition_.directory()->log_files()->space()->full();
    if (partition_.leadership() != nullptr && expiry.offset > offset()) {
      partition_.WantStart({.offset = expiry.offset}, /*urgent=*/full);
      if (*expiry.cause != '\0') {
        partition_.LogInfo(absl::StrCat("records expired (", expiry.cause, ")"),
                           absl::StrCat("the log will start at offset ", expiry.offset));
      }
    }
    // A new leader epoch forgets what FollowSource has proposed. The link cannot propose it again, because it waits
    // for the followers, which wait for the agreed start.
    const bool skipped =
        start > offset() && partition_.directory()->image().links().topics().contains(partition_.topic_id());
    if (partition_.leadership() != nullptr && skipped) partition_.WantStart({.offset = start}, /*urgent=*/true);
    // The ensemble may be away, so a full disk does not wait for it.
    const bool for_itself = full && expiry.provable_offset > log().start_offset();
    deleted = log().DeleteSegmentsBelow(for_itself ? expiry.provable_offset : 0);
    if (for_itself && deleted.ok()) deleted->cause = "expired, and the disk is full";
  } else {
    deleted = log().Retain(partition_.high_watermark(), now_ms);
  }
  if (!replica_log_.Succeeded(deleted.status())) return;
  LogDeletion(*deleted);
  if (log().start_offset() == start) return;
  OnRaised();
  // The first agreed start must include this, or a follower that is further behind would wait for ever.
  if (!in_force_ && partition_.leadership() != nullptr)
    partition_.WantStart({.offset = log().start_offset()}, /*urgent=*/false);
  // Otherwise the leader would go on sending consumers here for the deleted records.
  if (partition_.role() == Partition::Role::kFollower && surroundings_.options->rack_aware_fetch)
    surroundings_.on_moved(&partition_);
}

void ReplicaStart::Propose() {
  const Leadership* const leadership = partition_.leadership();
  if (leadership != nullptr && leadership->WantsToMoveStart(surroundings_.clock->Monotonic()))
    surroundings_.on_wants_change(&partition_);
}

// ---- leading ----

ErrorCode ReplicaStart::DeleteBelow(int64_t offset) {
  if (!replica_log_.Intact()) return ErrorCode::kKafkaStorageError;
  if (partition_.linked()) return ErrorCode::kPolicyViolation;
  if (offset > partition_.high_watermark()) return ErrorCode::kOffsetOutOfRange;
  const bool deletes = offset > log().start_offset();
  if (deletes && !in_force_ && !RaiseTo(offset)) return ErrorCode::kKafkaStorageError;
  if (deletes)
    partition_.LogInfo("deleted records (DeleteRecords request)", absl::StrCat("the log starts at offset ", offset));
  replica_log_.syncs().SyncStart();
  // Also in a mixed cluster, so that the first agreed start includes what was just deleted.
  partition_.WantStart({.offset = offset, .deleted = offset}, /*urgent=*/true);
  return ErrorCode::kNone;
}

int64_t ReplicaStart::low_watermark() const {
  const Leadership* const leadership = partition_.leadership();
  if (leadership == nullptr) return -1;
  const int64_t own = log().synced_start_offset();
  if (!in_force_) return leadership->low_watermark(own);
  const AgreedStart& stored = log().stored_start().start;
  return leadership->low_watermark(std::min(own, partition_.linked() ? stored.offset : stored.deleted));
}

int64_t ReplicaStart::deleted_below() const {
  if (!in_force_) return -1;
  // A link skips ahead before that is agreed.
  const Leadership* const leadership = partition_.leadership();
  return std::max(agreed_.start.deleted, leadership != nullptr ? leadership->wanted_start().deleted : 0);
}

void ReplicaStart::FollowSource(int64_t offset, int64_t deleted) {
  SYNOD_CHECK(partition_.linked());
  if (!partition_.directory()->is_open() || !replica_log_.Intact()) return;
  if (offset > log().end_offset()) {
    // The link goes on at once. The followers keep their logs until the start is agreed.
    if (!replica_log_.StartAnewAt(offset, "the link's source starts after its end")) return;
    partition_.OnSkippedTo(offset);
  } else {
    offset = std::min(offset, partition_.high_watermark());
    const bool is_known = in_force_ ? offset <= this->offset() && std::min(deleted, offset) <= agreed_.start.deleted
                                    : offset <= log().start_offset();
    if (is_known) return;
    if (!in_force_ && !RaiseTo(offset)) return;
  }
  partition_.WantStart({.offset = offset, .deleted = std::min(deleted, offset)}, /*urgent=*/true);
}

// ---- following ----

Taken ReplicaStart::TakeOutOfRange(int64_t leader_start) {
  if (!in_force_ || log().start_offset() == log().end_offset() || log().end_offset() <= offset())
    return MovedIf(replica_log_.StartAnewAt(leader_start));
  SLOG_INFO_LIMITED(
      "{}: the leader's log starts at offset {}, above the agreed start {}, so this replica keeps its records and "
      "waits. "
      "If that lasts, see \"Missing segments\" in docs/runbooks.md",
      partition_.name().ToString(), leader_start, offset());
  return Taken::kRefused;
}

Taken ReplicaStart::TakeLeaderStart(int64_t leader_start) {
  if (!in_force_) {
    const int64_t start = cluster::StartToFollow(leader_start, log().end_offset());
    if (start <= log().start_offset()) return Taken::kNothing;
    if (!RaiseTo(start)) return Taken::kRefused;
    // Deleting segments may have stored the start already.
    return log().synced_start_offset() == start ? Taken::kMoved : Taken::kNothing;
  }
  if (IsBehind() && !IsLeadersLog() && offset() <= log().end_offset()) {
    if (!Apply()) return Taken::kRefused;
    return log().synced_start_offset() == offset() ? Taken::kMoved : Taken::kNothing;
  }
  // An earlier release may have accepted the loss of the first segments. With retention, the replica may have erased
  // them itself, and the agreed start will pass them.
  const int64_t from = std::max(leader_start, offset());
  if (log().settings().expires() || agreed_.epoch == kNoEpoch || !Lacks(from)) return Taken::kNothing;
  return MarkMissingFrom(from) ? Taken::kMoved : Taken::kRefused;
}

}  // namespace synod::broker::replication
