#include "broker/tools/cli/backup/restore_target.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/tools/cli/backup/call_all.h"
#include "broker/tools/cli/kafka_topics.h"

namespace synod::cli {
namespace {

using broker::protocol::ProduceResponse;

// Aborted: it may pass.
absl::Status RestoreRefusal(const std::string& topic, const ProduceResponse::Responses::PartitionResponses& answer) {
  using enum broker::ErrorCode;
  const absl::Status refusal = kafka::Refusal(TopicPartition{topic, answer.index}.ToString(), answer.error_code);
  const std::string text =
      absl::StrCat(refusal.message(), answer.error_message ? " (" + *answer.error_message + ")" : "");
  for (const broker::ErrorCode passing :
       {kUnknownTopicOrPartition, kLeaderNotAvailable, kNotLeaderOrFollower, kRequestTimedOut, kNotEnoughReplicas,
        kNotEnoughReplicasAfterAppend, kKafkaStorageError}) {
    if (answer.error_code == Code(passing)) return absl::AbortedError(text);
  }
  return absl::FailedPreconditionError(text);
}

using broker::protocol::CreateTopicsRequest;

CreateTopicsRequest::Topics WishFor(const RestoredTopic& topic) {
  CreateTopicsRequest::Topics wish{topic.name, static_cast<int32_t>(topic.copy.partitions.size()),
                                   static_cast<int16_t>(topic.replicas)};
  for (const auto& [key, value] : topic.settings) wish.configs.push_back({key, value});
  wish.restore_time_ms = topic.point.time_ms;
  wish.restore_id = topic.RestoreId();
  for (const topic_backup::PartitionCopy& partition : topic.copy.partitions) {
    if (partition.last.has_value()) wish.restore_epoch = std::max(wish.restore_epoch, partition.last->leader_epoch);
  }
  return wish;
}

absl::StatusOr<std::map<std::string, kafka::Outcome>> SendWishes(BrokerConnections& brokers,
                                                                 CreateTopicsRequest request) {
  std::map<std::string, kafka::Outcome> outcomes;
  if (request.topics.empty()) return outcomes;
  request.timeout_ms = brokers.timeout_ms();
  SYNOD_ASSIGN_OR_RETURN(const auto response, brokers.SendOnce(ControllerOf(brokers), [&](auto& to) {
    return kafka::Call(to, request, {.max_bytes = kafka::kMaxResponseBytes});
  }));
  for (const auto& topic : response.topics) outcomes[topic.name] = {topic.error_code, topic.error_message.value_or("")};
  return outcomes;
}

}  // namespace

absl::StatusOr<std::map<std::string, kafka::Outcome>> ValidateRestoredTopics(BrokerConnections& brokers,
                                                                             const std::vector<RestoredTopic>& topics) {
  // In one request, so that the cluster's limit of partitions applies to their sum.
  CreateTopicsRequest request;
  request.validate_only = true;
  for (const RestoredTopic& topic : topics) {
    if (topic.stage == RestoredTopic::Stage::kNew) request.topics.push_back(WishFor(topic));
  }
  return SendWishes(brokers, std::move(request));
}

absl::Status CreateRestoredTopics(BrokerConnections& brokers, const std::vector<RestoredTopic>& topics) {
  // The brokers must elect the leaders of one request within the timeout.
  constexpr int32_t kPartitionsPerRequest = 100;
  for (auto topic = topics.begin(); topic != topics.end();) {
    CreateTopicsRequest request;
    for (int32_t partitions = 0; topic != topics.end() && partitions < kPartitionsPerRequest; ++topic) {
      if (topic->stage == RestoredTopic::Stage::kNew)
        partitions += request.topics.emplace_back(WishFor(*topic)).num_partitions;
    }
    SYNOD_ASSIGN_OR_RETURN(const auto outcomes, SendWishes(brokers, std::move(request)));
    for (const auto& [name, outcome] : outcomes) SYNOD_RETURN_IF_ERROR(OutcomeStatus(outcome, name));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<int64_t>> AppendToRestoredTopics(BrokerConnections& brokers,
                                                            const std::vector<std::string>& topics,
                                                            const std::vector<topic_backup::Append>& appends) {
  std::vector<int64_t> ends(appends.size());
  std::map<TopicPartition, size_t> open;
  for (size_t i = 0; i < appends.size(); ++i) open[{topics[appends[i].topic], appends[i].partition}] = i;
  return brokers.Retry([&]() -> absl::StatusOr<std::vector<int64_t>> {
    absl::Status failure = absl::AbortedError("a leader has not answered for all of its partitions");
    std::map<int32_t, broker::protocol::ProduceRequest> requests;
    for (const auto& [name, i] : open) {
      const int32_t leader = brokers.LeaderOf(name);
      if (leader < 0) {
        failure = absl::AbortedError(name.ToString() + " has no leader");
        continue;
      }
      auto& request = requests[leader];
      request.acks = -1;
      request.timeout_ms = std::max(brokers.timeout_ms() / 2, 1);
      if (request.topic_data.empty() || request.topic_data.back().name != name.topic)
        request.topic_data.push_back({.name = name.topic});
      request.topic_data.back().partition_data.push_back(
          {name.partition, appends[i].batches, appends[i].start, appends[i].end});
    }
    CallAll(brokers, requests, [&](int32_t, const absl::StatusOr<ProduceResponse>& response) {
      const auto fail = [&failure](const absl::Status& status) {
        if (absl::IsAborted(failure)) failure = status;
      };
      if (!response.ok()) return fail(RetryIfUnavailable(response).status());
      for (const auto& answers : response->responses) {
        for (const auto& answer : answers.partition_responses) {
          if (answer.error_code != 0) {
            fail(RestoreRefusal(answers.name, answer));
          } else if (const auto asked = open.extract({answers.name, answer.index}); !asked.empty()) {
            ends[asked.mapped()] = answer.base_offset;
          }
        }
      }
    });
    if (open.empty()) return ends;
    return failure;
  });
}

}  // namespace synod::cli
