// Throughput of a producer.
#include <algorithm>
#include <atomic>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/client.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

// What came back. Callbacks run inside rd_kafka_poll, on the thread that produces.
struct Acknowledged {
  int64_t count_from = INT64_MAX;  // answers before this are warm-up
  int64_t count_until = INT64_MAX;
  uint64_t messages = 0;
  Latencies latencies;
};

void OnDelivered(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail(absl::StrCat("a message was not stored: ", rd_kafka_err2str(message->err)));
  auto* const acknowledged = static_cast<Acknowledged*>(opaque);
  const int64_t now = NowNanoseconds();
  if (now < acknowledged->count_from || now >= acknowledged->count_until) return;
  ++acknowledged->messages;
  acknowledged->latencies.Add(now - reinterpret_cast<int64_t>(message->_private));
}

int64_t Nanoseconds(double seconds) {
  return static_cast<int64_t>(seconds * static_cast<double>(kNanosecondsPerSecond));
}

// Messages are cut from this much text, so that none repeats within a batch.
constexpr size_t kTextBytes = 8 << 20;

// Words of a small vocabulary in random order: codecs shrink it to a half or a third, as they do logs and JSON.
std::string CompressibleText(size_t bytes) {
  uint64_t state = 1;
  const auto next = [&state] { return (state = state * 6364136223846793005u + 1442695040888963407u) >> 33; };
  std::vector<std::string> words(512);
  for (std::string& word : words) {
    for (uint64_t n = 3 + next() % 10; n > 0; --n) word.push_back(static_cast<char>('a' + next() % 26));
  }
  std::string text;
  while (text.size() < bytes) absl::StrAppend(&text, words[next() % words.size()], " ");
  return text;
}

void CheckTransactionStep(const rd_kafka_error_t* error) {
  if (error != nullptr) Fail(absl::StrCat("a transaction failed: ", rd_kafka_error_string(error)));
}

void Flush(rd_kafka_t* producer) {
  if (rd_kafka_flush(producer, 60'000) != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail("messages were not acknowledged within 60 s");
}

}  // namespace

void RunProduce(const Cluster& cluster, const ProduceOptions& options) {
  Acknowledged acknowledged;
  auto settings = SettingsFor(cluster, {{"acks", options.acks},
                                        {"linger.ms", absl::StrCat(options.linger_ms)},
                                        {"compression.codec", options.codec},
                                        {"queue.buffering.max.messages", "100000"}});
  if (options.commit_ms > 0) settings.emplace_back("transactional.id", options.topic);
  const auto producer = MakeClient(RD_KAFKA_PRODUCER, settings, OnDelivered, &acknowledged);
  const KafkaPtr<rd_kafka_topic_t> topic(rd_kafka_topic_new(producer.get(), options.topic.c_str(), nullptr));
  const std::string text = CompressibleText(kTextBytes + options.message_bytes);
  if (options.commit_ms > 0) {
    CheckTransactionStep(rd_kafka_init_transactions(producer.get(), 60'000));
    CheckTransactionStep(rd_kafka_begin_transaction(producer.get()));
  }

  const int64_t begun = NowNanoseconds();
  acknowledged.count_from = begun + Nanoseconds(options.warm_up);
  acknowledged.count_until = acknowledged.count_from + Nanoseconds(options.seconds);
  const double period = options.megabytes_per_second > 0
                            ? static_cast<double>(options.message_bytes) * 1e3 / options.megabytes_per_second
                            : 0;
  double server_cpu = 0, own_cpu = 0;
  bool warm = false;
  const int64_t interval = options.commit_ms * kNanosecondsPerMillisecond;
  int64_t next_commit = begun + interval;
  double commits = 0, drain_ms = 0, end_ms = 0;
  for (uint64_t sent = 0;; ++sent) {
    int64_t now = NowNanoseconds();
    if (!warm && now >= acknowledged.count_from) {
      warm = true;
      server_cpu = CpuSeconds(cluster.processes);
      own_cpu = OwnCpuSeconds();
    }
    if (now >= acknowledged.count_until) break;
    if (options.commit_ms > 0 && now >= next_commit) {
      const int64_t started = now;
      Flush(producer.get());  // which the commit would do itself
      const int64_t drained = NowNanoseconds();
      CheckTransactionStep(rd_kafka_commit_transaction(producer.get(), -1));
      CheckTransactionStep(rd_kafka_begin_transaction(producer.get()));
      now = NowNanoseconds();
      // Otherwise a commit that outlasts the interval would leave the next transaction a single record.
      next_commit = std::max(started + interval, now + interval / 4);
      if (warm) {
        ++commits;
        drain_ms += static_cast<double>(drained - started) / 1e6;
        end_ms += static_cast<double>(now - drained) / 1e6;
      }
    }
    for (const int64_t due = begun + static_cast<int64_t>(period * static_cast<double>(sent)); now < due;
         now = NowNanoseconds()) {
      rd_kafka_poll(producer.get(), 1);
    }
    char* const payload = const_cast<char*>(text.data()) + sent * options.message_bytes % kTextBytes;
    while (rd_kafka_produce(topic.get(), RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, payload, options.message_bytes,
                            nullptr, 0, reinterpret_cast<void*>(now)) != 0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) Fail(rd_kafka_err2str(rd_kafka_last_error()));
      rd_kafka_poll(producer.get(), 10);
    }
    if (sent % 64 == 0) rd_kafka_poll(producer.get(), 0);
  }
  server_cpu = CpuSeconds(cluster.processes) - server_cpu;
  own_cpu = OwnCpuSeconds() - own_cpu;
  Flush(producer.get());
  if (options.commit_ms > 0) CheckTransactionStep(rd_kafka_commit_transaction(producer.get(), -1));

  const double megabytes = static_cast<double>(acknowledged.messages * options.message_bytes) / 1e6;
  JsonLine()
      .Add("mode", "produce")
      .Add("codec", options.codec)
      .Add("megabytes_per_second", megabytes / options.seconds)
      .Add("commits_per_second", commits / options.seconds)
      .Add("drain_ms", drain_ms / std::max(commits, 1.0))
      .Add("end_ms", end_ms / std::max(commits, 1.0))
      .Add("p50_ms", acknowledged.latencies.Microseconds(0.5) / 1e3)
      .Add("p99_ms", acknowledged.latencies.Microseconds(0.99) / 1e3)
      .Add("server_ms_per_megabyte", server_cpu * 1e3 / std::max(megabytes, 1e-9))
      .Add("generator_cpu", own_cpu / options.seconds)
      .Print();
}

}  // namespace synod::bench
