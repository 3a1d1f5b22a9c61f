// Compares the image with this broker's journal, to survive an ensemble that has lost history (K10 to K12).
#pragma once

#include <functional>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/recovery_records.h"
#include "broker/cluster/store.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/directories/outdated_replicas.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/quarantine/recovery_reporter.h"
#include "coordinator/base/executor.h"

namespace synod::broker::replication {

// Decides whether a state or a replica is outdated. It writes the journal and the recovery reports, and changes no
// replica: its callers act on its answers. Owned by Replicas. Loop thread only.
// Invariant: no replica leads or follows under a state that the journal contradicts.
//
// Every method that takes a name requires that the image has the partition under `topic_id`.
class LostHistory {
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
    EventLog* events = nullptr;
    const OutdatedReplicas* outdated = nullptr;
    // Whether every untrusted partition of the image is stopped, and, with `all_logs`, every log is open or in
    // quarantine.
    std::function<bool(bool all_logs)> ready_to_report;
  };
  explicit LostHistory(Parts parts);
  LostHistory(const LostHistory&) = delete;

  // ---- outdated states ----
  // The journal knows a later state than the image.
  bool Contradicted(const TopicPartition& name, const TopicId& topic_id) const;
  // Whether this broker may act on the state. Revokes one that is contradicted (K11).
  bool Trusts(const TopicPartition& name, const TopicId& topic_id);
  // Records the state, which is trusted, in the journal of every open log directory (K10).
  void Journal(const TopicPartition& name, const TopicId& topic_id);

  // ---- outdated replicas ----
  // The partition was recovered without this broker's log, which ends in `last_epoch` (K12).
  bool LeftOut(const TopicPartition& name, const TopicId& topic_id, LeaderEpoch last_epoch) const;
  // The same for a hosted replica. An empty one is never left out.
  bool LeftOut(const Partition& partition) const;

  RecoveryReporter* reporter() { return &reporter_; }

  // They hold until the broker begins to close.
  void CheckInvariants() const;

 private:
  const cluster::JournalEntry& Latest(const TopicPartition& name, const TopicId& topic_id) const;
  bool DescribeLog(const TopicPartition& name, const TopicId& topic_id, cluster::ReplicaReport* report) const;

  const Parts parts_;
  RecoveryReporter reporter_;
};

}  // namespace synod::broker::replication
