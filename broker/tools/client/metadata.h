// The brokers and topics of a cluster, from Kafka's Metadata request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

struct Partition {
  int32_t leader = -1;  // -1: none
  std::vector<int32_t> replicas, in_sync;
  int32_t leader_epoch = -1;
};
struct Topic {
  std::string id;
  std::map<int32_t, Partition> partitions;
  int16_t error_code = 0;
};
using Topics = std::map<std::string, Topic>;
struct Broker {
  std::string address;     // host:port, with an IPv6 address in brackets
  std::string advertised;  // host:port, as the broker sent them
  std::optional<std::string> rack;
};
struct Metadata {
  std::string cluster_id;
  std::map<int32_t, Broker> brokers;  // those that are online
  int32_t controller = -1;
  Topics topics;
  bool has_brokers = true;  // false: none has ever registered

  // Null if there is no such partition.
  const Partition* Find(const broker::TopicPartition& partition) const;
  // Empty if the partition has no leader.
  std::string LeaderAddress(const broker::TopicPartition& partition) const;
};

using TopicNames = std::optional<std::vector<std::string>>;  // nullopt: all topics

// Does not create a topic by asking for it.
absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection, const TopicNames& topics,
                                     size_t max_bytes = kMaxResponseBytes);

}  // namespace synod::kafka
