// What a replica does as a follower: where it asks to go on, and what it makes of the answer (specification 15.1).
#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/partition.h"
#include "broker/replication/quarantine/tail_copy.h"
#include "broker/replication/replica_rewind.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {

void Partition::CutDamage() {
  const int64_t damaged = damage_->lost_from();
  if (damaged < 0 || listed_in_sync_ || !directory_->is_open() || !SetAside(damaged)) return;
  surroundings_->events->Add({name_.ToString(), "truncating the log (corrupt records)",
                              absl::StrCat("to offset ", damaged, "; the records will be fetched from the leader"),
                              true});
  // Restoring the transactions may reveal earlier damage.
  if (TruncateTo(damaged) && log_->damaged_from() < damaged) CutDamage();
}

absl::Status Partition::Repair(std::string_view batches) {
  if (!Intact()) return absl::UnavailableError("the replica is broken");
  ++rewrites_;
  absl::Status status = log_->Repair(batches);
  const bool refused = absl::IsFailedPrecondition(status) || absl::IsInvalidArgument(status);
  if (!status.ok() && !refused && !log::IsReadError(status)) FatalUnlessShortage(status);
  return status;
}

bool Partition::SetAside(int64_t offset) {
  offset = std::max(offset, log_->start_offset());
  if (offset >= log_->end_offset()) return true;
  if (tail_copy_ == nullptr || !tail_copy_->Covers(offset))
    tail_copy_ = std::make_unique<TailCopy>(this, surroundings_, damage_.get(), offset);
  return tail_copy_->done();
}

bool Partition::TruncateTo(int64_t offset) {
  if (!Intact()) return false;
  ++rewrites_;
  if (absl::Status status = log_->TruncateTo(offset); !status.ok()) {
    if (!log::IsReadError(status)) return FatalUnlessShortage(std::move(status)), false;
    SLOG_WARN_LIMITED("{}: cannot truncate the log yet: {}", name_.ToString(), std::string(status.message()));
    return false;
  }
  tail_copy_.reset();
  damage_->Reset();
  high_watermark_ = std::min(high_watermark_, log_->end_offset());
  fetched_under_.reset();
  return true;
}

protocol::FetchRequest::Topics::Partitions Partition::NextFetch() const {
  protocol::FetchRequest::Topics::Partitions next;
  next.partition = name_.partition;
  next.current_leader_epoch = epoch_.value();
  next.log_start_offset = log_->synced_start_offset();
  next.rewound_in = log_->rewind_state().rewound_in;
  if (const int64_t damaged = damage_->from(); damaged >= 0) {
    // It is not cut yet, because what stands behind the damage may be the last copy. The leader hears how little is
    // sound here, and takes this replica out of the in-sync set.
    next.fetch_offset = damaged;
    next.last_fetched_epoch = log_->EpochAt(damaged - 1).value();
    return next;
  }
  next.fetch_offset = log_->end_offset();
  next.last_fetched_epoch = log_->last_epoch().value();
  return next;
}

Partition::Taken Partition::Take(const protocol::FetchResponse::Responses::Partitions& answer, ReceiveBuffer* buffer) {
  SYNOD_CHECK(role_ == Role::kFollower);
  if (!directory_->is_open() || !Intact()) return Taken::kRefused;
  const auto error = static_cast<ErrorCode>(answer.error_code);
  if (error == ErrorCode::kOffsetOutOfRange && answer.log_start_offset > log_->end_offset())
    return start_->TakeOutOfRange(answer.log_start_offset);
  damage_->OnAnswer(answer);
  if (error != ErrorCode::kNone || damage_->from() >= 0) return Taken::kRefused;
  if (const Taken rewound = rewind_->Take(answer); rewound != Taken::kNothing) return rewound;
  if (answer.diverging_epoch.has_value()) return TakeDivergence(answer);
  leader_high_watermark_ = answer.high_watermark;
  unacknowledged_from_ = -1;
  Taken taken = TakePurgedOffset(answer.purged_offset, answer.log_start_offset);
  if (taken != Taken::kNothing) return taken;
  if (!rewind_->NoteCompaction(answer.records.value_or(""), answer.compacted_offset, answer.high_watermark))
    return Taken::kNoRoom;
  if (answer.records.has_value() && !answer.records->empty()) {
    taken = TakeRecords(ShareFrom(buffer, *answer.records));
    // With kNoRoom it goes on: following the leader's start is what frees space.
    if (taken == Taken::kRefused) return taken;
  }
  const Taken started = start_->TakeLeaderStart(answer.log_start_offset);
  if (started == Taken::kRefused) return started;
  if (taken == Taken::kNothing) taken = started;
  // Whatever the leader says, it stays within this log.
  const int64_t high_watermark =
      std::max({high_watermark_, log_->start_offset(), std::min(answer.high_watermark, log_->end_offset())});
  if (!Intact(high_watermark)) return Taken::kRefused;
  high_watermark_ = high_watermark;
  log_->SettleMarkers(high_watermark_);
  agreed_in_ = epoch_;
  Notify(PartitionObserver::Change::kHighWatermark);
  return taken;
}

Partition::Taken Partition::TakePurgedOffset(int64_t leader_purged, int64_t leader_start) {
  leader_purged_offset_ = leader_purged;
  const int64_t end = log_->end_offset();
  const int64_t own = log_->purged_offset();
  // Replicas with the same purged offset may lack different markers, so the offset alone proves nothing here.
  const std::pair source(epoch_, leader_purged);
  if (leader_purged > end && fetched_under_ != source && !log_->open_transactions().empty()) {
    if (listed_in_sync_) return Taken::kRefused;
    return StartAnewAt(leader_start, "the leader has removed markers that it may lack");
  }
  fetched_under_ = source;
  if (leader_purged == own || std::max(leader_purged, own) <= end) return Taken::kNothing;
  // This log may have a value whose tombstone the leader has removed. If it is emptied, the next answer goes on below.
  if (leader_purged > own && end > log_->start_offset()) {
    // The leader first takes it out of the in-sync set, since it lacks committed records.
    if (listed_in_sync_) return Taken::kRefused;
    return StartAnewAt(leader_start, "the leader has removed tombstones that it may lack");
  }
  // What follows is compacted only as far as the leader's log is.
  if (absl::Status status = log_->SetPurgedOffset(std::max(leader_purged, end)); !status.ok())
    return FatalUnlessShortage(std::move(status)), Taken::kNoRoom;
  return Taken::kNothing;
}

Partition::Taken Partition::StartAnewAt(int64_t offset, const char* cause) {
  if (offset < 0) {
    SLOG_WARN_LIMITED("{}: leader {} sent the invalid log start offset {}", name_.ToString(), leader_.value(), offset);
    return Taken::kRefused;
  }
  offset = std::max(offset, start_->offset());
  ++rewrites_;
  LogInfo(absl::StrCat("deleting the whole log (", cause, ")"),
          absl::StrCat("offsets ", log_->start_offset(), " to ", log_->end_offset(),
                       "; resuming at the leader's start offset ", offset));
  if (absl::Status status = log_->StartAnewAt(offset); !status.ok())
    return FatalUnlessShortage(std::move(status)), Taken::kRefused;
  tail_copy_.reset();
  damage_->Reset();
  high_watermark_ = offset;
  return Taken::kMoved;
}

Partition::Taken Partition::TakeRecords(const OwnedBytes& records) {
  absl::Status status = log_->AppendAsFollower(records, surroundings_->clock->WallMillis());
  OnAppended();
  if (absl::IsInvalidArgument(status)) {
    SLOG_WARN_LIMITED("{}: rejected records fetched from leader {}: {}", name_.ToString(), leader_.value(),
                      std::string(status.message()));
    damage_->repair().AskLeaderToVerify();
    return Taken::kRefused;
  }
  if (log::IsShortage(status)) return ++rewrites_, Taken::kNoRoom;
  if (!status.ok()) return FatalUnlessShortage(std::move(status)), Taken::kRefused;
  surroundings_->counts.replicated_bytes += records.bytes.size();
  return Taken::kAppended;
}

Partition::Taken Partition::TakeDivergence(const protocol::FetchResponse::Responses::Partitions& answer) {
  const int64_t end_offset = answer.diverging_epoch->end_offset;
  const int64_t to = CommonEnd(*log_, LeaderEpoch(answer.diverging_epoch->epoch), end_offset);
  // The high watermark lags, most of all after a crash. It is enough only if the leader was in sync.
  const bool unclean = log_->last_epoch() < unclean_epoch_;
  // A leader that copied a compacted log does not know the epochs of which no record is left.
  const bool committed = to < high_watermark_ && answer.compacted_offset < high_watermark_;
  if ((unclean || committed) && !SetAside(to)) return Taken::kRefused;
  // After an unclean election even what was deleted here for its age may be missing there.
  if (end_offset < log_->start_offset()) return StartAnewAt(answer.log_start_offset);
  LogInfo("truncating the log (diverged from the leader)",
          absl::StrCat("from offset ", log_->end_offset(), " to ", to, ", leader ", leader_.value()));
  return TruncateTo(to) ? Taken::kMoved : Taken::kRefused;
}

}  // namespace synod::broker::replication
