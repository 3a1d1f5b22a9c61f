// Restores, salvages and searches stores that are built chunk by chunk.
#include "broker/tools/backup/restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/model/transaction_marker.h"
#include "broker/tools/backup/chunk_reader.h"
#include "broker/tools/backup/topic_lives.h"
#include "tests/support/memory_store.h"
#include "tests/unit/broker/tools/backup/fake_cluster.h"

namespace synod::topic_backup {
namespace {

using broker::BatchHeader;

const char kHandWriter[] = "1700000000000-00000001";

// A memory store for several threads, which counts what it hands out.
class CountingStore final : public ObjectStore {
 public:
  absl::Status Put(const std::string& name, std::string_view bytes) override { return memory.Put(name, bytes); }
  absl::StatusOr<std::string> Get(const std::string& name, size_t tail) override {
    std::unique_lock lock(mutex_);
    ++gets;
    arrived_.notify_all();
    EXPECT_TRUE(arrived_.wait_for(lock, std::chrono::seconds(60), [this] { return gets >= first_gets_together; }));
    absl::StatusOr<std::string> bytes = memory.Get(name, tail);
    if (bytes.ok() && tail == 0) whole_bytes_ += bytes->size();
    return bytes;
  }
  absl::Status ListAfter(const std::string& folder, const std::string& after, Visit visit) override {
    return memory.ListAfter(folder, after, visit);
  }
  absl::Status Delete(const std::string& name) override { return memory.Delete(name); }
  std::string Where(const std::string& name) const override { return name; }
  int parallelism() const override { return 8; }
  size_t WholeBytes() {
    const std::lock_guard lock(mutex_);
    return whole_bytes_;
  }

  stores::MemoryStore memory;
  int gets = 0, first_gets_together = 0;

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  size_t whole_bytes_ = 0;
};

class HandMadeTopic {
 public:
  HandMadeTopic(ObjectStore* store, uint64_t series, size_t partitions) : logs(partitions), store_(store) {
    copy.partitions.resize(partitions);
    copy.spans.push_back({kHandWriter, series});
  }

  // With a producer it is transactional.
  HandMadeTopic& Record(int32_t partition, const std::string& value, int64_t producer = -1, int16_t epoch = 0) {
    const int16_t attributes = producer < 0 ? 0 : BatchHeader::kTransactional;
    BatchHeader header{.attributes = attributes, .producer_id = producer};
    if (producer >= 0) {
      header.producer_epoch = epoch;
      header.base_sequence = sequences_[{producer, epoch}]++;
    }
    return Add(partition, broker::BatchBuilder(header).Add("k", value, 1).Build());
  }
  HandMadeTopic& Marker(int64_t producer, bool commit) {
    return Add(0, broker::EncodeMarker({producer, 0, commit}, 1));
  }
  // Returns the chunk's name.
  std::string Cut() {
    std::string name = copy.spans[0].ChunkName(copy.spans[0].end++);
    FinishChunk(name, std::exchange(pieces_, {}), &bytes_);
    EXPECT_EQ(store_->Put(name, std::exchange(bytes_, "")), absl::OkStatus());
    return name;
  }

  TopicCopy copy;
  FakeLogs logs;

 private:
  HandMadeTopic& Add(int32_t partition, std::string batch) {
    const int64_t offset = copy.partitions[partition].end++;
    const auto header = broker::StampedHeader(batch, offset, broker::LeaderEpoch(3));
    batch.replace(0, header.size(), header.data(), header.size());
    pieces_.push_back({partition, offset, offset + 1, batch.size()});
    bytes_ += batch;
    logs[partition].Add(batch);
    return *this;
  }

  ObjectStore* store_;
  std::map<std::pair<int64_t, int16_t>, int32_t> sequences_;
  std::vector<Piece> pieces_;
  std::string bytes_;
};

// The leaders of the restored topics.
struct FakeLeaders {
  absl::StatusOr<std::vector<absl::Status>> Restore(ObjectStore* store, const std::vector<const TopicCopy*>& copies) {
    logs.resize(copies.size());
    for (size_t i = 0; i < copies.size(); ++i) logs[i].resize(copies[i]->partitions.size());
    options.told_gaps.assign(copies.size(), 0);
    for (const auto& [name, gap] : gaps) ++options.told_gaps[gap.topic];
    const auto target = [this](const std::vector<Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
      if (calls++ == failing_call) return absl::UnavailableError("interrupted");
      std::vector<int64_t> ends;
      for (const Append& append : appends) {
        const size_t before = logs[append.topic][append.partition].batches.size();
        ends.push_back(ApplyAppends({append}, &logs[append.topic])[0]);
        most_batches = std::max(most_batches, logs[append.topic][append.partition].batches.size() - before);
      }
      return ends;
    };
    return RestoreAll(
        store, copies, target, [](uint64_t) { return absl::OkStatus(); }, options);
  }
  void Salvage() {
    options.salvage = [this](const std::vector<SalvageGap>& found) {
      for (const SalvageGap& gap : found) {
        gaps[absl::StrCat(gap.partition, ":", gap.from, "-", gap.to)] = gap;
        aborted.insert(gap.aborted_from.begin(), gap.aborted_from.end());
      }
      return absl::OkStatus();
    };
  }

  RestoreOptions options;
  std::vector<FakeLogs> logs;
  std::map<std::string, SalvageGap> gaps;
  std::set<int64_t> aborted;
  int calls = 0, failing_call = -1;
  size_t most_batches = 0;  // in one append
};

// What a read_committed consumer gets, in the order of the commits.
std::string CommittedValues(const FakeLog& log) {
  std::string values;
  std::map<int64_t, std::string> open;
  for (const auto& [end, batch] : log.batches) {
    const BatchHeader header = BatchHeader::Decode(batch);
    EXPECT_TRUE(broker::ChecksumMatches(batch) && header.Fault().empty());
    broker::Record record;
    if (const auto marker = broker::DecodeMarker(batch)) {
      const std::string ended = std::exchange(open[marker->producer_id], "");
      if (marker->commit) values += ended;
    } else if (broker::RecordReader(std::string_view(batch).substr(broker::kBatchHeaderBytes)).Next(&record)) {
      (header.transactional() ? open[header.producer_id] : values) += *record.value;
    }
  }
  return values;
}

const std::vector<absl::Status> kOneRestored(1);

TEST(RestoreAll, ReadsInParallelAndJoinsTheChunksOfManyTopics) {
  CountingStore store;
  std::deque<HandMadeTopic> topics;
  std::vector<const TopicCopy*> copies;
  for (int t = 0; t < 10; ++t) {
    copies.push_back(&topics.emplace_back(&store, t, 2).copy);
    for (int i = 0; i < 30; ++i) topics.back().Record(i % 2, absl::StrCat(t, "-", i)).Cut();
  }
  store.first_gets_together = store.parallelism();
  FakeLeaders leaders;
  ASSERT_EQ(leaders.Restore(&store, copies).value(), std::vector<absl::Status>(10));
  for (int t = 0; t < 10; ++t) EXPECT_EQ(leaders.logs[t], topics[t].logs);
  EXPECT_EQ(store.gets, 300) << "one request for each chunk";
  EXPECT_EQ(leaders.calls, 3) << "the ends, the batches, and the ends again";
  ASSERT_EQ(leaders.Restore(&store, copies).value(), std::vector<absl::Status>(10));
  EXPECT_EQ(store.gets, 300) << "complete topics are not read again";
}

TEST(RestoreAll, AnAppendHasNoMoreMarkersThanALeaderTakes) {
  stores::MemoryStore store;
  HandMadeTopic topic(&store, 0, 1);
  for (int i = 0; i < 1200; ++i) topic.Marker(i, true).Cut();
  FakeLeaders leaders;
  ASSERT_EQ(leaders.Restore(&store, {&topic.copy}).value(), kOneRestored);
  EXPECT_EQ(leaders.most_batches, size_t{broker::cluster::kMarkersPerAppend});
  EXPECT_EQ(leaders.logs[0], topic.logs);
}

TEST(RestoreAll, LargeChunksAreReadAheadWithinTheLimitAndNotAgainAfterAnInterruption) {
  constexpr size_t kMiB = 1 << 20;
  CountingStore store;
  HandMadeTopic topic(&store, 0, 1);
  for (int i = 0; i < 8; ++i) topic.Record(0, std::string(8 * kMiB, static_cast<char>('a' + i))).Cut();
  FakeLeaders leaders{.failing_call = 1};
  ASSERT_FALSE(leaders.Restore(&store, {&topic.copy}).ok());
  EXPECT_LE(store.WholeBytes(), 9 * kMiB + ChunkReader::kReadAheadBytes);
  leaders.failing_call = leaders.calls + 8;
  ASSERT_FALSE(leaders.Restore(&store, {&topic.copy}).ok());
  const size_t before = store.WholeBytes();
  ASSERT_EQ(leaders.Restore(&store, {&topic.copy}).value(), kOneRestored);
  EXPECT_LT(store.WholeBytes() - before, 9 * kMiB);
  EXPECT_TRUE(leaders.logs[0] == topic.logs);
}

// P6, P11
TEST(RestoreAll, ADamagedChunkStopsOnlyItsTopicAndASalvageLacksOnlyItsRecords) {
  for (int lost = 0; lost < 3; ++lost) {
    SCOPED_TRACE(lost);
    CountingStore store;
    HandMadeTopic hit(&store, 0, 2), other(&store, 1, 1);
    std::vector<std::string> names(3);
    for (std::string& name : names) name = hit.Record(0, "x").Record(0, "y").Record(1, "z").Cut();
    other.Record(0, "other").Cut();
    store.memory.objects[names[lost]][70] ^= 1;
    FakeLeaders leaders;
    const std::vector<absl::Status> outcomes = leaders.Restore(&store, {&hit.copy, &other.copy}).value();
    EXPECT_THAT(std::string(outcomes[0].message()), ::testing::StartsWith(names[lost] + " is damaged"));
    EXPECT_EQ(leaders.logs[0][0].end, 2 * lost);
    EXPECT_EQ(outcomes[1], absl::OkStatus());
    EXPECT_EQ(leaders.logs[1], other.logs);

    leaders.Salvage();
    ASSERT_EQ(leaders.Restore(&store, {&hit.copy, &other.copy}).value(), std::vector<absl::Status>(2));
    EXPECT_EQ(CommittedValues(leaders.logs[0][0]) + CommittedValues(leaders.logs[0][1]), "xyxyzz");
    for (const auto& [end, batch] : hit.logs[0].batches)
      EXPECT_TRUE((end - 1) / 2 == lost || leaders.logs[0][0].batches[end] == batch) << end;
    ASSERT_EQ(leaders.gaps.size(), 2u);
    EXPECT_EQ(leaders.gaps[absl::StrCat("0:", 2 * lost, "-", 2 * lost + 2)].cause, outcomes[0].message());
    EXPECT_TRUE(leaders.gaps.contains(absl::StrCat("1:", lost, "-", lost + 1)));
  }
}

// P11
TEST(RestoreAll, ASalvageExposesNoAbortedRecordWhereverItIsInterrupted) {
  stores::MemoryStore store;
  HandMadeTopic topic(&store, 0, 1);
  topic.Record(0, "a", 3).Marker(3, true).Record(0, "X", 1).Record(0, "Y", 2).Cut();
  // One offset, and two open transactions: it is unknown whose marker it was.
  store.objects.erase(topic.Marker(2, false).Cut());
  topic.Marker(1, false).Record(0, "b", 1).Marker(1, true).Record(0, "c", 2).Marker(2, true).Cut();
  topic.Record(0, "d", 2).Marker(2, true).Cut();
  for (int failing = 0; failing < 14; ++failing) {
    FakeLeaders leaders{.options = {.request_bytes = 1}, .failing_call = failing};
    leaders.Salvage();
    ASSERT_FALSE(leaders.Restore(&store, {&topic.copy}).ok());
    EXPECT_TRUE(leaders.logs[0][0].end <= 4 || !leaders.gaps.empty()) << "the gap is reported first";
    ASSERT_EQ(leaders.Restore(&store, {&topic.copy}).value(), kOneRestored);
    EXPECT_EQ(CommittedValues(leaders.logs[0][0]), "abd") << "c follows Y without a marker between them";
    EXPECT_EQ(leaders.gaps.at("0:4-5").aborted_from, (std::vector<int64_t>{2, 3}));
  }
}

// P11: the log may hold an open transaction that the salvage knows nothing of.
TEST(RestoreAll, ASalvageStopsAtAChunkThatWasLostAfterAPartOfItWasRestored) {
  stores::MemoryStore store;
  HandMadeTopic topic(&store, 0, 1);
  const std::string chunk = topic.Record(0, "X", 1).Record(0, "a").Marker(1, false).Cut();
  topic.Record(0, "b", 1, 1).Marker(1, true).Cut();
  FakeLeaders leaders{.options = {.request_bytes = 1}, .failing_call = 2};
  ASSERT_FALSE(leaders.Restore(&store, {&topic.copy}).ok());
  ASSERT_EQ(leaders.logs[0][0].end, 1);
  store.objects.erase(chunk);
  leaders.Salvage();
  EXPECT_TRUE(absl::IsDataLoss(leaders.Restore(&store, {&topic.copy}).value().front()));
  EXPECT_EQ(CommittedValues(leaders.logs[0][0]), "");
  EXPECT_TRUE(leaders.gaps.empty());
}

// P11
TEST(RestoreAll, ASalvageCommitsNoPartOfATransactionAndNamesWhatItAborts) {
  stores::MemoryStore store;
  HandMadeTopic topic(&store, 0, 1);
  topic.Record(0, "a", 4).Marker(4, true).Record(0, "A", 1).Record(0, "B", 2).Record(0, "C", 6).Cut();
  store.objects.erase(topic.Record(0, "A", 1).Record(0, "D", 3).Marker(6, false).Record(0, "lost").Cut());
  topic.Record(0, "A", 1).Marker(1, true);     // 9: its middle is lost
  topic.Record(0, "B", 2).Marker(2, true);     // 11: its first part is aborted
  topic.Record(0, "D", 3).Marker(3, true);     // 13: it began in the gap
  topic.Record(0, "b", 4).Marker(4, true);     // the sequence goes on
  topic.Record(0, "c", 5).Marker(5, true);     // a new producer
  topic.Record(0, "d", 6, 1).Marker(6, true);  // a new epoch
  topic.Record(0, "e", 1).Marker(1, true).Record(0, "f", 3).Marker(3, true).Cut();
  FakeLeaders leaders;
  leaders.Salvage();
  ASSERT_EQ(leaders.Restore(&store, {&topic.copy}).value(), kOneRestored);
  EXPECT_EQ(CommittedValues(leaders.logs[0][0]), "abcdef");
  EXPECT_EQ(leaders.aborted, (std::set<int64_t>{2, 3, 4, 9, 11, 13}));
  EXPECT_EQ(leaders.gaps.size(), 1u);
}

TEST(RestoreAll, AnUnreadableChunkStopsOnlyItsTopicAndIsNoGap) {
  stores::MemoryStore store;
  HandMadeTopic hit(&store, 0, 1), other(&store, 1, 1);
  hit.Record(0, "x").Cut();
  hit.Record(0, "y").Cut();
  other.Record(0, "other").Cut();
  store.failing_call = store.calls;
  FakeLeaders leaders;
  leaders.Salvage();
  ASSERT_EQ(leaders.Restore(&store, {&hit.copy, &other.copy}).value_or(kOneRestored),
            (std::vector{absl::UnavailableError("injected"), absl::OkStatus()}));
  EXPECT_EQ(leaders.logs[0][0].end, 0);
  EXPECT_EQ(leaders.logs[1], other.logs);
  EXPECT_TRUE(leaders.gaps.empty());
}

TEST(TopicLivesSearch, FindsDeletionsAndShortLivesWithFewReads) {
  CountingStore store;
  std::vector<PointName> points;
  for (int i = 0; i < 2000; ++i) {
    Point point{.name = {1'700'000'000'000 + i, kHandWriter}, .cluster_id = "one"};
    point.next_series = (i >= 700 ? 1 : 0) + (i >= 1234 ? 1 : 0);
    if (i < 500 || i >= 700) point.topics["again"].id = {{static_cast<uint8_t>(i < 500 ? 1 : 2)}};
    if (i == 1234) point.topics["brief"].id = {{3}};
    if (i == 1601) point.topics["empty"].id = {{4}};
    if (i >= 1900) point.name.writer.back() = '2', point.cluster_id = "two";
    store.memory.objects[points.emplace_back(point.name).ToString()] = EncodePoint(point);
  }
  store.memory.objects[points[999].ToString()] += "x";
  const auto search = [&](const std::set<std::string>& names) {
    return FindTopicLives(&store, points, names, [] { return absl::OkStatus(); }).value();
  };
  const auto text = [](const TopicLives& found) {
    std::string out;
    for (const auto& [name, lives] : found.by_name) {
      for (const Life& life : lives) absl::StrAppend(&out, name, " ", life.first, "-", life.last, ";");
    }
    return out;
  };
  const TopicLives all = search({});
  EXPECT_EQ(text(all), "again 0-499;again 700-1999;brief 1234-1234;");
  EXPECT_LT(store.gets, 80);
  EXPECT_TRUE(all.damaged.contains(999));
  EXPECT_EQ(all.origins, (std::map<size_t, std::string>{{1900, "cluster two"}}));
  EXPECT_EQ(text(search({"empty"})), "empty 1601-1601;");
}

TEST(TopicLivesSearch, FindsATopicWhoseFirstCopyWasUnfinishedInAPointThatItReads) {
  stores::MemoryStore store;
  std::vector<PointName> points;
  for (int i = 0; i < 200; ++i) {
    Point point{.name = {1'700'000'000'000 + i, kHandWriter}, .cluster_id = "one"};
    point.next_series = i >= 90 ? 1 : 0;
    if (i < 50) point.topics["orders"].id = {{1}};
    if (i >= 90 && i < 150) (i < 100 ? point.unfinished : point.topics)["orders"].id = {{2}};
    store.objects[points.emplace_back(point.name).ToString()] = EncodePoint(point);
  }
  const TopicLives found = FindTopicLives(&store, points, {"orders"}, [] { return absl::OkStatus(); }).value();
  EXPECT_EQ(found.by_name.at("orders").back().last, 149U);
}

}  // namespace
}  // namespace synod::topic_backup
