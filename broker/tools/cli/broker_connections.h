// Connections to the brokers of a cluster, for what librdkafka cannot ask.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <type_traits>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/client/connection.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {

// Blocks; one thread. It knows the brokers and leaders of the moment at which it was created.
class BrokerConnections {
 public:
  // `client` is one of ConnectToBrokers.
  static absl::StatusOr<BrokerConnections> Create(KafkaClient& client);

  const std::vector<KafkaBroker>& brokers() const { return cluster_.brokers; }
  absl::Duration timeout() const { return timeout_; }
  // -1: it has none, or does not exist.
  int32_t LeaderOf(const TopicPartition& partition) const;
  // Leaves out the partitions without a leader.
  std::map<int32_t, std::vector<TopicPartition>> ByLeader(const std::vector<TopicPartition>& partitions) const;

  // Returns `query(connection)`, which is a StatusOr. A broker that has failed once is not waited for again.
  template <typename Query>
  std::invoke_result_t<Query, kafka::KafkaConnection&> Ask(int32_t broker, const Query& query) {
    SYNOD_ASSIGN_OR_RETURN(kafka::KafkaConnection* const connection, Connect(broker));
    auto result = query(*connection);
    if (!result.ok()) return Fail(broker, result.status());
    return result;
  }

 private:
  absl::StatusOr<kafka::KafkaConnection*> Connect(int32_t broker);
  absl::Status Fail(int32_t broker, const absl::Status& status);

  KafkaCluster cluster_;
  std::shared_ptr<const KafkaSecurity> security_;
  absl::Duration timeout_;
  std::map<int32_t, std::shared_ptr<kafka::KafkaConnection>> connections_;
  std::map<int32_t, absl::Status> failures_;
};

}  // namespace synod::cli
