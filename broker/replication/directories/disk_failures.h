// Takes the replicas of a failed log directory offline, and opens them again when the directory is back (B23).
#pragma once

#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/deadlines.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/clean_close.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/directories/offline_replicas.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/partition.h"
#include "broker/replication/replica_opener.h"

namespace synod::broker::replication {

// Owned by Replicas, and called by the log directories. Loop thread only.
// Invariant: OfflineReplicas learns a replica's epoch and high watermark before a failure closes it.
class DiskFailures {
 public:
  // None is null; all outlive the object.
  struct Parts {
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    Deadlines* deadlines = nullptr;
    LogDirectories* directories = nullptr;
    const HostedReplicas* hosted = nullptr;
    OfflineReplicas* offline = nullptr;
    ReplicaOpener* opener = nullptr;
    CleanClose* clean_close = nullptr;
    std::function<void(absl::Status)> on_fatal;
    std::function<void(const TopicPartition&)> reopen;  // opens the replica if it can, and gives it its role
    std::function<void()> on_all_tried;                 // `reopen` was called for every offline replica
  };
  explicit DiskFailures(Parts parts) : parts_(std::move(parts)) {}
  DiskFailures(const DiskFailures&) = delete;

  // See LogDirectory::Parts.
  bool MayGoOffline(const absl::Status& why) const;
  void OnOffline(const LogDirectory* directory);
  void OnReopened();

  // See Partition::broken. Closes it in a later turn, and it is not opened again.
  void OnBroken(const Partition* partition);
  // Closes one replica whose log is unusable. It may be destroyed within the call.
  void TakeOffline(const Partition* partition);
  // The broker is closing, so the remaining offline replicas stay closed.
  void Stop() { stopped_ = true; }

 private:
  // Opens the offline replicas after `previous` where it can, one in each turn of the loop.
  void ReopenAfter(const TopicPartition& previous);

  const Parts parts_;
  bool stopped_ = false;
};

}  // namespace synod::broker::replication
