#include "broker/tools/cli/backup/restore_target.h"

#include <algorithm>
#include <map>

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

}  // namespace

absl::Status CreateRestoredTopic(BrokerConnections& brokers, const RestoredTopic& topic, bool validate_only) {
  broker::protocol::CreateTopicsRequest request;
  request.timeout_ms = brokers.timeout_ms();
  request.validate_only = validate_only;
  request.topics.push_back(
      {topic.name, static_cast<int32_t>(topic.copy.partitions.size()), static_cast<int16_t>(topic.replicas)});
  auto& wish = request.topics.back();
  for (const auto& [key, value] : topic.settings) wish.configs.push_back({key, value});
  wish.restore_time_ms = topic.point_ms;
  wish.restore_id = topic.restore_id;
  for (const topic_backup::PartitionCopy& partition : topic.copy.partitions) {
    if (partition.last.has_value()) wish.restore_epoch = std::max(wish.restore_epoch, partition.last->leader_epoch);
  }
  return ChangeTopic(brokers, topic.name, [&](kafka::KafkaConnection& to) -> absl::StatusOr<kafka::Outcome> {
    SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::CallNewest(to, request, {5, 5}));
    return kafka::OnlyOutcome(response.topics);
  });
}

absl::StatusOr<std::vector<int64_t>> AppendToRestoredTopic(BrokerConnections& brokers, const std::string& topic,
                                                           const std::vector<topic_backup::Append>& appends) {
  std::vector<int64_t> ends(appends.size());
  std::map<int32_t, size_t> open;  // by partition
  for (size_t i = 0; i < appends.size(); ++i) open[appends[i].partition] = i;
  return brokers.Retry([&]() -> absl::StatusOr<std::vector<int64_t>> {
    std::map<int32_t, broker::protocol::ProduceRequest> requests;
    for (const auto& [partition, i] : open) {
      const int32_t leader = brokers.LeaderOf({topic, partition});
      if (leader < 0) continue;
      auto& request = requests[leader];
      request.acks = -1;
      request.timeout_ms = std::max(brokers.timeout_ms() / 2, 1);
      if (request.topic_data.empty()) request.topic_data.push_back({.name = topic});
      request.topic_data[0].partition_data.push_back({partition, appends[i].batches, appends[i].start, appends[i].end});
    }
    absl::Status failure = absl::AbortedError("a partition of " + topic + " has no leader");
    CallAll(brokers, requests, {9, 9}, [&](int32_t, const absl::StatusOr<ProduceResponse>& response) {
      const auto fail = [&failure](const absl::Status& status) {
        if (absl::IsAborted(failure)) failure = status;
      };
      if (!response.ok()) return fail(RetryIfUnavailable(response).status());
      for (const auto& answers : response->responses) {
        for (const auto& answer : answers.partition_responses) {
          if (answer.error_code != 0) {
            fail(RestoreRefusal(topic, answer));
          } else if (const auto asked = open.extract(answer.index); !asked.empty()) {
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
