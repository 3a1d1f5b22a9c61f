#include "broker/tools/cli/links/queries.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

absl::Status PartitionRefusal(const TopicPartition& partition, int16_t error_code) {
  if (error_code == 0) return absl::OkStatus();
  const absl::Status refusal = kafka::Refusal(partition.ToString(), error_code);
  const bool denied = error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed);
  return {denied ? absl::StatusCode::kPermissionDenied : absl::StatusCode::kUnavailable, refusal.message()};
}

absl::Status AddReadingGroups(BrokerConnections& brokers, int32_t coordinator, std::span<const std::string> names,
                              const std::vector<std::string>& topics, bool stable,
                              std::map<std::string, ReadingGroup>* groups) {
  // Members first: the offsets of an empty group are final.
  SYNOD_ASSIGN_OR_RETURN(auto described,
                         brokers.Ask(coordinator, [&](auto& to) { return kafka::DescribeGroups(to, names); }));
  stable &= described[names[0]].members.empty();
  SYNOD_ASSIGN_OR_RETURN(auto committed, brokers.Ask(coordinator, [&](auto& to) {
    return kafka::FetchCommitted(to, names, kafka::kMaxResponseBytes, stable);
  }));
  for (auto& [name, found] : committed) {
    if (found.error_code == Code(broker::ErrorCode::kGroupIdNotFound)) continue;
    for (const auto& [partition, error] : found.errors) {
      if (std::ranges::binary_search(topics, partition.topic)) found.error_code = error;
    }
    if (found.error_code != 0)
      return absl::UnavailableError(kafka::Refusal("group " + name, found.error_code).message());
    std::erase_if(found.offsets,
                  [&](const auto& entry) { return !std::ranges::binary_search(topics, entry.first.topic); });
    if (!found.offsets.empty()) (*groups)[name] = {std::move(found.offsets), !described[name].members.empty()};
  }
  return absl::OkStatus();
}

}  // namespace

broker::TopicId IdOfTopic(const kafka::Topic& topic) {
  broker::TopicId id;
  std::copy_n(topic.id.begin(), std::min(topic.id.size(), id.bytes.size()), id.bytes.begin());
  return id;
}

std::vector<TopicPartition> PartitionsOfTopics(const BrokerConnections& brokers,
                                               const std::vector<std::string>& topics) {
  std::vector<TopicPartition> partitions;
  for (const std::string& name : topics) {
    if (!brokers.metadata().topics.contains(name)) continue;
    for (const auto& [index, partition] : brokers.metadata().topics.at(name).partitions)
      partitions.push_back({name, index});
  }
  return partitions;
}

absl::StatusOr<Offsets> AllOffsets(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions,
                                   int64_t time, kafka::Isolation isolation) {
  SYNOD_ASSIGN_OR_RETURN(kafka::ListedOffsets listed, OffsetsFromLeaders(brokers, partitions, time, isolation));
  for (const TopicPartition& partition : partitions) {
    if (listed.offsets.contains(partition)) continue;
    return PartitionRefusal(partition,
                            listed.error_code != 0 ? listed.error_code : Code(broker::ErrorCode::kLeaderNotAvailable));
  }
  return std::move(listed.offsets);
}

absl::StatusOr<std::optional<broker::BatchHeader>> BatchAt(BrokerConnections& brokers, const TopicPartition& partition,
                                                           int64_t offset) {
  constexpr size_t kMagicPosition = 16;
  constexpr int16_t kVersion = 11;
  std::optional<broker::BatchHeader> batch;
  if (offset < 0) return batch;
  broker::protocol::FetchRequest request{.max_bytes = 1};
  request.topics.push_back(
      {.topic = partition.topic,
       .partitions = {{.partition = partition.partition, .fetch_offset = offset, .partition_max_bytes = 1}}});
  std::string frame;
  const auto fetch = [&](auto& to) { return kafka::Call(to, request, kVersion, kafka::kMaxResponseBytes, &frame); };
  SYNOD_ASSIGN_OR_RETURN(const auto response, brokers.Ask(brokers.LeaderOf(partition), fetch));
  if (response.responses.empty() || response.responses[0].partitions.empty())
    return absl::UnavailableError(partition.ToString() + ": the response to a fetch is empty; is a quota exceeded?");
  const auto& answer = response.responses[0].partitions[0];
  if (answer.error_code == Code(broker::ErrorCode::kOffsetOutOfRange)) return batch;
  SYNOD_RETURN_IF_ERROR(PartitionRefusal(partition, answer.error_code));
  const std::string_view records = answer.records.value_or("");
  if (records.size() > kMagicPosition && records[kMagicPosition] != 2)
    return absl::UnimplementedError(partition.ToString() + " has records of message format 0 or 1");
  if (records.size() >= broker::kBatchHeaderBytes) batch = broker::BatchHeader::Decode(records);
  if (batch.has_value() && (batch->base_offset > offset || !batch->Fault().empty())) batch.reset();
  return batch;
}

absl::StatusOr<broker::cluster::LogPosition> EndOfLeaderEpoch(BrokerConnections& brokers,
                                                              const TopicPartition& partition,
                                                              broker::LeaderEpoch epoch) {
  const kafka::Partition* const known = brokers.metadata().Find(partition);
  if (known == nullptr) return PartitionRefusal(partition, Code(broker::ErrorCode::kUnknownTopicOrPartition));
  broker::protocol::OffsetForLeaderEpochRequest request{.replica_id = -1};
  request.topics.push_back(
      {partition.topic, {{partition.partition, known->leader_epoch, std::min(epoch.value(), known->leader_epoch)}}});
  SYNOD_ASSIGN_OR_RETURN(const auto response,
                         brokers.Ask(known->leader, [&](auto& to) { return kafka::Call(to, request, 3); }));
  SYNOD_RETURN_IF_ERROR(kafka::CheckOneResult(response.topics.empty() ? 0 : response.topics[0].partitions.size()));
  const auto& answer = response.topics[0].partitions[0];
  SYNOD_RETURN_IF_ERROR(PartitionRefusal(partition, answer.error_code));
  return broker::cluster::LogPosition{broker::LeaderEpoch(answer.leader_epoch), answer.end_offset};
}

absl::StatusOr<std::vector<PartitionProducer>> ProducersOf(BrokerConnections& brokers,
                                                           const std::vector<TopicPartition>& partitions) {
  std::vector<PartitionProducer> producers;
  for (const auto& [leader, led] : brokers.ByLeader(partitions)) {
    broker::protocol::DescribeProducersRequest request;
    for (const TopicPartition& partition : led) {
      if (request.topics.empty() || request.topics.back().name != partition.topic)
        request.topics.push_back({partition.topic});
      request.topics.back().partition_indexes.push_back(partition.partition);
    }
    SYNOD_ASSIGN_OR_RETURN(const auto response,
                           brokers.Ask(leader, [&](auto& to) { return kafka::Call(to, request, 0); }));
    for (const auto& topic : response.topics) {
      for (const auto& answer : topic.partitions) {
        const TopicPartition partition{topic.name, answer.partition_index};
        SYNOD_RETURN_IF_ERROR(PartitionRefusal(partition, answer.error_code));
        for (const auto& producer : answer.active_producers)
          producers.push_back({partition, producer.producer_id, producer.current_txn_start_offset});
      }
    }
  }
  return producers;
}

absl::StatusOr<std::map<std::string, ReadingGroup>> GroupsReading(BrokerConnections& brokers,
                                                                  const broker::cluster::LinkSelection& selection,
                                                                  const std::vector<std::string>& topics, bool stable) {
  std::map<std::string, ReadingGroup> groups;
  for (const auto& [id, address] : brokers.metadata().brokers) {
    SYNOD_ASSIGN_OR_RETURN(const kafka::ListedGroups listed,
                           brokers.Ask(id, [](auto& to) { return kafka::ListGroups(to); }));
    for (const auto& [name, group] : listed) {
      // One at a time, as Kafka before 3.0 needs it.
      if (selection.HasGroup(name))
        SYNOD_RETURN_IF_ERROR(AddReadingGroups(brokers, id, {&name, 1}, topics, stable, &groups));
      // Apache Kafka's DescribeGroups does not show the members of its newer protocols.
      if (groups.contains(name))
        groups[name].active |= !group.state.empty() && group.state != "Empty" && group.state != "Dead";
    }
  }
  return groups;
}

}  // namespace synod::cli
