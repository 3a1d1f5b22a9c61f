// Sees every transaction of the ensemble and compares it with what the brokers hold and what clients were told. In the
// end it reads every log.
//
// At every transaction:
// - A partition has one leader per epoch, and no epoch or producer id repeats, even after a restore (K13; see also
//   tests/support/state_judge.h).
// - A replica that joins the ISR has reached the high watermark (B3), and some member has all acknowledged records.
// - No change of an assignment leaves the ISR without an assigned member (B21).
// - Committed offsets never move backwards. memory_below.h also checks that a former group coordinator writes none
//   (B8).
//
// After the faults end:
// - All replicas are in sync and identical. Those of the compacted topic give the same table, without a deleted key.
// - Every acknowledged record is present, in order, and exactly once if its producer is idempotent.
// - A recreated topic has no old records.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/brokers/record_truth.h"
#include "tests/sim/brokers/sim_broker.h"
#include "tests/support/state_judge.h"

namespace synod::sim {

class ClusterJudge {
 public:
  using TopicPartition = broker::TopicPartition;
  using Brokers = std::vector<std::unique_ptr<SimBroker>>;

  ClusterJudge(World* world, EnsembleBelow* below, const Brokers* brokers, RecordTruth* records);

  // The ensemble lists somebody as in sync who has, on his disk, all that was acknowledged. A broker that is out of the
  // running (`without`) does not count. Every partition whose topic stays.
  bool EverythingIsHeld(int without = 0);
  // Whether B26 promises that nothing is lost, and no operator is needed, if this broker's logs become older and it
  // keeps only the replicas that `keeps` names. If so, the number of partitions in which only it is in sync.
  std::optional<size_t> SurvivesRollback(int id,
                                         const std::function<bool(const broker::TopicId&, int32_t)>& keeps) const;
  // The ensemble was restored and has these nodes.
  void OnRestore(const std::vector<broker::cluster::ZnodeChange>& nodes);
  // The ISR may lack acknowledged records: election_checker.h judges that.
  void AllowLosses() { losses_allowed_ = true; }
  // The offsets whose paths begin so may move backwards.
  void AllowSetBack(std::string prefix) { set_back_ = std::move(prefix); }
  // A client was told that this offset is committed.
  void OnCommitted(const std::string& group, const TopicPartition& partition, int64_t offset);

  // Every partition has its leader and all its replicas in sync, and nothing is asked of the controller any more.
  // Brokers that are switched off do not count, but each partition needs enough others to take writes. Empty: so it is.
  std::string Unsettled() const;
  std::string Unsettled(const TopicPartition& partition) const;
  bool Exists(const TopicPartition& partition) const { return TopicOf(partition) != nullptr; }
  // These three require that it exists.
  const std::vector<broker::BrokerId>& ReplicasOf(const TopicPartition& partition) const {
    return TopicOf(partition)->replicas[static_cast<size_t>(partition.partition)];
  }
  size_t MinInSync(const TopicPartition& partition) const {
    return ReplicasOf(partition).size() - TopicOf(partition)->adding[static_cast<size_t>(partition.partition)] < 3 ? 1
                                                                                                                   : 2;
  }
  const broker::TopicId& IdOf(const TopicPartition& partition) const { return TopicOf(partition)->id; }
  // Rot is found by who reads, and mended from another replica. Reads every log whole. Empty: all are sound.
  std::string Damaged() const;
  // How many replicas of topics that the ensemble ever had are in quarantine on running brokers (B9).
  size_t Quarantined() const;
  bool EverHad(const broker::TopicId& id) const { return ids_.contains(id); }
  // Once all is settled and sound, and nobody writes.
  void JudgeLogs();
  // The same for one partition that is settled and sound.
  void JudgeLog(const TopicPartition& partition) { JudgePartition(partition, states_.states().at(partition)); }

  const std::string& violation() const { return states_.violation().empty() ? violation_ : states_.violation(); }
  const StateJudge& states() const { return states_; }
  // The end of each partition whose topic stays, if all that its leader has is committed.
  std::map<TopicPartition, int64_t> Ends() const;
  uint64_t topics_born() const { return topics_born_; }
  uint64_t offsets_written() const { return offsets_written_; }

 private:
  struct Topic {
    broker::TopicId id;
    absl::Duration born;
    std::vector<std::vector<broker::BrokerId>> replicas;
    std::vector<size_t> adding;  // how many of them a reassignment is adding
    bool moving = false;         // a reassignment is under way
    bool first = true;           // there was none of this name before
  };
  void See(const std::vector<broker::cluster::ZnodeChange>& changes);
  void SeeTopic(const std::string& name, const broker::cluster::ZnodeChange& change,
                const std::vector<broker::cluster::ZnodeChange>& transaction);
  void JudgeAssignment(const TopicPartition& partition, const std::vector<broker::BrokerId>& before,
                       const std::vector<broker::BrokerId>& after, bool state_written);
  void CheckJoiningReplicas(const TopicPartition& partition, const StateJudge::PartitionState& state);
  void SeeOffset(const broker::cluster::ZnodeChange& change);
  int64_t AcknowledgedEnd(const TopicPartition& partition) const;
  bool IsHeld(const TopicPartition& partition, const StateJudge::PartitionState& state, int without) const;
  bool IsHeldOutside(const TopicPartition& partition, const StateJudge::PartitionState& state, int64_t end) const;
  bool IsHeldUntilSynced(const TopicPartition& partition, const StateJudge::PartitionState& state) const;
  std::string HeldText(const TopicPartition& partition) const;
  void JudgePartition(const TopicPartition& partition, const StateJudge::PartitionState& state);
  const Topic* TopicOf(const TopicPartition& partition) const;
  SimBroker& broker(broker::BrokerId id) const { return *(*brokers_)[static_cast<size_t>(id.value()) - 1]; }
  void Violated(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }

  World* const world_;
  EnsembleBelow* const below_;
  const Brokers* const brokers_;
  RecordTruth* const records_;
  StateJudge states_;
  std::map<std::string, Topic> topics_;
  std::map<std::string, broker::TopicId> first_ids_;  // by name
  std::set<broker::TopicId> ids_;                     // that there ever were
  std::map<std::string, int64_t> committed_;          // by path
  std::map<std::string, int64_t> ever_committed_;     // the same, in any history
  std::map<broker::TopicId, absl::Duration> births_;
  std::set<broker::TopicId> deleted_;  // in any history
  int64_t last_producer_id_ = -1;
  bool losses_allowed_ = false;
  std::optional<std::string> set_back_;
  uint64_t topics_born_ = 0;
  uint64_t offsets_written_ = 0;
  std::string violation_;
};

}  // namespace synod::sim
