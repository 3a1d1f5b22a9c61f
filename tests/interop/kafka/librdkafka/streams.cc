#include "tests/interop/kafka/librdkafka/streams.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "tests/interop/kafka/librdkafka/client.h"

namespace synod::interop {
namespace {

using Steady = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr milliseconds kTick(20);
constexpr int kStreamPollMs = 10;
constexpr int kEndMs = 120000;
constexpr int kKeys = 100;
constexpr int kValueBytes = 100;
constexpr int64_t kFailuresTold = 10;

// Whether the test wants an end. Looks, and does not wait.
bool ToldToEnd() {
  pollfd input = {0, POLLIN, 0};
  return poll(&input, 1, 0) > 0;
}

// Less than the default of a minute: brokers are paused here, and what they were asked is to be asked again soon.
Properties ConsumerProperties(const std::string& brokers, const std::string& group) {
  return {{"bootstrap.servers", brokers},
          {"group.id", group},
          {"socket.timeout.ms", "6000"},
          {"enable.auto.commit", "false"}};
}

struct Deliveries {
  int64_t acked = 0;
  int64_t told = 0;
  int64_t failed = 0;
};

void OnStreamDelivery(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  auto* deliveries = static_cast<Deliveries*>(opaque);
  if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
    ++deliveries->acked;
  } else if (++deliveries->failed <= kFailuresTold) {
    std::printf("failed %.*s: %s\n", 12, static_cast<const char*>(message->payload), rd_kafka_err2str(message->err));
  }
}

// An idempotent producer that cannot go on without losing or doubling something says so, and sends nothing more.
void TellIfFatal(rd_kafka_t* producer) {
  char why[512];
  if (const rd_kafka_resp_err_t error = rd_kafka_fatal_error(producer, why, sizeof why);
      error != RD_KAFKA_RESP_ERR_NO_ERROR)
    std::printf("fatal %s: %s\n", rd_kafka_err2name(error), why);
}

void Tell(Deliveries* deliveries) {
  if (deliveries->told != deliveries->acked) std::printf("acked %" PRId64 "\n", deliveries->acked);
  deliveries->told = deliveries->acked;
  std::fflush(stdout);
}

void SendNumber(rd_kafka_t* producer, const std::string& topic, int64_t number) {
  const std::string key = "key-" + std::to_string(number % kKeys);
  std::string value = std::to_string(number) + " ";
  value.resize(kValueBytes, '.');
  while (rd_kafka_producev(producer, RD_KAFKA_V_TOPIC(topic.c_str()), RD_KAFKA_V_KEY(key.data(), key.size()),
                           RD_KAFKA_V_VALUE(value.data(), value.size()), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                           RD_KAFKA_V_END) == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
    rd_kafka_poll(producer, kStreamPollMs);
  }
}

}  // namespace

int WriteNumbers(const std::string& brokers, const std::string& topic, int64_t least, int64_t rate) {
  Deliveries deliveries;
  // Requests time out by default after a minute, that is, none that a paused broker has: before 2.3 librdkafka may send
  // what comes next before it repeats what timed out, and takes the broker's refusal for fatal (its pull request 4438).
  const Client producer = NewClient(
      RD_KAFKA_PRODUCER,
      {{"bootstrap.servers", brokers},
       {"enable.idempotence", "true"},
       {"acks", "all"},
       {"partitioner", "murmur2_random"},
       {"linger.ms", "5"},
       {"message.timeout.ms", "120000"}},
      [](rd_kafka_conf_t* conf) { rd_kafka_conf_set_dr_msg_cb(conf, OnStreamDelivery); }, &deliveries);
  const auto begin = Steady::now();
  int64_t sent = 0;
  while (!ToldToEnd()) {
    const auto turn = Steady::now();
    for (const int64_t due = (turn - begin) / milliseconds(1) * rate / 1000; sent < due; ++sent)
      SendNumber(producer.get(), topic, sent);
    while (Steady::now() < turn + kTick) rd_kafka_poll(producer.get(), kStreamPollMs);
    if (deliveries.failed > 0) break;
    Tell(&deliveries);
  }
  for (; sent < least; ++sent) SendNumber(producer.get(), topic, sent);
  rd_kafka_flush(producer.get(), kEndMs);
  TellIfFatal(producer.get());
  Tell(&deliveries);
  std::printf("sent %" PRId64 "\n", sent);
  return 0;
}

int FollowTopic(const std::string& brokers, const std::string& topic, int32_t partitions) {
  Properties properties = ConsumerProperties(brokers, "not-used");
  properties["auto.offset.reset"] = "error";
  properties["reconnect.backoff.max.ms"] = "500";
  const Client consumer = NewClient(RD_KAFKA_CONSUMER, properties);
  const Partitions all = AllPartitions(topic, partitions, 0);
  rd_kafka_assign(consumer.get(), all.get());
  while (!ToldToEnd()) {
    const auto turn = Steady::now();
    while (Steady::now() < turn + kTick) {
      const Message message(rd_kafka_consumer_poll(consumer.get(), kStreamPollMs));
      if (message == nullptr) continue;
      const auto* text = static_cast<const char*>(message->payload);
      if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        std::printf("error %s: %.*s\n", rd_kafka_err2name(message->err), static_cast<int>(message->len), text);
      } else {
        std::printf("%d %" PRId64 " %.*s\n", message->partition, message->offset, static_cast<int>(message->len), text);
      }
    }
    std::fflush(stdout);
  }
  return 0;
}

// ---- members of groups ----

namespace {

struct Reading {
  std::string topic;
  std::map<int32_t, int64_t> next;  // what was read since the last commit
};

std::string Words(const std::map<int32_t, int64_t>& offsets) {
  std::string words;
  for (const auto& [partition, offset] : offsets)
    words += (words.empty() ? "" : ",") + std::to_string(partition) + ":" + std::to_string(offset);
  return words;
}

void Commit(rd_kafka_t* consumer, Reading* reading) {
  if (reading->next.empty()) return;
  const std::string words = Words(reading->next);
  std::printf("committing %s\n", words.c_str());
  std::fflush(stdout);
  const Partitions offsets(rd_kafka_topic_partition_list_new(static_cast<int>(reading->next.size())));
  for (const auto& [partition, offset] : reading->next)
    rd_kafka_topic_partition_list_add(offsets.get(), reading->topic.c_str(), partition)->offset = offset;
  const rd_kafka_resp_err_t error = rd_kafka_commit(consumer, offsets.get(), /*async=*/0);
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
    std::printf("refused %s\n", rd_kafka_err2name(error));
  } else {
    std::printf("committed %s\n", words.c_str());
    reading->next.clear();
  }
  std::fflush(stdout);
}

void Tell(const char* what, const rd_kafka_topic_partition_list_t* partitions) {
  std::string words;
  for (int i = 0; i < partitions->cnt; ++i)
    words += (words.empty() ? "" : ",") + std::to_string(partitions->elems[i].partition);
  std::printf("%s %s\n", what, words.c_str());
  std::fflush(stdout);
}

void OnRebalance(rd_kafka_t* consumer, rd_kafka_resp_err_t what, rd_kafka_topic_partition_list_t* partitions,
                 void* opaque) {
  const bool assigned = what == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  auto* reading = static_cast<Reading*>(opaque);
  if (!assigned) Commit(consumer, reading);
  reading->next.clear();
  if (rd_kafka_rebalance_protocol(consumer) != std::string("COOPERATIVE")) {
    Tell(assigned ? "assigned" : "revoked", partitions);
    rd_kafka_assign(consumer, assigned ? partitions : nullptr);
    return;
  }
  // Only what changes hands is named; the rest is read on.
  rd_kafka_error_t* error = assigned ? rd_kafka_incremental_assign(consumer, partitions)
                                     : rd_kafka_incremental_unassign(consumer, partitions);
  if (error != nullptr) std::printf("refused %s\n", rd_kafka_error_name(error));
  rd_kafka_error_destroy(error);
  rd_kafka_topic_partition_list_t* all = nullptr;
  rd_kafka_assignment(consumer, &all);
  Tell("assigned", Partitions(all).get());
}

}  // namespace

int JoinGroup(const std::string& brokers, const std::string& topic, const Membership& membership) {
  Reading reading{topic, {}};
  Properties properties = ConsumerProperties(brokers, membership.group);
  properties["session.timeout.ms"] = membership.session_timeout_ms;
  properties["heartbeat.interval.ms"] = "500";
  properties["auto.offset.reset"] = "earliest";
  if (!membership.instance.empty()) properties["group.instance.id"] = membership.instance;
  if (!membership.strategy.empty()) properties["partition.assignment.strategy"] = membership.strategy;
  const Client consumer = NewClient(
      RD_KAFKA_CONSUMER, properties, [](rd_kafka_conf_t* conf) { rd_kafka_conf_set_rebalance_cb(conf, OnRebalance); },
      &reading);
  const Partitions topics = OnePartition(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_OFFSET_INVALID);
  rd_kafka_subscribe(consumer.get(), topics.get());
  while (!ToldToEnd()) {
    const auto turn = Steady::now();
    while (Steady::now() < turn + kTick) {
      const Message message(rd_kafka_consumer_poll(consumer.get(), kStreamPollMs));
      if (message == nullptr || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
      std::printf("read %d %" PRId64 "\n", message->partition, message->offset);
      reading.next[message->partition] = message->offset + 1;
    }
    Commit(consumer.get(), &reading);
  }
  rd_kafka_consumer_close(consumer.get());
  return 0;
}

}  // namespace synod::interop
