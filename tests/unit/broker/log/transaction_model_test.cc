// Random histories of one log, compared with a replay of every batch that was appended and not truncated.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/base/random.h"
#include "tests/unit/broker/log/transaction_harness.h"

namespace synod::broker::log {
namespace {

class TransactionModel {
 public:
  enum class Cleanup : uint8_t { kNone, kDelete, kCompact };

  // Each repetition of a test (--gtest_repeat) takes new seeds.
  static void RunSeeds(Cleanup cleanup) {
    static std::map<Cleanup, uint64_t> seeds;
    int cleaned = 0;
    for (int i = 0; i < 8; ++i) {
      TransactionModel model(++seeds[cleanup], cleanup);
      for (int step = 0; step < 300; ++step) {
        model.Step();
        model.h_.log->CheckInvariants();
        model.Check();
        ASSERT_FALSE(::testing::Test::HasFailure()) << "seed " << seeds[cleanup] << ", step " << step;
      }
      cleaned += model.h_.log->start_offset() > 0 || model.h_.log->purged_offset() > 0 ? 1 : 0;
    }
    EXPECT_EQ(cleaned > 0, cleanup != Cleanup::kNone);
  }

 private:
  static constexpr int64_t kProducers = 3;
  struct Event {
    int64_t producer = -1;
    std::optional<TransactionMarker> marker;
    std::string key;
    std::string batch;
  };
  struct Replay {
    std::map<int64_t, std::vector<int64_t>> open;  // the offsets of each producer's batches
    std::map<int64_t, StoredMarker> markers;
    std::vector<int64_t> committed;
    int64_t trailing_markers = 0;
  };

  TransactionModel(uint64_t seed, Cleanup cleanup) : random_(seed), cleanup_(cleanup) {
    h_.settings.segment_bytes = Draw(200, 900);
    h_.settings.index_interval_bytes = 100;
    h_.settings.compact = cleanup == Cleanup::kCompact;
    h_.settings.retention_bytes = cleanup == Cleanup::kDelete ? 1500 : -1;
    h_.settings.min_cleanable_dirty_ratio = 0;
    h_.settings.delete_retention_ms = Draw(0, 1) * 100'000;
    h_.Open();
  }

  int64_t Draw(int64_t low, int64_t high) { return static_cast<int64_t>(random_.Between(low, high)); }
  int64_t end() const { return static_cast<int64_t>(history_.size()); }
  int64_t start() const { return h_.log->start_offset(); }

  void Step() {
    h_.now += 10'000;
    const int64_t what = Draw(0, 99);
    if (what < 70) return Append();
    if (what < 82) {
      h_.Sync();
      high_watermark_ = Draw(high_watermark_, end());
      return h_.log->SettleMarkers(high_watermark_);
    }
    if (what < 84) return Truncate(Draw(high_watermark_, end()));
    // Compaction is irreversible, so an unclean election could not be compared with the history.
    if (what < 86 && cleanup_ != Cleanup::kCompact) return Truncate(std::max(start(), end() - Draw(0, 25)));
    if (what < 88) return Repair(Draw(start(), end()));
    if (what < 90) return h_.Restart(/*clean=*/true);
    if (what < 93) return Crash();
    CleanUp();
  }

  void Append() {
    Event event;
    event.producer = Draw(-1, kProducers - 1);
    event.key = std::to_string(Draw(0, 7));
    if (event.producer < 0) {
      event.batch = BatchBuilder().Add(event.key, "v", kNow).Build();
    } else if (random_.OneIn(5, 2)) {
      event.marker = {event.producer, 0, random_.OneIn(2), h_.next_number++};
      event.batch = EncodeMarker(*event.marker, kNow);
    } else {
      event.batch = InTransaction(event.producer, 0, static_cast<int32_t>(end()), event.key);
    }
    event.batch = Stamped(event.batch, end(), 1);
    ASSERT_TRUE(h_.log->AppendAsFollower(event.batch, h_.now).ok());
    history_.push_back(event);
  }

  void Truncate(int64_t offset) {
    ASSERT_TRUE(h_.log->TruncateTo(offset).ok());
    history_.resize(offset);
    high_watermark_ = std::min(high_watermark_, offset);
  }

  // As after corruption: the same batches are fetched again.
  void Repair(int64_t offset) {
    ASSERT_TRUE(h_.log->TruncateTo(offset).ok());
    std::string batches;
    for (int64_t i = h_.log->end_offset(); i < end(); ++i) batches += history_[i].batch;
    ASSERT_TRUE(h_.log->AppendAsFollower(batches, h_.now).ok());
    h_.Sync();
  }

  void Crash() {
    h_.Crash(random_.Next(), sim::CrashKind::kAny);
    h_.disk.ClearFaults();
    h_.Open();
    ASSERT_GE(h_.log->end_offset(), high_watermark_);
    history_.resize(h_.log->end_offset());
  }

  void CleanUp() {
    h_.Checkpoint();
    const int64_t stable = h_.log->LastStableOffset(high_watermark_);
    const bool interrupted = random_.OneIn(3);
    if (interrupted) h_.disk.StopAfterWrites(random_.Between(1, 40));
    EXPECT_TRUE((h_.log->Retain(high_watermark_, h_.now).ok() && h_.TryCompact(high_watermark_).ok()) || interrupted);
    if (interrupted) Crash();
    EXPECT_LE(start(), stable);
    deleted_below_ = std::max(deleted_below_, start());
  }

  Replay ReplayTo(int64_t to) const {
    Replay replay;
    for (int64_t offset = 0; offset < to; ++offset) {
      const Event& event = history_[offset];
      replay.trailing_markers = event.marker && offset >= start() ? replay.trailing_markers + 1 : 0;
      std::vector<int64_t>& offsets = event.producer < 0 ? replay.committed : replay.open[event.producer];
      if (!event.marker) {
        offsets.push_back(offset);
        continue;
      }
      if (event.marker->commit) replay.committed.insert(replay.committed.end(), offsets.begin(), offsets.end());
      replay.open.erase(event.producer);
      replay.markers[event.producer] = {event.marker->number, offset};
    }
    return replay;
  }

  void Check() {
    ASSERT_EQ(h_.log->end_offset(), end());
    ASSERT_EQ(h_.log->damaged_from(), -1);
    ASSERT_LE(h_.log->settled_offset(), high_watermark_);
    Replay replay = ReplayTo(end());
    // What was deleted may be remembered or not.
    for (int64_t id = 0; id < kProducers; ++id) {
      const auto& open = h_.log->open_transactions();
      const int64_t first = replay.open.contains(id) ? replay.open[id].front() : INT64_MAX;
      if (first >= deleted_below_) {
        EXPECT_EQ(open.contains(id) ? open.at(id).first_offset : INT64_MAX, first);
      }
      const std::optional<StoredMarker> marker = h_.log->LastMarker(id);
      if (marker || replay.markers[id].offset >= deleted_below_) {
        EXPECT_EQ(marker, replay.markers[id]);
      }
    }
    CheckReader(Draw(high_watermark_, end()));
  }

  void CheckReader(int64_t high_watermark) {
    Replay replay = ReplayTo(high_watermark);
    int64_t lowest = high_watermark;
    int64_t highest = high_watermark;  // if the deleted batches are forgotten
    for (const auto& [id, offsets] : replay.open) {
      lowest = std::min(lowest, offsets.front());
      const auto kept = std::lower_bound(offsets.begin(), offsets.end(), start());
      if (kept != offsets.end()) highest = std::min(highest, *kept);
    }
    const int64_t stable = h_.log->LastStableOffset(high_watermark);
    EXPECT_GE(stable, std::max(lowest, start()));
    EXPECT_LE(stable, highest);

    const int64_t from = Draw(start(), stable);
    std::vector<int64_t>& expected = replay.committed;
    std::erase_if(expected, [&](int64_t offset) { return offset < from || offset >= stable; });
    std::sort(expected.begin(), expected.end());
    const std::vector<int64_t> got = h_.Consume(from, high_watermark, random_.Between(1, 1500));
    if (cleanup_ == Cleanup::kCompact) {
      EXPECT_TRUE(std::includes(expected.begin(), expected.end(), got.begin(), got.end()));
      EXPECT_EQ(LatestByKey(got), LatestByKey(expected));
    } else {
      EXPECT_EQ(got, expected);
      EXPECT_EQ(h_.log->TrailingMarkers(high_watermark), replay.trailing_markers);
    }
  }

  std::map<std::string, int64_t> LatestByKey(const std::vector<int64_t>& offsets) const {
    std::map<std::string, int64_t> latest;
    for (const int64_t offset : offsets) latest[history_[offset].key] = offset;
    return latest;
  }

  Random random_;
  const Cleanup cleanup_;
  TransactionHarness h_;
  std::vector<Event> history_;  // by offset
  int64_t high_watermark_ = 0;
  int64_t deleted_below_ = 0;
};

TEST(TransactionModelTest, T2T10StateEqualsAReplayThroughTruncationsAndCrashes) {
  TransactionModel::RunSeeds(TransactionModel::Cleanup::kNone);
}

TEST(TransactionModelTest, T2T10StateEqualsAReplayThroughRetention) {
  TransactionModel::RunSeeds(TransactionModel::Cleanup::kDelete);
}

TEST(TransactionModelTest, T2T10StateEqualsAReplayThroughCompaction) {
  TransactionModel::RunSeeds(TransactionModel::Cleanup::kCompact);
}

}  // namespace
}  // namespace synod::broker::log
