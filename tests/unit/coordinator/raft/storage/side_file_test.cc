#include "coordinator/raft/storage/side_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/sim_file.h"

namespace synod::storage {
namespace {

// D16
TEST(SideFileTest, TheLatestAcceptedLossesAreKeptForTheirOwnStorage) {
  sim::SimDisk disk;
  ASSERT_TRUE(disk.CreateDirectories("/d/synod").ok());
  std::string losses;
  for (int time_ms = 1; time_ms <= 21; ++time_ms) losses = WithLoss(losses, time_ms, "restore of a backup");
  EXPECT_THAT(losses,
              ::testing::AllOf(::testing::StartsWith("2 restore"), ::testing::EndsWith("21 restore of a backup")));
  ASSERT_TRUE(SideFile::Losses(&disk, "/d", StorageId(1)).Write(losses).ok());
  EXPECT_EQ(*SideFile::Losses(&disk, "/d", StorageId(1)).Read(), losses);
  EXPECT_EQ(*SideFile::Losses(&disk, "/d", StorageId(2)).Read(), "");
}

}  // namespace
}  // namespace synod::storage
