#include "coordinator/raft/storage/compaction_policy.h"

#include <gtest/gtest.h>

namespace synod::storage {
namespace {

// Everything is in level 0.
DatabaseUsage UsageInMb(uint64_t tables, uint64_t files, uint64_t live, uint64_t free = 100'000) {
  return {tables << 20, files, tables << 20, live << 20, free << 20};
}

TEST(CompactionPolicy, ObsoleteRecordsStartItAndItStopsWellBelowThat) {
  EXPECT_FALSE(ShouldCompact(UsageInMb(1'600, 40, 1'000), false));
  EXPECT_TRUE(ShouldCompact(UsageInMb(1'700, 40, 1'000), false));
  EXPECT_TRUE(ShouldCompact(UsageInMb(1'000, 0, 100), false));
  EXPECT_TRUE(ShouldCompact(UsageInMb(1'400, 2, 1'000), true));
  EXPECT_TRUE(ShouldCompact(UsageInMb(1'000, 40, 1'000), true));
  EXPECT_FALSE(ShouldCompact(UsageInMb(1'200, 2, 1'000), true));
}

TEST(CompactionPolicy, ItIsNotDeferredOnASmallDiskUnlessALargeMergeCannotFit) {
  EXPECT_TRUE(ShouldCompact(UsageInMb(10, 4, 10, 1), false));
  EXPECT_TRUE(ShouldCompact(UsageInMb(10, 0, 10, 1), true));
  EXPECT_TRUE(ShouldCompact(UsageInMb(1'000, 40, 1'000, 3'000), false));
  EXPECT_FALSE(ShouldCompact(UsageInMb(1'000, 40, 1'000, 400), false));
}

}  // namespace
}  // namespace synod::storage
