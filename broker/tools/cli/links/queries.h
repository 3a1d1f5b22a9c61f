// What `synod link` asks of either cluster. All use the metadata that `brokers` has, and ask the brokers at once. None
// takes a round trip for each partition, topic or group.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/links/link_rules.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/list_offsets.h"

namespace synod::cli {

broker::TopicId IdOfTopic(const kafka::Topic& topic);
std::vector<int32_t> OnlineBrokers(const BrokerConnections& brokers);
// Sorted, if `topics` are. A missing topic has none.
std::vector<TopicPartition> PartitionsOfTopics(const BrokerConnections& brokers,
                                               const std::vector<std::string>& topics);
// Those of `names` that the user may not describe. The list of all topics omits them, just as it omits deleted ones.
absl::StatusOr<std::vector<std::string>> DeniedTopics(BrokerConnections& brokers, std::vector<std::string> names);
// Unavailable unless there is one for each partition.
absl::StatusOr<Offsets> AllOffsets(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions,
                                   int64_t time, kafka::Isolation isolation = kafka::Isolation::kReadUncommitted);

// Unavailable unless each partition has a leader that has taken up the leader epoch which the metadata shows.
absl::Status CheckLeadersServe(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions);

// nullopt: it was deleted or compacted. Unimplemented: it has an old message format. PermissionDenied, or Unavailable.
using FoundBatch = absl::StatusOr<std::optional<broker::BatchHeader>>;
// For each partition, the batch that has its offset. Every one is downloaded whole.
std::map<TopicPartition, FoundBatch> BatchesAt(BrokerConnections& brokers, const Offsets& offsets);

using LeaderEpochs = std::map<TopicPartition, broker::LeaderEpoch>;
using LogPositions = std::map<TopicPartition, broker::cluster::LogPosition>;
// For each partition, the largest leader epoch of its log that is not above the given one, and where that ends. Offset
// -1: there is none.
absl::StatusOr<LogPositions> EndsOfLeaderEpochs(BrokerConnections& brokers, const LeaderEpochs& epochs);

struct PartitionProducer {
  TopicPartition partition;
  int64_t id = -1;
  int64_t open_from = -1;  // the first offset of its open transaction
};
absl::StatusOr<std::vector<PartitionProducer>> ProducersOf(BrokerConnections& brokers,
                                                           const std::vector<TopicPartition>& partitions);

struct ReadingGroup {
  Offsets offsets;
  bool active = false;          // it has members
  bool reads_others = false;    // it also has offsets in topics that were not asked for
  bool share = false;           // a share group has no such offsets
  bool streams = false;         // it has group.protocol=streams, which Synod lacks
  bool maybe_unstable = false;  // `stable` needs Kafka 2.5
};
using ReadingGroups = std::map<std::string, ReadingGroup>;
// Every group that the brokers list. The selected ones come with their committed offsets in the sorted `topics`.
// `stable`: it is Unavailable while a transaction has offsets pending for a group without members.
absl::StatusOr<ReadingGroups> AllGroups(BrokerConnections& brokers, const broker::cluster::LinkSelection& selection,
                                        const std::vector<std::string>& topics, bool stable = false);
// Those of them that have offsets.
absl::StatusOr<ReadingGroups> GroupsReading(BrokerConnections& brokers, const broker::cluster::LinkSelection& selection,
                                            const std::vector<std::string>& topics, bool stable = false);
// The warning about the source's share groups, with what to do.
std::string UncopiedShareGroups(const std::vector<std::string>& names);

}  // namespace synod::cli
