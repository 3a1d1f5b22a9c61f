#include "broker/slots/write_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/test_executor.h"

namespace synod::broker::slots {
namespace {

using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Keeps transactions until the test says what became of them.
struct SlowStore : cluster::Store {
  std::vector<std::pair<std::vector<Write>, absl::AnyInvocable<void(WriteOutcome)>>> commits;

  void Commit(std::vector<Write> writes, absl::AnyInvocable<void(WriteOutcome)> done) override {
    commits.emplace_back(std::move(writes), std::move(done));
  }
  void Read(std::vector<std::string>, absl::AnyInvocable<void(Values)>) override {}
  void List(std::string, bool, absl::AnyInvocable<void(Children)>) override {}

  std::vector<std::string> Paths() const {
    std::vector<std::string> paths;
    for (const Write& write : commits.back().first) paths.push_back(write.path);
    return paths;
  }
  void Answer(WriteResult result, int32_t failed = -1) { commits.back().second({result, failed}); }
};

struct WriteQueueTest : ::testing::Test {
  sim::TestExecutor loop;
  sim::ExecutorClock clock{&loop};
  SlowStore store;
  std::vector<std::string> log;
  std::unique_ptr<WriteQueue> queue = std::make_unique<WriteQueue>(
      &store, &clock, &loop, absl::Milliseconds(5), [this](SlotClaim claim, WriteQueue::Trouble trouble) {
        log.push_back(absl::StrCat(claim.slot, trouble == WriteQueue::Trouble::kTaken ? " taken" : " unknown"));
        queue->Drop(claim, ErrorCode::kNotCoordinator);
      });

  void Add(int32_t slot, const std::string& path, size_t removes = 0) {
    std::vector<Write> writes;
    if (!path.empty()) writes.push_back(Write::Put(path, "x"));
    queue->Add(
        {slot, 7}, std::move(writes),
        [this, path](ErrorCode error) { log.push_back(absl::StrCat(path, " ", ErrorCodeName(error).data())); },
        removes);
  }
  void Run() {
    while (loop.RunOne()) {
      if (queue != nullptr) queue->CheckInvariants();
    }
  }
};

TEST_F(WriteQueueTest, B8EachTransactionBeginsWithTheChecksOfItsSlots) {
  Add(3, "/a");
  Add(1, "/b");
  Add(3, "/c");
  Run();
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/1", "/synod/group_slots/3", "/a", "/b", "/c"));
  EXPECT_EQ(store.commits[0].first[0].kind, Write::Kind::kCheck);
  EXPECT_EQ(store.commits[0].first[0].version, 7);
  store.Answer(WriteResult::kDone);
  EXPECT_THAT(log, ElementsAre("/a NONE", "/b NONE", "/c NONE"));
}

TEST_F(WriteQueueTest, OneAtATimeForASlotAndNoneSoonerThanTheInterval) {
  Add(1, "/a");
  Run();
  Add(1, "/b");
  Run();
  EXPECT_THAT(store.commits, SizeIs(1));
  store.Answer(WriteResult::kDone);
  const absl::Duration before = loop.now();
  Run();
  EXPECT_EQ(loop.now() - before, absl::Milliseconds(5));
  EXPECT_THAT(store.commits, SizeIs(2));
}

TEST_F(WriteQueueTest, B8OtherSlotsDoNotWaitUpToABound) {
  for (int32_t slot = 0; slot <= int32_t{WriteQueue::kMaxInFlight}; ++slot) {
    Add(0, absl::StrCat("/first", slot));
    Add(slot, absl::StrCat("/", slot));
    Run();
  }
  ASSERT_THAT(store.commits, SizeIs(WriteQueue::kMaxInFlight));
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/7", "/7"));
  store.Answer(WriteResult::kMayBeDone);
  Run();
  EXPECT_THAT(log, ElementsAre("7 unknown", "/7 NOT_COORDINATOR"));
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/8", "/8"));
  store.commits[0].second({WriteResult::kDone});
  Run();
  ASSERT_THAT(store.Paths(), SizeIs(1 + WriteQueue::kMaxInFlight));
  EXPECT_EQ(store.Paths()[1], "/first1");
}

TEST_F(WriteQueueTest, WhatALostSlotLeftUndoneIsSentAgainInOrder) {
  for (const char* path : {"/a", "/b", "/c", "/d"}) Add(path[1] == 'b' ? 2 : 1, path);
  Run();
  Add(1, "/e");
  Add(2, "/f");
  store.Answer(WriteResult::kConflict, 1);
  Run();
  EXPECT_THAT(log, ElementsAre("2 taken", "/b NOT_COORDINATOR", "/f NOT_COORDINATOR"));
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/1", "/a", "/c", "/d", "/e"));
}

TEST_F(WriteQueueTest, AWriteThatCannotBeDoneFailsAlone) {
  for (const char* path : {"/a", "/b", "/c"}) Add(1, path);
  Run();
  store.Answer(WriteResult::kConflict, 2);
  Run();
  EXPECT_THAT(log, ElementsAre("/b UNKNOWN_SERVER_ERROR"));
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/1", "/a", "/c"));
}

TEST_F(WriteQueueTest, AWriteForWhichTheEnsembleHasNoRoomFailsAlone) {  // L11
  const WriteOutcome full{.result = WriteResult::kNotDone, .no_room = true};
  Add(1, "/old");
  Add(2, "/new");
  Add(3, "/older");
  size_t answered = 0;
  for (const WriteOutcome& outcome : {full, WriteOutcome(), full, WriteOutcome()}) {
    Run();
    store.commits.at(answered++).second(outcome);
  }
  EXPECT_THAT(log, ElementsAre("/old NONE", "/new COORDINATOR_NOT_AVAILABLE", "/older NONE"));
  Add(1, "/a");
  Add(1, "/b");
  Run();
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/1", "/a", "/b"));
}

TEST_F(WriteQueueTest, AnUnknownOutcomeIsToldBeforeTheWritesAreAnswered) {
  Add(1, "/a");
  Add(2, "/b");
  Run();
  Add(2, "/c");
  store.Answer(WriteResult::kMayBeDone);
  Run();
  EXPECT_THAT(log,
              ElementsAre("1 unknown", "/a NOT_COORDINATOR", "2 unknown", "/b NOT_COORDINATOR", "/c NOT_COORDINATOR"));
  EXPECT_THAT(store.commits, SizeIs(1));
}

TEST_F(WriteQueueTest, DroppedWritesAreAnsweredOnceAndNotSentAgain) {
  Add(1, "/a");
  Add(2, "/b");
  Run();
  queue->Drop({1, 7}, ErrorCode::kCoordinatorNotAvailable);
  queue->Drop({2, 6}, ErrorCode::kCoordinatorNotAvailable);  // another claim on the same slot
  EXPECT_THAT(log, ElementsAre("/a COORDINATOR_NOT_AVAILABLE"));
  store.Answer(WriteResult::kConflict, 3);
  Run();
  EXPECT_THAT(log, SizeIs(2));
  EXPECT_THAT(store.commits, SizeIs(1));
}

TEST_F(WriteQueueTest, LimitsOfTheEnsembleAreKept) {
  for (int i = 0; i < 1500; ++i) Add(1, absl::StrCat("/", i));
  Run();
  EXPECT_THAT(store.commits[0].first, SizeIs(1000));
  store.Answer(WriteResult::kDone);
  Run();
  EXPECT_THAT(store.commits[1].first, SizeIs(502));
  store.Answer(WriteResult::kDone);
  for (int i = 0; i < 5; ++i) Add(1, "/tree", 1500);
  Run();
  EXPECT_THAT(store.commits[2].first, SizeIs(3)) << "4,000 nodes are deleted at once";
}

TEST_F(WriteQueueTest, AnEmptyEntryWaitsForWhatIsBeforeIt) {
  Add(1, "/a");
  Run();
  Add(1, "");
  store.Answer(WriteResult::kNotDone);
  EXPECT_THAT(log, ElementsAre("/a COORDINATOR_NOT_AVAILABLE"));
  Run();
  EXPECT_THAT(store.Paths(), ElementsAre("/synod/group_slots/1"));
}

TEST_F(WriteQueueTest, AnswersAfterItsEndAreNobodys) {
  Add(1, "/a");
  Run();
  queue.reset();
  store.Answer(WriteResult::kDone);
  EXPECT_THAT(log, IsEmpty());
}

}  // namespace
}  // namespace synod::broker::slots
