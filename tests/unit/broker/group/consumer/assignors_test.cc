#include "broker/group/consumer/assignors.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/group/consumer/work_slices.h"
#include "coordinator/base/random.h"

namespace synod::broker::group {
namespace {

// Returns the most work of one step.
size_t Solve(const std::unique_ptr<Assignor>& assignor) {
  size_t most = 0;
  for (size_t work = 0; assignor->Step(&work); work = 0) most = std::max(most, work);
  return most;
}
void AssignUniformly(AssignmentProblem* problem) { Solve(MakeUniformAssignor(problem)); }

// The first subscription has all topics.
AssignmentProblem RandomProblem(Random* random, size_t subscriptions) {
  AssignmentProblem problem;
  problem.subscriptions.resize(subscriptions);
  problem.members.resize(subscriptions + random->Below(8));
  for (size_t i = 0; i < problem.members.size(); ++i) problem.members[i] = i % subscriptions;
  problem.owners.resize(random->Between(1, 5));
  for (size_t topic = 0; topic < problem.owners.size(); ++topic) {
    for (size_t i = 0; i < subscriptions; ++i) {
      if (i == 0 || random->OneIn(2)) problem.subscriptions[i].push_back(topic);
    }
    problem.owners[topic].resize(random->Between(1, 12));
    for (size_t& owner : problem.owners[topic])
      owner = random->OneIn(4) ? kNoOwner : random->Below(random->Between(1, problem.members.size()));
  }
  return problem;
}

std::vector<size_t> LoadsOf(const AssignmentProblem& problem) {
  std::vector<size_t> loads(problem.members.size());
  for (const auto& owners : problem.owners) {
    for (const size_t owner : owners) {
      if (owner != kNoOwner) ++loads[owner];
    }
  }
  return loads;
}

TEST(Assignors, G7UniformLeavesNoBetterMoveAndKeepsItsOwnResult) {
  Random random(1);
  for (int round = 0; round < 500; ++round) {
    AssignmentProblem problem = RandomProblem(&random, random.Between(1, 4));
    AssignUniformly(&problem);
    const std::vector<size_t> loads = LoadsOf(problem);
    for (size_t topic = 0; topic < problem.owners.size(); ++topic) {
      const auto reads = [&](size_t member) {
        return std::ranges::binary_search(problem.subscriptions[problem.members.at(member)], topic);
      };
      for (const size_t owner : problem.owners[topic]) {
        ASSERT_TRUE(reads(owner)) << round;
        for (size_t other = 0; other < loads.size(); ++other)
          ASSERT_TRUE(!reads(other) || loads[other] + 1 >= loads[owner]) << round;
      }
    }
    AssignmentProblem again = problem;
    AssignUniformly(&again);
    ASSERT_EQ(again.owners, problem.owners) << round;
  }
}

TEST(Assignors, UniformMovesTheFewestPartitions) {
  Random random(2);
  for (int round = 0; round < 500; ++round) {
    const AssignmentProblem before = RandomProblem(&random, 1);
    AssignmentProblem after = before;
    AssignUniformly(&after);
    size_t kept = 0;
    for (size_t topic = 0; topic < after.owners.size(); ++topic) {
      for (size_t i = 0; i < after.owners[topic].size(); ++i) kept += after.owners[topic][i] == before.owners[topic][i];
    }
    std::vector<size_t> had = LoadsOf(before);
    std::vector<size_t> shares = LoadsOf(after);
    std::ranges::sort(had);
    std::ranges::sort(shares);
    size_t most = 0;
    for (size_t i = 0; i < had.size(); ++i) most += std::min(had[i], shares[i]);
    ASSERT_EQ(kept, most) << round;
  }
}

TEST(Assignors, ManyDifferentSubscriptionsTakeShortSteps) {
  AssignmentProblem problem{.owners = std::vector(500, std::vector(4, kNoOwner))};
  for (size_t member = 0; member < 400; ++member) {
    problem.members.push_back(member);
    problem.subscriptions.emplace_back();
    for (size_t topic = 0; topic < problem.owners.size(); ++topic) {
      if (topic != member) problem.subscriptions.back().push_back(topic);
    }
  }
  for (const auto make : {MakeUniformAssignor, MakeRangeAssignor}) {
    AssignmentProblem solved = problem;
    EXPECT_LT(Solve(make(&solved)), WorkSlices::kSliceWork / 10);
    for (const auto& owners : solved.owners) ASSERT_EQ(std::ranges::count(owners, kNoOwner), 0);
  }
}

TEST(Assignors, RangeCopartitionsEqualTopics) {
  AssignmentProblem problem{{{0, 1, 2}, {0, 1}}, {0, 1, 0}, std::vector(3, std::vector(5, kNoOwner))};
  Solve(MakeRangeAssignor(&problem));
  EXPECT_EQ(problem.owners, (std::vector<std::vector<size_t>>{{0, 0, 1, 1, 2}, {0, 0, 1, 1, 2}, {0, 0, 0, 2, 2}}));
}

}  // namespace
}  // namespace synod::broker::group
