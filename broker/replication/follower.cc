#include "broker/replication/follower.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/cluster/mixed_cluster.h"
#include "broker/log/shortage.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/replica_rewind.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// Without records for this long, a follower outside the ISR counts as stuck.
constexpr absl::Duration kStuckAfter = absl::Seconds(10);

}  // namespace

void Follower::OnNewRole() {
  if (partition_.role() == Partition::Role::kLeader) led_in_ = partition_.epoch();
  leader_high_watermark_ = 0;
  diverged_by_compaction_ = false;
  leader_error_ = ErrorCode::kNone;
  refusal_ = nullptr;
  advanced_at_ = surroundings_.clock->Monotonic();
}

std::string Follower::Stall() const {
  if (const int64_t damaged = replica_log_.damage().from(); damaged >= 0)
    return absl::StrCat("cannot read its records from offset ", damaged, ", and has not got them back yet");
  if (refusal_ != nullptr) return refusal_;
  if (leader_error_ != ErrorCode::kNone)
    return absl::StrCat("gets ", std::string(ErrorCodeName(leader_error_)), " from its leader");
  // It may have every record, and be unable to store a deletion.
  if (partition_.directory()->log_files()->space()->full()) return "has no disk space left";
  const absl::Duration idle = surroundings_.clock->Monotonic() - advanced_at_;
  return idle < kStuckAfter ? "" : absl::StrCat("has received no records for ", absl::ToInt64Seconds(idle), " s");
}

void Follower::OnState(const cluster::PartitionState& state) {
  listed_in_sync_ = Contains(state.isr, surroundings_.options->id);
  listed_eligible_ = state.eligible.contains(surroundings_.options->id);
  unclean_epoch_ = state.unclean_epoch;
  const cluster::BrokerInfo* const self = partition_.directory()->image().broker(surroundings_.options->id);
  const auto member = state.registrations.find(surroundings_.options->id);
  admitted_in_ = self != nullptr && member != state.registrations.end() && member->second == self->registration
                     ? state.leader_epoch
                     : kNoEpoch;
  ConfirmEnd();
  replica_log_.damage().repair().Begin();
  CutDamage();
}

// A new leader's high watermark may be behind, so only its admission to the ISR shows that nothing committed is
// missing.
void Follower::ConfirmEnd() {
  if (admitted_in_ != kNoEpoch && admitted_in_ == agreed_in_ && log().end_offset() >= leader_high_watermark_)
    log().SetEndInDoubt(false);
}

bool Follower::IsReadable() const {
  return partition_.role() == Partition::Role::kFollower && listed_in_sync_ && agreed_in_ == partition_.epoch() &&
         log().damaged_from() < 0 && !partition_.broken();
}

// The high watermark lags, most of all after a crash. It is enough only if the leader was in sync.
bool Follower::MayBeAcknowledgedFrom(int64_t offset) const {
  return log().last_epoch() < unclean_epoch_ || offset < partition_.high_watermark() ||
         partition_.AcknowledgedInIsolation(offset);
}

// A bad segment is only replaced whole, and a truncation in its middle would have to read it. So it must be dropped if
// it ends with records that the leader never had. It cannot be set aside, so it stays if it may be the last copy.
bool Follower::BadSegmentHasDiverged() const {
  const std::optional<int64_t> from = replica_log_.damage().repair().LeaderLacksBadSegmentFrom();
  const cluster::BrokerInfo* const leader = partition_.directory()->image().broker(partition_.leader());
  if (!from.has_value() || leader == nullptr || leader->disks.gaps.replicas > 0) return false;
  // A later leader may have committed what this one did not. Then the winner of an unclean election may lack it.
  const int64_t unacknowledged_from = unclean_epoch_ <= led_in_ ? partition_.unacknowledged_from() : -1;
  return (unacknowledged_from >= 0 && *from >= unacknowledged_from) || !MayBeAcknowledgedFrom(*from);
}

void Follower::CutDamage() {
  const int64_t damaged = replica_log_.damage().lost_from();
  if (damaged < 0 || !cluster::MayTruncateToRepair(listed_in_sync_)) return;
  const bool repairs_in_place = replica_log_.damage().repair().IsInForce();
  if (repairs_in_place && !BadSegmentHasDiverged()) return;
  if (!partition_.directory()->is_open() || !replica_log_.SetAside(damaged)) return;
  const char* const cause = replica_log_.damage().gave_up_segment() ? "a segment is unreadable" : "corrupt records";
  surroundings_.events->Add({partition_.name().ToString(), absl::StrCat("truncating the log (", cause, ")"),
                             absl::StrCat("to offset ", damaged, "; the records will be fetched from the leader"),
                             true});
  // The state goes on naming this log as complete, so an election must learn from its report that it is not (B47).
  const bool end_in_doubt = repairs_in_place && listed_eligible_;
  if (!replica_log_.TruncateTo(damaged, end_in_doubt)) return;
  // Restoring the transactions may reveal earlier damage.
  if (log().damaged_from() < damaged) CutDamage();
}

protocol::FetchRequest::Topics::Partitions Follower::NextFetch() const {
  protocol::FetchRequest::Topics::Partitions next;
  next.partition = partition_.name().partition;
  next.current_leader_epoch = partition_.epoch().value();
  next.log_start_offset = log().synced_start_offset();
  next.rewound_in = log().rewind_state().rewound_in;
  if (const int64_t damaged = replica_log_.damage().from(); damaged >= 0) {
    // It is not cut yet, because what stands behind the damage may be the last copy. The leader hears how little is
    // sound here, and takes this replica out of the in-sync set.
    next.fetch_offset = damaged;
    next.last_fetched_epoch = log().EpochAt(damaged - 1).value();
    return next;
  }
  next.fetch_offset = log().end_offset();
  next.last_fetched_epoch = log().last_epoch().value();
  return next;
}

Taken Follower::Take(const Answer& answer, ReceiveBuffer* buffer) {
  SYNOD_CHECK(partition_.role() == Partition::Role::kFollower);
  leader_error_ = static_cast<ErrorCode>(answer.error_code);
  refusal_ = nullptr;
  const Taken taken = TakeAnswer(answer, buffer);
  if (taken == Taken::kNoRoom) refusal_ = "has no disk space or file descriptors left";
  if (taken == Taken::kAppended) advanced_at_ = surroundings_.clock->Monotonic();
  return taken;
}

Taken Follower::TakeAnswer(const Answer& answer, ReceiveBuffer* buffer) {
  if (!partition_.directory()->is_open() || !replica_log_.Intact()) return Taken::kRefused;
  const auto error = static_cast<ErrorCode>(answer.error_code);
  if (error == ErrorCode::kOffsetOutOfRange && answer.log_start_offset > log().end_offset()) {
    const Taken taken = partition_.start().TakeOutOfRange(answer.log_start_offset);
    if (taken == Taken::kRefused) refusal_ = "ends before its leader's log starts, and keeps its records";
    return taken;
  }
  replica_log_.damage().OnAnswer(answer);
  if (error != ErrorCode::kNone || replica_log_.damage().from() >= 0) return Taken::kRefused;
  if (const Taken rewound = partition_.rewind().Take(answer); rewound != Taken::kNothing) return rewound;
  if (answer.diverging_epoch.has_value()) return TakeDivergence(answer);
  leader_high_watermark_ = answer.high_watermark;
  diverged_by_compaction_ = false;
  partition_.SetUnacknowledgedFrom(-1);
  if (agreed_in_ != partition_.epoch() && partition_.rewind().MayBeAbandonedCopy(answer.compacted_offset)) {
    if (listed_in_sync_) return Taken::kRefused;
    return MovedIf(replica_log_.StartAnewAt(answer.log_start_offset, "the link has begun its copy again"));
  }
  Taken taken = TakePurgedOffset(answer.purged_offset, answer.log_start_offset);
  if (taken != Taken::kNothing) return taken;
  if (!partition_.rewind().NoteCompaction(answer.records.value_or(""), answer.compacted_offset, answer.high_watermark))
    return Taken::kNoRoom;
  if (answer.records.has_value() && !answer.records->empty()) {
    taken = TakeRecords(ShareFrom(buffer, *answer.records));
    // With kNoRoom it goes on: following the leader's start is what frees space.
    if (taken == Taken::kRefused) return taken;
  }
  const Taken started = partition_.start().TakeLeaderStart(answer.log_start_offset);
  if (started == Taken::kRefused) return started;
  if (taken == Taken::kNothing) taken = started;
  // Whatever the leader says, it stays within this log.
  const int64_t high_watermark = std::max(
      {partition_.high_watermark(), log().start_offset(), std::min(answer.high_watermark, log().end_offset())});
  if (!replica_log_.Intact(high_watermark)) return Taken::kRefused;
  replica_log_.RaiseHighWatermark(high_watermark);
  agreed_in_ = partition_.epoch();
  ConfirmEnd();
  replica_log_.Notify(PartitionObserver::Change::kHighWatermark);
  return taken;
}

Taken Follower::TakePurgedOffset(int64_t leader_purged, int64_t leader_start) {
  leader_purged_offset_ = leader_purged;
  const int64_t end = log().end_offset();
  const int64_t own = log().purged_offset();
  // Replicas with the same purged offset may lack different markers, so the offset alone proves nothing here.
  const std::tuple source(partition_.epoch(), leader_purged, replica_log_.truncations());
  if (leader_purged > end && fetched_under_ != source && !log().open_transactions().empty()) {
    if (listed_in_sync_) return Taken::kRefused;
    return MovedIf(replica_log_.StartAnewAt(leader_start, "the leader has removed markers that it may lack"));
  }
  fetched_under_ = source;
  if (leader_purged == own || std::max(leader_purged, own) <= end) return Taken::kNothing;
  // This log may have a value whose tombstone the leader has removed. If it is emptied, the next answer goes on below.
  if (leader_purged > own && end > log().start_offset()) {
    // The leader first takes it out of the in-sync set, since it lacks committed records.
    if (listed_in_sync_) return Taken::kRefused;
    return MovedIf(replica_log_.StartAnewAt(leader_start, "the leader has removed tombstones that it may lack"));
  }
  // What follows is compacted only as far as the leader's log is.
  return replica_log_.Succeeded(log().SetPurgedOffset(std::max(leader_purged, end))) ? Taken::kNothing : Taken::kNoRoom;
}

Taken Follower::TakeRecords(const OwnedBytes& records) {
  const absl::Status status = log().AppendAsFollower(records, surroundings_.clock->WallMillis());
  replica_log_.OnAppended();
  replica_log_.damage().repair().Begin();  // they may have had a placeholder
  if (absl::IsInvalidArgument(status)) {
    SLOG_WARN_LIMITED("{}: rejected records fetched from leader {}: {}", partition_.name().ToString(),
                      partition_.leader().value(), std::string(status.message()));
    replica_log_.damage().repair().AskLeaderToVerify();
    refusal_ = "rejects a corrupt batch from its leader";
    return Taken::kRefused;
  }
  if (!replica_log_.Succeeded(status)) return log::IsShortage(status) ? Taken::kNoRoom : Taken::kRefused;
  surroundings_.counts.replicated_bytes += records.bytes.size();
  return Taken::kAppended;
}

Taken Follower::TakeDivergence(const Answer& answer) {
  const int64_t end_offset = answer.diverging_epoch->end_offset;
  const int64_t to = CommonEnd(log(), LeaderEpoch(answer.diverging_epoch->epoch), end_offset);
  const bool unclean = log().last_epoch() < unclean_epoch_;
  // A leader that copied a compacted log does not know the epochs of which no record is left.
  diverged_by_compaction_ =
      !unclean && answer.compacted_offset >= partition_.high_watermark() && to < partition_.high_watermark();
  if (MayBeAcknowledgedFrom(to) && !replica_log_.SetAside(to)) {
    refusal_ = "is copying the records that its leader lacks to quarantine";
    return Taken::kRefused;
  }
  // After an unclean election even what was deleted here for its age may be missing there.
  if (end_offset < log().start_offset()) return MovedIf(replica_log_.StartAnewAt(answer.log_start_offset));
  partition_.LogInfo(
      "truncating the log (diverged from the leader)",
      absl::StrCat("from offset ", log().end_offset(), " to ", to, ", leader ", partition_.leader().value()));
  return MovedIf(replica_log_.TruncateTo(to));
}

}  // namespace synod::broker::replication
