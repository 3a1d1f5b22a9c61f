// Committed offsets per second.
#include <poll.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/bench/kafka/modes.h"
#include "tests/bench/kafka/wire.h"
#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

// Asks the first broker who coordinates the group; asks again while nobody does.
std::pair<std::string, int> Coordinator(const Cluster& cluster, const std::string& group) {
  const auto [host, port] = FirstBroker(cluster.brokers);
  Connection connection(host, port);
  for (int attempt = 0; attempt < 100; ++attempt) {
    const auto found = connection.Call(broker::protocol::FindCoordinatorRequest{group, 0, {}}, 0);
    if (found.error_code == 0) return {found.host, found.port};
    ::poll(nullptr, 0, 50);
  }
  Fail(absl::StrCat("group ", group, " has no coordinator"));
}

// One group: commits of partition 0, the next as soon as one is answered.
class Committer {
 public:
  Committer(const Cluster& cluster, const std::string& topic, size_t number)
      : Committer(Coordinator(cluster, absl::StrCat("load-", number)), topic, absl::StrCat("load-", number)) {}

  void Queue(size_t commits) {
    for (size_t i = 0; i < commits; ++i) {
      commit_.topics[0].partitions[0].committed_offset = static_cast<int64_t>(sent_);
      broker::protocol::AppendRequest(commit_, 2, static_cast<int32_t>(sent_), "kafka_load", &out_);
      ++sent_;
    }
  }
  void Flush() {
    if (!out_.empty()) connection_.Send(out_);
    out_.clear();
  }
  // Handles all replies that are here.
  size_t TakeReplies() {
    size_t count = 0;
    for (std::string_view bytes; !(bytes = connection_.Receive(false)).empty(); ++count) {
      if (broker::protocol::CorrelationIdOf(bytes) != static_cast<int32_t>(answered_)) Fail("replies out of order");
      const auto reply = ResponseOf<broker::protocol::OffsetCommitResponse>(bytes, 2);
      if (const int16_t error = reply.topics.at(0).partitions.at(0).error_code)
        Fail(absl::StrCat("a commit got error ", error));
      ++answered_;
    }
    return count;
  }
  // What the cluster has is what was answered last.
  void Verify() {
    while (answered_ < sent_) {
      pollfd waiting = {connection_.fd(), POLLIN, 0};
      ::poll(&waiting, 1, 1000);
      TakeReplies();
    }
    broker::protocol::OffsetFetchRequest request;
    request.group_id = group_;
    request.topics.emplace().push_back({topic_, {0}});
    const int64_t offset = connection_.Call(request, 1).topics.at(0).partitions.at(0).committed_offset;
    if (offset != static_cast<int64_t>(sent_) - 1) {
      Fail(absl::StrCat(group_, " committed ", sent_ - 1, " and reads ", offset));
    }
  }
  int fd() const { return connection_.fd(); }

 private:
  Committer(const std::pair<std::string, int>& coordinator, std::string topic, std::string group)
      : topic_(std::move(topic)), group_(std::move(group)), connection_(coordinator.first, coordinator.second) {
    // Generation -1 without a member: a group that assigns its partitions itself.
    commit_.group_id = group_;
    commit_.topics.push_back({topic_, {{0, 0, -1, -1, ""}}});
  }

  const std::string topic_;
  const std::string group_;
  Connection connection_;
  broker::protocol::OffsetCommitRequest commit_;
  std::string out_;
  uint64_t sent_ = 0;
  uint64_t answered_ = 0;
};

}  // namespace

void RunCommits(const Cluster& cluster, const CommitOptions& options) {
  std::vector<std::unique_ptr<Committer>> committers;
  std::vector<pollfd> waiting;
  for (size_t i = 0; i < options.groups; ++i) {
    committers.push_back(std::make_unique<Committer>(cluster, options.topic, i));
    committers.back()->Queue(options.outstanding);
    committers.back()->Flush();
    waiting.push_back({committers.back()->fd(), POLLIN, 0});
  }
  const int64_t from = NowNanoseconds() + static_cast<int64_t>(options.warm_up * 1e9);
  const int64_t until = from + static_cast<int64_t>(options.seconds * 1e9);
  uint64_t answered = 0;
  double server_cpu = 0, own_cpu = 0;
  bool warm = false;
  for (int64_t now = NowNanoseconds(); now < until; now = NowNanoseconds()) {
    if (!warm && now >= from) {
      warm = true;
      server_cpu = CpuSeconds(cluster.processes);
      own_cpu = OwnCpuSeconds();
    }
    ::poll(waiting.data(), waiting.size(), 10);
    for (size_t i = 0; i < committers.size(); ++i) {
      if (waiting[i].revents == 0) continue;
      const size_t replies = committers[i]->TakeReplies();
      if (warm) answered += replies;
      committers[i]->Queue(replies);
      committers[i]->Flush();
    }
  }
  server_cpu = CpuSeconds(cluster.processes) - server_cpu;
  own_cpu = OwnCpuSeconds() - own_cpu;
  for (const auto& committer : committers) committer->Verify();
  JsonLine()
      .Add("mode", "commits")
      .Add("per_second", static_cast<double>(answered) / options.seconds)
      .Add("server_us_per_operation", server_cpu * 1e6 / static_cast<double>(std::max<uint64_t>(answered, 1)))
      .Add("generator_cpu", own_cpu / options.seconds)
      .Print();
}

}  // namespace synod::bench
