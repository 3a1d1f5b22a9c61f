// The failover benchmark with a client that sends one Produce request to each broker, as Kafka's Java producer does.
// librdkafka sends one for each partition, and with thousands of them it needs more processor time than the cluster.
#include <isa-l/crc.h>
#include <poll.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/kafka/wire.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

constexpr int16_t kProduce = 0, kMetadata = 3;
constexpr int kRetryBackoffMs = 20;
constexpr int32_t kWriteTimeoutMs = 60'000;

// A record batch with one record of five bytes.
std::string OneRecordBatch() {
  constexpr std::string_view kRecord(
      "\x16\0\0\0\1\x0a"
      "after\0",
      12);
  const int64_t now_ms = int64_t{std::time(nullptr)} * 1000;
  std::string checked = FieldWriter()
                            .Int16(0)       // attributes
                            .Int32(0)       // last offset delta
                            .Int64(now_ms)  // first timestamp
                            .Int64(now_ms)  // highest timestamp
                            .Int64(-1)      // producer id
                            .Int16(-1)      // producer epoch
                            .Int32(-1)      // sequence number
                            .Int32(1)
                            .Raw(kRecord)
                            .bytes();
  const uint32_t crc =
      ~crc32_iscsi(reinterpret_cast<unsigned char*>(checked.data()), static_cast<int>(checked.size()), ~0u);
  const std::string rest = FieldWriter().Int32(-1).Raw("\2").Int32(static_cast<int32_t>(crc)).Raw(checked).bytes();
  return FieldWriter().Int64(0).Bytes(rest).bytes();
}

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
    source->Send(RequestBuilder(kMetadata, 1, 0).Int32(1).String(options_.topic).Frame());
    ReplyReader reply(source->Receive(true));
    reply.Int32();  // correlation id
    const bool first = brokers_.empty();
    for (int32_t brokers = reply.Int32(); brokers > 0; --brokers) {
      const int32_t id = reply.Int32();
      const std::string host(reply.String());
      const int port = reply.Int32();
      reply.String();  // rack
      if (first) brokers_[id] = std::make_unique<Connection>(host, port);
    }
    reply.Skip(4 + 4);  // controller, number of topics
    if (const int16_t error = reply.Int16(); error != 0) Fail(absl::StrCat("Metadata: error ", error));
    reply.String();
    reply.Skip(1);  // internal
    for (int32_t partitions = reply.Int32(); partitions > 0; --partitions) {
      reply.Int16();  // an error shows as the leader -1
      const int32_t partition = reply.Int32();
      leaders_[partition] = reply.Int32();
      for (int list = 0; list < 2; ++list) reply.Skip(4 * static_cast<size_t>(reply.Int32()));
    }
  }

  void Produce() {
    std::map<int32_t, std::vector<int32_t>> by_leader;
    for (const int32_t partition : unwritten_) {
      if (brokers_.contains(leaders_.at(partition))) by_leader[leaders_.at(partition)].push_back(partition);
    }
    for (const auto& [leader, partitions] : by_leader) {
      FieldWriter request = RequestBuilder(kProduce, 3, 0);
      request.Int16(-1).Int16(-1).Int32(kWriteTimeoutMs);  // no transactional id, acks=all
      request.Int32(1).String(options_.topic).Int32(static_cast<int32_t>(partitions.size()));
      for (const int32_t partition : partitions) request.Int32(partition).Bytes(batch_);
      brokers_.at(leader)->Send(request.Frame());
    }
    for (const auto& [leader, partitions] : by_leader) TakeResponse(ReplyReader(brokers_.at(leader)->Receive(true)));
  }

  void TakeResponse(ReplyReader reply) {
    reply.Skip(4 + 4);  // correlation id, number of topics
    reply.String();
    for (int32_t partitions = reply.Int32(); partitions > 0; --partitions) {
      const int32_t partition = reply.Int32();
      const int16_t error = reply.Int16();
      reply.Skip(8 + 8);  // offset, time
      if (IsRetriable(error)) continue;
      if (error != 0) Fail(absl::StrCat("partition ", partition, ": error ", error));
      unwritten_.erase(partition);
      if (first_acknowledged_ == 0) first_acknowledged_ = NowNanoseconds();
    }
  }

  const FailoverOptions& options_;
  const std::string batch_ = OneRecordBatch();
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
