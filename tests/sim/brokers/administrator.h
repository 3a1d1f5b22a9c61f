// Somebody who never leaves a cluster alone: creates and deletes topics, moves replicas, asks for elections.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/protocol/messages.h"
#include "tests/sim/brokers/kafka_client.h"

namespace synod::sim {

class Administrator {
 public:
  struct Counts {
    uint64_t created = 0;
    uint64_t deleted = 0;
    uint64_t moved = 0;     // reassignments begun
    uint64_t canceled = 0;  // asked to be
    uint64_t elected = 0;   // elections that were asked for
  };
  // `steady` topics stay; `passing` comes and goes.
  Administrator(World* world, BrokerNetwork* network, NodeNumber self, int brokers, std::vector<std::string> steady,
                std::string passing);
  // Until it is there.
  void Create(const std::string& topic, int32_t partitions, int16_t replicas,
              const std::map<std::string, std::string>& settings = {});
  // Asks the broker `through` once.
  void ElectUnclean(const broker::TopicPartition& partition, NodeNumber through);
  void Start() { Meddle(); }
  void Stop() { stopped_ = true; }
  const Counts& counts() const { return counts_; }

 private:
  void Meddle();
  void Delete();
  void Move();
  void Elect();
  template <typename Request>
  void Ask(const Request& request, int16_t version, absl::AnyInvocable<void(const typename Request::Response*)> done);

  KafkaClient client_;
  const std::vector<std::string> steady_;
  const std::string passing_;
  bool stopped_ = false;
  Counts counts_;
};

}  // namespace synod::sim
