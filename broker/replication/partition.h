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
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/links/link_znodes.h"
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
#include "broker/replication/replica_log.h"
#include "coordinator/base/clock.h"

namespace synod::broker::replication {

class Follower;
class Partition;
class ReplicaRewind;
class ReplicaStart;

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

// What all partitions of a broker share. Everything in it outlives them.
struct Surroundings {
  const BrokerOptions* options = nullptr;
  const Clock* clock = nullptr;
  EventLog* events = nullptr;
  absl::AnyInvocable<void(Partition*)> on_wants_change;    // its in-sync set is to be written anew
  absl::AnyInvocable<void(Partition*)> on_moved;           // a follower: the leader is to hear anew where it stands
  absl::AnyInvocable<void(Partition*)> on_broken;          // see Partition::broken; must close it, in a later turn
  absl::AnyInvocable<void()> on_wants_compaction = [] {};  // a repair waits for a pass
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
  const TopicId& topic_id() const { return log()->topic_id(); }
  log::PartitionLog* log() const { return replica_log_.log(); }
  LogDirectory* directory() const { return directory_; }
  Role role() const { return role_; }
  // Of the last state under which it led or followed; kNoEpoch: none since the start.
  LeaderEpoch epoch() const { return epoch_; }
  BrokerId leader() const { return leader_; }
  // Null unless it leads.
  const Leadership* leadership() const { return leadership_.get(); }
  int64_t high_watermark() const { return replica_log_.high_watermark(); }
  // It rises only with the high watermark or the start of the log, of which observers are told.
  int64_t last_stable_offset() const { return log()->LastStableOffset(high_watermark()); }
  // How many consecutive offsets just below the high watermark are markers.
  int64_t trailing_markers() const { return log()->TrailingMarkers(high_watermark()); }
  // The first offset that such a reader may not see (T2).
  int64_t ReadLimit(Isolation isolation) const;
  // What this replica may say it has: its synced end, or its end if the broker is told not to sync (B6).
  int64_t own_offset() const { return replica_log_.own_offset(); }
  bool IsSynced() const { return own_offset() == log()->end_offset(); }
  // Whether the cluster may count on any of its records (B23). A follower's high watermark does not show that, because
  // it also covers fetched records that are not synced yet.
  bool MayHaveReported() const;
  // This replica appended the records from here on as a leader, and acknowledged none of them; -1: not known (B32).
  int64_t unacknowledged_from() const {
    return leadership_ ? leadership_->unacknowledged_from() : unacknowledged_from_;
  }
  void SetUnacknowledgedFrom(int64_t offset) {
    unacknowledged_from_ = offset;
    acknowledged_alone_ = 0;
  }
  // It was isolated when it last led, so what it acknowledged alone is set aside before it is truncated (B50).
  void SetIsolated(bool isolated) { isolated_ = isolated; }
  bool AcknowledgedInIsolation(int64_t offset) const { return isolated_ && offset < acknowledged_alone_; }
  // It leads, or may be elected for its log, so the cluster counts on its committed records even before their sync.
  void OnCandidate() { reported_ |= high_watermark() > 0; }

  // ---- what the image says ----
  // `state` names this broker with its present registration. Called again for every later state and assignment.
  void Lead(const cluster::PartitionState& state, Assignment assignment);
  // `state` names another broker, which is registered now as the state says.
  void Follow(const cluster::PartitionState& state);
  void Rest();
  // It is no replica any more: waiters are told, and its directory may be deleted. Only the destructor follows.
  void Retire();
  bool retired() const { return retired_; }

  // ---- invariants ----
  // One that guards stored data has failed (log/invariant.h). It serves nobody, and its files stay as they are.
  bool broken() const { return replica_log_.broken(); }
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
  // Has the agreed start raised: at once if it is `urgent`, else with the next ReplicaStart::Propose.
  void WantStart(const AgreedStart& start, bool urgent);
  ReplicaStart& start() const { return *start_; }

  // What it has appended as leader since the last call, with markers and the copies of a link.
  struct Written {
    int64_t offsets = 0, bytes = 0;
  };
  Written TakeWritten() { return std::exchange(written_, Written()); }

  // ---- leading: a link ----
  // It leads, and takes only copied batches.
  bool linked() const { return leadership_ != nullptr && leadership_->linked(); }
  // Errors as of PartitionLog::AppendAsFollower. REQUIRES: linked(), and the batches' epochs are below epoch().
  absl::Status AppendCopied(const OwnedBytes& batches);
  // The log was emptied, and goes on at `offset`.
  void OnSkippedTo(int64_t offset);
  ReplicaRewind& rewind() const { return *rewind_; }

  // ---- leading: followers ----
  // A follower's log agrees with this one up to `offset`, and it asks for more: it has everything below.
  void OnFollowerFetched(BrokerId follower, int64_t czxid, int64_t offset, int64_t log_start_offset,
                         bool serves_consumers = false);
  // Looks after followers that stay behind, and after damage that somebody met in this log. Called by a timer.
  void CheckInSync();
  // Call every second, with PeerWatch::FetchSilence (B49).
  void CheckSilentFollowers(absl::FunctionRef<absl::Duration(BrokerId)> silence_of);
  // The state to write over leadership()->state(); nullopt: none.
  std::optional<cluster::PartitionState> BeginInSyncChange();
  // Leadership's OnChangeDone and OnChangeNotDone.
  void OnInSyncChangeDone(int32_t expected_version, int32_t version);
  void OnInSyncChangeNotDone(int32_t expected_version);

  // ---- following ----
  Follower& follower() const { return *follower_; }

  // ---- anybody ----
  LogDamage& damage() const { return replica_log_.damage(); }
  // See PartitionLog::CompactTo.
  bool CompactTo(int64_t offset);
  void LogInfo(std::string kind, std::string detail);
  // `done` runs when everything that the log holds now is on the disk; dropped with the partition.
  void Sync(absl::AnyInvocable<void()> done);
  // Whether all its records are on the disk. If not, they will be soon.
  bool EnsureSynced() { return replica_log_.syncs().CatchUp(); }
  // Call every second. Stores a new start offset that did not fit before, and new leader epochs (B33). The
  // latter waits unless `*epoch_checkpoints` is positive, and lowers it.
  void CheckpointIfDue(size_t* epoch_checkpoints);
  // Applies ReplicaStart::Retain, and makes the next start quick if the log has grown.
  void Retain();
  // `followers_recopy`: every follower copies the log again if it may have missed a tombstone (B19, B20).
  std::optional<log::PartitionLog::Compaction> BeginCompaction(bool followers_recopy);
  // Once the pass has run: true while its result waits to be installed. Call it until it is false: after `on_progress`,
  // and from time to time, because that may never run.
  bool PollCompaction(std::function<void()> on_progress);
  void Watch(PartitionObserver* observer) { replica_log_.Watch(observer); }
  void Unwatch(PartitionObserver* observer) { replica_log_.Unwatch(observer); }

  // ---- moving to another log directory ----
  void HoldCompaction(bool held) { compaction_held_ = held; }
  bool compacting() const { return compacting_; }
  // Counts the occasions on which bytes of its segments may have been replaced.
  uint64_t rewrites() const { return replica_log_.rewrites(); }
  // `log` has the same records, and is synced.
  void ReplaceLog(LogDirectory* directory, std::unique_ptr<log::PartitionLog> log);

 private:
  using Waits = absl::btree_map<Wait, absl::AnyInvocable<void(ErrorCode)>>;
  bool MayAppend();
  log::Appended FinishAppend(absl::StatusOr<log::Appended> appended, size_t produced_bytes);
  // After anything that may have moved the high watermark or the in-sync set.
  void Settle();
  void AnswerUpTo(Waits* waits, int64_t offset, ErrorCode error);
  void AnswerAll(ErrorCode error);
  void StopLeading();
  // The log of a linked partition gets no epoch of its own until it is promoted (C2).
  void BeginOwnEpoch();
  void OnSynced();
  void ReportDamage();  // to `leadership_`
  void MaybeWantChange();

  Surroundings* const surroundings_;
  const TopicPartition name_;
  LogDirectory* directory_;
  Role role_ = Role::kNone;
  BrokerId leader_ = kNoBroker;
  LeaderEpoch epoch_ = kNoEpoch;
  std::unique_ptr<Leadership> leadership_;  // on the heap, because it is large and most replicas follow
  ReplicaLog replica_log_;
  bool reported_;                     // although own_offset() may be 0, as when a log was just opened
  int64_t unacknowledged_from_ = -1;  // until a leader has accepted this log
  int64_t acknowledged_alone_ = 0;    // likewise: the end of what it acknowledged without waiting for followers
  std::unique_ptr<Follower> follower_;
  std::unique_ptr<ReplicaRewind> rewind_;
  std::unique_ptr<ReplicaStart> start_;
  Waits waits_;
  Waits deletion_waits_;
  uint64_t next_wait_ = 0;
  Written written_;
  int64_t checkpointed_end_ = -1;
  bool isolated_ = false;
  bool compaction_held_ = false;
  bool compacting_ = false;
  bool retired_ = false;
};

}  // namespace synod::broker::replication
