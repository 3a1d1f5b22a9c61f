#include "tests/chaos/campaign/kafka_clients.h"

#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "tests/support/eventually.h"

namespace synod::testing {
namespace {

int Milliseconds(absl::Duration time) { return static_cast<int>(absl::ToInt64Milliseconds(time)); }

// Through librdkafka, because the loads have their credentials as its properties.
absl::Status CreateTopicOnce(const cli::KafkaClient& admin, const std::string& name) {
  const cli::Owned<rd_kafka_NewTopic_t, rd_kafka_NewTopic_destroy> topic(
      rd_kafka_NewTopic_new(name.c_str(), kPartitions, /*replication_factor=*/3, nullptr, 0));
  // Every few seconds one: bits flip in closed ones too.
  rd_kafka_NewTopic_set_config(topic.get(), "segment.bytes", "65536");
  const cli::Owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue(rd_kafka_queue_new(admin.handle()));
  rd_kafka_NewTopic_t* request = topic.get();
  rd_kafka_CreateTopics(admin.handle(), &request, 1, nullptr, queue.get());
  const cli::Owned<rd_kafka_event_t, rd_kafka_event_destroy> event(
      rd_kafka_queue_poll(queue.get(), Milliseconds(kKafkaTimeout)));
  rd_kafka_resp_err_t error = event == nullptr ? RD_KAFKA_RESP_ERR__TIMED_OUT : rd_kafka_event_error(event.get());
  if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
    size_t count = 0;
    const auto* const result = rd_kafka_event_CreateTopics_result(event.get());
    error = rd_kafka_topic_result_error(rd_kafka_CreateTopics_result_topics(result, &count)[0]);
  }
  const bool exists = error == RD_KAFKA_RESP_ERR_NO_ERROR || error == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS;
  return exists ? absl::OkStatus() : cli::KafkaStatus(error, name);
}

}  // namespace

std::unique_ptr<cli::KafkaClient> KafkaOf(rd_kafka_type_t type, const LoadOptions& load, cli::KafkaOptions options,
                                          absl::Duration timeout) {
  options.properties.insert(load.kafka.begin(), load.kafka.end());
  // By default it stays away from a broker that refused it for up to ten seconds.
  options.properties["reconnect.backoff.max.ms"] = "200";
  options.properties["topic.metadata.refresh.fast.interval.ms"] = "100";
  const cli::BrokerConnections brokers(load.brokers, std::make_shared<cli::KafkaSecurity>(), timeout);
  auto client = cli::KafkaClient::Create(type, brokers, std::move(options));
  SYNOD_CHECK(client.ok()) << client.status();
  return *std::move(client);
}

absl::Status FetchMetadata(const cli::KafkaClient& client, const std::string& topic, absl::Duration timeout) {
  const cli::Owned<rd_kafka_topic_t, rd_kafka_topic_destroy> handle(
      rd_kafka_topic_new(client.handle(), topic.c_str(), nullptr));
  const rd_kafka_metadata_t* metadata = nullptr;
  const auto error = rd_kafka_metadata(client.handle(), 0, handle.get(), &metadata, Milliseconds(timeout));
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(error, topic);
  rd_kafka_metadata_destroy(metadata);
  return absl::OkStatus();
}

absl::StatusOr<cli::Offsets> EndOffsets(const cli::KafkaClient& client, const std::string& topic) {
  SYNOD_RETURN_IF_ERROR(FetchMetadata(client, topic, kKafkaTimeout));
  cli::Offsets ends;
  for (int32_t i = 0; i < kPartitions; ++i) ends[{topic, i}] = RD_KAFKA_OFFSET_END;
  const cli::PartitionList list = cli::ToList(ends);
  const auto error = rd_kafka_offsets_for_times(client.handle(), list.get(), Milliseconds(kKafkaTimeout));
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(error, topic);
  for (int i = 0; i < list->cnt; ++i) {
    const rd_kafka_topic_partition_t& partition = list->elems[i];
    if (partition.err != RD_KAFKA_RESP_ERR_NO_ERROR) return cli::KafkaStatus(partition.err, topic);
    ends[{topic, partition.partition}] = partition.offset;
  }
  return ends;
}

absl::Status CreateLoadTopic(const LoadOptions& load, const std::string& topic) {
  const auto admin = KafkaOf(RD_KAFKA_PRODUCER, load);
  absl::Status created;
  Eventually([&] {
    created = CreateTopicOnce(*admin, topic);
    return created.ok();
  });
  return created;
}

}  // namespace synod::testing
