// How long it takes until every partition of a killed leader can be written again.
#include <signal.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/client.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

struct Round {
  std::vector<int64_t> acknowledged;  // by partition; 0: not yet
  size_t open = 0;
};

void OnFailoverDelivered(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail(absl::StrCat("a message was not stored: ", rd_kafka_err2str(message->err)));
  auto* const round = static_cast<Round*>(opaque);
  round->acknowledged.at(static_cast<size_t>(message->partition)) = NowNanoseconds();
  --round->open;
}

// One message to every partition; returns when all are acknowledged.
void WriteAll(rd_kafka_t* producer, rd_kafka_topic_t* topic, Round* round) {
  round->open = round->acknowledged.size();
  for (size_t i = 0; i < round->acknowledged.size(); ++i) {
    char payload[] = "after";
    if (rd_kafka_produce(topic, static_cast<int32_t>(i), RD_KAFKA_MSG_F_COPY, payload, sizeof payload, nullptr, 0,
                         nullptr) != 0) {
      Fail(rd_kafka_err2str(rd_kafka_last_error()));
    }
  }
  const int64_t limit = NowNanoseconds() + 60 * kNanosecondsPerSecond;
  while (round->open > 0) {
    rd_kafka_poll(producer, 1);
    if (NowNanoseconds() > limit) Fail(absl::StrCat(round->open, " partitions cannot be written after 60 s"));
  }
}

KafkaPtr<rd_kafka_t> MakeImpatientProducer(const Cluster& cluster, Round* round) {
  // The waits of the client are made short: what is measured is the cluster.
  const auto settings = SettingsFor(cluster, {{"acks", "all"},
                                              {"linger.ms", "0"},
                                              {"retry.backoff.ms", "20"},
                                              {"topic.metadata.refresh.fast.interval.ms", "20"},
                                              {"reconnect.backoff.ms", "20"},
                                              {"reconnect.backoff.max.ms", "50"},
                                              {"log_level", "2"}});
  return MakeClient(RD_KAFKA_PRODUCER, settings, OnFailoverDelivered, round);
}

double OwnProcessorMilliseconds() { return 1000.0 * static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace

void FillPartitions(const Cluster& cluster, const FailoverOptions& options) {
  Round round;
  round.acknowledged.resize(static_cast<size_t>(options.partitions));
  const auto producer = MakeImpatientProducer(cluster, &round);
  const KafkaPtr<rd_kafka_topic_t> topic(rd_kafka_topic_new(producer.get(), options.topic.c_str(), nullptr));
  const int64_t begun = NowNanoseconds();
  WriteAll(producer.get(), topic.get(), &round);
  JsonLine().Add("mode", "fill").Add("milliseconds", Milliseconds(NowNanoseconds() - begun)).Print();
}

void RunFailover(const Cluster& cluster, const FailoverOptions& options) {
  Round round;
  round.acknowledged.resize(static_cast<size_t>(options.partitions));
  const auto producer = MakeImpatientProducer(cluster, &round);
  const KafkaPtr<rd_kafka_topic_t> topic(rd_kafka_topic_new(producer.get(), options.topic.c_str(), nullptr));
  WriteAll(producer.get(), topic.get(), &round);
  if (::kill(options.victim, SIGKILL) != 0) Fail(absl::StrCat("kill: ", std::strerror(errno)));
  const int64_t killed = NowNanoseconds();
  const double processor_before = OwnProcessorMilliseconds();
  WriteAll(producer.get(), topic.get(), &round);
  std::vector<int64_t> took = round.acknowledged;
  std::sort(took.begin(), took.end());
  JsonLine()
      .Add("mode", "failover")
      .Add("first_ms", Milliseconds(took.front() - killed))
      .Add("median_ms", Milliseconds(took[took.size() / 2] - killed))
      .Add("milliseconds", Milliseconds(took.back() - killed))
      .Add("client_cpu_ms", OwnProcessorMilliseconds() - processor_before)
      .Print();
}

}  // namespace synod::bench
