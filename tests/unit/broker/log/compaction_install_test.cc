// B38: a compaction is installed without a sync on the loop, whatever happens to the log or the machine meanwhile.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "broker/log/log_state.h"
#include "tests/support/search_share.h"
#include "tests/unit/broker/log/wal/wal_harness.h"

namespace synod::broker::log {
namespace {

// A log with a write-ahead log, and a pass that has run. It removes an expired tombstone, and merges segments.
class PendingInstall {
 public:
  // With an even seed the log is idle, so the pass includes the segment that the write-ahead log has entries for.
  explicit PendingInstall(uint64_t seed) : h_(1, seed) {
    h_.settings.compact = true;
    h_.settings.segment_bytes = 500;
    h_.settings.min_cleanable_dirty_ratio = 0;
    h_.settings.delete_retention_ms = 0;
    h_.options = {.max_bytes = 32 << 10, .file_bytes = 8 << 10};
    if (seed % 2 == 0) h_.settings.max_compaction_lag_ms = 1000;
    EXPECT_EQ(h_.Start(), absl::OkStatus());
    Put("deleted", "value");
    Put("deleted", std::nullopt);
    WriteAndRunPass();
    while (Step()) {
    }
    WriteAndRunPass();
  }

  WalHarness& harness() { return h_; }
  PartitionLog& log() { return *h_.logs[0]; }
  uint64_t loop_syncs() const { return h_.disk.syncs() - h_.runner_syncs - loop_syncs_before_; }

  // Appends a record, and asks for its sync.
  void Put(const std::string& key, const std::optional<std::string>& value) {
    if (value.has_value()) keys_[log().end_offset()] = key;
    const std::string batch = BatchBuilder().Add(key, value, kNow).Build();
    EXPECT_EQ(log().AppendAsLeader(batch, LeaderEpoch(1), kNow).status(), absl::OkStatus());
    h_.commit->Sync(&log(), nullptr);
  }

  // Runs one task. False: the pass has ended, or the disk has failed.
  bool Step() {
    if (!h_.failure.ok() || !log().PollCompaction()) return false;
    if (h_.tasks.empty()) {
      h_.FireTimers();
      h_.commit->Sync(&log(), nullptr);
    }
    h_.RunAnyTask();
    if (h_.failure.ok()) log().CheckInvariants();
    return true;
  }

  void RestartAndCheck(bool power_cut, sim::CrashKind kind = sim::CrashKind::kAny) {
    const int64_t synced = log().synced_offset();
    h_.EndProcess();
    power_cut ? h_.CutPower(kind) : h_.disk.KillProcess();
    ASSERT_EQ(h_.Start(), absl::OkStatus());
    ASSERT_GE(log().end_offset(), synced);
    Check();
    for (const std::string& file : h_.disk.Files("/logs"))
      EXPECT_FALSE(file.ends_with(".cleaned") || file.ends_with(".swap")) << file;
  }

  // A record is missing only if a later one has its key, and the stored offsets admit that.
  void Check() {
    std::string bytes;
    ASSERT_EQ(log().Read(log().start_offset(), INT64_MAX, 1 << 20, true, &bytes).status(), absl::OkStatus());
    ASSERT_EQ(log().damaged_from(), -1);
    std::map<int64_t, std::string> found;
    for (std::string_view rest = bytes; !rest.empty(); rest.remove_prefix(BatchHeader::Decode(rest).size_bytes())) {
      Record record;
      ASSERT_TRUE(RecordReader(rest.substr(kBatchHeaderBytes)).Next(&record));
      found[BatchHeader::Decode(rest).base_offset] = record.key.value_or("");
    }
    EXPECT_TRUE(found.contains(1) || log().start_offset() > 1 || (log().purged_offset() > 1 && !found.contains(0)));
    for (const auto& written : keys_) {
      if (written.first < std::max<int64_t>(2, log().start_offset()) || written.first >= log().end_offset()) continue;
      const auto same_key = [&](const auto& other) { return other.second == written.second; };
      const auto next = std::find_if(found.lower_bound(written.first), found.end(), same_key);
      ASSERT_TRUE(next != found.end()) << "offset " << written.first;
      EXPECT_TRUE(next->first == written.first || next->first < log().compacted_offset()) << written.first;
    }
  }

 private:
  void WriteAndRunPass() {
    for (int i = 0; i < 18; ++i) {
      Put(i < 15 ? absl::StrCat(h_.random.Below(5)) : "0", "v");
      h_.Settle();
    }
    log().WantCheckpoint();
    h_.commit->Sync(&log(), nullptr);
    h_.Settle();
    EXPECT_EQ(log().Retain(log().end_offset(), kNow + 1000).status(), absl::OkStatus());
    auto compaction = log().BeginCompaction(log().end_offset(), kNow + 1000);
    ASSERT_TRUE(compaction.has_value());
    const absl::Status ran = compaction->run();
    loop_syncs_before_ += loop_syncs();
    EXPECT_EQ(compaction->finish(ran), absl::OkStatus());
  }

  WalHarness h_;
  std::map<int64_t, std::string> keys_;  // by offset
  uint64_t loop_syncs_before_ = 0;
};

TEST(InstallingACompaction, B38TheLoopWaitsForNoSyncAndAReplayLeavesTheResultAlone) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    PendingInstall install(seed);
    while (install.Step()) install.Check();
    EXPECT_EQ(install.loop_syncs(), 0U);
    EXPECT_EQ(install.log().purged_offset(), 2);
    WalHarness& h = install.harness();
    const std::string uncompacted = "/logs/t-0/" + Segment{.base_offset = install.log().compacted_offset()}.LogName();
    h.CutPower();
    for (const std::string& file : h.disk.Files("/logs/t-0/0")) {
      if (file < uncompacted) h.disk.Forbid(file);
    }
    EXPECT_EQ(ReplayWriteAheadLog(&h.disk, "/logs"), absl::OkStatus()) << "seed " << seed;
  }
}

// Returns whether the fault was met.
bool InstallSurvives(uint64_t seed, bool sync, std::optional<sim::Fault> fault, uint64_t call) {
  SCOPED_TRACE(absl::StrCat("seed ", seed, sync ? ", sync " : ", write ", call, fault ? " fails" : " is the last"));
  PendingInstall install(seed);
  sim::SimDisk& disk = install.harness().disk;
  if (fault) {
    sync ? disk.FailSync(*fault, call) : disk.FailWrite(*fault, call);
  } else {
    sync ? disk.StopAfterSyncs(call) : disk.StopAfterWrites(call);
  }
  while (install.Step()) {
  }
  const bool met = fault ? !disk.will_fail() : disk.stopped();
  if (seed % 4 < 2) {
    install.RestartAndCheck(/*power_cut=*/false);
    install.Put("next", "v");
    install.harness().Settle();
  }
  install.RestartAndCheck(/*power_cut=*/true, met ? sim::CrashKind::kAny : sim::CrashKind::kLoseAll);
  return met;
}

TEST(InstallingACompaction, B38EveryCallMayFailOrBeTheLast) {
  for (uint64_t seed = 1; seed <= SearchShare(16U); ++seed) {
    for (const bool sync : {false, true}) {
      for (const auto fault : {std::optional<sim::Fault>(), {sim::Fault::kIo}, {sim::Fault::kNoSpace}}) {
        uint64_t call = 0;
        while (InstallSurvives(seed, sync, fault, call) && !HasFailure()) ++call;
        ASSERT_FALSE(HasFailure());
        ASSERT_GE(call, sync ? 3U : 20U);
      }
    }
  }
}

TEST(InstallingACompaction, B38TheLogMayChangeAtEveryStep) {
  const std::function<absl::Status(PendingInstall&)> changes[] = {
      [](PendingInstall& install) {
        for (int i = 0; i < 10; ++i) install.Put(absl::StrCat("more", i), "v");
        return absl::OkStatus();
      },
      [](PendingInstall& install) { return install.log().RaiseStart(25); },
      [](PendingInstall& install) { return install.log().RaiseStart(INT64_MAX); },
      [](PendingInstall& install) { return install.log().TruncateTo(install.log().end_offset() - 1); },
      [](PendingInstall& install) { return install.log().StartAnewAt(100); },
      [](PendingInstall& install) { return install.log().CloseCleanly(); },
      [](PendingInstall& install) { return install.log().SetPurgedOffset(30); },
      [](PendingInstall& install) {
        return install.log().SetRewindState({7, 7, install.log().compacted_offset()});
      },
  };
  for (uint64_t seed = 1; seed <= SearchShare(16U); ++seed) {
    for (size_t change = 0; change < std::size(changes); ++change) {
      for (int steps = 0;; ++steps) {
        SCOPED_TRACE(absl::StrCat("seed ", seed, ", change ", change, " after ", steps, " steps"));
        PendingInstall install(seed);
        for (int i = 0; i < steps; ++i) install.Step();
        ASSERT_TRUE(steps > 0 || install.log().PollCompaction());
        if (!install.log().PollCompaction()) break;
        ASSERT_EQ(changes[change](install), absl::OkStatus());
        const int64_t purged = install.log().purged_offset();
        const int32_t rewound_in = install.log().rewind_state().rewound_in;
        while (install.Step()) install.Check();
        ASSERT_EQ(install.harness().failure, absl::OkStatus());
        install.RestartAndCheck(/*power_cut=*/seed % 4 > 1);
        EXPECT_GE(install.log().purged_offset(), purged);
        EXPECT_EQ(install.log().rewind_state().rewound_in, rewound_in);
        ASSERT_FALSE(HasFailure());
      }
    }
  }
}

}  // namespace
}  // namespace synod::broker::log
