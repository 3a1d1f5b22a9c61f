// Throughput of a consumer that reads a whole topic.
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/client.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

struct Consumed {
  std::vector<int64_t> next;  // offset, by partition
  int64_t missing = 0;        // messages
  uint64_t bytes = 0;
};

void OnConsumed(rd_kafka_message_t* message, void* opaque) {
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) Fail(absl::StrCat("consumer: ", rd_kafka_message_errstr(message)));
  auto* const consumed = static_cast<Consumed*>(opaque);
  if (message->offset != consumed->next.at(static_cast<size_t>(message->partition))++)
    Fail(absl::StrCat("partition ", message->partition, ": offset ", message->offset, " is out of order"));
  --consumed->missing;
  consumed->bytes += message->len;
}

}  // namespace

void RunConsume(const Cluster& cluster, const std::string& name) {
  constexpr int kPatienceMs = 30'000;
  // librdkafka pauses for a second whenever its queue is full, so the queue is as large as it can be.
  const auto consumer = MakeClient(RD_KAFKA_CONSUMER, SettingsFor(cluster, {{"queued.min.messages", "10000000"},
                                                                            {"queued.max.messages.kbytes", "2097151"},
                                                                            {"enable.auto.commit", "false"},
                                                                            {"fetch.wait.max.ms", "10"}}));
  const KafkaPtr<rd_kafka_topic_t> topic(rd_kafka_topic_new(consumer.get(), name.c_str(), nullptr));
  const KafkaPtr<rd_kafka_queue_t> queue(rd_kafka_queue_new(consumer.get()));
  const auto partitions = static_cast<int32_t>(Leaders(consumer.get(), name).size());
  Consumed consumed;
  for (int32_t partition = 0; partition < partitions; ++partition) {
    int64_t low = 0, high = 0;
    if (rd_kafka_query_watermark_offsets(consumer.get(), name.c_str(), partition, &low, &high, kPatienceMs) != 0)
      Fail(absl::StrCat("no offsets of ", name));
    consumed.next.push_back(low);
    consumed.missing += high - low;
  }
  if (consumed.missing == 0) Fail(absl::StrCat(name, " is empty"));

  const double server_before = CpuSeconds(cluster.processes), own_before = OwnCpuSeconds();
  const int64_t begun = NowNanoseconds();
  for (int32_t partition = 0; partition < partitions; ++partition) {
    if (rd_kafka_consume_start_queue(topic.get(), partition, consumed.next[partition], queue.get()) != 0)
      Fail(rd_kafka_err2str(rd_kafka_last_error()));
  }
  while (consumed.missing > 0) {
    if (rd_kafka_consume_callback_queue(queue.get(), kPatienceMs, OnConsumed, &consumed) <= 0)
      Fail(absl::StrCat(consumed.missing, " messages did not arrive within 30 s"));
  }
  const double seconds = Milliseconds(NowNanoseconds() - begun) / 1e3;
  const double megabytes = static_cast<double>(consumed.bytes) / 1e6;
  JsonLine()
      .Add("mode", "consume")
      .Add("megabytes", megabytes)
      .Add("megabytes_per_second", megabytes / seconds)
      .Add("server_ms_per_megabyte", (CpuSeconds(cluster.processes) - server_before) * 1e3 / megabytes)
      .Add("generator_cpu", (OwnCpuSeconds() - own_before) / seconds)
      .Print();
  for (int32_t partition = 0; partition < partitions; ++partition) rd_kafka_consume_stop(topic.get(), partition);
}

}  // namespace synod::bench
