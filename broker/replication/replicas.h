// All replicas that this broker hosts. Follows the cluster image: creates them, makes them lead, follow or rest, and
// erases them or moves them to quarantine when the cluster does not list them (B9).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/cluster/topic_config.h"
#include "broker/model/deadlines.h"
#include "broker/model/event_log.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/protocol/peer_client.h"
#include "broker/replication/clean_close.h"
#include "broker/replication/directory_moves.h"
#include "broker/replication/fetcher.h"
#include "broker/replication/in_sync_changes.h"
#include "broker/replication/lost_replicas.h"
#include "broker/replication/offline_replicas.h"
#include "broker/replication/partition.h"
#include "broker/replication/quarantine_reporter.h"
#include "broker/replication/recovery_reporter.h"
#include "broker/replication/throttle.h"
#include "broker/replication/upkeep.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"

namespace synod::broker::replication {

// Loop thread only.
class Replicas {
 public:
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    std::vector<log::Volume> volumes;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    protocol::PeerClient* fetches = nullptr;
    std::function<void(absl::Status)> on_fatal;  // a disk failed, and the broker cannot go on without it (B23)
    std::function<void(const cluster::DiskReport&)> on_disk_report = nullptr;
  };
  explicit Replicas(Parts parts);
  ~Replicas();
  Replicas(const Replicas&) = delete;

  // Once, before the first image: takes over the log directories from the last run. An error: none works.
  absl::Status Start();
  // This broker is registered, anew. All that it led under an earlier registration ends (B3).
  void OnRegistered(const Registration& registration);
  // False: leaders go on with the frozen in-sync set, and others may have taken their places (B7).
  void SetSessionHeld(bool held) { session_held_ = held; }
  bool session_held() const { return session_held_; }
  // The image has changed; `delta` says where.
  void OnImage(const cluster::ImageDelta& delta);
  // The broker ends in order: nothing is served or followed any more. `done` when all is on the disk and the next start
  // need not look at the logs; only the destructor may follow.
  void CloseCleanly(absl::AnyInvocable<void(absl::Status)> done);

  // Moves a replica to the log directory `path`, with the error codes of AlterReplicaLogDirs.
  ErrorCode Move(const TopicPartition& name, const std::string& path);

  // Null: not hosted here, or offline.
  Partition* Find(std::string_view topic, int32_t partition) const;
  Partition* Find(const TopicId& topic, int32_t partition) const;
  // In the order of topic and partition. `visit` changes nothing.
  void ForEach(const std::function<void(Partition*)>& visit) const;

  const Registration& registration() const { return registration_; }  // czxid 0: none yet
  Deadlines* deadlines() { return &deadlines_; }
  Throttle* leader_throttle() { return &leader_throttle_; }
  const LogDirectories& directories() const { return directories_; }
  const DirectoryMoves& moves() const { return moves_; }
  const OfflineReplicas& offline() const { return offline_; }
  Quarantine::Contents quarantined() const { return directories_.quarantined(); }
  const Surroundings::Counts& counts() const { return surroundings_.counts; }

 private:
  struct Topic {
    TopicSettings settings;
    std::vector<std::shared_ptr<Partition>> partitions;  // null: not hosted here
  };

  // Whether the cluster may need what this broker has of the partition.
  static bool Names(const cluster::PartitionInfo& info, BrokerId id);
  // The image has all that this broker ever knew, and is that of its own cluster.
  bool ImageIsComplete() const;
  // What was put off until then.
  void OnImageComplete();
  void UpdateChanged(const cluster::ImageDelta& delta);
  void UpdateAll();
  void UpdateTopic(const std::string& topic);
  void Update(const TopicPartition& name);
  // Null: not yet, because the image is too old to tell whose data is there, or counts on records that are lost.
  Partition* Create(const TopicPartition& name, const TopicId& topic_id);
  // `suspended`: nothing may be deleted from the log.
  Partition* Open(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id, bool clean,
                  bool suspended);
  // A full disk or a lack of descriptors postpones the replica (B12); any other error fails the directory.
  void OnNotOpened(LogDirectory* directory, const TopicPartition& name, const absl::Status& status);
  // Null: the replica is offline or postponed.
  LogDirectory* Locate(const TopicPartition& name, const TopicId& topic_id);
  // Repeats what a full disk or a lack of descriptors prevented. Called every second.
  void RetryPostponed();
  enum class Found : uint8_t { kUsable, kRestored, kNotYet };
  // Makes sure that the replica's directory is its own or absent.
  absl::StatusOr<Found> FindDirectory(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id);
  TopicSettings SettingsOf(const std::string& topic) const;
  // Closes the replica and leaves its files.
  std::shared_ptr<Partition> Detach(const TopicPartition& name);
  void Drop(const TopicPartition& name);
  void SetRole(Partition* partition, const cluster::PartitionInfo& info);
  // Follows whom it should, or nobody.
  void SetFetcher(Partition* partition, bool tell_anew);
  void StopFetching(Partition* partition);
  Assignment AssignmentOf(const Partition& partition, const cluster::PartitionInfo& info) const;
  void RemoveStrayDirectories();
  void RemoveStrayDirectories(LogDirectory* directory);
  // Erases the directory of a replica that is not hosted, given positive evidence; else moves it to quarantine (B9).
  absl::Status EraseOrQuarantine(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id,
                                 std::optional<Quarantine::Log> summary);
  // EraseOrQuarantine failed. After a shortage the directory stays where it is until RetryPostponed.
  void OnNotRemoved(LogDirectory* directory, const absl::Status& status);
  void UpdateQuarantine(bool image_changed);

  // ---- failed log directories (B23) ----
  bool MayGoOffline(const absl::Status& why);
  void OnOffline(LogDirectory* directory);
  void TakeOffline(Partition* partition);
  // Opens the offline replicas after `previous` where it can, one in each turn of the loop.
  void ReopenAfter(const TopicPartition& previous);
  // A failure closed the replica in the leader epoch that the image shows.
  bool ClosedInThisEpoch(const TopicPartition& name) const;
  // Every log that this broker has is open or in quarantine.
  bool KnowsAllLogs() const;

  // ---- lost history (replicas_history.cc); the image has the partition under `topic_id` ----
  // The journal knows a later state than the image.
  bool Contradicted(const TopicPartition& name, const TopicId& topic_id) const;
  // Whether this broker may act on the state. Revokes one that is contradicted (K11).
  bool Trusts(const TopicPartition& name, const TopicId& topic_id);
  // Neither leads, follows nor deletes records.
  void Suspend(const TopicPartition& name, const TopicId& topic_id);
  static TopicSettings WithoutCleanup(TopicSettings settings);
  // The partition was recovered without this broker's log, which ends in `last_epoch` (K12).
  bool LeftOut(const TopicPartition& name, const TopicId& topic_id, LeaderEpoch last_epoch) const;
  void Journal(const TopicPartition& name, const TopicId& topic_id);
  void OnJournalSynced(const ReplicaJournal::Key& key);
  // Leads at once, but commits records and admits a replica only when the journal on the disk says so (K10).
  void Lead(Partition* partition, const cluster::PartitionInfo& info);
  void DescribeLog(const TopicPartition& name, const TopicId& topic_id, cluster::ReplicaReport* report) const;

  Parts parts_;
  const cluster::TopicConfig config_;
  Deadlines deadlines_;
  EventLog events_{parts_.clock, parts_.loop};
  Throttle leader_throttle_{Throttle::Side::kLeader, parts_.options, parts_.image, parts_.clock};
  Throttle follower_throttle_{Throttle::Side::kFollower, parts_.options, parts_.image, parts_.clock};
  Surroundings surroundings_;
  InSyncChanges in_sync_changes_;
  LogDirectories directories_;
  OfflineReplicas offline_;
  DirectoryMoves moves_;
  RecoveryReporter reporter_;
  QuarantineReporter quarantine_reporter_;
  LostReplicas lost_;
  Registration registration_;
  bool complete_ = false;  // ImageIsComplete, and all was looked at since
  int64_t newest_zxid_ = 0;
  std::optional<std::map<TopicId, int32_t>> first_partition_counts_;  // of the first complete image
  std::map<std::string, Topic, std::less<>> topics_;
  absl::flat_hash_map<std::pair<TopicId, int32_t>, Partition*> by_id_;
  std::map<BrokerId, std::unique_ptr<Fetcher>> fetchers_;
  absl::flat_hash_map<Partition*, BrokerId> fetched_from_;
  std::set<TopicPartition> postponed_;  // assigned here, but a shortage kept the log from opening (B12)
  bool removal_postponed_ = false;
  uint64_t failed_removals_ = 0;
  bool session_held_ = true;
  bool closed_ = false;
  CleanClose clean_close_{
      {&deadlines_, &directories_, std::bind_front(&Replicas::ForEach, this), [this] { return postponed_.empty(); }}};
  std::vector<std::unique_ptr<Upkeep>> upkeep_;  // one for each directory
};

}  // namespace synod::broker::replication
