// Several logs that share a write-ahead log on a simulated disk. The test decides when syncs run, and in which order.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/log/group_commit.h"
#include "broker/log/wal/wal_replay.h"
#include "coordinator/base/status_macros.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {

struct WalHarness final : Executor, storage::SyncRunner {
  explicit WalHarness(size_t count, uint64_t seed = 1) : random(seed), logs(count) {
    EXPECT_TRUE(disk.CreateDirectories("/logs").ok());
    settings.retention_ms = -1;
  }
  ~WalHarness() override { EndProcess(); }

  void Post(Task task) override { tasks.push_back(std::move(task)); }
  void PostAfter(absl::Duration, Task task) override { timers.push_back(std::move(task)); }
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    Post([this, work = std::move(work), done = std::move(done)]() mutable {
      const uint64_t before = disk.syncs();
      Post([status = work(), done = std::move(done)]() mutable { done(status); });
      runner_syncs += disk.syncs() - before;
    });
  }
  void RunAnyTask() {
    if (tasks.empty()) return;
    std::swap(tasks[random.Below(tasks.size())], tasks.back());
    Task task = std::move(tasks.back());
    tasks.pop_back();
    std::move(task)();
    commit->CheckInvariants();
  }
  void FireTimers() {
    for (Task& timer : std::exchange(timers, {})) Post(std::move(timer));
  }
  void Settle() {
    FireTimers();
    while (!tasks.empty() && failure.ok()) RunAnyTask();
  }

  static std::string PathOf(size_t i) { return absl::StrCat("/logs/t-", i); }
  static std::string SegmentOf(size_t i) { return PathOf(i) + "/00000000000000000000.log"; }
  absl::Status OpenLog(size_t i) {
    SYNOD_ASSIGN_OR_RETURN(logs[i], PartitionLog::Open(files.get(), PathOf(i), TestTopicId(), settings, false, kNow));
    return absl::OkStatus();
  }
  absl::Status Start() {
    failure = absl::OkStatus();
    files = std::make_unique<LogFiles>(&disk);
    commit = std::make_unique<GroupCommit>(this, files.get(), this, [this](const absl::Status& why) { failure = why; });
    SYNOD_RETURN_IF_ERROR(ReplayWriteAheadLog(&disk, "/logs"));
    options.seed = random.Next();
    SYNOD_RETURN_IF_ERROR(commit->StartWal("/logs", options));
    for (size_t i = 0; i < logs.size(); ++i) SYNOD_RETURN_IF_ERROR(OpenLog(i));
    return absl::OkStatus();
  }
  absl::Status Stop() {
    commit->StopSharing();
    for (const auto& log : logs) commit->Forget(log.get());
    return commit->CloseWal("/logs");
  }
  void EndProcess() {
    tasks.clear();
    timers.clear();
    for (auto& log : logs) log.reset();
    commit.reset();
  }
  void CutPower(sim::CrashKind kind = sim::CrashKind::kLoseAll) {
    EndProcess();
    disk.Crash(&random, kind);
  }

  // One record, whose sync has been asked for.
  absl::Status Append(size_t i, const std::string& value) {
    SYNOD_RETURN_IF_ERROR(logs[i]->AppendAsLeader(MakeBatch(1, value), LeaderEpoch(1), kNow).status());
    commit->Sync(logs[i].get(), nullptr);
    return absl::OkStatus();
  }
  void WriteToAll(const std::string& value) {
    for (size_t i = 0; i < logs.size(); ++i) EXPECT_EQ(Append(i, value), absl::OkStatus());
    Settle();
    for (const auto& log : logs) EXPECT_EQ(log->synced_offset(), log->end_offset());
  }

  sim::SimDisk disk;
  Random random;
  TopicSettings settings;
  WalOptions options{.max_bytes = 256 << 10, .file_bytes = 64 << 10};
  std::vector<Task> tasks;
  std::vector<Task> timers;
  uint64_t runner_syncs = 0;  // the loop waited for the disk's other syncs
  absl::Status failure;
  std::unique_ptr<LogFiles> files;
  std::unique_ptr<GroupCommit> commit;
  std::vector<std::unique_ptr<PartitionLog>> logs;
};

}  // namespace synod::broker::log
