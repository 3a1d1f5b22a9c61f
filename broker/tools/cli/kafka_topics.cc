#include "broker/tools/cli/kafka_topics.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace synod::cli {
namespace {

using NewTopicRequest = Owned<rd_kafka_NewTopic_t, rd_kafka_NewTopic_destroy>;
using DeleteTopicRequest = Owned<rd_kafka_DeleteTopic_t, rd_kafka_DeleteTopic_destroy>;
using NewPartitionsRequest = Owned<rd_kafka_NewPartitions_t, rd_kafka_NewPartitions_destroy>;
using ConfigResource = Owned<rd_kafka_ConfigResource_t, rd_kafka_ConfigResource_destroy>;

// With the broker's own words where it has some: "Replication factor: 3 larger than available brokers: 1."
absl::Status Outcome(rd_kafka_resp_err_t error, const char* words, const std::string& topic) {
  const absl::Status status = KafkaStatus(error, topic);
  const bool says_more = words != nullptr && *words != '\0' && std::string(words) != rd_kafka_err2str(error);
  return status.ok() || !says_more ? status : absl::Status(status.code(), absl::StrCat(topic, ": ", words));
}

// A request names one topic, and so does its answer.
absl::Status OutcomeOf(const rd_kafka_topic_result_t** results, size_t count, const std::string& topic) {
  if (count != 1)
    return absl::InternalError(
        absl::StrCat(topic, ": expected one result, but the broker's response has ", count, " topics"));
  return Outcome(rd_kafka_topic_result_error(results[0]), rd_kafka_topic_result_error_string(results[0]), topic);
}

absl::StatusOr<ConfigResource> TopicResource(const std::string& name) {
  ConfigResource resource(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name.c_str()));
  if (resource == nullptr) return absl::InvalidArgumentError("the topic name must not be empty");
  return resource;
}

}  // namespace

absl::Status CreateTopic(KafkaClient& client, const NewTopic& topic) {
  char why[256] = "";
  const NewTopicRequest request(
      rd_kafka_NewTopic_new(topic.name.c_str(), topic.partitions, topic.replication_factor, why, sizeof why));
  if (request == nullptr) return absl::InvalidArgumentError(why);
  for (const auto& [name, value] : topic.settings)
    rd_kafka_NewTopic_set_config(request.get(), name.c_str(), value.c_str());
  auto event = client.Ask([&request](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_NewTopic_t* all[] = {request.get()};
    rd_kafka_CreateTopics(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* result = rd_kafka_event_CreateTopics_result(event->get());
  const rd_kafka_topic_result_t** topics = rd_kafka_CreateTopics_result_topics(result, &count);
  return OutcomeOf(topics, count, topic.name);
}

absl::Status DeleteTopic(KafkaClient& client, const std::string& name) {
  const DeleteTopicRequest request(rd_kafka_DeleteTopic_new(name.c_str()));
  auto event = client.Ask([&request](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_DeleteTopic_t* all[] = {request.get()};
    rd_kafka_DeleteTopics(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* result = rd_kafka_event_DeleteTopics_result(event->get());
  const rd_kafka_topic_result_t** topics = rd_kafka_DeleteTopics_result_topics(result, &count);
  return OutcomeOf(topics, count, name);
}

absl::Status AddPartitions(KafkaClient& client, const std::string& name, int total) {
  char why[256] = "";
  const NewPartitionsRequest request(
      rd_kafka_NewPartitions_new(name.c_str(), static_cast<size_t>(total), why, sizeof why));
  if (request == nullptr) return absl::InvalidArgumentError(why);
  auto event = client.Ask([&request](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_NewPartitions_t* all[] = {request.get()};
    rd_kafka_CreatePartitions(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* result = rd_kafka_event_CreatePartitions_result(event->get());
  const rd_kafka_topic_result_t** topics = rd_kafka_CreatePartitions_result_topics(result, &count);
  return OutcomeOf(topics, count, name);
}

absl::StatusOr<std::vector<TopicSetting>> SettingsOf(KafkaClient& client, const std::string& name) {
  auto resource = TopicResource(name);
  if (!resource.ok()) return resource.status();
  auto event = client.Ask(
      [&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
        rd_kafka_ConfigResource_t* all[] = {resource->get()};
        rd_kafka_DescribeConfigs(rk, all, 1, options, queue);
      },
      KafkaClient::Whom::kAnybody);
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_DescribeConfigs_result(event->get());
  const rd_kafka_ConfigResource_t** resources = rd_kafka_DescribeConfigs_result_resources(answer, &count);
  if (count != 1)
    return absl::InternalError(
        absl::StrCat(name, ": expected one result, but the broker's response has ", count, " topics"));
  const auto error = rd_kafka_ConfigResource_error(resources[0]);
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
    return Outcome(error, rd_kafka_ConfigResource_error_string(resources[0]), name);
  const rd_kafka_ConfigEntry_t** entries = rd_kafka_ConfigResource_configs(resources[0], &count);
  std::vector<TopicSetting> settings;
  for (size_t i = 0; i < count; ++i) {
    const char* value = rd_kafka_ConfigEntry_value(entries[i]);
    const auto source = rd_kafka_ConfigEntry_source(entries[i]);
    settings.push_back({rd_kafka_ConfigEntry_name(entries[i]), value == nullptr ? "" : value,
                        source == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG,
                        source == RD_KAFKA_CONFIG_SOURCE_DEFAULT_CONFIG});
  }
  std::sort(settings.begin(), settings.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return settings;
}

absl::Status ReplaceSettings(KafkaClient& client, const std::string& name, const TopicSettings& settings) {
  auto resource = TopicResource(name);
  if (!resource.ok()) return resource.status();
  for (const auto& [key, value] : settings)
    rd_kafka_ConfigResource_set_config(resource->get(), key.c_str(), value.c_str());
  auto event = client.Ask([&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_ConfigResource_t* all[] = {resource->get()};
    rd_kafka_AlterConfigs(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_AlterConfigs_result(event->get());
  const rd_kafka_ConfigResource_t** resources = rd_kafka_AlterConfigs_result_resources(answer, &count);
  if (count != 1)
    return absl::InternalError(
        absl::StrCat(name, ": expected one result, but the broker's response has ", count, " topics"));
  return Outcome(rd_kafka_ConfigResource_error(resources[0]), rd_kafka_ConfigResource_error_string(resources[0]), name);
}

}  // namespace synod::cli
