// What `synod link` asks of either cluster. All use the metadata that `brokers` has.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/link_rules.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/list_offsets.h"

namespace synod::cli {

broker::TopicId IdOfTopic(const kafka::Topic& topic);
// Sorted, if `topics` are. A missing topic has none.
std::vector<TopicPartition> PartitionsOfTopics(const BrokerConnections& brokers,
                                               const std::vector<std::string>& topics);
// Unavailable unless there is one for each partition.
absl::StatusOr<Offsets> AllOffsets(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions,
                                   int64_t time, kafka::Isolation isolation = kafka::Isolation::kReadUncommitted);

// The batch that has `offset`; nullopt: it was deleted or compacted. Unimplemented: it has an old message format.
absl::StatusOr<std::optional<broker::BatchHeader>> BatchAt(BrokerConnections& brokers, const TopicPartition& partition,
                                                           int64_t offset);
// The largest leader epoch of the log that is not above `epoch`, and where it ends. Offset -1: there is none.
absl::StatusOr<broker::cluster::LogPosition> EndOfLeaderEpoch(BrokerConnections& brokers,
                                                              const TopicPartition& partition,
                                                              broker::LeaderEpoch epoch);

struct PartitionProducer {
  TopicPartition partition;
  int64_t id = -1;
  int64_t open_from = -1;  // the first offset of its open transaction
};
absl::StatusOr<std::vector<PartitionProducer>> ProducersOf(BrokerConnections& brokers,
                                                           const std::vector<TopicPartition>& partitions);

struct ReadingGroup {
  Offsets offsets;
  bool active = false;  // it has members
};
// The selected groups that have committed offsets in the sorted `topics`, with those offsets. `stable`: it is
// Unavailable while a transaction has offsets pending for a group without members.
absl::StatusOr<std::map<std::string, ReadingGroup>> GroupsReading(BrokerConnections& brokers,
                                                                  const broker::cluster::LinkSelection& selection,
                                                                  const std::vector<std::string>& topics,
                                                                  bool stable = false);

}  // namespace synod::cli
