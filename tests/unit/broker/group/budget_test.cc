#include "broker/group/budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {
namespace {

constexpr char kLeakingUser[] = "User:job";
constexpr char kModestUser[] = "User:shop";

// Broker 1 owns all slots.
class GroupBudgetTest : public ::testing::Test, public CoordinatorHarness {
 protected:
  static constexpr uint64_t kBudgetBytes = 10'000;

  GroupBudgetTest() {
    PutZnode(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
    CreateTopic("t", 3);
    SetBudget(kBudgetBytes);
    Restart();
  }

  void PutZnode(std::string path, std::string data) {
    auto write = cluster::Write::Put(std::move(path), std::move(data));
    write.make_parents = true;
    ensemble.Commit({write});
  }
  void SetBudget(uint64_t bytes) { PutZnode(std::string(kMemoryLimitPath), absl::StrCat(bytes * kMemoryLimitDivisor)); }
  void Restart() {
    Kill(1);
    Start(1);
    CoordinatorHarness::Run(absl::Seconds(1));
    AssignSlots();
    CoordinatorHarness::Run(absl::Seconds(1));
  }
  ErrorCode CommitAs(const std::string& user, const std::string& group, int32_t partition = 0) {
    Commit commit = OneOffset(group, "t", partition, 7);
    commit.principal = user;
    return Await(StartCommit(1, commit)).topics.at(0).partitions.at(0).error;
  }
  // Creates the groups "run-N" until one is refused, or 100 exist.
  int Leak() {
    while (runs_ < 100 && CommitAs(kLeakingUser, absl::StrCat("run-", runs_)) == ErrorCode::kNone) ++runs_;
    return runs_;
  }
  uint64_t Used() {
    std::vector<LiveGroup*> groups;
    EXPECT_EQ(brokers[1]->groups->List(&groups), ErrorCode::kNone);
    uint64_t bytes = 0;
    for (const LiveGroup* group : groups) bytes += group->StoredBytes();
    return bytes;
  }

  int runs_ = 0;
};

TEST_F(GroupBudgetTest, OnlyTheLargestUsersNewGroupsAreRefused) {
  const int runs = Leak();
  EXPECT_GE(Used(), kBudgetBytes);
  EXPECT_LT(Used(), kBudgetBytes + Used() / runs);
  EXPECT_EQ(brokers[1]->groups->budget().refusals(), 1);
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath(absl::StrCat("run-", runs))));
  EXPECT_EQ(CommitAs(kLeakingUser, "run-0", 1), ErrorCode::kNone);
  EXPECT_EQ(CommitAs(kModestUser, "orders"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, EveryWayToCreateAGroupIsRefused) {
  Leak();
  JoinRequest join = GroupHarness::Request("");
  join.principal = kLeakingUser;
  EXPECT_EQ(Await(Join(1, "new", join)).error, ErrorCode::kPolicyViolation);
  EXPECT_EQ(Await(Join(1, "run-0", join)).error, ErrorCode::kNone);

  Awaited<HeartbeatAnswer> heartbeat;
  brokers[1]->groups->Heartbeat("new", ConsumerHeartbeat{.principal = kLeakingUser}, heartbeat.Reply());
  EXPECT_EQ(Await(heartbeat).error, ErrorCode::kPolicyViolation);
  EXPECT_THAT(heartbeat->message, ::testing::HasSubstr("their budget is 10000, and those of User:job use"));

  PutZnode("/transaction", "");
  Commit commit = OneOffset("new", "t", 0, 7);
  commit.principal = kLeakingUser;
  commit.admission = Commit::Admission{{7, 1}, "/transaction", 0, brokers[1]->image.history().id};
  EXPECT_EQ(Await(StartCommit(1, commit)).topics.at(0).partitions.at(0).error, ErrorCode::kPolicyViolation);
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath("new")));
}

TEST_F(GroupBudgetTest, CommitsInFlightCount) {
  for (int run = 0; run < 100; ++run) StartCommit(1, OneOffset(absl::StrCat("run-", run), "t", 0, 7));
  CoordinatorHarness::Run(absl::Seconds(1));
  EXPECT_GT(Used(), kBudgetBytes / 2);
  EXPECT_LT(Used(), kBudgetBytes + 1000);
}

TEST_F(GroupBudgetTest, MembersCountAndTheirGroupRecordsItsCreator) {
  JoinRequest join = GroupHarness::Request("", std::string(kBudgetBytes, 'm'));
  join.principal = kLeakingUser;
  const JoinAnswer joined = Await(Join(1, "large", join));
  EXPECT_EQ(Leak(), 0);
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath("large"))) << "nothing is stored before the assignment";
  EXPECT_EQ(Await(Sync(1, "large", joined.member_id, joined.generation)).error, ErrorCode::kNone);
  EXPECT_EQ(ensemble.Get(cluster::GroupPath("large"))->data, kLeakingUser);
}

TEST_F(GroupBudgetTest, TheNextCoordinatorKnowsTheUsersAndDeletionMakesRoom) {
  const int runs = Leak();
  Restart();
  EXPECT_EQ(Leak(), runs);
  Awaited<ErrorCode> deleted;
  brokers[1]->groups->Delete("run-0", deleted.Reply());
  EXPECT_EQ(Await(deleted), ErrorCode::kNone);
  EXPECT_EQ(Leak(), runs + 1);
  EXPECT_EQ(CommitAs(kModestUser, "orders"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, AClusterThatIsOverTheBudgetLosesNothing) {
  ensemble.Commit({cluster::Write::Delete(std::string(kMemoryLimitPath))});
  Restart();
  EXPECT_EQ(Leak(), 100) << "without a memory limit there is no budget";
  SetBudget(kBudgetBytes);
  Restart();
  EXPECT_EQ(CommitAs(kModestUser, "orders"), ErrorCode::kPolicyViolation) << "the reserve is used up too";
  CoordinatorHarness::Run(absl::Minutes(11));
  for (const char* group : {"run-0", "run-99"}) {
    EXPECT_EQ(Fetch(1, group).at("t", 0), 7);
    EXPECT_EQ(CommitAs(kLeakingUser, group, 1), ErrorCode::kNone);
  }
  EXPECT_EQ(ensemble.tree().Children(std::string(cluster::kGroupsPath)).size(), 100);
}

TEST_F(GroupBudgetTest, ARaisedLimitIsNoticedWithoutARestart) {
  const int runs = Leak();
  SetBudget(2 * kBudgetBytes);
  CoordinatorHarness::Run(absl::Minutes(11));
  EXPECT_GT(Leak(), runs);
}

TEST_F(GroupBudgetTest, TheKeyOverridesTheMemoryLimit) {
  defaults.groups_max_bytes = 1;
  Restart();
  EXPECT_EQ(Leak(), 1);
  defaults.groups_max_bytes = 0;
  Restart();
  EXPECT_EQ(Leak(), 100);
}

TEST(GroupBudget, LeakingUsersLeaveRoomForAModestOne) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    Budget budget([] { return size_t{cluster::kGroupSlots / 2}; });
    budget.SetClusterBytes(200'000);
    ASSERT_EQ(budget.allowance(), 100'000);
    std::deque<Budget::Account> accounts;
    uint64_t used = 0;
    for (int step = 0; step < 2000; ++step) {
      const std::string user = absl::StrCat("User:", random.Next() % (1 + seed % 5));
      const uint64_t bytes = 1 + random.Next() % 1000;
      if (budget.Admit(user).ok()) {
        accounts.emplace_back(&budget, user, [bytes] { return bytes; });
        used += bytes;
      } else {
        ASSERT_GE(used, budget.allowance()) << "seed " << seed;
      }
      budget.CheckInvariants();
    }
    EXPECT_LT(used, budget.allowance() * 5 / 4) << "seed " << seed;
    EXPECT_TRUE(budget.Admit(kModestUser).ok()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace synod::broker::group
