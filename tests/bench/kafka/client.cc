#include "tests/bench/kafka/client.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "tests/bench/measure.h"

namespace synod::bench {

KafkaPtr<rd_kafka_t> MakeClient(rd_kafka_type_t type, const std::vector<std::pair<std::string, std::string>>& settings,
                                DeliveryReport report, void* opaque) {
  std::array<char, 512> why{};
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  for (const auto& [key, value] : settings) {
    if (rd_kafka_conf_set(conf, key.c_str(), value.c_str(), why.data(), why.size()) != RD_KAFKA_CONF_OK)
      Fail(why.data());
  }
  if (report != nullptr) rd_kafka_conf_set_dr_msg_cb(conf, report);
  rd_kafka_conf_set_opaque(conf, opaque);
  KafkaPtr<rd_kafka_t> client(rd_kafka_new(type, conf, why.data(), why.size()));
  if (client == nullptr) Fail(why.data());
  return client;
}

std::vector<std::pair<std::string, std::string>> SettingsFor(
    const Cluster& cluster, std::vector<std::pair<std::string, std::string>> settings) {
  settings.emplace_back("bootstrap.servers", cluster.brokers);
  settings.insert(settings.end(), cluster.properties.begin(), cluster.properties.end());
  return settings;
}

std::vector<int32_t> Leaders(rd_kafka_t* client, const std::string& topic) {
  const KafkaPtr<rd_kafka_topic_t> handle(rd_kafka_topic_new(client, topic.c_str(), nullptr));
  const rd_kafka_metadata_t* found = nullptr;
  constexpr int kPatienceMs = 10'000;
  if (const auto error = rd_kafka_metadata(client, 0, handle.get(), &found, kPatienceMs);
      error != RD_KAFKA_RESP_ERR_NO_ERROR) {
    Fail(absl::StrCat("metadata of ", topic, ": ", rd_kafka_err2str(error)));
  }
  const KafkaPtr<const rd_kafka_metadata_t> metadata(found);
  std::vector<int32_t> leaders;
  if (metadata->topic_cnt == 1) {
    const auto& t = metadata->topics[0];
    leaders.resize(static_cast<size_t>(t.partition_cnt), -1);
    for (int i = 0; i < t.partition_cnt; ++i)
      leaders.at(static_cast<size_t>(t.partitions[i].id)) = t.partitions[i].leader;
  }
  return leaders;
}

}  // namespace synod::bench
