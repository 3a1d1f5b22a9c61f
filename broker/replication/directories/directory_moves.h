// Moves replicas between the log directories of this broker while they lead or follow (B25).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "broker/replication/directories/log_directories.h"
#include "broker/replication/directories/replica_copy.h"
#include "broker/replication/partition.h"
#include "broker/replication/throttle.h"

namespace synod::broker::replication {

// Each target receives one replica at a time, on its worker. Loop thread only.
// Invariant: a replica that moves is hosted in another directory than its target, and that target has a step pending.
class DirectoryMoves {
 public:
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    const cluster::ClusterImage* image = nullptr;
    LogDirectories* directories = nullptr;
    std::function<Partition*(const TopicPartition&)> find;
    // The replica has changed its directory. `failed`: its log is unusable, and it must be closed.
    std::function<void(Partition*, bool failed)> on_switched;
  };
  struct Move {
    LogDirectory* target = nullptr;
    int64_t copied_bytes = 0;
    std::shared_ptr<ReplicaCopy> copy = nullptr;  // null: it waits for its turn
    uint64_t rewrites = 0;                        // of the log, when the copy began
  };

  explicit DirectoryMoves(Parts parts);

  // Replaces an earlier move. The replica's own directory as `target` only cancels.
  ErrorCode Start(Partition* partition, LogDirectory* target);
  // Must be called before a replica is closed.
  void Cancel(const TopicPartition& name);
  // Starts again the moves whose copies were found when a directory was opened.
  void Resume();
  void Stop() { scope_.Cancel(); }
  const std::map<TopicPartition, Move>& all() const { return moves_; }

  void CheckInvariants() const;

 private:
  // Retries while the target is online: a copy that stays takes space, and the next start would resume its move.
  void RemoveUnusedCopy(const TopicPartition& name, const LogDirectory* target, bool is_retry = false);
  void Step(LogDirectory* target);
  void StepAfter(absl::Duration delay, LogDirectory* target);
  void Copy(const TopicPartition& name, const Move& move, uint64_t budget);
  void OnCopied(const TopicPartition& name, const absl::Status& status, bool caught_up);
  absl::Status Prepare(Partition* partition, const Move& move);
  void Switch(Partition* partition, LogDirectory* target);

  const Parts parts_;
  Throttle throttle_;
  std::map<TopicPartition, Move> moves_;
  std::set<LogDirectory*> stepping_;
  absl::Duration next_switch_at_ = -absl::InfiniteDuration();
  TaskScope scope_;
};

}  // namespace synod::broker::replication
