#include "broker/tools/console/requests.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"
#include "broker/protocol/consumer_assignment.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

namespace protocol = broker::protocol;

constexpr size_t kMaxResponseBytes = 20 << 20;
constexpr int32_t kFetchBytes = 1 << 20;
constexpr int32_t kMinPartitionFetchBytes = 32 << 10;

absl::Status BrokerError(int16_t code) {
  using broker::ErrorCode;
  if (code == 0) return absl::OkStatus();
  if (code == broker::Code(ErrorCode::kOffsetOutOfRange)) return absl::OutOfRangeError("the offset is out of range");
  if (code == broker::Code(ErrorCode::kTopicAuthorizationFailed))
    return absl::PermissionDeniedError("a Kafka ACL denies the request");
  return absl::AbortedError(absl::StrCat("the broker answered with error code ", code));
}

}  // namespace

const Partition* Metadata::Find(const TopicPartition& partition) const {
  const auto topic = topics.find(partition.topic);
  if (topic == topics.end()) return nullptr;
  const auto found = topic->second.partitions.find(partition.partition);
  return found == topic->second.partitions.end() ? nullptr : &found->second;
}

std::string Metadata::LeaderAddress(const TopicPartition& partition) const {
  const Partition* const found = Find(partition);
  const auto leader = found == nullptr ? brokers.end() : brokers.find(found->leader);
  return leader == brokers.end() ? "" : leader->second.address;
}

absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection) {
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  SYNOD_ASSIGN_OR_RETURN(auto response, kafka::Call(connection, request, 10, kMaxResponseBytes));
  Metadata metadata;
  metadata.controller = response.controller_id;
  for (const auto& node : response.brokers) {
    const bool ipv6 = node.host.find(':') != std::string::npos && !node.host.starts_with('[');
    metadata.brokers[node.node_id] = {absl::StrCat(ipv6 ? "[" + node.host + "]" : node.host, ":", node.port),
                                      node.rack};
  }
  for (auto& listed : response.topics) {
    Topic& topic = metadata.topics[listed.name.value_or("")];
    topic.id.assign(listed.topic_id.bytes.begin(), listed.topic_id.bytes.end());
    for (auto& p : listed.partitions)
      topic.partitions[p.partition_index] = {p.leader_id, std::move(p.replica_nodes), std::move(p.isr_nodes)};
  }
  return metadata;
}

absl::StatusOr<Settings> DescribeTopicSettings(KafkaConnection& connection, const std::string& topic) {
  constexpr int8_t kTopicResource = 2, kTopicSource = 1, kDefaultSource = 5;
  protocol::DescribeConfigsRequest request;
  request.resources.push_back({kTopicResource, topic, std::nullopt});
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request, 4, kMaxResponseBytes));
  Settings settings;
  for (const auto& result : response.results) {  // with an error there are no settings
    for (const auto& config : result.configs)
      settings[config.name] = {config.value, config.config_source == kDefaultSource,
                               config.config_source == kTopicSource};
  }
  return settings;
}

absl::Status DescribeGroups(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, GroupDescription)>& visit) {
  protocol::DescribeGroupsRequest request;
  request.groups.assign(groups.begin(), groups.end());
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request, 5, kMaxResponseBytes));
  size_t assignable = 100'000;  // partitions, of all members together
  for (const auto& described : response.groups) {
    if (described.error_code != 0) continue;
    GroupDescription group{described.group_state, described.protocol_data, {}};
    for (const auto& m : described.members) {
      Member member{m.member_id, m.client_id, m.client_host.substr(m.client_host.starts_with('/') ? 1 : 0), {}};
      if (described.protocol_type == "consumer")
        member.partitions = protocol::ReadConsumerAssignment(m.member_assignment, assignable);
      assignable -= member.partitions.size();
      group.members.push_back(std::move(member));
    }
    visit(described.group_id, std::move(group));
  }
  return absl::OkStatus();
}

absl::Status FetchCommitted(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, Offsets)>& visit) {
  protocol::OffsetFetchRequest request;
  for (const std::string& group : groups) request.groups.emplace_back().group_id = group;
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request, 8, kMaxResponseBytes));
  for (const auto& group : response.groups) {
    Offsets offsets;
    for (const auto& topic : group.topics) {
      for (const auto& p : topic.partitions) {
        if (p.error_code == 0 && p.committed_offset >= 0) offsets[{topic.name, p.partition_index}] = p.committed_offset;
      }
    }
    if (group.error_code == 0) visit(group.group_id, std::move(offsets));
  }
  return absl::OkStatus();
}

absl::Status Fetch(KafkaConnection& connection, const std::string& topic, const std::map<int32_t, int64_t>& offsets,
                   Isolation isolation, const std::function<void(const FetchedPartition&)>& visit) {
  const int32_t share =
      std::max(kMinPartitionFetchBytes, kFetchBytes / std::max(static_cast<int32_t>(offsets.size()), 1));
  protocol::FetchRequest request;
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  request.isolation_level = static_cast<int8_t>(isolation);
  request.max_bytes = kFetchBytes;
  request.topics.push_back({topic, {}, {}});
  for (const auto& [id, offset] : offsets)
    request.topics[0].partitions.push_back({.partition = id, .fetch_offset = offset, .partition_max_bytes = share});
  std::string frame;
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request, 12, kMaxResponseBytes, &frame));
  for (const auto& fetched : response.responses) {
    for (const auto& p : fetched.partitions)
      visit({p.partition_index, BrokerError(p.error_code), p.log_start_offset, p.high_watermark, p.records.value_or(""),
             kafka::AbortedBatches::Of(p)});
  }
  return BrokerError(response.error_code);
}

}  // namespace synod::console::topics
