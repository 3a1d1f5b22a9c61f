// A cluster and a store in memory, with a writer between them, and a judge of all that it stores.
#pragma once

#include <gtest/gtest.h>

#include <memory>

#include "broker/tools/backup/prune.h"
#include "broker/tools/backup/writer.h"
#include "tests/support/memory_store.h"
#include "tests/unit/broker/tools/backup/fake_cluster.h"

namespace synod::topic_backup {

inline constexpr absl::Duration kTestKeep = absl::Hours(3);

inline absl::Status GoOn(uint64_t) { return absl::OkStatus(); }

inline absl::StatusOr<FakeLogs> RestoreInto(ObjectStore* store, const TopicCopy& copy, FakeLogs* logs) {
  logs->resize(copy.partitions.size());
  const auto target = [logs](const std::vector<Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
    return ApplyAppends(appends, logs);
  };
  SYNOD_RETURN_IF_ERROR(Restore(store, copy, target, &GoOn));
  return *logs;
}

// It checks every point after every change of the store, and the writer's invariants before every fetch and after every
// round.
class Backups {
 public:
  Backups() {
    store.on_change = [this](const std::string& name) { Judge(name); };
    cluster.on_sample = [this] { history_[cluster.TrueMillis()] = cluster.topics; };
    cluster.Create("a", 2).Write(0, 5);
    cluster.topics["a"].Write(1, 3);
    cluster.Create("b", 1).Write(0, 2);
  }

  std::unique_ptr<Writer> NewWriter(Writer::Options options = {}, ObjectStore* through = nullptr) {
    options.keep = kTestKeep;
    options.chunk_bytes = 200;
    options.buffer_bytes = 400;
    options.progress = [this](int64_t, int64_t) {
      running_->CheckInvariants();
      return absl::OkStatus();
    };
    return std::make_unique<Writer>(&cluster, through == nullptr ? &store : through, &cluster, ++writers, options);
  }
  absl::StatusOr<Writer::Result> Round(Writer* with, absl::Duration limit) {
    running_ = with;
    cluster.Pass(absl::Milliseconds(1));
    absl::StatusOr<Writer::Result> result = with->Round(limit);
    with->CheckInvariants();
    return result;
  }
  // Until nothing is left to copy. Returns the notes and problems.
  std::vector<std::string> BackUp(Writer* with = nullptr) {
    std::vector<std::string> said;
    for (int round = 0; round < 100; ++round) {
      const absl::StatusOr<Writer::Result> result = Round(with == nullptr ? writer.get() : with, absl::Seconds(2));
      if (result.status().message() == "injected") continue;
      if (!result.ok()) return {std::string(result.status().message())};
      for (const auto* lines : {&result->notes, &result->problems})
        said.insert(said.end(), lines->begin(), lines->end());
      if (!result->timed_out) return said;
    }
    ADD_FAILURE() << "the backup does not end";
    return said;
  }
  void PruneAll() {
    const auto prune = [this] {
      Pruning pruning;
      return Prune(&store, {cluster.TrueMillis(), /*confirmed=*/true}, kTestKeep, &pruning);
    };
    ASSERT_TRUE(prune().ok() || prune().ok());
  }
  Point Newest() {
    stores::MemoryStore plain;
    plain.objects = store.objects;
    return *ReadPoint(&plain, ListPoints(&plain)->back());
  }
  const FakeLogs& LogsOf(const std::string& topic, const TopicCopy& copy) const {
    return history_.at(copy.sampled_ms).at(topic).logs;
  }
  void ExpectCurrent() {
    const Point point = Newest();
    EXPECT_TRUE(point.unfinished.empty());
    ASSERT_EQ(point.topics.size(), cluster.topics.size());
    for (const auto& [name, copy] : point.topics) EXPECT_EQ(LogsOf(name, copy), cluster.topics.at(name).logs) << name;
  }

  FakeCluster cluster;
  uint64_t writers = 0;
  stores::MemoryStore store;
  std::unique_ptr<Writer> writer = NewWriter();
  bool exact = true;  // false: the copy may have batches that the cluster has compacted, or a wrong date

 private:
  void Judge(const std::string& changed) {
    if (store.objects.contains(changed) && changed.starts_with(kChunkFolder)) return;
    stores::MemoryStore plain;
    plain.objects = store.objects;
    for (const PointName& name : ListPoints(&plain).value_or(std::vector<PointName>())) {
      if (store.objects.contains(changed) && name.ToString() != changed) continue;
      const absl::StatusOr<Point> point = ReadPoint(&plain, name);
      ASSERT_EQ(point.status(), absl::OkStatus());
      for (const auto& [topic, copy] : point->topics) {
        FakeLogs logs;
        ASSERT_EQ(RestoreInto(&plain, copy, &logs).status(), absl::OkStatus()) << "P1, P4: after " << changed;
        EXPECT_TRUE(!exact || logs == LogsOf(topic, copy)) << "P2: " << topic << " in " << name.ToString();
      }
    }
  }

  const Writer* running_ = nullptr;
  std::map<int64_t, std::map<std::string, FakeTopic>> history_;  // by the time of each sample
};

}  // namespace synod::topic_backup
