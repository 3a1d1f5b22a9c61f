#include "broker/tools/cli/links/queries.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

absl::Status PartitionRefusal(const TopicPartition& partition, int16_t error_code) {
  if (error_code == 0) return absl::OkStatus();
  const std::string refusal(kafka::Refusal(partition.ToString(), error_code).message());
  switch (static_cast<broker::ErrorCode>(error_code)) {
    case broker::ErrorCode::kTopicAuthorizationFailed:
      return absl::PermissionDeniedError(refusal +
                                         " (the command needs Read and Describe on the topic at both clusters)");
    case broker::ErrorCode::kLeaderNotAvailable:
      return absl::UnavailableError(refusal + " (it has no leader; start its brokers)");
    case broker::ErrorCode::kUnknownLeaderEpoch:
    case broker::ErrorCode::kNotLeaderOrFollower:
      return absl::UnavailableError(refusal + " (its leader has not taken over yet)");
    default:
      return absl::UnavailableError(refusal);
  }
}

absl::Status LeaderlessRefusal(const TopicPartition& partition) {
  return PartitionRefusal(partition, Code(broker::ErrorCode::kLeaderNotAvailable));
}

// The results of `query(connection, its partitions)`, by leader. Partitions without one are left out.
template <typename Query>
auto AskTheLeaders(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions, const Query& query) {
  const auto led = brokers.ByLeader(partitions);
  std::vector<int32_t> leaders;
  leaders.reserve(led.size());
  for (const auto& entry : led) leaders.push_back(entry.first);
  return brokers.AskEach(leaders, [&](int32_t id, kafka::KafkaConnection& to) { return query(to, led.at(id)); });
}

FoundBatch BatchInResponse(const TopicPartition& partition, int64_t offset,
                           const broker::protocol::FetchResponse& response) {
  constexpr size_t kMagicPosition = 16;
  std::optional<broker::BatchHeader> batch;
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

struct CoordinatedGroups {
  ReadingGroups groups;
  std::map<std::string, kafka::Committed> committed;  // of the selected ones
};

absl::StatusOr<CoordinatedGroups> GroupsOfCoordinator(kafka::KafkaConnection& coordinator,
                                                      const broker::cluster::LinkSelection& selection, bool stable) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::ListedGroups listed, kafka::ListGroups(coordinator));
  CoordinatedGroups found;
  std::vector<std::string> selected;
  for (const auto& [name, group] : listed) {
    // Apache Kafka's DescribeGroups does not show the members of its newer protocols.
    found.groups[name].active = !group.state.empty() && group.state != "Empty" && group.state != "Dead";
    found.groups[name].share = group.group_protocol == kafka::kShareProtocol;
    found.groups[name].streams = absl::EqualsIgnoreCase(group.group_protocol, "streams");
    if (!found.groups[name].share && selection.HasGroup(name)) selected.push_back(name);
  }
  if (selected.empty()) return found;
  // Members first: the offsets of an empty group are final.
  SYNOD_ASSIGN_OR_RETURN(auto described, kafka::DescribeGroups(coordinator, selected));
  std::map<bool, std::vector<std::string>> by_stability;
  for (const std::string& name : selected) {
    found.groups[name].active |= !described[name].members.empty();
    by_stability[stable && !found.groups[name].active].push_back(name);
  }
  for (const auto& [require_stable, names] : by_stability) {
    SYNOD_ASSIGN_OR_RETURN(auto committed,
                           kafka::FetchCommitted(coordinator, names, kafka::kMaxResponseBytes, require_stable));
    for (const std::string& name : names) {
      if (!committed.contains(name)) return absl::UnavailableError("the response lacks the offsets of group " + name);
      found.committed[name] = std::move(committed[name]);
    }
  }
  return found;
}

absl::Status TakeCommitted(const std::string& name, kafka::Committed committed, const std::vector<std::string>& topics,
                           ReadingGroup* group) {
  using broker::ErrorCode;
  if (committed.error_code == Code(ErrorCode::kGroupIdNotFound)) return absl::OkStatus();
  if (committed.error_code == Code(ErrorCode::kGroupAuthorizationFailed))
    return absl::PermissionDeniedError("cannot read the offsets of group " + name + "; this needs Describe on it");
  const auto other = [&topics](const auto& entry) { return !std::ranges::binary_search(topics, entry.first.topic); };
  for (const auto& entry : committed.errors) {
    if (!other(entry)) committed.error_code = entry.second;
  }
  if (committed.error_code != 0)
    return absl::UnavailableError(kafka::Refusal("group " + name, committed.error_code).message());
  group->reads_others = std::erase_if(committed.offsets, other) > 0;
  group->offsets = std::move(committed.offsets);
  group->maybe_unstable = committed.maybe_unstable;
  return absl::OkStatus();
}

}  // namespace

broker::TopicId IdOfTopic(const kafka::Topic& topic) {
  broker::TopicId id;
  std::copy_n(topic.id.begin(), std::min(topic.id.size(), id.bytes.size()), id.bytes.begin());
  return id;
}

std::vector<int32_t> OnlineBrokers(const BrokerConnections& brokers) {
  std::vector<int32_t> ids;
  ids.reserve(brokers.metadata().brokers.size());
  for (const auto& entry : brokers.metadata().brokers) ids.push_back(entry.first);
  return ids;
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
  const auto list = [&](auto& to, const auto& led) { return kafka::ListOffsets(to, led, time, isolation); };
  kafka::ListedOffsets all;
  for (auto& [leader, listed] : AskTheLeaders(brokers, partitions, list)) {
    SYNOD_RETURN_IF_ERROR(listed.status());
    all.Merge(*std::move(listed));
  }
  for (const TopicPartition& partition : partitions) {
    if (all.offsets.contains(partition)) continue;
    return all.error_code != 0 ? PartitionRefusal(partition, all.error_code) : LeaderlessRefusal(partition);
  }
  return std::move(all.offsets);
}

absl::StatusOr<std::vector<std::string>> DeniedTopics(BrokerConnections& brokers, std::vector<std::string> names) {
  if (names.empty()) return names;
  SYNOD_ASSIGN_OR_RETURN(auto found, brokers.AskAny([&](auto& to) { return kafka::GetMetadata(to, names); }));
  std::erase_if(names, [&found](const std::string& name) {
    return found.topics[name].error_code != Code(broker::ErrorCode::kTopicAuthorizationFailed);
  });
  return names;
}

absl::Status CheckLeadersServe(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions) {
  for (const TopicPartition& partition : partitions) {
    if (brokers.LeaderOf(partition) < 0) return LeaderlessRefusal(partition);
  }
  const auto list = [&](kafka::KafkaConnection& to, const std::vector<TopicPartition>& led) {
    broker::protocol::ListOffsetsRequest request;
    for (const TopicPartition& name : led) {
      if (request.topics.empty() || request.topics.back().name != name.topic)
        request.topics.push_back({name.topic, {}});
      request.topics.back().partitions.push_back({.partition_index = name.partition,
                                                  .current_leader_epoch = brokers.metadata().Find(name)->leader_epoch,
                                                  .timestamp = kafka::kLatest});
    }
    return kafka::Call(to, request);
  };
  for (const auto& [leader, response] : AskTheLeaders(brokers, partitions, list)) {
    SYNOD_RETURN_IF_ERROR(response.status());
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions)
        SYNOD_RETURN_IF_ERROR(PartitionRefusal({topic.name, answer.partition_index}, answer.error_code));
    }
  }
  return absl::OkStatus();
}

// One fetch for each: only a response's first batch is sent whatever its size, and without those that follow it.
std::map<TopicPartition, FoundBatch> BatchesAt(BrokerConnections& brokers, const Offsets& offsets) {
  std::map<TopicPartition, FoundBatch> batches;
  std::vector<TopicPartition> partitions;
  for (const auto& [name, offset] : offsets) {
    batches[name] = offset < 0 ? FoundBatch(std::optional<broker::BatchHeader>()) : LeaderlessRefusal(name);
    if (offset >= 0) partitions.push_back(name);
  }
  const auto fetch = [&](kafka::KafkaConnection& to, const std::vector<TopicPartition>& led) {
    std::vector<broker::protocol::FetchRequest> requests(led.size());
    for (size_t i = 0; i < led.size(); ++i) {
      requests[i].max_bytes = 1;
      requests[i].topics.push_back(
          {.topic = led[i].topic,
           .partitions = {
               {.partition = led[i].partition, .fetch_offset = offsets.at(led[i]), .partition_max_bytes = 1}}});
    }
    return kafka::CallEach(to, requests, [&](size_t i, const broker::protocol::FetchResponse& response) {
      batches.at(led[i]) = BatchInResponse(led[i], offsets.at(led[i]), response);
    });
  };
  const auto outcomes = AskTheLeaders(brokers, partitions, fetch);
  for (const TopicPartition& name : partitions) {
    const auto outcome = outcomes.find(brokers.LeaderOf(name));
    if (outcome != outcomes.end() && !outcome->second.ok() && !batches.at(name).ok())
      batches.at(name) = outcome->second.status();
  }
  return batches;
}

absl::StatusOr<LogPositions> EndsOfLeaderEpochs(BrokerConnections& brokers, const LeaderEpochs& epochs) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(epochs.size());
  for (const auto& entry : epochs) partitions.push_back(entry.first);
  const auto ask = [&](kafka::KafkaConnection& to, const std::vector<TopicPartition>& led) {
    broker::protocol::OffsetForLeaderEpochRequest request{.replica_id = -1};
    for (const TopicPartition& name : led) {
      const int32_t current = brokers.metadata().Find(name)->leader_epoch;
      if (request.topics.empty() || request.topics.back().topic != name.topic)
        request.topics.push_back({name.topic, {}});
      request.topics.back().partitions.push_back({name.partition, current, std::min(epochs.at(name).value(), current)});
    }
    return kafka::Call(to, request);
  };
  LogPositions ends;
  for (const auto& [leader, response] : AskTheLeaders(brokers, partitions, ask)) {
    SYNOD_RETURN_IF_ERROR(response.status());
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions) {
        const TopicPartition name{topic.topic, answer.partition};
        SYNOD_RETURN_IF_ERROR(PartitionRefusal(name, answer.error_code));
        if (epochs.contains(name)) ends[name] = {broker::LeaderEpoch(answer.leader_epoch), answer.end_offset};
      }
    }
  }
  for (const TopicPartition& name : partitions) {
    if (!ends.contains(name)) return LeaderlessRefusal(name);
  }
  return ends;
}

absl::StatusOr<std::vector<PartitionProducer>> ProducersOf(BrokerConnections& brokers,
                                                           const std::vector<TopicPartition>& partitions) {
  const auto describe = [](kafka::KafkaConnection& to, const std::vector<TopicPartition>& led) {
    broker::protocol::DescribeProducersRequest request;
    for (const TopicPartition& partition : led) {
      if (request.topics.empty() || request.topics.back().name != partition.topic)
        request.topics.push_back({partition.topic});
      request.topics.back().partition_indexes.push_back(partition.partition);
    }
    return kafka::Call(to, request, kafka::CallOptions{.max_bytes = kafka::kMaxResponseBytes});
  };
  std::vector<PartitionProducer> producers;
  for (const auto& [leader, response] : AskTheLeaders(brokers, partitions, describe)) {
    SYNOD_RETURN_IF_ERROR(response.status());
    for (const auto& topic : response->topics) {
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

absl::StatusOr<ReadingGroups> AllGroups(BrokerConnections& brokers, const broker::cluster::LinkSelection& selection,
                                        const std::vector<std::string>& topics, bool stable) {
  const auto ask = [&](int32_t, kafka::KafkaConnection& to) { return GroupsOfCoordinator(to, selection, stable); };
  ReadingGroups groups;
  for (auto& [id, found] : brokers.AskEach(OnlineBrokers(brokers), ask)) {
    SYNOD_RETURN_IF_ERROR(found.status());
    for (auto& [name, committed] : found->committed)
      SYNOD_RETURN_IF_ERROR(TakeCommitted(name, std::move(committed), topics, &found->groups.at(name)));
    groups.merge(found->groups);
  }
  return groups;
}

absl::StatusOr<ReadingGroups> GroupsReading(BrokerConnections& brokers, const broker::cluster::LinkSelection& selection,
                                            const std::vector<std::string>& topics, bool stable) {
  SYNOD_ASSIGN_OR_RETURN(ReadingGroups groups, AllGroups(brokers, selection, topics, stable));
  std::erase_if(groups, [](const auto& entry) { return entry.second.offsets.empty(); });
  return groups;
}

std::string UncopiedShareGroups(const std::vector<std::string>& names) {
  return absl::StrCat("the progress and configs of share groups are not copied: ", SomeNames(names), ". ",
                      kShareStartAdvice);
}

}  // namespace synod::cli
