#include "broker/controller/assignment.h"

#include <algorithm>
#include <set>

#include "broker/controller/group_slots.h"
#include "gtest/gtest.h"

namespace synod::broker::controller {
namespace {

Brokers MakeBrokers(int count, int racks = 0) {
  Brokers brokers;
  for (int i = 0; i < count; ++i) {
    const BrokerId id(i + 1);
    brokers[id].id = id;
    brokers[id].registration = {100 + i, "disk"};
    if (racks > 0) brokers[id].rack = std::string(1, static_cast<char>('a' + i % racks));
  }
  return brokers;
}

struct Spread {
  std::map<BrokerId, int> leaders;
  std::map<BrokerId, int> replicas;
  std::map<BrokerId, std::set<BrokerId>> heirs;  // who comes second
};

Spread Count(const std::vector<Replicas>& places) {
  Spread spread;
  for (const Replicas& replicas : places) {
    EXPECT_EQ(std::set<BrokerId>(replicas.begin(), replicas.end()).size(), replicas.size());
    ++spread.leaders[replicas[0]];
    for (const BrokerId id : replicas) ++spread.replicas[id];
    if (replicas.size() > 1) spread.heirs[replicas[0]].insert(replicas[1]);
  }
  return spread;
}

TEST(Assignment, LeadersAndReplicasAreSpreadEvenly) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    Random random(seed);
    const int brokers = static_cast<int>(random.Between(1, 9));
    const int factor = static_cast<int>(random.Between(1, brokers));
    const auto places = AssignReplicas(MakeBrokers(brokers), brokers * 6, factor, {}, &random);
    const Spread spread = Count(places);
    for (const auto& [id, count] : spread.leaders) EXPECT_EQ(count, 6);
    for (const auto& [id, count] : spread.replicas) EXPECT_NEAR(count, 6 * factor, 1);
    if (brokers < 3 || factor < 2) continue;
    for (const auto& [id, heirs] : spread.heirs) EXPECT_GE(heirs.size(), 2u) << "one broker would inherit all";
  }
}

TEST(Assignment, ReplicasAreInDifferentRacksAsFarAsThereAreEnough) {
  Random random(3);
  const Brokers brokers = MakeBrokers(7, 3);
  for (const int factor : {2, 3, 4}) {
    for (const Replicas& replicas : AssignReplicas(brokers, 40, factor, {}, &random)) {
      std::set<std::string> racks;
      for (const BrokerId id : replicas) racks.insert(brokers.at(id).rack);
      EXPECT_EQ(racks.size(), static_cast<size_t>(std::min(factor, 3)));
    }
  }
}

TEST(Assignment, AddedPartitionsContinueTheRound) {
  Random random(3);
  const Brokers brokers = MakeBrokers(4);
  std::vector<Replicas> places = AssignReplicas(brokers, 3, 2, {}, &random);
  const std::vector<Replicas> more = AssignReplicas(brokers, 5, 2, places, &random);
  places.insert(places.end(), more.begin(), more.end());
  for (const auto& [id, count] : Count(places).leaders) EXPECT_EQ(count, 2);
}

std::vector<cluster::GroupSlot> Apply(std::vector<cluster::GroupSlot> slots, const Brokers& brokers, size_t* moved) {
  const std::map<int32_t, cluster::GroupSlot> changes = ReassignSlots(slots, brokers);
  *moved = changes.size();
  for (const auto& [slot, owner] : changes) {
    EXPECT_EQ(owner.epoch, slots[slot].epoch + 1);
    slots[slot] = owner;
  }
  return slots;
}

TEST(GroupSlots, B52GoToTheBrokersWithTheFewestCutLinks) {
  Brokers brokers = MakeBrokers(3);
  size_t moved = 0;
  auto slots = Apply(std::vector<cluster::GroupSlot>(cluster::kGroupSlots), brokers, &moved);
  brokers[BrokerId(1)].disks.unreachable = {BrokerId(2), BrokerId(7)};
  slots = Apply(slots, brokers, &moved);
  for (const cluster::GroupSlot& slot : slots) EXPECT_EQ(slot.broker, BrokerId(3));
  brokers[BrokerId(1)].disks.unreachable = {BrokerId(7)};
  Apply(slots, brokers, &moved);
  EXPECT_EQ(moved, 33u) << "broker 7 is not registered, so no link is cut";
}

TEST(GroupSlots, B8AreSpreadEvenlyWithAsFewMovesAsPossible) {
  Brokers brokers = MakeBrokers(2);
  size_t moved = 0;
  auto slots = Apply(std::vector<cluster::GroupSlot>(cluster::kGroupSlots), brokers, &moved);
  EXPECT_EQ(moved, 50u);
  Apply(slots, brokers, &moved);
  EXPECT_EQ(moved, 0u);
  slots = Apply(slots, MakeBrokers(3), &moved);
  EXPECT_EQ(moved, 16u) << "the newcomer's share";
  slots = Apply(slots, brokers, &moved);
  EXPECT_EQ(moved, 16u) << "those of the dead";
  brokers[BrokerId(1)].registration.czxid = 999;
  slots = Apply(slots, brokers, &moved);
  EXPECT_EQ(moved, 25u) << "a restarted owner has another registration";
  brokers[BrokerId(1)].leaving = true;
  slots = Apply(slots, brokers, &moved);
  for (const cluster::GroupSlot& slot : slots) EXPECT_EQ(slot.broker, BrokerId(2));
  brokers[BrokerId(2)].leaving = true;
  Apply(slots, brokers, &moved);
  EXPECT_EQ(moved, 25u) << "nobody stays: as if nobody left";
  Apply(slots, {}, &moved);
  EXPECT_EQ(moved, 0u);
}

}  // namespace
}  // namespace synod::broker::controller
