#include "broker/tools/cli/placement/replica_plan.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/tools/cli/placement/throttle_edits.h"
#include "coordinator/base/random.h"

namespace synod::cli {
namespace {

using BrokerRacks = std::map<int32_t, std::string>;

size_t RacksUsed(const std::vector<int32_t>& brokers, const BrokerRacks& racks) {
  std::set<std::string> used;
  for (const int32_t id : brokers) used.insert(racks.at(id));
  return used.size();
}

// The fewest moves that bring the brokers within one replica of each other.
int FewestMoves(std::vector<int> loads) {
  for (int moves = 0;; ++moves) {
    const auto [least, most] = std::minmax_element(loads.begin(), loads.end());
    if (*most - *least <= 1) return moves;
    ++*least;
    --*most;
  }
}

TEST(ReplicaPlan, BytesAreEvenedOutWithinTheRacksAndStaySo) {
  const BrokerRacks racks = {{1, "a"}, {2, "b"}, {3, "a"}, {4, "b"}};
  const PlacementGoal goal = {{}, true, {}, true};
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Random random(seed);
    Assignment before;
    PartitionSizes sizes;
    for (int32_t p = 0; p < 60; ++p) {
      before[{"t", p}] = p % 2 == 0 ? std::vector{1, 2} : std::vector{3, 4};
      sizes[{"t", p}] = static_cast<int64_t>(random.Below(p % 2 == 0 ? 1000 : 10));
    }
    Assignment after = PlanReplicas(before, racks, goal, sizes).value();
    after.insert(before.begin(), before.end());
    EXPECT_TRUE(PlanReplicas(after, racks, goal, sizes)->empty()) << seed;
    std::vector<int64_t> bytes(racks.size());
    for (const auto& [name, replicas] : after) {
      EXPECT_EQ(RacksUsed(replicas, racks), 2u) << seed;
      for (const int32_t id : replicas) bytes[id - 1] += sizes[name];
    }
    const auto [least, most] = std::ranges::minmax(bytes);
    EXPECT_LE(most - least, most / 10) << seed;
  }
  EXPECT_TRUE(PlanReplicas({{{"t", 0}, {1}}}, racks, goal, {{{"t", 0}, 1000}})->empty()) << "a move would not help";
}

TEST(ReplicaPlan, AReplicationFactorIsReachedOverAllRacksWithoutMovingReplicas) {
  const BrokerRacks racks = {{1, "a"}, {2, "a"}, {3, "b"}, {4, "b"}, {5, "c"}, {6, "c"}};
  Assignment now = {{{"other", 0}, {1}}};
  for (int32_t p = 0; p < 12; ++p) now[{"t", p}] = {p % 6 + 1};
  for (const size_t factor : {3, 6, 2, 1}) {
    const PlacementGoal goal = {{}, false, {"t"}, false, factor};
    const Assignment changes = PlanReplicas(now, racks, goal).value();
    EXPECT_EQ(changes.size(), 12u);
    for (const auto& [name, replicas] : changes) {
      EXPECT_EQ(replicas.size(), factor);
      EXPECT_EQ(RacksUsed(replicas, racks), std::min<size_t>(factor, 3));
      EXPECT_TRUE(BrokersWithout(replicas, now[name]).empty() || BrokersWithout(now[name], replicas).empty());
      now[name] = replicas;
    }
    EXPECT_TRUE(PlanReplicas(now, racks, goal)->empty());
  }
  const Assignment one_is_down = {{{"t", 0}, {9, 1}}};
  EXPECT_EQ(PlanReplicas(one_is_down, racks, {{}, false, {}, false, 1})->begin()->second, std::vector{1});
  EXPECT_FALSE(PlanReplicas(now, racks, {{}, false, {}, false, 7}).ok());
}

TEST(ReplicaPlan, RandomClustersKeepTheirReplicationAndRacksWithFewestMoves) {
  for (uint64_t seed = 0; seed < 600; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const uint64_t old_brokers = random.Between(3, 6), rack_count = random.Between(1, 3);
    BrokerRacks racks;
    for (auto id = static_cast<int32_t>(old_brokers + random.Between(1, 3)); id > 0; --id)
      racks[id] = rack_count == 1 ? "" : std::to_string(random.Below(rack_count));
    PlacementGoal goal = {{}, seed % 3 != 0, {}};
    if (seed % 3 != 1) goal.leaving = {1};
    Assignment before;
    for (auto p = static_cast<int32_t>(random.Below(40)); p >= 0; --p) {
      std::vector<int32_t>& replicas = before[{std::to_string(p % 4), p}];
      while (replicas.size() <= static_cast<size_t>(p % 4 % 3)) {
        const auto id = static_cast<int32_t>(random.Between(1, old_brokers));
        if (!HasBroker(replicas, id)) replicas.push_back(id);
      }
    }
    const auto plan = PlanReplicas(before, racks, goal);
    ASSERT_TRUE(plan.ok()) << plan.status();
    Assignment after = *plan;
    after.insert(before.begin(), before.end());
    EXPECT_TRUE(PlanReplicas(after, racks, goal)->empty());

    std::vector<int32_t> staying;
    for (const auto& entry : racks) {
      if (!goal.leaving.contains(entry.first)) staying.push_back(entry.first);
    }
    std::vector<int> held_before(racks.size()), held(racks.size()), leads(racks.size());
    int moves = 0;
    for (const auto& [name, replicas] : after) {
      const std::vector<int32_t> kept = BrokersWithout(before[name], {1});
      EXPECT_EQ(std::set(replicas.begin(), replicas.end()).size(), before[name].size());
      EXPECT_TRUE(BrokersWithout(replicas, staying).empty());
      const size_t reachable =
          goal.rebalance ? replicas.size() : RacksUsed(kept, racks) + replicas.size() - kept.size();
      EXPECT_EQ(RacksUsed(replicas, racks), std::min(reachable, RacksUsed(staying, racks)));
      moves += static_cast<int>(BrokersWithout(replicas, before[name]).size());
      for (const int32_t id : before[name]) ++held_before[id - 1];
      for (const int32_t id : replicas) ++held[id - 1];
      ++leads[replicas[0] - 1];
    }
    if (!goal.rebalance) {
      EXPECT_EQ(moves, held_before[0]);
      continue;
    }
    for (const auto& entry : after) {
      for (const int32_t id : entry.second) EXPECT_LE(leads[entry.second[0] - 1], leads[id - 1] + 1);
    }
    if (rack_count > 1) continue;
    EXPECT_EQ(FewestMoves({held.begin() + static_cast<int>(goal.leaving.size()), held.end()}), 0);
    EXPECT_TRUE(!goal.leaving.empty() || moves == FewestMoves(held_before)) << moves;
  }
}

TEST(ReplicaPlan, RefusesToLowerAReplicationFactorOrToRebalanceAroundADeadBroker) {
  const Assignment current = {{{"a", 0}, {1, 2, 3}}, {{"b", 0}, {1}}, {{"b", 1}, {1}}};
  const BrokerRacks live = {{1, ""}, {2, ""}};
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanReplicas(current, live, {{3}, false, {}}).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanReplicas(current, live, {{}, true, {}}).status()));
  EXPECT_TRUE(*PlanReplicas(current, live, {{}, true, {"b"}}) == (Assignment{{{"b", 0}, {2}}}));
}

TEST(ThrottleEdits, UndoKeepsWhatAnOperatorSetBeforeOrMeanwhile) {
  const std::string leaders = "leader.replication.throttled.replicas", rate = "leader.replication.throttled.rate";
  const DynamicConfig own = {{leaders, "7:1, 0:1"}, {"follower.replication.throttled.replicas", "*"}};
  DynamicConfig topic = own;
  const ThrottleEdits edits = ThrottleReplicas({{"0:1", "0:2"}, {"0:3"}}, &topic);
  DynamicConfig changed = topic;
  UndoThrottles(edits, &topic);
  EXPECT_TRUE(topic == own);
  changed[leaders] += ",9:9";
  UndoThrottles(edits, &changed);
  EXPECT_EQ(changed[leaders], "0:1,7:1,9:9");

  DynamicConfig broker;
  const ThrottleEdits rates = ThrottleBroker(100, {{"follower.replication.throttled.rate", "50"}}, &broker);
  EXPECT_TRUE(broker == (DynamicConfig{{rate, "100"}}));
  broker[rate] = "70";
  UndoThrottles(rates, &broker);
  EXPECT_EQ(broker[rate], "70");
}

}  // namespace
}  // namespace synod::cli
