#include "broker/tools/cli/placement/disk_plan.h"

#include <gtest/gtest.h>

namespace synod::cli {
namespace {

constexpr int64_t kKept = 124;  // of a disk of 1,000 bytes

kafka::LogDirUsage ThreeDisks() {
  return {{{"/a", 900, 1000, {{{"t", 0}, 10}, {{"t", 1}, 60}, {{"t", 2}, 20}}},
           {"/b", kKept + 100, 1000},
           {"/c", kKept + 80, 1000}}};
}

TEST(DiskPlan, TheLargestReplicaGoesWhereMostIsFree) {
  const EmptyingPlan plan = PlanEmptying(ThreeDisks(), "/a", {}).value();
  EXPECT_EQ(plan.moves, (kafka::LogDirMoves{{{"t", 0}, "/c"}, {{"t", 1}, "/b"}, {{"t", 2}, "/c"}}));
  EXPECT_EQ(plan.bytes, 90);
}

TEST(DiskPlan, RunningMovesKeepTheirSpaceAndThoseIntoTheDirectoryAreTakenBack) {
  kafka::LogDirUsage usage = ThreeDisks();
  usage.directories[1].incoming[{"t", 1}] = 5;
  usage.directories[1].replicas[{"u", 0}] = 9;
  usage.directories[0].incoming[{"u", 0}] = 1;
  const EmptyingPlan plan = PlanEmptying(usage, "/a", {}).value();
  EXPECT_EQ(plan.moves, (kafka::LogDirMoves{{{"t", 0}, "/c"}, {{"t", 2}, "/c"}, {{"u", 0}, "/b"}}));
  EXPECT_EQ(plan.replicas, 4u);
  EXPECT_EQ(plan.bytes, 85);
}

TEST(DiskPlan, NothingMovesUnlessAllFitsIntoHealthyDirectories) {
  EXPECT_TRUE(absl::IsNotFound(PlanEmptying(ThreeDisks(), "/d", {}).status()));
  EXPECT_TRUE(PlanEmptying(ThreeDisks(), "/a", {"/a", "/c"}).ok());
  EXPECT_FALSE(PlanEmptying(ThreeDisks(), "/a", {"/b"}).ok());
  for (const auto fault : {&kafka::LogDir::offline, &kafka::LogDir::cordoned}) {
    kafka::LogDirUsage usage = ThreeDisks();
    usage.directories[1].*fault = true;
    EXPECT_FALSE(PlanEmptying(usage, "/a", {}).ok());
    EXPECT_EQ(PlanEmptying(usage, "/b", {}).ok(), fault == &kafka::LogDir::cordoned) << "offline is not empty";
  }
}

TEST(DiskPlan, EmptyingLeavesRoomForProducers) {
  kafka::LogDirUsage usage = ThreeDisks();
  usage.directories[1].free_bytes = kKept + 59;
  usage.directories[2].free_bytes = kKept + 59;
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanEmptying(usage, "/a", {}).status()));
}

TEST(DiskPlan, ANewReplicaGoesOnlyWhereItFits) {
  kafka::LogDirUsage usage = ThreeDisks();
  usage.directories[0].cordoned = true;
  usage.directories[2].incoming[{"t", 2}] = 15;
  LogDirRoom room(usage, {"/b"});
  EXPECT_EQ(room.Take(70), "/c") << "the other one is slow";
  EXPECT_EQ(room.Take(6), "/b") << "5 bytes are left, after the rest of t-2";
  room.Reserve("/b", 50);
  EXPECT_EQ(room.Take(45), std::nullopt);
  EXPECT_EQ(room.Take(44), "/b");
}

TEST(DiskPlan, EmptyReplicasAreSpreadAndUnknownSpaceIsNoLimit) {
  LogDirRoom room({{{"/a", 900, 1000}, {"/b", 800, 1000}}}, {});
  EXPECT_EQ(room.Take(0), "/a");
  EXPECT_EQ(room.Take(0), "/b");
  kafka::LogDirUsage usage;
  usage.directories.push_back({"/a"});
  EXPECT_FALSE(LogDirRoom(usage, {}).known());
}

}  // namespace
}  // namespace synod::cli
