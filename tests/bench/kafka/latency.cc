// From the time at which a message is due until a consumer has it.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstring>
#include <thread>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/client.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

void OnTimedDelivered(rd_kafka_t*, const rd_kafka_message_t* message, void*) {
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail(absl::StrCat("a message was not stored: ", rd_kafka_err2str(message->err)));
}

int64_t DueTime(const rd_kafka_message_t& message) {
  int64_t due = 0;
  if (message.len < sizeof due) Fail("a message of somebody else");
  std::memcpy(&due, message.payload, sizeof due);
  return due;
}

// Reads every partition from its end, on a thread of its own.
class Reader {
 public:
  Reader(const Cluster& cluster, const std::string& topic)
      : consumer_(MakeClient(
            RD_KAFKA_CONSUMER,
            {{"bootstrap.servers", cluster.brokers}, {"group.id", "latency"}, {"enable.auto.commit", "false"}})) {
    rd_kafka_poll_set_consumer(consumer_.get());
    const size_t partitions = Leaders(consumer_.get(), topic).size();
    const KafkaPtr<rd_kafka_topic_partition_list_t> all(
        rd_kafka_topic_partition_list_new(static_cast<int>(partitions)));
    for (size_t i = 0; i < partitions; ++i) {
      int64_t low = 0, high = 0;
      constexpr int kPatienceMs = 10'000;
      const auto partition = static_cast<int32_t>(i);
      if (rd_kafka_query_watermark_offsets(consumer_.get(), topic.c_str(), partition, &low, &high, kPatienceMs) !=
          RD_KAFKA_RESP_ERR_NO_ERROR) {
        Fail("no offsets of the topic");
      }
      rd_kafka_topic_partition_list_add(all.get(), topic.c_str(), partition)->offset = high;
    }
    if (rd_kafka_assign(consumer_.get(), all.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) Fail("assign");
    thread_ = std::thread([this] { Run(); });
  }
  ~Reader() { Stop(); }

  void Stop() {
    stop_ = true;
    if (thread_.joinable()) thread_.join();
  }
  uint64_t read() const { return read_; }
  void CountFrom(int64_t due) { count_from_ = due; }
  // After Stop.
  Latencies& latencies() { return latencies_; }

 private:
  void Run() {
    while (!stop_) {
      const KafkaPtr<rd_kafka_message_t> message(rd_kafka_consumer_poll(consumer_.get(), 50));
      if (message == nullptr) continue;
      if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR)
        Fail(absl::StrCat("consumer: ", rd_kafka_message_errstr(message.get())));
      const int64_t due = DueTime(*message);
      if (due >= count_from_) latencies_.Add(NowNanoseconds() - due);
      ++read_;
    }
  }

  KafkaPtr<rd_kafka_t> consumer_;
  std::atomic<bool> stop_{false};
  std::atomic<int64_t> count_from_{INT64_MAX};
  std::atomic<uint64_t> read_{0};
  Latencies latencies_;
  std::thread thread_;
};

}  // namespace

void RunLatency(const Cluster& cluster, const ProduceOptions& options) {
  if (options.megabytes_per_second <= 0) Fail("latency needs a rate");
  Reader reader(cluster, options.topic);
  const auto producer = MakeClient(
      RD_KAFKA_PRODUCER,
      {{"bootstrap.servers", cluster.brokers}, {"acks", options.acks}, {"linger.ms", absl::StrCat(options.linger_ms)}},
      OnTimedDelivered);
  const KafkaPtr<rd_kafka_topic_t> topic(rd_kafka_topic_new(producer.get(), options.topic.c_str(), nullptr));
  std::string payload(std::max(options.message_bytes, sizeof(int64_t)), 'x');

  const double period = static_cast<double>(payload.size()) * 1e3 / options.megabytes_per_second;
  const auto total = static_cast<uint64_t>((options.warm_up + options.seconds) * 1e9 / period);
  const int64_t begun = NowNanoseconds();
  reader.CountFrom(begun + static_cast<int64_t>(options.warm_up * 1e9));
  for (uint64_t sent = 0; sent < total; ++sent) {
    const int64_t due = begun + static_cast<int64_t>(period * static_cast<double>(sent));
    // The sleep is short against what is measured; a late message is late by its own clock.
    while (NowNanoseconds() < due) rd_kafka_poll(producer.get(), 1);
    std::memcpy(payload.data(), &due, sizeof due);
    while (rd_kafka_produce(topic.get(), RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, payload.data(), payload.size(),
                            nullptr, 0, nullptr) != 0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) Fail(rd_kafka_err2str(rd_kafka_last_error()));
      rd_kafka_poll(producer.get(), 1);
    }
    if (sent % 64 == 0) rd_kafka_poll(producer.get(), 0);
  }
  if (rd_kafka_flush(producer.get(), 60'000) != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail("messages were not acknowledged within 60 s");
  const int64_t patience = NowNanoseconds() + 20 * kNanosecondsPerSecond;
  while (reader.read() < total) {
    if (NowNanoseconds() > patience) Fail(absl::StrCat("the consumer has ", reader.read(), " of ", total, " messages"));
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  reader.Stop();
  JsonLine()
      .Add("mode", "latency")
      .Add("megabytes_per_second", options.megabytes_per_second)
      .Add("p50_ms", reader.latencies().Microseconds(0.5) / 1e3)
      .Add("p99_ms", reader.latencies().Microseconds(0.99) / 1e3)
      .Add("p999_ms", reader.latencies().Microseconds(0.999) / 1e3)
      .Print();
}

}  // namespace synod::bench
