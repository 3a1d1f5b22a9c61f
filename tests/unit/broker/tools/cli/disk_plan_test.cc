#include "broker/tools/cli/disk_plan.h"

#include <gtest/gtest.h>

namespace synod::cli {
namespace {

kafka::LogDirUsage ThreeDisks() {
  return {{{"/a", 900, 1000, {{{"t", 0}, 10}, {{"t", 1}, 60}, {{"t", 2}, 20}}}, {"/b", 100, 1000}, {"/c", 80, 1000}}};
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

}  // namespace
}  // namespace synod::cli
