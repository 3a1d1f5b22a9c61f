#include <algorithm>
#include <chrono>
#include <vector>

#include "tests/interop/kafka/librdkafka/commands.h"

namespace synod::interop {
namespace {

constexpr int kPollMs = 100;
constexpr auto kPatience = std::chrono::seconds(20);

struct Delivery {
  rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
  int64_t first_offset = INT64_MAX;
};

void OnDelivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  auto* delivery = static_cast<Delivery*>(opaque);
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) delivery->error = message->err;
  delivery->first_offset = std::min(delivery->first_offset, message->offset);
}

rd_kafka_headers_t* HeadersOf(const Json& record) {
  rd_kafka_headers_t* headers = rd_kafka_headers_new(1);
  for (const auto& [name, value] : record["headers"].items()) {
    const std::string text = value;
    rd_kafka_header_add(headers, name.c_str(), -1, text.data(), static_cast<ssize_t>(text.size()));
  }
  return headers;
}

// Null stays null: a record without a key, a tombstone.
struct Text {
  explicit Text(const Json& json) : is_null(json.is_null()), text(is_null ? "" : json.get<std::string>()) {}
  void* data() { return is_null ? nullptr : text.data(); }
  bool is_null;
  std::string text;
};

Json RecordOf(const rd_kafka_message_t& message) {
  Json headers = Json::object();
  rd_kafka_headers_t* list = nullptr;
  const char* name = nullptr;
  const void* value = nullptr;
  size_t size = 0;
  rd_kafka_message_headers(&message, &list);
  for (size_t i = 0; list != nullptr && rd_kafka_header_get_all(list, i, &name, &value, &size) == 0; ++i)
    headers[name] = TextOrNull(value, size);
  return {{"partition", message.partition},
          {"offset", message.offset},
          {"key", TextOrNull(message.key, message.key_len)},
          {"value", TextOrNull(message.payload, message.len)},
          {"headers", headers}};
}

// Polls until there are `count` records, or patience ends: then there are fewer.
Json Take(rd_kafka_t* consumer, size_t count) {
  Json records = Json::array();
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (records.size() < count && std::chrono::steady_clock::now() < deadline) {
    const Message message(rd_kafka_consumer_poll(consumer, kPollMs));
    if (message != nullptr && message->err == RD_KAFKA_RESP_ERR_NO_ERROR) records.push_back(RecordOf(*message));
  }
  return records;
}

// A topic that is new to a client whose brokers have answered already is asked for at the end of the second only,
// unless somebody wants to know.
void LearnTopic(rd_kafka_t* client, const std::string& topic) {
  rd_kafka_topic_t* handle = rd_kafka_topic_new(client, topic.c_str(), nullptr);
  const rd_kafka_metadata_t* metadata = nullptr;
  if (rd_kafka_metadata(client, 0, handle, &metadata, kPollMs) == RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_metadata_destroy(metadata);
  rd_kafka_topic_destroy(handle);
}

}  // namespace

Json Produce(const std::string& brokers, const Json& command) {
  Delivery delivery;
  const Client producer = NewClient(
      RD_KAFKA_PRODUCER,
      {{"bootstrap.servers", brokers},
       {"compression.type", command["codec"]},
       {"acks", command["acks"]},
       {"enable.idempotence", command["idempotent"].get<bool>() ? "true" : "false"},
       {"linger.ms", "20"},
       {"topic.metadata.propagation.max.ms", "1000"},
       {"message.timeout.ms", "20000"}},
      [](rd_kafka_conf_t* conf) { rd_kafka_conf_set_dr_msg_cb(conf, OnDelivery); }, &delivery);
  const std::string topic = command["topic"];
  LearnTopic(producer.get(), topic);
  for (const Json& record : command["records"]) {
    Text key(record["key"]);
    Text value(record["value"]);
    const rd_kafka_resp_err_t error = rd_kafka_producev(
        producer.get(), RD_KAFKA_V_TOPIC(topic.c_str()), RD_KAFKA_V_PARTITION(command["partition"].get<int32_t>()),
        RD_KAFKA_V_KEY(key.data(), key.text.size()), RD_KAFKA_V_VALUE(value.data(), value.text.size()),
        RD_KAFKA_V_HEADERS(HeadersOf(record)), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return Error(error);
  }
  const rd_kafka_resp_err_t error =
      rd_kafka_flush(producer.get(), static_cast<int>(kPatience / std::chrono::milliseconds(1)));
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return Error(error);
  if (delivery.error != RD_KAFKA_RESP_ERR_NO_ERROR) return Error(delivery.error);
  return Result(delivery.first_offset);
}

Json Consume(const std::string& brokers, const Json& command) {
  const Client consumer =
      NewClient(RD_KAFKA_CONSUMER, {{"bootstrap.servers", brokers},
                                    {"group.id", "not-used"},
                                    {"isolation.level", command.value("isolation", "read_committed")},
                                    {"enable.auto.commit", "false"}});
  const Partitions all = AllPartitions(command["topic"], command["partitions"], RD_KAFKA_OFFSET_BEGINNING);
  rd_kafka_assign(consumer.get(), all.get());
  return Result(Take(consumer.get(), command["count"]));
}

Json ReadAsGroup(const std::string& brokers, const Json& command) {
  const std::string topic = command["topic"];
  const Client consumer = NewClient(RD_KAFKA_CONSUMER, {{"bootstrap.servers", brokers},
                                                        {"group.id", command["group"]},
                                                        {"auto.offset.reset", "earliest"},
                                                        {"enable.auto.commit", "false"}});
  const Partitions topics = OnePartition(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_OFFSET_INVALID);
  rd_kafka_resp_err_t error = rd_kafka_subscribe(consumer.get(), topics.get());
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return Error(error);
  Json records = Take(consumer.get(), command["count"]);

  std::map<int32_t, int64_t> next;
  for (const Json& record : records) next[record["partition"]] = record["offset"].get<int64_t>() + 1;
  const Partitions read(rd_kafka_topic_partition_list_new(static_cast<int>(next.size())));
  for (const auto& [partition, offset] : next)
    rd_kafka_topic_partition_list_add(read.get(), topic.c_str(), partition)->offset = offset;
  if (!next.empty()) error = rd_kafka_commit(consumer.get(), read.get(), /*async=*/0);
  rd_kafka_consumer_close(consumer.get());
  return error == RD_KAFKA_RESP_ERR_NO_ERROR ? Result(std::move(records)) : Error(error);
}

Json BeginTransaction(const std::string& brokers, const Json& command) {
  const Client producer =
      NewClient(RD_KAFKA_PRODUCER, {{"bootstrap.servers", brokers}, {"transactional.id", command["id"]}});
  rd_kafka_error_t* error = rd_kafka_init_transactions(producer.get(), 60000);
  if (error == nullptr) return Result(nullptr);
  const Json said = Error(rd_kafka_error_code(error), rd_kafka_error_string(error));
  rd_kafka_error_destroy(error);
  return said;
}

}  // namespace synod::interop
