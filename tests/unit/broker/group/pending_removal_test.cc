// What was deleted does not return when an open transaction commits.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {
namespace {

// Two brokers; the first has the group.
class PendingRemovalTest : public ::testing::Test, public CoordinatorHarness {
 protected:
  static constexpr int32_t kPartitions = 10;

  PendingRemovalTest() {
    CreateTopic("t", kPartitions);
    ensemble.Commit({cluster::Write::Put("/transaction", "")});
    Start(1);
    Settle();
    AssignSlots();
    Start(2);
    Settle();
  }
  void Settle() { CoordinatorHarness::Run(absl::Milliseconds(100)); }
  void FailOver() {
    Kill(1);
    GiveGroup("g", 2);
    Settle();
  }
  // Offset 7, in a transaction.
  Awaited<Commit> StartSend(int64_t producer_id, int32_t partition) {
    Commit commit = OneOffset("g", "t", partition, 7);
    commit.admission = Commit::Admission{{producer_id, 1}, "/transaction", 0, brokers.at(1)->image.history().id};
    return StartCommit(1, std::move(commit));
  }
  void Send(int64_t producer_id, int32_t partition) {
    const auto sent = StartSend(producer_id, partition);
    EXPECT_EQ(Await(sent).topics.at(0).partitions.at(0).error, ErrorCode::kNone);
  }
  Awaited<ErrorCode> StartRemoval(int32_t broker, std::vector<TopicPartition> partitions) {
    Awaited<ErrorCode> answer;
    brokers.at(broker)->groups->RemoveOffsets("g", std::move(partitions),
                                              [reply = answer.Reply()](ErrorCode error, const auto& errors) {
                                                EXPECT_THAT(errors, ::testing::Each(ErrorCode::kNone));
                                                reply(error);
                                              });
    return answer;
  }
  ErrorCode Remove(int32_t broker, std::vector<TopicPartition> partitions) {
    return Await(StartRemoval(broker, std::move(partitions)));
  }
  void CommitTransaction(int32_t broker, int64_t producer_id) {
    Awaited<ErrorCode> answer;
    brokers.at(broker)->groups->EndTransaction("g", {producer_id, 1}, true, answer.Reply());
    EXPECT_EQ(Await(answer), ErrorCode::kNone);
  }
};

TEST_F(PendingRemovalTest, RemovalsBeforeAndAfterAFailoverCoverOnlyTheirPartitions) {
  ASSERT_EQ(CommitOne(1, "g", "t", 0, 3), ErrorCode::kNone);
  for (int32_t partition = 0; partition < 4; ++partition) Send(1, partition);
  ASSERT_EQ(Remove(1, {{"t", 0}, {"t", 1}, {"t", 1}}), ErrorCode::kNone);
  FailOver();
  ASSERT_EQ(Remove(2, {{"t", 2}}), ErrorCode::kNone);
  CommitTransaction(2, 1);
  EXPECT_THAT(Fetch(2, "g").offsets, ::testing::SizeIs(1));
  EXPECT_EQ(Fetch(2, "g").at("t", 3), 7);
}

TEST_F(PendingRemovalTest, WritesInFlightKeepTheirOrder) {
  Send(1, 1);
  Send(1, 2);
  StartSend(1, 0);
  const auto removed = StartRemoval(1, {{"t", 0}, {"t", 1}, {"t", 2}});
  StartSend(1, 1);
  StartCommit(1, OneOffset("g", "t", 2, 9));
  CommitTransaction(1, 1);
  EXPECT_EQ(Await(removed), ErrorCode::kNone);
  const Fetched fetched = Fetch(1, "g");
  EXPECT_EQ(fetched.at("t", 0), -1);
  EXPECT_EQ(fetched.at("t", 1), 7);
  EXPECT_EQ(fetched.at("t", 2), 9);
}

TEST_F(PendingRemovalTest, MoreOffsetsThanOneWriteHoldsAreRemoved) {
  checks_each_step = false;
  std::vector<TopicPartition> partitions;
  for (int32_t partition = 0; partition < kPartitions; ++partition) {
    partitions.push_back({"t", partition});
    for (int64_t id = 0; std::cmp_less(id, PendingOffsets::kProducersMax); ++id) Send(id, partition);
  }
  ASSERT_GT(ensemble.tree().Children("/consumers/g/pending").size(), slots::WriteQueue::kMaxWrites);
  EXPECT_EQ(Remove(1, partitions), ErrorCode::kNone);
  EXPECT_EQ(ensemble.tree().Children("/consumers/g/pending").size(), 0U);
}

TEST_F(PendingRemovalTest, AFormerCoordinatorThatKnowsNoOffsetReportsNoSuccess) {
  Send(1, 0);
  GiveGroup("g", 2);
  EXPECT_EQ(Remove(1, {{"t", 1}}), ErrorCode::kNotCoordinator);
}

TEST_F(PendingRemovalTest, TheGroupCanBeDeletedOnlyWithoutPendingOffsets) {
  const auto delete_group = [this] {
    Awaited<ErrorCode> answer;
    brokers.at(2)->groups->Delete("g", answer.Reply());
    return Await(answer);
  };
  ASSERT_EQ(CommitOne(1, "g", "t", 1, 3), ErrorCode::kNone);
  Send(1, 0);
  FailOver();
  EXPECT_EQ(delete_group(), ErrorCode::kNonEmptyGroup);
  ASSERT_EQ(Remove(2, {{"t", 0}}), ErrorCode::kNone);
  EXPECT_EQ(delete_group(), ErrorCode::kNone);
  CommitTransaction(2, 1);
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath("g")));
}

TEST_F(PendingRemovalTest, AnOffsetOfADeletedTopicDoesNotReachItsSuccessor) {
  Send(1, 0);
  DeleteTopic("t");
  CreateTopic("t", 1);
  FailOver();
  CommitTransaction(2, 1);
  const Fetched fetched = Fetch(2, "g");
  EXPECT_EQ(fetched.error, ErrorCode::kNone);
  EXPECT_THAT(fetched.offsets, ::testing::IsEmpty());
}

}  // namespace
}  // namespace synod::broker::group
