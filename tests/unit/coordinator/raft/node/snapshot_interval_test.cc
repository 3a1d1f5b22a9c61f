#include "coordinator/raft/node/snapshot_interval.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace synod::node {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr SnapshotInterval kDefaultInterval{32 * kMiB, 100'000, true, true};

// The number of commands after which a snapshot is due, if they write `distinct` records in turn.
uint64_t CommandsUntilDue(const SnapshotInterval& interval, uint64_t command_bytes, uint64_t distinct,
                          uint64_t state_mb = 10, uint64_t free_mb = 10'000) {
  uint64_t n = 0;
  while (!interval.IsOver({n * command_bytes, n, std::min(n, distinct), state_mb * kMiB, free_mb * kMiB})) ++n;
  return n;
}

TEST(SnapshotInterval, TheCutGrowsWithTheStateUpToThreeTimes) {  // D7
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, 200, UINT64_MAX), 100'000u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, 200, UINT64_MAX, 512), 200'000u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, 200, UINT64_MAX, 50'000), 300'000u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, UINT64_MAX), 32u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, UINT64_MAX, 50'000), 96u);
}

TEST(SnapshotInterval, RewritingTheSameRecordsDelaysASnapshotWithinTheBoundsOnReplay) {  // D7
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, 1), 32u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, 5), 120u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, 20), 256u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, 200, 50'000), 300'000u);
}

TEST(SnapshotInterval, SmallCommandsDoNotHideLargeValuesFromTheLimitOnTheCut) {  // D7
  // 40 distinct values of 1 MB, each followed by seven tiny writes to one other record.
  EXPECT_TRUE(kDefaultInterval.IsOver({.log_bytes = 40 * kMiB,
                                       .commands = 320,
                                       .changed_records = 41,
                                       .state_bytes = 40 * kMiB,
                                       .disk_free_bytes = 10'000 * kMiB,
                                       .squared_bytes = 40 * kMiB * kMiB}));
}

TEST(SnapshotInterval, ALimitStaysFixedIfItIsSetOrTheDiskIsSmall) {
  EXPECT_EQ(CommandsUntilDue({32 * kMiB, 100'000, true, false}, 200, UINT64_MAX, 50'000), 100'000u);
  EXPECT_EQ(CommandsUntilDue({32 * kMiB, 100'000, false, true}, kMiB, 20), 32u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, 200, UINT64_MAX, 50'000, 2'000), 100'000u);
  EXPECT_EQ(CommandsUntilDue(kDefaultInterval, kMiB, 20, 10, 2'000), 32u);
}

}  // namespace
}  // namespace synod::node
