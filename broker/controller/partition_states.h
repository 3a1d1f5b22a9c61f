// Keeps the state of every partition as the rules of election.h want it: first states of new partitions, and what
// follows from the death, birth, restart or leave-taking of brokers. One rule for all: a partition that something
// touched is looked at, and if its state is not what it should be, it is written, on condition of its version. So a new
// controller continues by looking at all of them once.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/losses.h"
#include "broker/cluster/topic_config.h"
#include "broker/controller/election.h"
#include "broker/controller/mandate.h"
#include "broker/controller/partition_index.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"

namespace synod::broker::controller {

// Loop thread only.
class PartitionStates {
 public:
  // All must outlive it. Begins with every partition of the image.
  PartitionStates(Mandate* mandate, const cluster::ClusterImage* image, const PartitionIndex* index,
                  const BrokerOptions* options, const Clock* clock, EventLog* events);
  void OnImage(const cluster::ImageDelta& delta);

  // Gives the partition back to its first replica, if that is in sync when its turn comes.
  void Prefer(const TopicPartition& partition);
  // Nothing is to be written for the partition, and nothing that was is missing in the image.
  bool Settled(const TopicPartition& partition) const;

  void CheckInvariants() const;

 private:
  // A state was written on condition of this version. Until the image shows another there is nothing to decide.
  struct Hold {
    TopicId topic;
    int32_t version = -1;  // -1: it was to be created
  };
  struct Decision {
    std::optional<cluster::PartitionState> state = {};  // nullopt: it stays
    bool awaits_reports = false;                        // a requested election does
    bool awaits_time = false;                           // the result depends on the end of a TimedWait
    std::string_view loss = {};                         // why `state` may lose records; empty: it does not
    int64_t leader_end = -1;                            // of the new leader's log, if that was reported
  };
  // It begins when only the absence of a broker keeps the partition from a leader (B31), or when a leader is to hand
  // over (B41).
  struct TimedWait {
    LeaderEpoch epoch = kNoEpoch;
    BrokerId leader = kNoBroker;
    uint64_t number = 0;
    bool over = false;
    std::vector<BrokerId> passed_over = {};  // the successors whose time has run out
  };
  struct Batch {
    std::vector<TopicPartition> partitions;
    std::vector<cluster::Write> writes;
    std::vector<size_t> owners;  // by write: index of the partition that needs it
    size_t bytes = 0;
    std::vector<LogEvent> events;
    std::vector<std::string> unclean;                  // unclean elections that are not logged yet
    std::map<std::string_view, cluster::Loss> losses;  // by reason
    std::string checked_topic;
  };
  void Examine(const TopicPartition& partition, bool urgent);
  void ExamineTopic(const std::string& name);
  bool Held(const TopicPartition& partition) const;
  Decision Next(const TopicPartition& name, bool preferred) const;
  // For a partition without a leader. False: there are no logs to compare.
  bool Compare(const TopicPartition& name, const ElectionRules& rules, bool unclean, Decision* decision) const;
  // For a partition that has a leader: makes a planned change of it wait for the successor.
  void HandOver(const TopicPartition& name, const ElectionRules& rules, Decision* decision) const;
  void AwaitTime(const TopicPartition& name, bool needed);
  // Null unless it began under the present leader and epoch.
  const TimedWait* WaitOf(const TopicPartition& name) const;
  void EndWaitAfter(absl::Duration delay, const TopicPartition& name, uint64_t number);
  void NoteLoss(const TopicPartition& name, const Decision& decision, Batch* batch) const;
  void PumpSoon(absl::Duration delay);
  void Pump();
  void Add(const TopicPartition& name, const cluster::PartitionState& next, Batch* batch);
  void Send(Batch batch);
  void LogOutcome(const Batch& batch, const cluster::WriteOutcome& outcome);
  void OnOutcome(const Batch& batch, const cluster::WriteOutcome& outcome);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  const PartitionIndex* const index_;
  const BrokerOptions* const options_;
  const Clock* const clock_;
  EventLog* const events_;
  const cluster::TopicConfig config_;
  absl::btree_set<TopicPartition> urgent_;  // without a leader: they come first
  absl::btree_set<TopicPartition> queue_;
  absl::btree_set<TopicPartition> preferred_;
  absl::btree_map<TopicPartition, Hold> holds_;
  absl::btree_map<TopicPartition, BrokerId> unclean_logged_;  // new leaders, until their write is done
  absl::btree_map<TopicPartition, TimedWait> waits_;
  uint64_t waits_begun_ = 0;
  size_t batch_size_;
  size_t in_flight_ = 0;
  bool pump_due_ = false;
  bool compares_logs_;  // the feature is in force
  bool agrees_starts_;  // likewise
};

}  // namespace synod::broker::controller
