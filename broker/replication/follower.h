// What a replica does as a follower: where it asks to go on, and what it makes of its leader's answer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/error_code.h"
#include "broker/model/ids.h"
#include "broker/model/receive_buffer.h"
#include "broker/protocol/messages.h"
#include "broker/replication/partition.h"
#include "broker/replication/replica_log.h"

namespace synod::broker::replication {

// What a follower made of an answer.
enum class Taken : uint8_t {
  kNothing,   // nothing new
  kAppended,  // sync, then tell the new end
  kMoved,     // the log was cut or begun anew: ask again from there
  kRefused,   // an error, or bad data: ask again later
  kNoRoom     // no space or descriptor for the records: ask again much later
};

// Loop thread only. The partition owns it in every role, because what the last leader said still counts when there is
// none (B21).
class Follower {
 public:
  using Answer = protocol::FetchResponse::Responses::Partitions;

  // All must outlive it.
  Follower(Partition* partition, ReplicaLog* replica_log, Surroundings* surroundings)
      : partition_(*partition), replica_log_(*replica_log), surroundings_(*surroundings) {}

  // For every state in which another broker leads.
  void OnState(const cluster::PartitionState& state);
  // The replica begins to follow or to lead in an epoch.
  void OnNewRole();
  // Truncates at the first damage if no repair in place is possible, unless the state counts on this replica.
  void CutDamage();

  // Where to go on, as the next Fetch tells it. Only when the log is synced to its end (Partition::IsSynced).
  protocol::FetchRequest::Topics::Partitions NextFetch() const;
  // What the leader answered to NextFetch(). The log may keep its records by sharing `buffer`.
  Taken Take(const Answer& answer, ReceiveBuffer* buffer = nullptr);

  bool listed_in_sync() const { return listed_in_sync_; }
  // Why it does not advance, to complete "the replica ..."; empty if it does.
  std::string Stall() const;

  // It follows, is in sync and undamaged, and the leader of this epoch has confirmed that their logs agree.
  bool IsReadable() const;
  // Whether the leader of `epoch` may add this replica to the ISR on an offset that it has reported (B21).
  bool MayJoinIn(LeaderEpoch epoch) const {
    return partition_.epoch() == epoch && log().end_offset() >= leader_high_watermark_;
  }
  // The last epoch whose leader accepted its offset.
  LeaderEpoch agreed_in() const { return agreed_in_; }
  // The committed records that it is about to truncate are among those that its leader has compacted (B32).
  bool diverged_by_compaction() const { return diverged_by_compaction_; }
  int64_t leader_purged_offset() const { return leader_purged_offset_; }

 private:
  log::PartitionLog& log() const { return *replica_log_.log(); }
  void ConfirmEnd();
  // Whether the records from `offset` on must be set aside before they are truncated (B28).
  bool MayBeAcknowledgedFrom(int64_t offset) const;
  bool BadSegmentHasDiverged() const;
  Taken TakeAnswer(const Answer& answer, ReceiveBuffer* buffer);
  Taken TakeRecords(const OwnedBytes& records);
  Taken TakeDivergence(const Answer& answer);
  // Keeps B19 before anything of the answer is appended. kNothing: its records may follow this log.
  Taken TakePurgedOffset(int64_t leader_purged, int64_t leader_start);

  Partition& partition_;
  ReplicaLog& replica_log_;
  Surroundings& surroundings_;
  bool listed_in_sync_ = false;           // the state counts on this replica
  bool listed_eligible_ = false;          // the state takes its log for complete (B31)
  LeaderEpoch unclean_epoch_ = kNoEpoch;  // as the state says
  LeaderEpoch agreed_in_ = kNoEpoch;
  LeaderEpoch led_in_ = kNoEpoch;       // the last epoch in which this replica led, since the start
  LeaderEpoch admitted_in_ = kNoEpoch;  // the state of this epoch lists it with its present registration
  bool diverged_by_compaction_ = false;
  int64_t leader_high_watermark_ = 0;          // as last fetched in this epoch
  int64_t leader_purged_offset_ = 0;           // as last fetched
  ErrorCode leader_error_ = ErrorCode::kNone;  // in the last answer
  const char* refusal_ = nullptr;              // why it did not take the last answer, if that is known
  absl::Duration advanced_at_;                 // when it last appended records, or began to follow
  // The leader epoch, the leader's purged offset and ReplicaLog::truncations when the open transactions were fetched.
  std::optional<std::tuple<LeaderEpoch, int64_t, uint64_t>> fetched_under_;
};

inline Taken MovedIf(bool done) { return done ? Taken::kMoved : Taken::kRefused; }

}  // namespace synod::broker::replication
