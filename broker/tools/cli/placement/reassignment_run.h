// Carries out a drain, a rebalance or a change of the replication factor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/cli/placement/disk_plan.h"
#include "broker/tools/cli/placement/reassignment_store.h"
#include "broker/tools/cli/placement/replica_plan.h"
#include "broker/tools/client/log_dirs.h"

namespace synod::cli {

struct ReassignmentOptions {
  PlacementGoal goal;
  int64_t throttle = int64_t{50} << 20;  // bytes per second and broker; 0: none
  size_t max_moves = 10;
  bool cancel = false;  // instead of the goal, take back the moves that an earlier command left running
  absl::Duration broker_timeout = absl::Seconds(3);
  std::shared_ptr<const KafkaSecurity> security;  // not null
};

struct PartitionMove {
  TopicPartition partition;
  std::vector<int32_t> from, to;
  int64_t bytes = 0;  // to copy, for all new replicas together
};

struct MoveTotals {
  size_t partitions = 0, partitions_done = 0;
  int64_t bytes = 0, bytes_done = 0;
};

// The caller repeats Step until done(). Each step reads the cluster again and plans anew if somebody else has changed
// it, so nothing but the store's record is needed to resume. One thread; errors are those of ReassignmentStore.
class ReassignmentRun {
 public:
  // `store` must outlive this. `on_moved` is called for every finished partition.
  ReassignmentRun(ReassignmentStore* store, ReassignmentOptions options,
                  std::function<void(const PartitionMove&)> on_moved);

  // Reads and plans, but writes nothing. FailedPrecondition also if the goal cannot be reached.
  absl::Status Prepare();
  // The moves that are running or waiting.
  std::vector<PartitionMove> Remaining() const;
  MoveTotals Totals() const;
  const ClusterLayout& layout() const { return layout_; }

  // REQUIRES: Prepare succeeded, under the store's lock.
  absl::Status Step();
  bool done() const { return done_; }
  // Whether, since the last call, a move started, finished or came closer to its end than ever before.
  bool TakeProgress();
  // Why the remaining work does not advance, as of the last step; a sentence for each partition.
  std::vector<std::string> Obstacles() const;
  // The brokers that are to get replicas, but have an offline log directory.
  std::set<int32_t> ImpairedTargets() const;
  // The brokers of the remaining moves that did not tell their log sizes, so that their room cannot be checked.
  std::set<int32_t> UnmeasuredBrokers() const;

 private:
  struct RunningMove {
    PartitionMove move;
    int64_t copied = 0;
    std::optional<int64_t> least_lag;
  };

  absl::Status Observe();
  absl::Status MeasurePartitions();
  void LeaveOutRecreatedTopics();
  void Plan();
  void TrackMoves();
  void MeasureMoves();
  void MeasureRoom();
  absl::Status StartMoves();
  // Reserves a log directory for each new replica, and adds it to `chosen`. False, with no effect: one fits nowhere.
  bool ChooseDirectories(const TopicPartition& name, const std::vector<int32_t>& target,
                         std::map<int32_t, kafka::LogDirMoves>* chosen);
  void RequestDirectories(const std::map<int32_t, kafka::LogDirMoves>& chosen) const;
  absl::Status Own(const Assignment& starting);
  absl::Status ElectLeaders();
  absl::Status FindUnassignedCopies();

  bool IsLive(int32_t broker) const { return layout_.racks.contains(broker); }
  int64_t SizeOn(int32_t broker, const TopicPartition& name) const;
  int64_t ReplicaSize(const TopicPartition& name) const;
  PartitionMove MoveTo(const TopicPartition& name, const std::vector<int32_t>& target) const;
  // Why the partition cannot reach `target` now; empty if it can.
  std::string Blocker(const TopicPartition& name, const std::vector<int32_t>& target) const;
  std::string WhySlow(const RunningMove& running) const;
  void Finish(const PartitionMove& move);

  ReassignmentStore* const store_;
  const ReassignmentOptions options_;
  const std::function<void(const PartitionMove&)> on_moved_;

  ClusterLayout layout_;
  std::map<std::string, broker::TopicId> topic_ids_;  // of the topics that the goal names
  Leaderships states_;
  std::map<int32_t, absl::StatusOr<kafka::LogDirUsage>> usage_;
  std::map<int32_t, LogDirRoom> room_;              // after the running moves; only where it is known
  std::map<TopicPartition, int32_t> without_room_;  // the waiting moves that do not fit on a broker

  // What the plan assumes, including the moves started since.
  PartitionSizes sizes_;  // measured once, so that growing logs cannot keep a rebalance going
  Assignment planned_for_;
  std::optional<std::map<int32_t, std::string>> planned_racks_;
  absl::Status plan_status_;
  Assignment waiting_;
  std::map<TopicPartition, RunningMove> running_;  // includes other tools' moves that the goal depends on
  std::set<TopicPartition> owned_;                 // started by this command or an interrupted one
  std::optional<OwnedMoves> recorded_;
  std::set<TopicPartition> moved_;
  std::optional<size_t> elections_left_;
  std::map<TopicPartition, int32_t> unassigned_copies_;  // a leaving broker that is still in sync
  MoveTotals finished_;
  bool progress_ = false;
  bool done_ = false;
};

}  // namespace synod::cli
