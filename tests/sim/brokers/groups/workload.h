// A group whose consumers are replaced at random by those of either protocol, so that it is converted back and forth.
#pragma once

#include <array>
#include <deque>
#include <string>

#include "tests/sim/brokers/groups/consumer.h"

namespace synod::sim {

class GroupWorkload {
 public:
  // The pointers outlive it. `tenant` may be null.
  GroupWorkload(World* world, BrokerNetwork* network, NodeNumber self, int brokers, KafkaClient* tenant,
                GroupChecker* checker)
      : client_(world, network, self, brokers), tenant_(tenant), checker_(checker) {}

  // Once the topics exist.
  void Start();
  // The faults have ended.
  void Calm();
  // Empty when each partition has one owner, evenly (G7).
  std::string WhyNotQuiet() const;
  void Stop();

 private:
  void Replace(size_t place);
  void ReplaceLater();

  KafkaClient client_;
  KafkaClient* const tenant_;
  GroupChecker* const checker_;
  std::deque<SimConsumer> consumers_;
  std::array<SimConsumer*, 3> running_{};  // the first is static
  bool calm_ = false;
};

}  // namespace synod::sim
