// Tells a replica's damage that another replica repairs from damage that is a loss (B32).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/hosted_replicas.h"
#include "broker/replication/image_progress.h"
#include "broker/replication/loss_reporter.h"
#include "broker/replication/partition.h"
#include "coordinator/base/clock.h"

namespace synod::broker::replication {

// Owned by Replicas. Loop thread only.
//
// A log that may lack committed records when it is opened is a suspect. It is cleared when it has fetched them, and
// reported when it counts as in sync without them.
class LossDetector {
 public:
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const ImageProgress* progress = nullptr;
    const LogDirectories* directories = nullptr;
    const HostedReplicas* hosted = nullptr;
    LossReporter* reporter = nullptr;
  };
  explicit LossDetector(const Parts& parts) : parts_(parts) {}
  LossDetector(const LossDetector&) = delete;

  // `high_watermark`: the stored one, or 0.
  void OnOpened(const Partition& partition, int64_t high_watermark);
  // After the replica was given its role under `state`.
  void OnState(const Partition& partition, const cluster::PartitionState& state);
  // Every replica is missing or empty under `state`, and the partition is about to start again (B10).
  void OnAllReplicasLost(const TopicPartition& name, const cluster::PartitionState& state);
  // Looks for corrupt records. Call it about every second, with a complete image.
  void Check();

 private:
  struct Suspect {
    TopicId id;
    cluster::LogPosition known;  // as for ReportShortLog
    bool corrupt_wal = false;
    int64_t end_offset = 0;  // when it was opened
  };

  // The corrupt write-ahead logs of the directory whose replicas have not all been judged, as ids for the reporter.
  std::set<std::string> UnjudgedWals(LogDirectory* directory) const;
  // Until those are judged as a whole, notes that this replica lacks nothing because of them, or that it was reported.
  void NoteJudged(const Partition& partition);
  LeaderEpoch JournaledEpoch(const TopicId& id, int32_t partition) const;
  bool AllReplicasRun(const TopicPartition& name) const;
  void CheckDamage();
  // The leader goes on with the log that it has.
  void GiveUpDoubtfulEnd(const Partition& partition);

  const Parts parts_;
  std::map<TopicPartition, Suspect> suspects_;
  std::map<TopicPartition, TopicId> started_again_;         // reported, and not yet opened
  std::map<TopicPartition, absl::Duration> damaged_since_;  // while it leads and all replicas run
};

}  // namespace synod::broker::replication
