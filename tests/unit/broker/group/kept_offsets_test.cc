// What a group's coordinator does for `synod topic undelete --groups` (B35).
#include "broker/cluster/kept_offsets.h"

#include <gtest/gtest.h>

#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {
namespace {

class KeptOffsetsTest : public ::testing::Test, protected CoordinatorHarness {
 protected:
  static constexpr int32_t kPartitions = 1500;  // their removal takes several transactions

  KeptOffsetsTest() {
    checks_each_step = false;
    CreateTopic("t", kPartitions);
    id_ = cluster::DecodeTopic(ensemble.Get(cluster::TopicPath("t"))->data)->id;
    StartCoordinator();
  }
  void StartCoordinator() {
    Start(1);
    Wait();
    AssignSlots();
    Wait();
  }
  void Wait() { CoordinatorHarness::Run(absl::Seconds(1)); }
  cluster::KeptOffsets CommitAll(const std::string& metadata) {
    Commit commit{.group = "a/b", .topics = {{"t"}}};
    cluster::KeptOffsets committed;
    for (int32_t i = 0; i < kPartitions; ++i) {
      commit.topics[0].partitions.push_back({i, {i + 1, -1, metadata}});
      committed[i] = {i + 1, metadata};
    }
    Await(StartCommit(1, commit));
    return committed;
  }
  void DeleteAndKeep() {
    cluster::Write tombstone = sim::PutTombstone(id_);
    tombstone.data = cluster::EncodeTombstone({"t", 0, cluster::KeptTopic{INT64_MAX, kPartitions}});
    ensemble.Commit({tombstone, cluster::Write::DeleteTree(cluster::TopicPath("t"))});
  }
  absl::StatusOr<cluster::KeptOffsets> Kept() {
    const auto node = ensemble.Get(cluster::KeptGroupOffsetsPath(id_, "a/b"));
    return node.has_value() ? cluster::DecodeKeptOffsets(node->data) : absl::NotFoundError("no znode");
  }
  bool InPlace(const std::string& below = "") {
    return ensemble.Get(cluster::GroupOffsetsPath("a/b", "t") + below).has_value();
  }
  Awaited<Commit> CommitIfAbsent(int32_t partition, int64_t offset) {
    Commit commit = OneOffset("g", "t", partition, offset);
    commit.generation = cluster::kCommitIfAbsentGeneration;
    return StartCommit(1, commit);
  }
  ErrorCode ErrorOf(const Awaited<Commit>& answer) { return Await(answer).topics[0].partitions[0].error; }

  TopicId id_;
};

TEST_F(KeptOffsetsTest, B35ACrashInTheMiddleOfTheRemovalLosesNone) {
  const cluster::KeptOffsets committed = CommitAll("m");
  DeleteAndKeep();
  RunUntil([&] { return !InPlace("/0"); });
  Kill(1);
  Wait();
  ASSERT_TRUE(InPlace());
  StartCoordinator();
  EXPECT_FALSE(InPlace());
  EXPECT_EQ(Kept().value_or(cluster::KeptOffsets()), committed);
}

TEST_F(KeptOffsetsTest, B35TheyAreKeptIfTheNameWasTakenWhileTheCoordinatorWasDown) {
  const cluster::KeptOffsets committed = CommitAll("");
  Kill(1);
  DeleteAndKeep();
  CreateTopic("t", 1);
  StartCoordinator();
  EXPECT_TRUE(Fetch(1, "a/b").offsets.empty());
  EXPECT_EQ(Kept().value_or(cluster::KeptOffsets()), committed);
}

TEST_F(KeptOffsetsTest, B35OffsetsThatAreTooLargeLeaveTheNameOfTheGroup) {
  CommitAll(std::string(200, 'm'));
  DeleteAndKeep();
  Wait();
  EXPECT_FALSE(InPlace());
  EXPECT_TRUE(absl::IsDataLoss(Kept().status()));
}

TEST_F(KeptOffsetsTest, B35NoneAreKeptWithoutTheFiles) {
  CommitAll("");
  DeleteTopic("t");
  Wait();
  EXPECT_FALSE(InPlace());
  EXPECT_TRUE(absl::IsNotFound(Kept().status()));
}

TEST_F(KeptOffsetsTest, B35ACommitOfTheGroupIsNeverOverwritten) {
  const Awaited<Commit> own = StartCommit(1, OneOffset("g", "t", 0, 3));
  EXPECT_EQ(ErrorOf(CommitIfAbsent(0, 9)), ErrorCode::kCoordinatorLoadInProgress) << "its own is not durable yet";
  EXPECT_EQ(ErrorOf(own), ErrorCode::kNone);
  EXPECT_EQ(ErrorOf(CommitIfAbsent(0, 9)), ErrorCode::kOperationNotAttempted);
  EXPECT_EQ(ErrorOf(CommitIfAbsent(1, 9)), ErrorCode::kNone);
  EXPECT_EQ(Fetch(1, "g").at("t", 0), 3);
  EXPECT_EQ(Fetch(1, "g").at("t", 1), 9);
}

}  // namespace
}  // namespace synod::broker::group
