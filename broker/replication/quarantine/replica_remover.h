// Erases the directories of replicas that this broker no longer hosts, or moves them to quarantine (B9, K12).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/directories/offline_replicas.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/quarantine/kept_replicas.h"
#include "broker/replication/quarantine/lost_history.h"
#include "broker/replication/quarantine/quarantine.h"
#include "broker/replication/quarantine/quarantine_reporter.h"
#include "coordinator/base/executor.h"

namespace synod::broker::replication {

// Owned by Replicas, which calls it only with a complete image. Loop thread only.
// Invariant: records are erased only on positive evidence; FateOf is the one place that weighs it.
class ReplicaRemover {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    Executor* loop = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    const LogDirectories* directories = nullptr;
    const HostedReplicas* hosted = nullptr;
    const OfflineReplicas* offline = nullptr;
    LostHistory* history = nullptr;
  };
  explicit ReplicaRemover(const Parts& parts);
  ReplicaRemover(const ReplicaRemover&) = delete;

  // For a replica that has just been closed.
  void Remove(const Partition& partition);
  // For the directory of a replica that is not hosted. An empty `topic_id`: its files name no topic.
  absl::Status EraseOrQuarantine(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id,
                                 std::optional<Quarantine::Log> summary);
  // For all directories of replicas that are neither hosted nor assigned here.
  void RemoveStrays();
  // Erases the quarantined replicas of deleted topics if `image_changed`, and reports the others.
  void UpdateQuarantine(bool image_changed);
  KeptReplicas* kept() { return &kept_; }

  // A stray directory may be left, so RemoveStrays must run again.
  void Postpone() { postponed_ = true; }
  bool postponed() const { return postponed_; }
  bool TakePostponed() { return std::exchange(postponed_, false); }

 private:
  enum class Fate : uint8_t {
    kLeftOut,    // the partition was recovered without it: set aside, never to return by itself
    kMovedAway,  // a trusted state lists other brokers only: erased
    kDeleted,    // its topic has a tombstone: erased, or first kept for a while (B30)
    kUnlisted    // no evidence: kept in quarantine until its topic id returns
  };

  Fate FateOf(const TopicPartition& name, const TopicId& topic_id, LeaderEpoch last_epoch) const;
  // For a replica that has just moved to quarantine as kUnlisted.
  void ReportIfVanished(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id) const;
  void RemoveStrays(LogDirectory* directory);
  // After a shortage the directory stays where it is, and the removal is postponed.
  void OnNotRemoved(LogDirectory* directory, const absl::Status& status);

  const Parts parts_;
  QuarantineReporter reporter_;
  KeptReplicas kept_;
  bool postponed_ = false;
  uint64_t failures_ = 0;
};

}  // namespace synod::broker::replication
