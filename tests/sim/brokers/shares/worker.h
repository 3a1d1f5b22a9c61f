// A member of a share group, with one share session on each broker. It accepts, rejects, releases and renews records,
// stalls past their locks and loses connections. It releases about one record in a hundred every time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/protocol/messages.h"
#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/shares/checker.h"

namespace synod::sim {

class ShareWorker {
 public:
  // Starts. The pointers outlive it. `lane` and the next one are its own.
  ShareWorker(KafkaClient* client, const ClusterJudge* cluster, ShareChecker* checker, int lane);
  ShareWorker(const ShareWorker&) = delete;

  // Gracefully, it closes its sessions and leaves the group. Otherwise it closes only its connections.
  void Stop(bool gracefully);
  // From now on it works fast, and makes no trouble.
  void Calm() { calm_ = true; }

 private:
  using AckType = ShareChecker::AckType;
  using Decisions = std::vector<std::pair<LentRecord, AckType>>;
  using PartitionId = ShareChecker::PartitionId;
  struct Session {
    int32_t epoch = 0;
    bool busy = false;  // a step is scheduled, or a request is open
    broker::group::Partitions added;
    std::vector<LentRecord> held;  // by partition and offset
  };

  bool Sometimes(uint64_t one_in) { return !calm_ && client_->random().OneIn(one_in); }
  void Heartbeat();
  void OnHeartbeat(const broker::protocol::ShareGroupHeartbeatResponse& answer);
  void FindLeaders();

  void Later(NodeNumber broker, absl::Duration delay);
  void Step(NodeNumber broker);
  void Fetch(NodeNumber broker, const broker::group::Partitions& wanted);
  Decisions Decide(Session* session, bool renews);
  template <typename Request>
  void Send(NodeNumber broker, Request request, const Decisions& decisions);
  void Take(const ShareChecker::Sent& sent, const broker::protocol::ShareFetchResponse& answer);
  void EndSession(NodeNumber broker);

  KafkaClient* const client_;
  const ClusterJudge* const cluster_;
  ShareChecker* const checker_;
  const int lane_;
  const std::string id_;
  NodeNumber coordinator_ = 0;
  int32_t epoch_ = 0;
  std::map<PartitionId, NodeNumber> leaders_;  // of its assignment; may be outdated
  std::map<NodeNumber, Session> sessions_;
  absl::Duration lock_duration_;
  bool calm_ = false;
  bool stopped_ = false;
};

}  // namespace synod::sim
