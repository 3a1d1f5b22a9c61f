// Fetches the damaged records of one replica from any other that has them, whatever the roles are (B44).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/protocol/messages.h"
#include "broker/replication/partition.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Owned by LogDamage. Loop thread only.
//
// A *round* asks each running replica in turn for the first damaged range, until one delivers some of it. Rounds are
// repeated for as long as the log has damage.
// Invariant: a follower gives up a range that could be repaired in place only if its leader has answered that it does
// not have the same records. A leader that has lost them too, or does not answer, makes nobody truncate.
class ReplicaRepair {
 public:
  // All must outlive it.
  ReplicaRepair(Partition* partition, ReplicaLog* replica_log, Surroundings* surroundings)
      : partition_(*partition), replica_log_(*replica_log), surroundings_(*surroundings) {}
  ReplicaRepair(const ReplicaRepair&) = delete;

  // Begins a round if the log has damage and none is under way.
  void Begin();
  // The log was truncated or replaced.
  void Reset();
  // All damage is of committed records, and no round has failed. Meanwhile the replica keeps its place in the ISR.
  bool IsPromising() const;
  // Only a truncation can remove the first damage.
  bool HasGivenUp() const;
  // The leader has sent a corrupt batch. It serves its newest ones without verifying them, until it is asked to.
  void AskLeaderToVerify();

 private:
  using Answer = absl::StatusOr<const protocol::ReadRangeResponse*>;

  bool IsInForce() const;
  protocol::ReadRangeRequest RequestFor(const log::OffsetRange& range) const;
  // The running replicas, with the leader last.
  std::vector<BrokerId> Sources() const;
  void AskNext();
  void OnAnswer(BrokerId source, int64_t from, const Answer& answer);
  void EndRound(bool failed);

  Partition& partition_;
  ReplicaLog& replica_log_;
  Surroundings& surroundings_;
  std::vector<BrokerId> unasked_;  // in this round; the last one is next
  bool failed_ = false;            // a round has, since the log was last intact
  bool asking_leader_ = false;
  int64_t repaired_from_ = -1;  // of what is not logged yet
  // The leader of this epoch cannot repair the range that begins at this offset.
  std::optional<std::pair<LeaderEpoch, int64_t>> refused_;
  std::unique_ptr<TaskScope> round_;  // null: none is under way, and none has just failed
  TaskScope scope_;
};

}  // namespace synod::broker::replication
