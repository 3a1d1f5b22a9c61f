#include "tests/chaos/campaign/kafka_clients.h"

#include <utility>

#include "broker/tools/cli/kafka_topics.h"
#include "coordinator/base/check.h"
#include "tests/support/eventually.h"

namespace synod::testing {

std::unique_ptr<cli::KafkaClient> KafkaOf(rd_kafka_type_t type, const LoadOptions& load, cli::KafkaOptions options) {
  options.brokers = load.brokers;
  options.properties.insert(load.kafka.begin(), load.kafka.end());
  // By default it stays away from a broker that refused it for up to ten seconds.
  options.properties["reconnect.backoff.max.ms"] = "200";
  options.properties["topic.metadata.refresh.fast.interval.ms"] = "100";
  auto client = cli::KafkaClient::Create(type, std::move(options));
  SYNOD_CHECK(client.ok()) << client.status();
  return *std::move(client);
}

absl::Status CreateLoadTopic(const LoadOptions& load, const std::string& topic) {
  const auto admin = KafkaOf(RD_KAFKA_PRODUCER, load);
  absl::Status created;
  Eventually([&] {
    created = cli::CreateTopic(*admin, {.name = topic,
                                        .partitions = kPartitions,
                                        .replication_factor = 3,
                                        // Every few seconds one: bits flip in closed ones too.
                                        .settings = {{"segment.bytes", "65536"}}});
    return created.ok() || absl::IsAlreadyExists(created);
  });
  return absl::IsAlreadyExists(created) ? absl::OkStatus() : created;
}

}  // namespace synod::testing
