// Writes the changes of in-sync sets and start offsets to the ensemble: those of all partitions together, a few times a
// second, each by the version of its state (B3).
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "broker/replication/partition.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only. One write at a time; what is asked for meanwhile goes with the next.
class InSyncChanges {
 public:
  // `find` gives the partition of that name, or null.
  InSyncChanges(cluster::Store* store, const cluster::ClusterImage* image, Executor* loop, absl::Duration interval,
                std::function<Partition*(const TopicPartition&)> find);
  InSyncChanges(const InSyncChanges&) = delete;

  // What the partition wants is asked when its turn comes. That is at once for a partition that is marked unused:
  // its first records are not acknowledged until the mark is cleared.
  void Add(const TopicPartition& partition);
  // No further change is begun.
  void Stop() { stopped_ = true; }

 private:
  struct Change {
    TopicPartition partition;
    TopicId topic_id;
    LeaderEpoch epoch;
    int32_t expected_version = 0;
    cluster::Write write;
    bool grows = false;       // the new state is larger than the old one
    bool maybe_done = false;  // an earlier attempt had no known outcome
  };
  // Replaces what was scheduled before.
  void Schedule(absl::Duration delay);
  void ScheduleNext();
  void Begin();
  void Send(std::vector<Change> changes);
  void SendLater(std::vector<Change> changes, absl::Duration delay);
  // `checks`: writes that stood before those of the changes.
  void OnOutcome(std::vector<Change> changes, size_t checks, const cluster::WriteOutcome& outcome);
  // Null: it is gone, or under another epoch, and does not ask for the change any more.
  Partition* Find(const Change& change) const;

  cluster::Store* const store_;
  const cluster::ClusterImage* const image_;
  Executor* const loop_;
  const absl::Duration interval_;
  const std::function<Partition*(const TopicPartition&)> find_;
  absl::btree_set<TopicPartition> wanted_;
  bool scheduled_ = false;
  uint64_t schedules_ = 0;
  bool urgent_ = false;   // a producer waits for one of wanted_, or they did not fit into the last write
  bool failing_ = false;  // the last write was not done
  bool writing_ = false;
  bool stopped_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
