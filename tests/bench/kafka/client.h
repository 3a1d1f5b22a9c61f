// librdkafka's handles as values.
#pragma once

#include <librdkafka/rdkafka.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/bench/kafka/modes.h"

namespace synod::bench {

struct KafkaDeleter {
  void operator()(rd_kafka_t* p) const { rd_kafka_destroy(p); }
  void operator()(rd_kafka_topic_t* p) const { rd_kafka_topic_destroy(p); }
  void operator()(rd_kafka_queue_t* p) const { rd_kafka_queue_destroy(p); }
  void operator()(rd_kafka_topic_partition_list_t* p) const { rd_kafka_topic_partition_list_destroy(p); }
  void operator()(const rd_kafka_metadata_t* p) const { rd_kafka_metadata_destroy(p); }
  void operator()(rd_kafka_NewTopic_t* p) const { rd_kafka_NewTopic_destroy(p); }
  void operator()(rd_kafka_event_t* p) const { rd_kafka_event_destroy(p); }
  void operator()(rd_kafka_message_t* p) const { rd_kafka_message_destroy(p); }
};
template <typename T>
using KafkaPtr = std::unique_ptr<T, KafkaDeleter>;

using DeliveryReport = void (*)(rd_kafka_t*, const rd_kafka_message_t*, void*);

// A producer or consumer with these settings; fails on one that librdkafka refuses. `opaque` is what callbacks get.
KafkaPtr<rd_kafka_t> MakeClient(rd_kafka_type_t type, const std::vector<std::pair<std::string, std::string>>& settings,
                                DeliveryReport report = nullptr, void* opaque = nullptr);

// `settings`, with the cluster's brokers and properties.
std::vector<std::pair<std::string, std::string>> SettingsFor(
    const Cluster& cluster, std::vector<std::pair<std::string, std::string>> settings = {});

// The leader of every partition; -1: none now. Empty: the topic is not known.
std::vector<int32_t> Leaders(rd_kafka_t* client, const std::string& topic);

}  // namespace synod::bench
