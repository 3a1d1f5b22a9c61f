#include "tests/interop/kafka/librdkafka/client.h"

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <utility>

namespace synod::interop {
namespace {

[[noreturn]] void Refuse(const char* why) {
  std::fprintf(stderr, "kafka_driver: %s\n", why);
  std::exit(2);
}

// The properties in the file that KCAT_CONFIG names, so that one file gives kcat and this driver their credentials.
Properties WithSharedProperties(Properties properties) {
  const char* const path = std::getenv("KCAT_CONFIG");
  if (path == nullptr) return properties;
  std::ifstream file(path);
  if (!file) Refuse("cannot read the file of KCAT_CONFIG");
  for (std::string name, value; std::getline(file, name, '=') && std::getline(file, value);)
    properties.emplace(name, value);
  return properties;
}

}  // namespace

Client NewClient(rd_kafka_type_t type, const Properties& properties, Prepare prepare, void* opaque) {
  char why[512];
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  for (const auto& [name, value] : WithSharedProperties(properties)) {
    if (rd_kafka_conf_set(conf, name.c_str(), value.c_str(), why, sizeof why) != RD_KAFKA_CONF_OK) Refuse(why);
  }
  rd_kafka_conf_set_opaque(conf, opaque);
  // Brokers die here on purpose, and it tells of each lost connection.
  rd_kafka_conf_set_log_cb(conf, [](const rd_kafka_t*, int, const char*, const char*) {});
  if (prepare != nullptr) prepare(conf);
  rd_kafka_t* client = rd_kafka_new(type, conf, why, sizeof why);
  if (client == nullptr) Refuse(why);
  if (type == RD_KAFKA_CONSUMER) rd_kafka_poll_set_consumer(client);
  return Client(client);
}

Json Result(Json value) { return Json{{"result", std::move(value)}}; }

Json Error(rd_kafka_resp_err_t error, const char* words) {
  return Json{{"error", static_cast<int>(error)}, {"text", words == nullptr ? rd_kafka_err2str(error) : words}};
}

Partitions OnePartition(const std::string& topic, int32_t partition, int64_t offset) {
  Partitions list(rd_kafka_topic_partition_list_new(1));
  rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), partition)->offset = offset;
  return list;
}

Partitions AllPartitions(const std::string& topic, int32_t count, int64_t offset) {
  Partitions list(rd_kafka_topic_partition_list_new(count));
  for (int32_t i = 0; i < count; ++i) rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), i)->offset = offset;
  return list;
}

Json TextOrNull(const void* bytes, size_t size) {
  if (bytes == nullptr) return nullptr;
  return std::string(static_cast<const char*>(bytes), size);
}

}  // namespace synod::interop
