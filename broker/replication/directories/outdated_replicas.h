// Finds the replicas whose log directory is an earlier copy, and follows each until it is in sync again (B40).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/disk_counter.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/loss_reporter.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only.
// Invariant: a directory's counter is not raised while one of its replicas is outdated, so a restart finds it again.
class OutdatedReplicas {
 public:
  // A copy escapes only if its broker stopped within about this time, or could not reach the ensemble after it.
  static constexpr absl::Duration kRaiseInterval = absl::Seconds(3);

  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    const LogDirectories* directories = nullptr;
    const HostedReplicas* hosted = nullptr;
    LossReporter* reporter = nullptr;
  };
  explicit OutdatedReplicas(const Parts& parts) : parts_(parts) {}

  // Compares the counter of each directory that was opened since the last call. Call it before a replica gets a role or
  // is reported.
  void Examine();
  bool Contains(const TopicId& topic, int32_t partition) const { return outdated_.contains({topic, partition}); }
  // After the replica was given its role under `state`. One that leads is listed as a possible loss.
  void OnState(const Partition& partition, const cluster::PartitionState& state);
  // Call about every second. Raises the counters of the directories that were opened or written.
  void Tick() { RaiseCounters(kRaiseInterval); }
  // Before a graceful stop: the same at once. `done` runs when that has ended, or after a short time.
  void Finish(absl::AnyInvocable<void()> done);

 private:
  struct Disk {
    Disk(LogDirectory* directory, cluster::Store* store) : directory(directory), counter(directory, store) {}

    LogDirectory* directory;
    DiskCounter counter;
    int64_t examined_after = -1;  // LogDirectory::failures
    uint64_t ends = 0;            // EndsIn at the last raise
    absl::Duration raised_at = -absl::InfiniteDuration();
    uint64_t reports_version = 0;  // of LossReporter, when its last replica was settled
  };
  struct Replica {
    TopicPartition name;
    Disk* disk = nullptr;
    std::string event;  // names the replica and the copy
  };

  bool IsExamined(const Disk& disk) const;
  void AddReplicasOf(Disk* disk);
  // It changes when a record is appended in the directory.
  uint64_t EndsIn(const LogDirectory* directory) const;
  void RaiseCounters(absl::Duration interval);
  void AwaitCounters(absl::Duration deadline, absl::AnyInvocable<void()> done);

  const Parts parts_;
  std::deque<Disk> disks_;
  std::map<std::pair<TopicId, int32_t>, Replica> outdated_;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
