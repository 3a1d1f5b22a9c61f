// Creates the topics that the other modes use.
#include <unistd.h>

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/client.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

constexpr int kTopicPatienceMs = 30'000;

KafkaPtr<rd_kafka_NewTopic_t> Describe(const TopicOptions& options) {
  std::array<char, 512> why{};
  const bool placed = options.leader >= 0;
  KafkaPtr<rd_kafka_NewTopic_t> topic(rd_kafka_NewTopic_new(options.name.c_str(), options.partitions,
                                                            placed ? -1 : options.replicas, why.data(), why.size()));
  if (topic == nullptr) Fail(why.data());
  if (!placed) return topic;
  std::vector<int32_t> others = options.broker_ids;
  others.erase(std::remove(others.begin(), others.end(), options.leader), others.end());
  if (others.size() + 1 < static_cast<size_t>(options.replicas)) Fail("fewer brokers than replicas");
  for (int32_t partition = 0; partition < options.partitions; ++partition) {
    std::vector<int32_t> replicas = {options.leader};
    replicas.insert(replicas.end(), others.begin(), others.begin() + options.replicas - 1);
    if (rd_kafka_NewTopic_set_replica_assignment(topic.get(), partition, replicas.data(), replicas.size(), why.data(),
                                                 why.size()) != RD_KAFKA_RESP_ERR_NO_ERROR) {
      Fail(why.data());
    }
    // The next partition's followers in another order: whoever leads after the first leader's death, it is spread.
    std::rotate(others.begin(), others.begin() + 1, others.end());
  }
  return topic;
}

}  // namespace

void CreateTopic(const Cluster& cluster, const TopicOptions& options) {
  const int64_t begun = NowNanoseconds();
  const auto client = MakeClient(RD_KAFKA_PRODUCER, SettingsFor(cluster));
  const auto topic = Describe(options);
  const KafkaPtr<rd_kafka_queue_t> queue(rd_kafka_queue_new(client.get()));
  rd_kafka_NewTopic_t* topics[] = {topic.get()};
  rd_kafka_CreateTopics(client.get(), topics, 1, nullptr, queue.get());
  const KafkaPtr<rd_kafka_event_t> event(rd_kafka_queue_poll(queue.get(), kTopicPatienceMs));
  if (event == nullptr) Fail("no answer to CreateTopics");
  if (rd_kafka_event_error(event.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) Fail(rd_kafka_event_error_string(event.get()));
  size_t count = 0;
  const auto** const results =
      rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result(event.get()), &count);
  if (count != 1) Fail("CreateTopics answered for another number of topics");
  if (rd_kafka_topic_result_error(results[0]) != RD_KAFKA_RESP_ERR_NO_ERROR)
    Fail(rd_kafka_topic_result_error_string(results[0]));

  for (;;) {
    const std::vector<int32_t> leaders = Leaders(client.get(), options.name);
    if (leaders.size() == static_cast<size_t>(options.partitions) &&
        std::count(leaders.begin(), leaders.end(), -1) == 0)
      break;
    if (NowNanoseconds() - begun > kTopicPatienceMs * kNanosecondsPerMillisecond)
      Fail(absl::StrCat(options.name, " has partitions without a leader"));
    usleep(20'000);
  }
  JsonLine()
      .Add("mode", "topic")
      .Add("partitions", options.partitions)
      .Add("milliseconds", Milliseconds(NowNanoseconds() - begun))
      .Print();
}

}  // namespace synod::bench
