// Keeps a replica whose directory is missing from leading and from counting as in sync (B10).
//
// The broker's log directory id is unchanged, so the controller cannot tell. The broker therefore writes the
// partition's state itself and replaces its registration there by a mark that matches no log directory. From then on
// every controller treats it as a wiped disk. The directory is created only after that, so a crash forgets nothing.
//
// A directory may also be missing because a crash came before its first sync. Then nothing was committed. When all
// replicas have set the mark, the last one makes the state `unused` and the controller starts the partition anew. If
// one has uncommitted records instead, it enters the in-sync set, and the controller elects it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/replication/loss_detector.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only.
class LostReplicas {
 public:
  // `retry` is called a moment after each write, and leads to the calls below again. All pointers must outlive the
  // object.
  LostReplicas(const BrokerOptions* options, cluster::Store* store, const cluster::ClusterImage* image, Executor* loop,
               LossDetector* losses, std::function<void(const TopicPartition&)> retry)
      : options_(options), store_(store), image_(image), loop_(loop), losses_(losses), retry_(std::move(retry)) {}
  LostReplicas(const LostReplicas&) = delete;

  void OnRegistered(const Registration& registration);
  // This process found no directory for the replica. Returns MustWait.
  bool OnMissing(const TopicPartition& name, const TopicId& id);
  // Whether the state in the image counts on records that this replica has lost, or may do so; if it does, the state is
  // changed. Call it for every state, because the controller may put the present registration in place of the one that
  // shows the loss. REQUIRES: the image has the partition.
  bool MustWait(const TopicPartition& name, const TopicId& id);
  // The replica's log is empty. Sets the mark if the partition waits to learn whether any replica has records.
  void OnEmpty(const TopicPartition& name);
  // The replica has records, and knows of no committed one. Enters the in-sync set if all others have set the mark.
  void OnUncommitted(const TopicPartition& name);
  // The replica is not assigned to this broker.
  void Forget(const TopicPartition& name) { missing_.erase(name); }

 private:
  struct Missing {
    TopicId id;
    // The first one seen since this broker was last seen out of sync. One of this process stays until OnMissing.
    std::optional<Registration> member_as;
  };
  void WriteMark(const TopicPartition& name);
  // Logs `message` if the write succeeds.
  void WriteState(const TopicPartition& name, const cluster::PartitionState& state, std::string message);

  const BrokerOptions* const options_;
  cluster::Store* const store_;
  const cluster::ClusterImage* const image_;
  Executor* const loop_;
  LossDetector* const losses_;
  const std::function<void(const TopicPartition&)> retry_;
  Registration first_registration_;  // of this process; czxid 0: none yet
  std::map<TopicPartition, Missing> missing_;
  std::set<TopicPartition> writing_;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
