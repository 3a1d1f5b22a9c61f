// Watches every write of partition states, group slots and the controller's epoch for what must never happen (B3, B8).
// Unclean elections are not expected.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/cluster_image.h"

namespace synod::sim {

class StateJudge {
 public:
  using PartitionState = broker::cluster::PartitionState;
  using TopicPartition = broker::TopicPartition;

  // All that one transaction changed.
  void See(const std::vector<broker::cluster::ZnodeChange>& changes);
  // The ensemble was restored and has these nodes. Epochs must resume above all earlier ones (K13).
  void OnRestore(const std::vector<broker::cluster::ZnodeChange>& nodes);
  // Restored states that the controller has not replaced yet.
  size_t unrecovered() const { return unrecovered_.size(); }
  // What happened first that must not; empty: nothing.
  const std::string& violation() const { return violation_; }

  // As of the last transaction.
  const std::map<TopicPartition, PartitionState>& states() const { return states_; }
  uint64_t elections() const { return elections_; }
  uint64_t in_sync_changes() const { return in_sync_changes_; }  // by leaders
  uint64_t begun_anew() const { return begun_anew_; }            // without the replica that began, and never used it
  uint64_t slot_moves() const { return slot_moves_; }
  int64_t controller_epoch() const { return controller_epoch_; }

 private:
  void SeeState(const TopicPartition& partition, const std::optional<PartitionState>& now);
  void SeeElection(const std::string& what, const PartitionState& before, const PartitionState& now);
  void Expect(bool holds, const std::string& what) {
    if (!holds && violation_.empty()) violation_ = what;
  }

  std::map<TopicPartition, PartitionState> states_;
  std::map<TopicPartition, broker::LeaderEpoch> last_epochs_;  // also of lives that are over
  std::map<std::pair<TopicPartition, broker::LeaderEpoch>, broker::BrokerId> leaders_;
  std::map<int32_t, broker::cluster::GroupSlot> slots_;
  std::set<TopicPartition> unrecovered_;
  std::set<broker::LeaderEpoch> link_floors_;
  bool restored_ = false;
  int64_t controller_epoch_ = 0;
  uint64_t elections_ = 0;
  uint64_t in_sync_changes_ = 0;
  uint64_t begun_anew_ = 0;
  uint64_t slot_moves_ = 0;
  std::string violation_;
};

}  // namespace synod::sim
