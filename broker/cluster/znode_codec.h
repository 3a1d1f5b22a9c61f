// The content of the cluster's znodes: Kafka's JSON of ZooKeeper mode, and a few fields more
// (docs/internals/formats/cluster_znodes.md). Unknown members are ignored, as Kafka does. Every error is an
// InvalidArgument that says what is wrong, for ClusterImage::problems().
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// /cluster/id
std::string EncodeClusterId(const std::string& id);
absl::StatusOr<std::string> DecodeClusterId(std::string_view data);

// /brokers/ids/N. The id and the czxid are not in the text: the reader has them from path and stat.
std::string EncodeBroker(const BrokerInfo& broker, int64_t timestamp_ms);
absl::StatusOr<BrokerInfo> DecodeBroker(std::string_view data, BrokerId id, int64_t czxid);
// Only endpoints and rack, for tools: Apache Kafka's brokers register without a log directory id.
absl::StatusOr<BrokerInfo> DecodeBrokerLocation(std::string_view data);
// "host:9092", "[::1]:9092"
std::string AddressOf(const Endpoint& endpoint);

// /brokers/topics/T: id and assignment; partition states, version and deletion mark are elsewhere.
std::string EncodeTopic(const TopicInfo& topic);
absl::StatusOr<TopicInfo> DecodeTopic(std::string_view data);
// For tools: the first ignores the id, and the second keeps all other members of `data`, also unknown ones.
absl::StatusOr<TopicInfo> DecodeAssignment(std::string_view data);
std::string ReplaceAssignment(std::string_view data, const TopicInfo& topic);

// /brokers/topics/T/partitions/P/state; `version` is that of the znode.
std::string EncodePartitionState(const PartitionState& state);
absl::StatusOr<PartitionState> DecodePartitionState(std::string_view data, int32_t version);

// /controller
std::string EncodeController(BrokerId broker, int64_t timestamp_ms);
absl::StatusOr<BrokerId> DecodeController(std::string_view data);

// /controller_epoch, /synod/epoch_floor, and offsets of groups: decimal text.
std::string EncodeNumber(int64_t number);
absl::StatusOr<int64_t> DecodeNumber(std::string_view data);

// /synod/group_slots/N
std::string EncodeGroupSlot(const GroupSlot& slot);
absl::StatusOr<GroupSlot> DecodeGroupSlot(std::string_view data, int32_t version);

// /synod/known_brokers/N
std::string EncodeKnownBroker(const KnownBroker& broker);
absl::StatusOr<KnownBroker> DecodeKnownBroker(std::string_view data);

// /synod/deleted_topics/TOPIC_ID
std::string EncodeTombstone(const Tombstone& tombstone);
absl::StatusOr<Tombstone> DecodeTombstone(std::string_view data);

// /synod/quarantine/N/TOPIC_ID
std::string EncodeQuarantineReport(const QuarantineReport& report);
absl::StatusOr<QuarantineReport> DecodeQuarantineReport(std::string_view data);

// /config/topics/T, /config/brokers/N
std::string EncodeConfig(const std::map<std::string, std::string>& config);
absl::StatusOr<std::map<std::string, std::string>> DecodeConfig(std::string_view data);
// For tools that rewrite a config: a value that is not a string becomes empty, so that the other settings are kept.
std::map<std::string, std::string> SalvageConfig(std::string_view data);

// /admin/preferred_replica_election
std::string EncodeElections(const ClusterImage::Elections& elections);
absl::StatusOr<ClusterImage::Elections> DecodeElections(std::string_view data, int32_t version);

// /latest_producer_id_block: the ids first .. last belong to `broker`.
struct ProducerIdBlock {
  BrokerId broker;
  int64_t first = 0;
  int64_t last = -1;
  bool operator==(const ProducerIdBlock&) const = default;
};
std::string EncodeProducerIdBlock(const ProducerIdBlock& block);
absl::StatusOr<ProducerIdBlock> DecodeProducerIdBlock(std::string_view data);

}  // namespace synod::broker::cluster
