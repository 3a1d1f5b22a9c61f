// Follows the znodes of one group, and compares them with what its consumers were told (G1 to G6, G9).
//
// At each write and each reply:
// - No partition has two holders (G1), and no instance id has two members (G5).
// - A consumer knows only epochs and partitions that are stored as its own (G2), and no epoch falls (G3).
// - A conversion between the protocols keeps each member's epoch and partitions (G9).
//
// The consumers (consumer.h) revoke late and commit with old epochs. They check that no commit succeeds for a lost
// partition (G4), that no member is fenced (G6), and that none is assigned a topic that it may not describe (G8).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/group/consumer/records.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/brokers/record_truth.h"

namespace synod::sim {

// What one consumer process believes.
struct Belief {
  std::string member_id;
  int32_t epoch = 0;
  broker::group::Partitions owned;
};

class GroupChecker {
 public:
  using Changes = std::vector<broker::cluster::ZnodeChange>;
  // The pointers outlive it. Violations go to `truth`.
  GroupChecker(std::string group, EnsembleBelow* below, RecordTruth* truth, RunCounts* counts);

  void OnRestore();
  Belief* AddBelief() { return &beliefs_.emplace_back(); }
  void Check(const Belief& belief);
  // Null: it is no member of the stored consumer group.
  const broker::group::MemberRecord* Stored(const std::string& member_id) const;
  bool is_classic() const { return !state_.has_value(); }

  const std::string& group() const { return group_; }
  // The topics alpha and beta, which the group reads.
  const broker::cluster::ClusterImage& topics() const { return topics_; }
  broker::group::Partitions AllPartitions() const;
  void Violated(const std::string& what) { truth_->Violated("group " + group_ + ": " + what); }
  void Count(const std::string& what) { ++(*counts_)[what]; }

 private:
  void Observe(const Changes& changes);
  void TakeState(const std::string& data);
  void CheckMembers();

  const std::string group_;
  const std::string state_path_;
  const std::string members_path_;
  RecordTruth* const truth_;
  RunCounts* const counts_;
  broker::cluster::ClusterImage topics_;
  std::optional<broker::group::ConsumerState> state_;
  int32_t epoch_ = 0;  // or generation
  bool had_classic_members_ = false;
  std::map<std::string, broker::group::MemberRecord> members_;  // by path
  std::deque<Belief> beliefs_;
};

}  // namespace synod::sim
