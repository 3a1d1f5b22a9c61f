// The failover benchmark with a client that sends one Produce request to each broker, as Kafka's Java producer does.
// librdkafka sends one for each partition, and with thousands of them it needs more processor time than the cluster.
#include <poll.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/model/record_batch.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/kafka/wire.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

constexpr int16_t kProduceVersion = 3;
constexpr int kRetryBackoffMs = 20;
constexpr int32_t kWriteTimeoutMs = 60'000;

// UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER and the two NOT_ENOUGH_REPLICAS.
bool IsRetriable(int16_t error) { return error == 3 || error == 5 || error == 6 || error == 19 || error == 20; }

class BatchingProducer {
 public:
  BatchingProducer(const Cluster& cluster, const FailoverOptions& options) : options_(options) {
    const auto [host, port] = FirstBroker(cluster.brokers);
    Connection bootstrap(host, port);
    RefreshMetadata(&bootstrap);
  }

  // One record to every partition. Returns when all are acknowledged, with the time of the first acknowledgement.
  int64_t WriteAll() {
    for (int32_t partition = 0; partition < options_.partitions; ++partition) unwritten_.insert(partition);
    const int64_t limit = NowNanoseconds() + kWriteTimeoutMs * kNanosecondsPerMillisecond;
    first_acknowledged_ = 0;
    for (Produce(); !unwritten_.empty(); Produce()) {
      if (NowNanoseconds() > limit) Fail(absl::StrCat(unwritten_.size(), " partitions cannot be written after 60 s"));
      ::poll(nullptr, 0, kRetryBackoffMs);
      RefreshMetadata(brokers_.begin()->second.get());
    }
    return first_acknowledged_;
  }

  // What a client does when that broker's connection breaks.
  void DisconnectFromLeader() {
    const int32_t leader = leaders_.at(0);
    for (const auto& [partition, other] : leaders_) {
      if (other != leader) Fail(absl::StrCat("partitions 0 and ", partition, " have different leaders"));
    }
    brokers_.at(leader)->WaitUntilClosed();
    brokers_.erase(leader);
  }

 private:
  // Only the first response adds brokers, so a killed one stays forgotten.
  void RefreshMetadata(Connection* source) {
    broker::protocol::MetadataRequest request;
    request.topics.emplace().push_back({{}, options_.topic});
    const auto reply = source->Call(request, 1);
    if (brokers_.empty()) {
      for (const auto& node : reply.brokers)
        brokers_[node.node_id] = std::make_unique<Connection>(node.host, node.port);
    }
    const auto& topic = reply.topics.at(0);
    if (topic.error_code != 0) Fail(absl::StrCat("Metadata: error ", topic.error_code));
    // An error shows as the leader -1.
    for (const auto& partition : topic.partitions) leaders_[partition.partition_index] = partition.leader_id;
  }

  void Produce() {
    std::map<int32_t, std::vector<int32_t>> by_leader;
    for (const int32_t partition : unwritten_) {
      if (brokers_.contains(leaders_.at(partition))) by_leader[leaders_.at(partition)].push_back(partition);
    }
    for (const auto& [leader, partitions] : by_leader) {
      broker::protocol::ProduceRequest request;
      request.acks = -1;
      request.timeout_ms = kWriteTimeoutMs;
      request.topic_data.push_back({options_.topic, {}});
      for (const int32_t partition : partitions) request.topic_data[0].partition_data.push_back({partition, batch_});
      brokers_.at(leader)->Send(RequestFrame(request, kProduceVersion));
    }
    for (const auto& [leader, partitions] : by_leader) TakeResponse(brokers_.at(leader)->Receive(true));
  }

  void TakeResponse(std::string_view frame) {
    const auto reply = ResponseOf<broker::protocol::ProduceResponse>(frame, kProduceVersion);
    for (const auto& result : reply.responses.at(0).partition_responses) {
      const int32_t partition = result.index;
      const int16_t error = result.error_code;
      if (IsRetriable(error)) continue;
      if (error != 0) Fail(absl::StrCat("partition ", partition, ": error ", error));
      unwritten_.erase(partition);
      if (first_acknowledged_ == 0) first_acknowledged_ = NowNanoseconds();
    }
  }

  const FailoverOptions& options_;
  const std::string batch_ =
      broker::BatchBuilder().Add(std::nullopt, "after", int64_t{std::time(nullptr)} * 1000).Build();
  std::map<int32_t, std::unique_ptr<Connection>> brokers_;
  std::map<int32_t, int32_t> leaders_;  // by partition
  std::set<int32_t> unwritten_;
  int64_t first_acknowledged_ = 0;
};

}  // namespace

void RunBatchedFailover(const Cluster& cluster, const FailoverOptions& options) {
  BatchingProducer producer(cluster, options);
  producer.WriteAll();
  if (::kill(options.victim, SIGKILL) != 0) Fail(absl::StrCat("kill: ", std::strerror(errno)));
  const int64_t killed = NowNanoseconds();
  const double processor_before = OwnCpuSeconds();
  producer.DisconnectFromLeader();
  const int64_t first = producer.WriteAll();
  JsonLine()
      .Add("mode", "failover")
      .Add("first_ms", Milliseconds(first - killed))
      .Add("milliseconds", Milliseconds(NowNanoseconds() - killed))
      .Add("client_cpu_ms", (OwnCpuSeconds() - processor_before) * 1e3)
      .Print();
}

}  // namespace synod::bench
