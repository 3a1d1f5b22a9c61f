// One replica that this broker hosts: its log, what it is for the cluster now (leader, follower, or neither), and who
// waits for it to move on.
//
// Waiters are woken by what happens, never by polling: the high watermark moves, the in-sync set or the leader changes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/link_znodes.h"
#include "broker/log/partition_log.h"
#include "broker/model/error_code.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/model/receive_buffer.h"
#include "broker/model/transaction_marker.h"
#include "broker/protocol/messages.h"
#include "broker/protocol/peer_client.h"
#include "broker/replication/directories/log_directory.h"
#include "broker/replication/leadership.h"
#include "broker/replication/replica_syncs.h"
#include "coordinator/base/clock.h"

namespace synod::broker::replication {

class LogDamage;
class Partition;
class ReplicaRewind;
class ReplicaStart;
class TailCopy;

// How far a reader may read.
enum class Isolation : uint8_t {
  kReplica,          // to the end of the log
  kReadUncommitted,  // to the high watermark
  kReadCommitted     // to the last stable offset
};

// Of a request's isolation_level, unless a replica asks.
inline Isolation IsolationOf(bool replica, int8_t isolation_level) {
  if (replica) return Isolation::kReplica;
  return isolation_level == 1 ? Isolation::kReadCommitted : Isolation::kReadUncommitted;
}

// Something that waits for a partition to move on: a parked fetch. Watches one partition at a time.
class PartitionObserver {
 public:
  enum class Change : uint8_t {
    kAppended,       // records, which followers may read
    kHighWatermark,  // records, which consumers may read
    kStart,          // the log begins elsewhere
    kRole,           // another leader, or another leader epoch
    kGone            // the partition is about to be destroyed, and is watched no more
  };
  // Only takes note: it reads nothing, answers nobody, and watches as before.
  virtual void OnChange(Change change) = 0;

 protected:
  ~PartitionObserver() = default;

 private:
  friend class Partition;
  size_t place_ = 0;  // in the partition's list
};

// What all partitions of a broker share. Everything in it outlives them.
struct Surroundings {
  const BrokerOptions* options = nullptr;
  const Clock* clock = nullptr;
  EventLog* events = nullptr;
  absl::AnyInvocable<void(Partition*)> on_wants_change;  // its in-sync set is to be written anew
  absl::AnyInvocable<void(Partition*)> on_moved;         // a follower: the leader is to hear anew where it stands
  absl::AnyInvocable<void(Partition*)> on_broken;        // see Partition::broken; must close it, in a later turn
  protocol::PeerClient* peers = nullptr;
  std::shared_ptr<const void> ranges_in_flight = std::make_shared<char>();  // each request of a repair holds a copy
  // For the operators, since the start.
  struct Counts {
    uint64_t produced_bytes = 0;
    uint64_t replicated_bytes = 0;
    uint64_t in_sync_shrinks = 0;
    uint64_t in_sync_expands = 0;
    uint64_t leaderships = 0;
  } counts;
};

// Loop thread only. Callbacks may call the partition again, but not destroy it.
class Partition {
 public:
  enum class Role : uint8_t {
    kNone,  // no leader that is registered now, or this broker is none of the replicas: serves nobody
    kLeader,
    kFollower
  };

  // `high_watermark`: the last one known before the restart, or 0. `reported`: what MayHaveReported said when a
  // failure closed the replica, if one did.
  Partition(Surroundings* surroundings, LogDirectory* directory, TopicPartition name,
            std::unique_ptr<log::PartitionLog> log, int64_t high_watermark, std::optional<bool> reported);
  ~Partition();
  Partition(const Partition&) = delete;

  const TopicPartition& name() const { return name_; }
  const TopicId& topic_id() const { return log_->topic_id(); }
  log::PartitionLog* log() const { return log_.get(); }
  LogDirectory* directory() const { return directory_; }
  Role role() const { return role_; }
  // Of the last state under which it led or followed; kNoEpoch: none since the start.
  LeaderEpoch epoch() const { return epoch_; }
  BrokerId leader() const { return leader_; }
  // Null unless it leads.
  const Leadership* leadership() const { return leadership_.has_value() ? &*leadership_ : nullptr; }
  int64_t high_watermark() const { return high_watermark_; }
  // It rises only with the high watermark or the start of the log, of which observers are told.
  int64_t last_stable_offset() const { return log_->LastStableOffset(high_watermark_); }
  // How many consecutive offsets just below the high watermark are markers.
  int64_t trailing_markers() const { return log_->TrailingMarkers(high_watermark_); }
  // The first offset that such a reader may not see (T2).
  int64_t ReadLimit(Isolation isolation) const;
  // What this replica may say it has: its synced end, or its end if the broker is told not to sync (B6).
  int64_t own_offset() const;
  // Whether the cluster may count on any of its records (B23). A follower's high watermark does not show that, because
  // it also covers fetched records that are not synced yet.
  bool MayHaveReported() const;
  // This replica appended the records from here on as a leader, and acknowledged none of them; -1: not known (B32).
  int64_t unacknowledged_from() const {
    return leadership_ ? leadership_->unacknowledged_from() : unacknowledged_from_;
  }
  void SetUnacknowledgedFrom(int64_t offset) { unacknowledged_from_ = offset; }
  // It leads, or may be elected for its log, so the cluster counts on its committed records even before their sync.
  void OnCandidate() { reported_ |= high_watermark_ > 0; }

  // ---- what the image says ----
  // `state` names this broker with its present registration. Called again for every later state and assignment.
  void Lead(const cluster::PartitionState& state, Assignment assignment);
  // `state` names another broker, which is registered now as the state says.
  void Follow(const cluster::PartitionState& state);
  void Rest();
  // It is no replica any more: waiters are told, and its directory may be deleted. Only the destructor follows.
  void Retire();
  // Whether the leader of `epoch` may add this replica to the in-sync set on an offset that it has reported (B21).
  bool MayJoinIn(LeaderEpoch epoch) const { return epoch_ == epoch && log_->end_offset() >= leader_high_watermark_; }
  bool retired() const { return retired_; }

  // ---- invariants ----
  // One that guards stored data has failed (log/invariant.h). It serves nobody, and its files stay as they are.
  bool broken() const { return !broken_.ok(); }
  // With those of its log; aborts, also if broken(). Reads no file. For tests and the simulator, between tasks.
  void CheckInvariants() const;

  // ---- leading: requests of clients ----
  // kNone; kNotLeaderOrFollower; kFencedLeaderEpoch, kUnknownLeaderEpoch: the asker knows an older or newer epoch than
  // this replica, leader or not. `asked` -1: it does not say.
  ErrorCode CheckLeader(int32_t asked) const;
  // One batch, appended and on its way to the disk. Only a leader is asked.
  log::Appended Append(const OwnedBytes& batch);
  // The same for a marker. Its only error is kKafkaStorageError, unless the partition is linked.
  log::Appended AppendMarker(const TransactionMarker& marker);
  // `done` is called once, perhaps within this call: kNone when the high watermark has reached `offset`;
  // kNotEnoughReplicasAfterAppend when all that are in sync have it and they are too few; kNotLeaderOrFollower when
  // this broker leads no more.
  using Wait = std::pair<int64_t, uint64_t>;
  Wait WhenReplicated(int64_t offset, absl::AnyInvocable<void(ErrorCode)> done);
  // Whether the records below `end` may be acknowledged without waiting for that (B41). If so, it notes that they are.
  bool AcknowledgeAlone(int64_t end);
  void Forget(Wait wait) { waits_.erase(wait); }
  // As WhenReplicated: kNone when ReplicaStart::low_watermark has reached `offset` (B34).
  Wait WhenDeletedEverywhere(int64_t offset, absl::AnyInvocable<void(ErrorCode)> done);
  ReplicaStart& start() const { return *start_; }

  // ---- leading: a link ----
  // It leads, and takes only copied batches.
  bool linked() const { return leadership_.has_value() && leadership_->linked(); }
  // Errors as of PartitionLog::AppendAsFollower. REQUIRES: linked(), and the batches' epochs are below epoch().
  absl::Status AppendCopied(const OwnedBytes& batches);
  ReplicaRewind& rewind() const { return *rewind_; }

  // ---- leading: followers ----
  // A follower's log agrees with this one up to `offset`, and it asks for more: it has everything below.
  void OnFollowerFetched(BrokerId follower, int64_t czxid, int64_t offset, int64_t log_start_offset,
                         bool serves_consumers = false);
  // Looks after followers that stay behind, and after damage that somebody met in this log. Called by a timer.
  void CheckInSync();
  // The state to write over leadership()->state(); nullopt: none.
  std::optional<cluster::PartitionState> BeginInSyncChange();
  // Leadership's OnChangeDone and OnChangeNotDone.
  void OnInSyncChangeDone(int32_t expected_version, int32_t version);
  void OnInSyncChangeNotDone(int32_t expected_version);

  // ---- following ----
  // Where to go on, as the next Fetch tells it. Only when the log is synced to its end (IsSynced).
  protocol::FetchRequest::Topics::Partitions NextFetch() const;
  bool IsSynced() const { return own_offset() == log_->end_offset(); }
  // It is in sync and undamaged, and the leader of this epoch has confirmed that their logs agree.
  bool IsReadableFollower() const {
    return role_ == Role::kFollower && listed_in_sync_ && agreed_in_ == epoch_ && log_->damaged_from() < 0 && !broken();
  }
  enum class Taken : uint8_t {
    kNothing,   // nothing new
    kAppended,  // sync, then tell the new end
    kMoved,     // the log was cut or begun anew: ask again from there
    kRefused,   // an error, or bad data: ask again later
    kNoRoom     // no space or descriptor for the records: ask again much later
  };
  // What the leader answered to NextFetch(). The log may keep its records by sharing `buffer`.
  Taken Take(const protocol::FetchResponse::Responses::Partitions& answer, ReceiveBuffer* buffer = nullptr);

  // ---- anybody ----
  // `done` runs when everything that the log holds now is on the disk; dropped with the partition.
  void Sync(absl::AnyInvocable<void()> done);
  // See PartitionLog::Repair.
  absl::Status Repair(std::string_view batches);
  // Call every second. Stores a new start offset that did not fit before, and new leader epochs (B33).
  void CheckpointIfDue();
  // Applies ReplicaStart::Retain, and makes the next start quick if the log has grown.
  void Retain();
  // `followers_recopy`: every follower copies the log again if it may have missed a tombstone (B19, B20).
  std::optional<log::PartitionLog::Compaction> BeginCompaction(bool followers_recopy);
  // Once the pass has run: true while its result waits to be installed. Call it until it is false: after `on_progress`,
  // and from time to time, because that may never run.
  bool PollCompaction(std::function<void()> on_progress);
  void Watch(PartitionObserver* observer);
  void Unwatch(PartitionObserver* observer);

  // ---- moving to another log directory ----
  void HoldCompaction(bool held) { compaction_held_ = held; }
  bool compacting() const { return compacting_; }
  // Counts the occasions on which bytes of its segments may have been replaced.
  uint64_t rewrites() const { return rewrites_; }
  // `log` has the same records, and is synced.
  void ReplaceLog(LogDirectory* directory, std::unique_ptr<log::PartitionLog> log);

 private:
  friend class ReplicaRewind;
  friend class ReplicaStart;
  using Waits = absl::btree_map<Wait, absl::AnyInvocable<void(ErrorCode)>>;
  void Notify(PartitionObserver::Change change);
  log::Appended FinishAppend(absl::StatusOr<log::Appended> appended, size_t produced_bytes);
  // After anything that may have moved the high watermark or the in-sync set.
  void Settle();
  void AnswerUpTo(Waits* waits, int64_t offset, ErrorCode error);
  void AnswerAll(ErrorCode error);
  void StopLeading();
  // The log of a linked partition gets no epoch of its own until it is promoted (C2).
  void BeginOwnEpoch();
  void LogInfo(std::string kind, std::string detail);
  void OnAppended() { needs_sync_ = surroundings_->options->sync_before_ack || !directory_->Flush(); }
  void OnSynced();
  void MaybeWantChange();
  // After a shortage the log is intact, and whoever asked tries again (B12).
  void FatalUnlessShortage(absl::Status status);
  absl::Status Verify(int64_t high_watermark) const;
  // Call before the log changes, or the high watermark moves to the given offset. False: it is broken().
  bool Intact(int64_t high_watermark);
  bool Intact() { return Intact(high_watermark_); }
  void Break(absl::Status why);
  Taken TakeRecords(const OwnedBytes& records);
  Taken TakeDivergence(const protocol::FetchResponse::Responses::Partitions& answer);
  // Keeps B19 before anything of the answer is appended. kNothing: its records may follow this log.
  Taken TakePurgedOffset(int64_t leader_purged, int64_t leader_start);
  // Whether the records from `offset` on are in quarantine. If not, it begins to copy them there (B28).
  bool SetAside(int64_t offset);
  // False: it failed.
  bool TruncateTo(int64_t offset);
  Taken StartAnewAt(int64_t offset, const char* cause = "it does not overlap the leader's");
  // Nobody counts on this replica: the damaged part goes, and what stands behind it.
  void CutDamage();

  Surroundings* const surroundings_;
  const TopicPartition name_;
  LogDirectory* directory_;
  std::unique_ptr<log::PartitionLog> log_;
  Role role_ = Role::kNone;
  BrokerId leader_ = kNoBroker;
  LeaderEpoch epoch_ = kNoEpoch;
  bool listed_in_sync_ = false;       // following: the state counts on this replica
  LeaderEpoch agreed_in_ = kNoEpoch;  // following: the last epoch whose leader accepted its offset
  std::optional<Leadership> leadership_;
  int64_t high_watermark_;
  bool reported_;                         // although own_offset() may be 0, as when a log was just opened
  int64_t leader_high_watermark_ = 0;     // as last fetched in this epoch
  int64_t unacknowledged_from_ = -1;      // until a leader has accepted this log
  int64_t leader_purged_offset_ = 0;      // as last fetched
  LeaderEpoch unclean_epoch_ = kNoEpoch;  // following: as the state says
  std::unique_ptr<LogDamage> damage_;
  std::unique_ptr<ReplicaRewind> rewind_;
  std::unique_ptr<ReplicaStart> start_;
  std::unique_ptr<TailCopy> tail_copy_;  // null unless a truncation waits for it
  // The leader epoch and the leader's purged offset under which the open transactions were fetched.
  std::optional<std::pair<LeaderEpoch, int64_t>> fetched_under_;
  Waits waits_;
  Waits deletion_waits_;
  uint64_t next_wait_ = 0;
  std::vector<PartitionObserver*> observers_;
  int64_t checkpointed_end_ = -1;
  uint64_t rewrites_ = 0;
  bool compaction_held_ = false;
  bool compacting_ = false;
  bool needs_sync_ = surroundings_->options->sync_before_ack;  // before own_offset() covers the last append
  bool retired_ = false;
  bool log_dead_ = false;  // a disk error may have left it halfway through a change
  absl::Status broken_;
  ReplicaSyncs syncs_{this, [this] { role_ == Role::kFollower ? surroundings_->on_moved(this) : Settle(); }};
};

}  // namespace synod::broker::replication
