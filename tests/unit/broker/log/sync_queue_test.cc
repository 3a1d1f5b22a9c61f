// B6: syncs are grouped, and only what was synced counts.
#include "broker/log/sync_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <deque>

#include "coordinator/runtime/files/sync_pool.h"
#include "tests/support/test_executor.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

// Runs nothing until it is told; several may be under way, the first is told first.
class HeldRunner : public storage::SyncRunner {
 public:
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    jobs_.push_back({std::move(work), std::move(done), {}});
  }
  size_t running() const { return jobs_.size(); }
  absl::Status Work() { return jobs_.front().status = jobs_.front().work(); }
  void Done() {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    job.done(std::move(job.status));
  }

 private:
  struct Job {
    absl::AnyInvocable<absl::Status()> work;
    absl::AnyInvocable<void(absl::Status)> done;
    absl::Status status;
  };
  std::deque<Job> jobs_;
};

class SyncQueueTest : public ::testing::Test {
 protected:
  SyncQueueTest() : queue_(&runner_, &files_, &loop_, [this](absl::Status status) { fatal_ = std::move(status); }) {
    for (int i = 0; i < 8; ++i) {
      auto log = PartitionLog::Open(&files_, absl::StrCat("/logs/t-", i), TestTopicId(), {}, false, kNow);
      EXPECT_TRUE(log.ok()) << log.status();
      logs_.push_back(*std::move(log));
    }
  }
  void Append(int log) {
    EXPECT_TRUE(logs_[static_cast<size_t>(log)]->AppendAsLeader(MakeBatch(1), LeaderEpoch(1), kNow).ok());
  }
  void Sync(int log) {
    queue_.Sync(logs_[static_cast<size_t>(log)].get(), [this, log] { told_.push_back(log); });
    queue_.CheckInvariants();
  }
  void TearDown() override { queue_.CheckInvariants(); }

  sim::SimDisk disk_;
  LogFiles files_{&disk_, nullptr, 16};
  sim::TestExecutor loop_;
  HeldRunner runner_;
  absl::Status fatal_;
  std::vector<int> told_;
  std::vector<std::unique_ptr<PartitionLog>> logs_;
  SyncQueue queue_;
};

TEST_F(SyncQueueTest, B6WhatComesToALogWhileItIsSyncedIsServedTogetherByTheNext) {
  Append(0);
  Sync(0);
  ASSERT_EQ(runner_.running(), 1u);
  Append(0);
  Sync(0);
  Append(0);
  Sync(0);
  ASSERT_EQ(runner_.running(), 1u);
  ASSERT_TRUE(runner_.Work().ok());
  EXPECT_EQ(logs_[0]->synced_offset(), 0);
  runner_.Done();
  EXPECT_THAT(told_, ::testing::ElementsAre(0));
  EXPECT_EQ(logs_[0]->synced_offset(), 1);  // the others came later
  ASSERT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_THAT(told_, ::testing::ElementsAre(0, 0, 0));
  EXPECT_EQ(logs_[0]->synced_offset(), 3);
  EXPECT_EQ(queue_.rounds(), 2u);
  Sync(0);  // has nothing new
  ASSERT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_EQ(told_.size(), 4u);
  EXPECT_EQ(queue_.rounds(), 2u);
  EXPECT_EQ(runner_.running(), 0u);
}

TEST_F(SyncQueueTest, LogsDoNotWaitForEachOtherUnlessManyAsk) {
  for (int log = 0; log < 8; ++log) {
    Append(log);
    Sync(log);
  }
  ASSERT_EQ(runner_.running(), 2u);
  ASSERT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_THAT(told_, ::testing::ElementsAre(0));
  EXPECT_EQ(logs_[1]->synced_offset(), 0);
  // The six that wait share the rounds.
  for (int round = 0; round < 4; ++round) {
    ASSERT_EQ(runner_.running(), round < 3 ? 2u : 1u);
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_THAT(told_, ::testing::ElementsAre(0, 1, 2, 3, 4, 5, 6, 7));
  EXPECT_EQ(runner_.running(), 0u);
}

TEST_F(SyncQueueTest, WhoeverIsToldMayForgetLogsThatAreToldAfterIt) {
  for (int log = 0; log < 4; ++log) Append(log);
  Sync(0);
  Sync(1);
  queue_.Sync(logs_[2].get(), [this] {
    told_.push_back(2);
    queue_.Forget(logs_[3].get());
    logs_[3].reset();
  });
  Sync(3);
  while (runner_.running() > 0) {
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_THAT(told_, ::testing::ElementsAre(0, 1, 2));
}

TEST_F(SyncQueueTest, TruncationMakesASyncInFlightVoid) {
  Append(0);
  Append(0);
  Sync(0);
  ASSERT_TRUE(runner_.Work().ok());
  ASSERT_TRUE(logs_[0]->TruncateTo(1).ok());
  Append(0);
  Append(0);
  runner_.Done();
  EXPECT_EQ(logs_[0]->synced_offset(), 0);
  Sync(0);
  ASSERT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_EQ(logs_[0]->synced_offset(), 3);
}

TEST_F(SyncQueueTest, ForgottenLogsAreToldNothing) {
  for (int log = 0; log < 4; ++log) {
    Append(log);
    Sync(log);
  }
  const auto forget = [this](size_t log) {
    queue_.Forget(logs_[log].get());
    logs_[log].reset();
  };
  forget(1);  // is being synced
  forget(2);  // waits
  ASSERT_TRUE(runner_.Work().ok());
  forget(0);  // was synced
  runner_.Done();
  while (runner_.running() > 0) {
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_THAT(told_, ::testing::ElementsAre(3));
  Append(4);
  Sync(4);
  EXPECT_EQ(runner_.running(), 1u);
}

// Its directory has another name by the time that the sync comes to it: no failure of the disk (KAFKA-19571).
TEST_F(SyncQueueTest, Kafka19571ALogThatIsDeletedWhileItIsSyncedHarmsNobody) {
  Append(0);
  Sync(0);
  ASSERT_EQ(runner_.running(), 1u);
  queue_.Forget(logs_[0].get());
  ASSERT_TRUE(logs_[0]->Delete().ok());
  logs_[0].reset();
  EXPECT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_TRUE(fatal_.ok()) << fatal_;
  Append(1);
  Sync(1);
  ASSERT_TRUE(runner_.Work().ok());
  runner_.Done();
  EXPECT_THAT(told_, ::testing::ElementsAre(1));
}

TEST_F(SyncQueueTest, D12AfterAFailedSyncNothingCounts) {
  Append(0);
  Sync(0);
  disk_.FailSync(sim::Fault::kIo);
  EXPECT_FALSE(runner_.Work().ok());
  runner_.Done();
  EXPECT_FALSE(fatal_.ok());
  EXPECT_EQ(logs_[0]->synced_offset(), 0);
  EXPECT_THAT(told_, ::testing::IsEmpty());
  Append(1);
  Sync(1);
  EXPECT_EQ(runner_.running(), 0u);
}

TEST_F(SyncQueueTest, B12ASyncWaitsForDescriptors) {
  Append(0);
  Append(1);
  Sync(0);
  disk_.SetMaxOpenFiles(0);
  Sync(1);  // cannot even begin
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_THAT(told_, ::testing::IsEmpty());
  EXPECT_EQ(logs_[0]->synced_offset(), 0);
  disk_.ClearFaults();
  ASSERT_TRUE(loop_.RunUntil([this] { return runner_.running() == 2; }));
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_THAT(told_, ::testing::ElementsAre(0, 1));
  EXPECT_TRUE(fatal_.ok()) << fatal_;
  Random random(1);
  disk_.Crash(&random, sim::CrashKind::kLoseAll);
  EXPECT_EQ((*PartitionLog::Open(&disk_, "/logs/t-1", TestTopicId(), {}, false, kNow))->end_offset(), 1);
}

TEST_F(SyncQueueTest, RoundsHoldAtMostHalfAsManyDescriptorsAsTheCache) {
  for (int i = 8; i < 200; ++i) {
    logs_.push_back(*PartitionLog::Open(&files_, absl::StrCat("/logs/t-", i), TestTopicId(), {}, false, kNow));
  }
  for (int log = 0; log < 200; ++log) {
    Append(log);
    Sync(log);
  }
  while (runner_.running() > 0) {
    EXPECT_LE(disk_.open_files(), 24u);
    ASSERT_TRUE(runner_.Work().ok());
    runner_.Done();
  }
  EXPECT_EQ(told_.size(), 200u);
}

TEST(SyncPool, RunsManyAtOnceAndTellsTheFirstError) {
  sim::TestExecutor loop;
  storage::SyncPool pool(&loop);
  for (size_t n : {0, 1, 5, 100}) {
    std::atomic<size_t> ran = 0;
    std::vector<absl::AnyInvocable<absl::Status()>> works;
    for (size_t i = 0; i < n; ++i) {
      works.push_back([&ran, i] {
        ++ran;
        return i == 3 ? absl::DataLossError("bad disk") : absl::OkStatus();
      });
    }
    std::optional<absl::Status> result;
    pool.RunAll(std::move(works), [&](absl::Status status) { result = std::move(status); });
    ASSERT_TRUE(loop.RunUntil([&] { return result.has_value(); }));
    EXPECT_EQ(ran, n);
    EXPECT_EQ(result->ok(), n < 4);
  }
}

// Two works that wait for each other end only if both run.
TEST(SyncPool, WorksOverlap) {
  sim::TestExecutor loop;
  storage::SyncPool pool(&loop);
  std::atomic<int> begun = 0;
  auto meet = [&begun] {
    ++begun;
    while (begun < 2) std::this_thread::yield();
    return absl::OkStatus();
  };
  std::vector<absl::AnyInvocable<absl::Status()>> works;
  works.push_back(meet);
  works.push_back(meet);
  bool done = false;
  pool.RunAll(std::move(works), [&](const absl::Status&) { done = true; });
  EXPECT_TRUE(loop.RunUntil([&] { return done; }));
}

}  // namespace
}  // namespace synod::broker::log
