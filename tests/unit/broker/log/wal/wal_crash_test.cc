// B29: every write and sync of some histories fails or is the last, also those of the replay.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>

#include "tests/support/search_share.h"
#include "tests/unit/broker/log/wal/wal_harness.h"

namespace synod::broker::log {
namespace {

// Random operations on three logs, beside what each must and may hold after a crash. All records have one key.
class WalHistory {
 public:
  explicit WalHistory(uint64_t seed) : h_(models_.size(), seed) {
    h_.options = {.max_bytes = 3 << 10, .file_bytes = 1 << 10};
    h_.settings.segment_bytes = 1500;
    h_.settings.compact = seed % 2 == 0;
    h_.settings.min_cleanable_dirty_ratio = 0;
  }
  WalHarness& harness() { return h_; }

  // One process. False: it met an error.
  bool Live(int steps) {
    if (!h_.Start().ok()) return false;
    for (size_t i = 0; i < models_.size(); ++i) Compare(i);
    for (int step = 0; step < steps; ++step) {
      if (!Step(h_.random.Below(models_.size())).ok()) return false;
      for (uint64_t n = h_.random.Below(8); n > 0 && h_.failure.ok(); --n) h_.RunAnyTask();
      if (!h_.failure.ok()) return false;
      for (size_t i = 0; i < models_.size(); ++i) {
        h_.logs[i]->CheckInvariants();
        models_[i].synced = std::max(models_[i].synced, h_.logs[i]->synced_offset());
      }
    }
    return !h_.random.OneIn(4) || h_.Stop().ok();
  }

 private:
  struct Expected {
    std::vector<std::string> batches;  // by offset
    int64_t synced = 0;
  };

  absl::Status Step(size_t i) {
    PartitionLog& log = *h_.logs[i];
    Expected& model = models_[i];
    const auto offset = std::max(log.start_offset(), log.end_offset() - static_cast<int64_t>(h_.random.Below(3)));
    if (log.PollCompaction()) h_.commit->Sync(&log, nullptr);
    switch (h_.random.Below(40)) {
      case 0:
      case 1:
        return Shorten(&model, offset, log.TruncateTo(offset));
      case 2:
        return Shorten(&model, 0, log.StartAnewAt(0));
      case 3:
        h_.commit->Forget(&log);
        SYNOD_RETURN_IF_ERROR(Shorten(&model, 0, log.Delete()));
        return h_.OpenLog(i);
      case 4:
        return log.RaiseStart(std::min(offset, model.synced));
      case 5:
      case 6:
        log.WantCheckpoint();
        h_.FireTimers();
        return absl::OkStatus();
      case 7:
      case 8: {
        auto compaction = log.BeginCompaction(log.synced_offset(), kNow);
        return compaction ? compaction->finish(compaction->run()) : absl::OkStatus();
      }
      default:
        const std::string value = absl::StrCat(++records_, std::string(h_.random.OneIn(10) ? 600 : 60, 'x'));
        model.batches.resize(static_cast<size_t>(log.end_offset()));
        model.batches.push_back(Stamped(MakeBatch(1, value), log.end_offset(), 1));
        return h_.Append(i, value);
    }
  }

  static absl::Status Shorten(Expected* model, int64_t offset, absl::Status status) {
    model->synced = std::min(model->synced, offset);
    if (status.ok()) model->batches.resize(static_cast<size_t>(offset));
    return status;
  }

  void Compare(size_t i) {
    PartitionLog& log = *h_.logs[i];
    ASSERT_EQ(log.damaged_from(), -1) << "log " << i;
    ASSERT_GE(log.end_offset(), models_[i].synced) << "log " << i;
    ASSERT_LE(log.end_offset(), std::ssize(models_[i].batches)) << "log " << i;
    std::string bytes;
    const absl::Status read = log.Read(log.start_offset(), INT64_MAX, 1 << 20, true, &bytes).status();
    ASSERT_TRUE(read.ok() || h_.disk.stopped()) << read;
    for (size_t at = 0; at < bytes.size();) {
      const BatchHeader header = BatchHeader::Decode(std::string_view(bytes).substr(at));
      if (header.record_count > 0) {
        ASSERT_EQ(bytes.substr(at, header.size_bytes()), models_[i].batches[static_cast<size_t>(header.base_offset)]);
      }
      at += header.size_bytes();
    }
  }

  std::array<Expected, 3> models_;
  WalHarness h_;
  int records_ = 0;
};

// Two processes with a power failure between them. Returns whether the fault was met.
bool SurvivesWalFault(uint64_t seed, bool sync, std::optional<sim::Fault> fault, uint64_t call) {
  SCOPED_TRACE(absl::StrCat("seed ", seed, sync ? ", sync " : ", write ", call, fault ? " fails" : " is the last"));
  WalHistory history(seed);
  WalHarness& h = history.harness();
  EXPECT_TRUE(history.Live(25));
  h.CutPower(sim::CrashKind::kAny);
  if (fault) {
    sync ? h.disk.FailSync(*fault, call) : h.disk.FailWrite(*fault, call);
  } else {
    sync ? h.disk.StopAfterSyncs(call) : h.disk.StopAfterWrites(call);
  }
  history.Live(45);
  const bool met = fault ? !h.disk.will_fail() : h.disk.stopped();
  if (h.random.OneIn(2)) {
    h.EndProcess();
    h.disk.KillProcess();
    EXPECT_TRUE(history.Live(0));
  }
  h.CutPower(sim::CrashKind::kAny);
  EXPECT_TRUE(history.Live(0));
  return met;
}

TEST(WalCrash, B29EveryCallMayFailOrBeTheLast) {
  for (uint64_t seed = 1; seed <= SearchShare(8U); ++seed) {
    for (const bool sync : {false, true}) {
      for (const auto fault : {std::optional<sim::Fault>(), {sim::Fault::kIo}, {sim::Fault::kNoSpace}}) {
        uint64_t call = 0;
        while (SurvivesWalFault(seed, sync, fault, call) && !HasFailure()) ++call;
        ASSERT_FALSE(HasFailure());
        ASSERT_GT(call, 30U);
      }
    }
  }
}

TEST(WalCrash, B29SyncedRecordsSurviveAndTruncatedOnesDoNot) {
  for (uint64_t seed = 1; seed <= SearchShare(400U); ++seed) {
    WalHistory history(seed);
    for (int life = 0; life < 5; ++life) {
      ASSERT_TRUE(history.Live(static_cast<int>(history.harness().random.Below(150)))) << "seed " << seed;
      ASSERT_FALSE(HasFailure()) << "seed " << seed;
      history.harness().CutPower(sim::CrashKind::kAny);
    }
  }
}

}  // namespace
}  // namespace synod::broker::log
