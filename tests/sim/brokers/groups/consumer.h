// A consumer process that only takes and gives up partitions: by the consumer protocol, or as a cooperative classic
// member. It has one request open at a time, and drops some replies.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/protocol/messages.h"
#include "tests/sim/brokers/groups/checker.h"
#include "tests/sim/brokers/kafka_client.h"

namespace synod::sim {

class SimConsumer {
 public:
  struct Options {
    int number = 0;
    bool classic = false;
    bool tenant = false;  // it may never describe the topic beta
    bool regex = false;
    std::optional<std::string> instance_id;
    std::optional<std::string> assignor;
  };
  // Starts. The pointers outlive it.
  SimConsumer(KafkaClient* client, GroupChecker* checker, Options options);
  void Stop(bool gracefully);
  void StopDroppingReplies() { drops_replies_ = false; }

  const Belief& belief() const { return belief_; }
  const Options& options() const { return options_; }

 private:
  template <typename Request, typename Done>
  void Ask(NodeNumber broker, const Request& request, int16_t version, Done done);
  void Later();
  void Step();
  // Returns whether there was no error. Otherwise it schedules the next step.
  bool Succeeded(int16_t error_code);
  void Take(broker::group::Partitions assignment);

  broker::protocol::ConsumerGroupHeartbeatRequest NewHeartbeat(int32_t epoch) const;
  void Heartbeat();
  void CommitLate();

  void Join();
  void Sync(const broker::protocol::JoinGroupResponse& joined);
  std::string Subscription() const;

  KafkaClient* const client_;
  GroupChecker* const checker_;
  const Options options_;
  Belief& belief_;
  broker::group::Partitions assignment_;                                     // the last; it may still own more
  std::vector<std::pair<int32_t, broker::group::PartitionId>> held_before_;  // with the epoch
  NodeNumber coordinator_ = 0;
  bool send_all_ = true;  // a classic member joins
  bool owned_changed_ = false;
  bool drops_replies_ = true;
  bool stopped_ = false;
};

}  // namespace synod::sim
