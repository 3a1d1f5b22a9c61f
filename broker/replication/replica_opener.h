// Opens the log of a replica in the log directory that has it or should get it, and closes it (B9, B10, B12, B24).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/directory_moves.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/directories/lost_replicas.h"
#include "broker/replication/directories/offline_replicas.h"
#include "broker/replication/fetchers.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/loss_detector.h"
#include "broker/replication/partition.h"
#include "broker/replication/quarantine/replica_remover.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only. A replica that cannot be opened is postponed after a shortage of space or
// descriptors, and offline after any other error.
// Invariant: the open log directory of a hosted replica lists it, and under no other topic id.
class ReplicaOpener {
 public:
  // None is null; all outlive the object.
  struct Parts {
    Surroundings* surroundings = nullptr;  // of the partitions
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    LogDirectories* directories = nullptr;
    HostedReplicas* hosted = nullptr;
    OfflineReplicas* offline = nullptr;
    LostReplicas* lost = nullptr;
    ReplicaRemover* remover = nullptr;
    DirectoryMoves* moves = nullptr;
    Fetchers* fetchers = nullptr;
    LossDetector* losses = nullptr;
  };
  explicit ReplicaOpener(const Parts& parts) : parts_(parts) {}
  ReplicaOpener(const ReplicaOpener&) = delete;

  // Partitions that come after the first complete image are new, so no unopened log directory can have them.
  void OnImageComplete();

  // Creates the log if there is none. Null: the replica is offline or postponed, or the image is too old to tell whose
  // data is there, or counts on records that are lost.
  Partition* Open(const TopicPartition& name, const TopicId& topic_id);
  // Opens an existing log for the recovery report, with settings under which it deletes nothing. Creates none.
  void OpenSuspended(const TopicPartition& name, const TopicId& topic_id);
  // Ends all that the hosted replica does, and leaves its files.
  std::shared_ptr<Partition> Close(const TopicPartition& name);

  // Assigned here, and to be opened again later (B12).
  const std::set<TopicPartition>& postponed() const { return postponed_; }
  void Postpone(const TopicPartition& name) { postponed_.insert(name); }
  // Forgets the postponed replicas that the image no longer assigns here. Returns their number.
  size_t ForgetUnassigned();
  // Every log that this broker has is open or in quarantine.
  bool KnowsAllLogs() const;

  void CheckInvariants() const;

 private:
  enum class Found : uint8_t { kUsable, kRestored, kNotYet };

  // Null: the replica is offline or postponed.
  LogDirectory* Locate(const TopicPartition& name, const TopicId& topic_id);
  // Makes sure that the replica's directory is its own or absent.
  absl::StatusOr<Found> FindDirectory(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id);
  Partition* OpenLog(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id, bool clean,
                     bool suspended);
  void OnNotOpened(LogDirectory* directory, const TopicPartition& name, const absl::Status& status);

  const Parts parts_;
  std::optional<std::map<TopicId, int32_t>> first_partition_counts_;  // of the first complete image
  std::set<TopicPartition> postponed_;
};

}  // namespace synod::broker::replication
