// Crashes at every write and sync: nothing synced is lost, nothing that was not is claimed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/log/shortage.h"
#include "coordinator/base/check.h"
#include "coordinator/base/random.h"
#include "tests/support/search_share.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// One random life of a log, beside a model of what it must hold: the bytes of the batches by base offset.
class Model {
 public:
  explicit Model(uint64_t seed) : random_(seed), seed_(seed) {
    h_.settings.segment_bytes = static_cast<int64_t>(random_.Between(400, 4000));
    h_.settings.index_interval_bytes = 300;
    h_.settings.retention_ms = -1;
    h_.Open();
  }

  void Run() {
    for (int life = 0; life < 6 && !::testing::Test::HasFailure(); ++life) {
      if (random_.OneIn(3)) {
        h_.disk.StopAfterSyncs(random_.Below(30));
      } else {
        h_.disk.StopAfterWrites(random_.Below(120));
      }
      Live(150);
      if (::testing::Test::HasFailure()) return;
      h_.log.reset();
      h_.disk.Crash(&random_);
      Reopen();
    }
  }

  // Space or descriptors run out at random. Returns how many calls were refused.
  int RunWithShortages() {
    shortages_ = true;
    for (int life = 0; life < 4 && !::testing::Test::HasFailure(); ++life) {
      Live(static_cast<int>(random_.Between(1, 100)));
      h_.log.reset();
      h_.disk.Crash(&random_);
      if (!::testing::Test::HasFailure()) Reopen();
    }
    return refused_;
  }

  // The parts of Run, for who decides what happens when. Of one seed the steps are the same each time.
  void Live(int steps) {
    for (int step = 0; step < steps && alive_; ++step) {
      Step();
      if (alive_) h_.log->CheckInvariants();
    }
  }
  // Starts again and checks what is there. After a power cut all that is found is durable. If only the process died,
  // what it was about to do to names may yet be undone: cut batches and an old start may come back.
  void Reopen(bool power_cut = true);
  bool alive() const { return alive_; }
  LogHarness& harness() { return h_; }

 private:
  struct Batch {
    int64_t last_offset;
    std::string bytes;
  };

  int64_t end() const { return batches_.empty() ? start_ : batches_.rbegin()->second.last_offset + 1; }
  void Expect(const absl::Status& status) { alive_ = alive_ && status.ok(); }

  // A call that a shortage refuses is repeated without it, or the power goes first.
  template <typename Call>
  absl::Status Attempt(Call call, bool may_lack_descriptors = true) {
    if (!shortages_ || random_.OneIn(2)) return call();
    if (may_lack_descriptors && random_.OneIn(2)) {
      h_.disk.SetMaxOpenFiles(random_.Below(4));
    } else {
      h_.disk.SetCapacity(h_.disk.used_bytes() + random_.Below(300));
    }
    absl::Status status = call();
    h_.disk.ClearFaults();
    h_.disk.SetCapacity(sim::SimDisk::kUnlimited);
    if (status.ok()) return status;
    EXPECT_TRUE(IsShortage(status)) << "seed " << seed_ << ": " << status;
    ++refused_;
    return random_.OneIn(10) ? status : call();
  }

  void Step() {
    switch (random_.Below(16)) {
      case 0:
        return Truncate(random_.Between(start_, end()));
      case 1:
        return random_.OneIn(4) ? StartAnew() : RaiseStart();
      case 2:
        h_.log->WantCheckpoint();
        return Sync();
      case 3:
      case 4:
      case 5:
        return Sync();
      default:
        return Append();
    }
  }

  void Append() {
    ++stamp_;
    std::string batch = MakeBatch(static_cast<int>(random_.Between(1, 5)),
                                  absl::StrCat(stamp_, std::string(random_.Below(300), 'x')), kNow + stamp_);
    const int64_t base = end();
    batch = Stamped(std::move(batch), base, epoch_);
    // Whether it gets to the disk or not, it may be there after a crash.
    const int64_t last = BatchHeader::Decode(batch).last_offset();
    pending_[base] = {last, batch};
    const absl::Status status = Attempt([&] { return h_.log->AppendAsFollower(batch, kNow); });
    Expect(status);
    if (status.ok()) batches_[base] = {last, batch};
  }

  void Sync() {
    const absl::Status status = Attempt([&] { return h_.TrySync(); }, /*may_lack_descriptors=*/false);
    Expect(status);
    if (!status.ok()) return;
    ASSERT_EQ(h_.log->synced_offset(), end()) << "seed " << seed_;
    synced_ = end();
  }

  void Truncate(int64_t offset) {
    const auto old = batches_;
    auto cut = std::find_if(batches_.begin(), batches_.end(),
                            [offset](const auto& b) { return b.second.last_offset >= offset; });
    const bool all = cut == batches_.end();
    batches_.erase(cut, batches_.end());
    synced_ = std::min(synced_, end());
    const absl::Status status = Attempt([&] { return h_.log->TruncateTo(offset); });
    Expect(status);
    if (!status.ok()) {
      for (const auto& [base, batch] : old) pending_[base] = batch;  // the cut may not have happened
      return;
    }
    ASSERT_EQ(h_.log->end_offset(), end()) << "seed " << seed_;
    if (all) return;
    synced_ = h_.log->synced_offset();
    pending_.clear();
    ++epoch_;
  }

  void RaiseStart() {
    const int64_t offset = random_.Between(start_, end());
    Expect(Attempt([&] { return h_.log->RaiseStart(offset); }));
    start_ = offset;
    if (!alive_) return;
    while (!batches_.empty() && batches_.begin()->second.last_offset < start_) {
      below_.insert(*batches_.begin());
      batches_.erase(batches_.begin());
    }
  }

  void StartAnew() {
    const int64_t offset = end() + static_cast<int64_t>(random_.Below(50));
    const absl::Status status = Attempt([&] { return h_.log->StartAnewAt(offset); });
    Expect(status);
    for (const auto& [base, batch] : batches_) pending_[base] = batch;
    batches_.clear();
    start_ = offset;
    synced_ = 0;
    anew_ = !status.ok();
    if (!status.ok()) return;
    pending_.clear();
    below_.clear();
    synced_ = old_start_ = offset;
    ++epoch_;
  }

  static bool Holds(const std::map<int64_t, Batch>& batches, int64_t base, const std::string& bytes) {
    auto found = batches.find(base);
    return found != batches.end() && found->second.bytes == bytes;
  }

  LogHarness h_;
  Random random_;
  const uint64_t seed_;
  bool alive_ = true;
  bool shortages_ = false;
  int refused_ = 0;
  bool anew_ = false;  // StartAnewAt was cut short
  int epoch_ = 1;
  int64_t stamp_ = 0;
  int64_t start_ = 0;
  int64_t old_start_ = 0;  // durable
  int64_t synced_ = 0;
  std::map<int64_t, Batch> batches_;
  std::map<int64_t, Batch> pending_;  // may or may not be found after a crash
  std::map<int64_t, Batch> below_;    // the start; back if the crash came soon after it was raised
};

void Model::Reopen(bool power_cut) {
  absl::Status opened = h_.TryOpen();
  ASSERT_TRUE(opened.ok()) << "seed " << seed_ << ": " << opened;
  const int64_t found_end = h_.log->end_offset();
  ASSERT_EQ(h_.log->damaged_from(), -1) << "seed " << seed_ << ": no crash is damage";
  // What had been synced is there, and never claimed to be more than it is.
  ASSERT_GE(found_end, synced_) << "seed " << seed_;
  ASSERT_LE(h_.log->synced_offset(), found_end);
  ASSERT_GE(h_.log->start_offset(), old_start_) << "seed " << seed_;
  ASSERT_TRUE(anew_ || h_.log->start_offset() <= start_) << "seed " << seed_;
  std::map<int64_t, Batch> found;
  const std::string bytes = h_.Read(h_.log->start_offset());
  for (size_t at = 0; at < bytes.size();) {
    const BatchHeader header = BatchHeader::Decode(std::string_view(bytes).substr(at));
    const std::string batch = bytes.substr(at, header.size_bytes());
    const bool known = Holds(batches_, header.base_offset, batch);
    const bool maybe = Holds(pending_, header.base_offset, batch) || Holds(below_, header.base_offset, batch);
    ASSERT_TRUE(known || maybe) << "seed " << seed_ << " offset " << header.base_offset;
    ASSERT_TRUE(known || header.last_offset() >= synced_ || header.last_offset() < start_) << "seed " << seed_;
    found[header.base_offset] = {header.last_offset(), batch};
    at += header.size_bytes();
  }
  ASSERT_TRUE(found.empty() || found.rbegin()->second.last_offset + 1 == found_end) << "seed " << seed_;
  batches_ = std::move(found);
  start_ = h_.log->start_offset();
  if (power_cut) {
    pending_.clear();
    below_.clear();
    old_start_ = start_;
  }
  alive_ = true;
  anew_ = false;
  ++epoch_;
  // What a start found may only be in the page cache.
  Sync();
}

TEST(LogCrash, D3D4D5SyncedBatchesSurviveCutOnesDoNotAndNoCrashIsDamage) {
  for (uint64_t seed = 1; seed <= SearchShare(3000u); ++seed) {
    Model(seed).Run();
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

TEST(LogCrash, B12AShortageAtAnyCallLeavesTheLogIntact) {
  int refused = 0;
  for (uint64_t seed = 1; seed <= SearchShare(1000u); ++seed) {
    refused += Model(seed).RunWithShortages();
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
  EXPECT_GT(refused, 0);
}

// Every write and every sync of some histories, one after the other, fails or is the last. Then the power goes, at once
// or after another start.
class EveryCall : public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr int kSteps = 60;
  enum class Event { kDeath, kIoError, kDiskFull };

  static void Arm(sim::SimDisk* disk, Event event, bool sync, uint64_t call) {
    const sim::Fault fault = event == Event::kIoError ? sim::Fault::kIo : sim::Fault::kNoSpace;
    if (event == Event::kDeath) {
      sync ? disk->StopAfterSyncs(call) : disk->StopAfterWrites(call);
    } else {
      sync ? disk->FailSync(fault, call) : disk->FailWrite(fault, call);
    }
  }
  static void Try(Event event, bool sync, uint64_t call, sim::CrashKind power, bool restart) {
    SCOPED_TRACE(::testing::Message() << (sync ? "sync " : "write ") << call << ", event " << static_cast<int>(event)
                                      << ", power cut " << static_cast<int>(power) << ", restart " << restart);
    Model model(GetParam());
    LogHarness& h = model.harness();
    Arm(&h.disk, event, sync, call);
    model.Live(kSteps);
    // Some writes may fail without harm: a name, an index that is made again.
    ASSERT_TRUE(!model.alive() || (event != Event::kDeath && !sync));
    h.log.reset();
    if (restart) {
      // What this start syncs may be acknowledged, so it must be there when the power goes.
      h.disk.KillProcess();
      model.Reopen(false);
      h.log.reset();
    }
    Random random(call);
    h.disk.Crash(&random, power);
    if (!HasFailure()) model.Reopen();
  }
  // How many writes or syncs the history has if nothing happens.
  static uint64_t Calls(bool sync) {
    Model model(GetParam());
    auto count = [&] { return sync ? model.harness().disk.syncs() : model.harness().disk.writes(); };
    const uint64_t before = count();
    model.Live(kSteps);
    return count() - before;
  }
};

TEST_P(EveryCall, MayFailOrBeTheLastAndNothingSyncedIsLost) {  // D3, D4, D5, D12
  for (bool sync : {false, true}) {
    const uint64_t calls = Calls(sync);
    ASSERT_GT(calls, 20u);
    for (Event event : {Event::kDeath, Event::kIoError, Event::kDiskFull}) {
      for (uint64_t call = 0; call < calls; ++call) {
        for (sim::CrashKind power : {sim::CrashKind::kLoseAll, sim::CrashKind::kKeepAll, sim::CrashKind::kScatter}) {
          Try(event, sync, call, power, false);
          Try(event, sync, call, power, true);
          ASSERT_FALSE(HasFailure());
        }
      }
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Histories, EveryCall, ::testing::Range<uint64_t>(1, 1 + SearchShare(8)));

TEST(LogCrash, TornTailIsCutAtTheLastGoodBatch) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 10; ++i) h.Append(MakeBatch(1, std::string(600, 'x')));
  h.Sync();
  for (int i = 0; i < 10; ++i) h.Append(MakeBatch(1, std::string(600, 'y')));
  h.Crash(7, sim::CrashKind::kScatter);
  h.Open();
  EXPECT_GE(h.log->end_offset(), 10);
  EXPECT_LT(h.log->end_offset(), 20);
  EXPECT_EQ(static_cast<int64_t>(h.Ranges(0).size()), h.log->end_offset());
  const int64_t end = h.log->end_offset();
  EXPECT_EQ(h.Append(MakeBatch(1), 2).base_offset, end);
}

TEST(LogCrash, CleanStartReadsNoData) {
  LogHarness h;
  h.settings.segment_bytes = 2000;
  h.Open();
  for (int i = 0; i < 50; ++i) h.Append(MakeBatch(3, std::string(100, 'x'), kNow, From(7, 0, 3 * i)));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.log.reset();
  for (const std::string& file : h.disk.Files("/logs/t-0/0")) h.disk.BreakSector(file, 0);
  h.Open(true);
  EXPECT_EQ(h.log->end_offset(), 150);
  EXPECT_EQ(h.log->synced_offset(), 150);
  EXPECT_EQ(h.log->damaged_from(), -1);
  EXPECT_TRUE(h.Append(MakeBatch(3, std::string(100, 'x'), kNow, From(7, 0, 147))).duplicate);
}

// The checkpoint was older than the log when the process before was killed, and nothing was written since.
TEST(LogCrash, WhatAStartFoundBehindTheCheckpointOutlivesACleanEnd) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(3));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Append(MakeBatch(2));
  h.Sync();
  h.Crash(1, sim::CrashKind::kKeepAll);
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 5);
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Open(true);
  EXPECT_EQ(h.log->end_offset(), 5);
}

TEST(LogCrash, PowerCutAfterACleanEndLosesNoRecordWithTheLastCheckpoint) {
  LogHarness h;
  h.Open();
  h.Append(MakeBatch(3));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Append(MakeBatch(2));
  h.log->WantCheckpoint();
  h.Sync();
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Crash();
  h.Open(true);
  EXPECT_EQ(h.log->end_offset(), 5);
}

TEST(LogCrash, DamageBelowTheSyncedPointIsReportedAndTheRestIsKept) {
  LogHarness h;
  h.settings.segment_bytes = 2000;
  h.Open();
  for (int i = 0; i < 50; ++i) h.Append(MakeBatch(1, std::string(200, 'x')));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  const std::string good = h.Read(0);
  h.log.reset();
  h.disk.FlipBit("/logs/t-0/00000000000000000000.log", 400, 2);  // in the second batch
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 50);
  EXPECT_EQ(h.Ranges(0).size(), 1u);
  std::string out;
  EXPECT_EQ(h.log->Read(1, INT64_MAX, 1000, true, &out).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(h.log->damaged_from(), 1);
  EXPECT_EQ(h.Ranges(2).size(), 48u);
  ASSERT_TRUE(h.log->TruncateTo(1).ok());
  EXPECT_EQ(h.log->damaged_from(), -1);
  ASSERT_TRUE(h.log->AppendAsFollower(std::string_view(good).substr(h.Read(0).size()), kNow).ok());
  EXPECT_EQ(h.Read(0), good);
}

// A start that forgot could lead, and cut the last good copy of what is missing here.
TEST(LogCrash, DamageIsRememberedUntilTheReplicaFetchesTheDataAgain) {
  LogHarness h;
  h.Open();
  for (int i = 0; i < 50; ++i) h.Append(MakeBatch(1));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.log.reset();
  const std::string file = h.disk.Files("/logs/t-0/0").front();
  ASSERT_TRUE((*h.disk.Open(file, storage::OpenMode::kWrite))->Truncate(1000).ok());
  h.Open();
  const int64_t end = h.log->damaged_from();
  ASSERT_GT(end, 0);
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->damage(), (std::vector<OffsetRange>{{end, 50}}));
  EXPECT_TRUE(h.log->end_in_doubt());
  EXPECT_EQ(h.log->damaged_from(), end);
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.Open(true);
  EXPECT_EQ(h.log->damaged_from(), end);
  ASSERT_TRUE(h.log->TruncateTo(end).ok());
  EXPECT_EQ(h.log->damaged_from(), -1);
  h.Crash();
  h.Open();
  EXPECT_EQ(h.log->damaged_from(), -1);
  EXPECT_EQ(h.log->end_offset(), end);
}

TEST(LogCrash, MissingSegmentIsDamageAndMissingIndexIsNot) {
  LogHarness h;
  h.settings.segment_bytes = 2000;
  h.Open();
  for (int i = 0; i < 50; ++i) h.Append(MakeBatch(1, std::string(200, 'x')));
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.log.reset();
  std::vector<std::string> logs;
  for (const std::string& file : h.disk.Files("/logs/t-0/0")) {
    if (file.ends_with(".index")) SYNOD_CHECK(h.disk.Remove(file).ok());
    if (file.ends_with(".log")) logs.push_back(file);
  }
  h.Open();
  EXPECT_EQ(h.Ranges(9).size(), 41u);
  ASSERT_TRUE(h.log->CloseCleanly().ok());
  h.log.reset();
  ASSERT_TRUE(h.disk.Remove(logs[2]).ok());
  h.Open(true);
  EXPECT_EQ(h.log->end_offset(), 50);
  EXPECT_GT(h.log->damaged_from(), 0);
  std::string out;
  EXPECT_EQ(h.log->Read(h.log->damaged_from(), INT64_MAX, 1000, true, &out).status().code(),
            absl::StatusCode::kDataLoss);
  EXPECT_EQ(static_cast<int64_t>(h.Ranges(0).size()), h.log->damaged_from());
}

TEST(LogCrash, UnsyncedSegmentsOfACompactedLogLeaveNoHole) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    LogHarness h;
    h.settings.compact = true;
    h.settings.segment_bytes = 100;
    h.Open();
    h.Sync();
    for (int i = 0; i < 3; ++i) h.Append(MakeBatch(1));
    h.Crash(seed, sim::CrashKind::kScatter);
    h.Open();
    ASSERT_EQ(static_cast<int64_t>(h.Ranges(0).size()), h.log->end_offset()) << "seed " << seed;
  }
}

TEST(LogCrash, EmptySegmentsOfACompactedLogWithoutCheckpointDoNotCostLaterRecords) {
  LogHarness h;
  h.settings.segment_bytes = 100;
  h.Open();
  h.Sync();
  for (int i = 0; i < 2; ++i) h.Append(MakeBatch(1));
  h.Crash(1, sim::CrashKind::kKeepAll);
  for (const std::string& file : h.disk.Files(h.path + "/0")) h.disk.Put(file, "");  // only their names survive
  h.settings.compact = true;
  h.Open();
  ASSERT_EQ(h.log->end_offset(), 0);
  h.Append(MakeBatch(1));
  h.Sync();
  ASSERT_TRUE(h.log->Retain(1, h.now).ok());
  h.Crash(1, sim::CrashKind::kKeepAll);
  h.Open();
  EXPECT_EQ(h.log->end_offset(), 1);
}

}  // namespace
}  // namespace synod::broker::log
