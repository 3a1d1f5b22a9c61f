// Both ends of ListLeaderChanges, by which a broker that has lost the ensemble learns who has replaced it (B51).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/newer_leaders.h"
#include "broker/model/ids.h"
#include "broker/protocol/messages.h"
#include "broker/protocol/peer_client.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

protocol::ListLeaderChangesResponse ListLeaderChanges(const cluster::ClusterImage& image,
                                                      const protocol::ListLeaderChangesRequest& request);

// Asks the other brokers in turn. While the whole ensemble is down they know of nothing, so nothing changes. Loop
// thread only.
class LeaderChangePoller {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    Executor* loop = nullptr;
    const cluster::ClusterImage* image = nullptr;
    protocol::PeerClient* peers = nullptr;
    cluster::NewerLeaders* newer = nullptr;
    std::function<void(const std::vector<TopicPartition>&)> on_news;  // with no partitions if only slots have moved
  };
  explicit LeaderChangePoller(Parts parts) : parts_(std::move(parts)) {}

  // It polls only while the session is lost.
  void SetSessionHeld(bool held);

 private:
  void AskLater();
  void Ask(BrokerId peer);
  void Take(const protocol::ListLeaderChangesResponse& response);

  const Parts parts_;
  std::unique_ptr<TaskScope> polling_;  // null while the session is held
  int64_t zxid_ = 0;                    // the peers have told all changes up to here
  BrokerId last_asked_ = kNoBroker;
  std::set<BrokerId> awaited_;
};

}  // namespace synod::broker::replication
