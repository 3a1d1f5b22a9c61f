// Watches the cluster's list of losses (B32). An entry may name a partition only if, for all that the brokers can know,
// records may be lost there:
// - The disks of all replicas that must have every acknowledged record were tampered with.
// - There was an unclean election, or a tampered replica was elected without an absent one.
// - Records were set aside after an election that had waited in vain for an absent replica, or that replaced an absent
//   sole member of the ISR, which may have acknowledged records with acks=1. Such a loss must be marked as possible.
//   If no client used acks=1, a broker that wrote the whole log and never crashed knows better, and must not list it.
// - A leader that was cut off or paused has set aside records of a producer with acks=1 (B50).
// - Corruption has hit records that only the sole member of the ISR had, and that were not acknowledged yet.
// - The run has said that it restores the ensemble, or removes the topic's znodes.
// Whoever knows of a loss asks Find whether it was reported.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/losses.h"
#include "tests/sim/brokers/cluster_facts.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {

// Violations fail the run.
class LossChecker {
 public:
  // `facts` must outlive it.
  LossChecker(const RunParts& parts, const ClusterFacts* facts);

  // `given_up`: whether the operator has had a topic recovered without one of its brokers.
  void ExpectRestores(std::function<bool(const std::string&)> given_up) {
    restores_ = true;
    given_up_ = std::move(given_up);
  }
  void ExpectOnlyAcksAll() { only_acks_all_ = true; }
  // Every replica is about to lose the same records.
  void ExpectLoss(const broker::TopicPartition& partition) { exposed_.insert(partition); }
  // Only one replica has the records from `offset` on, and it has been damaged.
  void ExpectGapFrom(const broker::TopicPartition& partition, int64_t offset) { sole_copies_[partition] = offset; }
  void ExpectVanished(const std::string& topic) { vanished_.insert(topic); }
  // An entry that names the partition; of this kind, unless that is empty.
  std::optional<broker::cluster::Loss> Find(const broker::TopicPartition& partition, const std::string& kind) const;
  bool HasLed(const broker::TopicPartition& partition, broker::BrokerId id) const {
    return leaders_.contains(partition) && leaders_.at(partition).contains(id);
  }

 private:
  void SeeLeader(const broker::TopicPartition& partition, broker::BrokerId leader);
  void SeeState(const broker::TopicPartition& partition);
  void SeeLoss(const broker::cluster::Loss& loss);
  bool MayHaveLost(const broker::cluster::Loss& loss, const broker::cluster::LostRange& range);

  const RunParts parts_;
  const ClusterFacts& facts_;
  std::map<std::string, broker::cluster::Loss> entries_;  // by id
  std::set<broker::TopicPartition> exposed_;              // for one of the first two reasons
  // For the third, with the broker that had written the whole log, if there is one.
  std::map<broker::TopicPartition, broker::BrokerId> superseded_;
  std::map<broker::TopicPartition, std::set<broker::BrokerId>> leaders_;  // so far
  std::map<broker::TopicPartition, broker::BrokerId> leader_;
  // Such a leader may have acknowledged records with acks=1 that no follower has (B50).
  std::set<std::pair<broker::TopicPartition, broker::BrokerId>> replaced_while_silent_;
  std::map<broker::TopicPartition, std::vector<broker::BrokerId>> in_sync_;
  std::map<broker::TopicPartition, int64_t> sole_copies_;  // see ExpectGapFrom
  std::set<std::string> vanished_;
  std::set<std::string> deleted_;  // a restore brings such a topic back without its records
  bool restores_ = false;
  std::function<bool(const std::string&)> given_up_ = [](const std::string&) { return false; };
  bool only_acks_all_ = false;
};

}  // namespace synod::sim
