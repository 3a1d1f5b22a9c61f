#include "coordinator/raft/storage/directory_swap.h"

#include <gtest/gtest.h>

#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/data_directory.h"
#include "tests/support/sim_file.h"

namespace synod::storage {
namespace {

constexpr EnsembleId kReplaced(5);
constexpr EnsembleId kReplacement(6);

absl::StatusOr<std::unique_ptr<DataDirectory>> OpenAt(sim::SimDisk* disk, const DataPaths& paths, Random* random) {
  return DataDirectory::Open(disk, {paths.data_dir, paths.data_log_dir, ServerId(1), 0}, random);
}

absl::Status FoundAt(sim::SimDisk* disk, const DataPaths& paths, EnsembleId ensemble,
                     const interfaces::Lineage& lineage, Random* random) {
  SYNOD_ASSIGN_OR_RETURN(const auto directory, OpenAt(disk, paths, random));
  SYNOD_RETURN_IF_ERROR(directory->SaveLineage(lineage));
  return directory->SaveFounding(ensemble, {});
}

absl::Status SwapIn(sim::SimDisk* disk, const DataPaths& paths, EnsembleId lineage, Random* random) {
  SYNOD_ASSIGN_OR_RETURN(const DirectoryLocks locks, LockDirectories(disk, paths));
  SYNOD_ASSIGN_OR_RETURN(const DataPaths staged, BeginSwap(disk, paths));
  SYNOD_RETURN_IF_ERROR(FoundAt(disk, staged, kReplacement, {lineage, Zxid(100), {}, {}}, random));
  return CommitSwap(disk, paths).status();
}

// Returns whether the swap ended before the crash.
bool CrashInSwap(const DataPaths& paths, bool at_sync, uint64_t step) {
  sim::SimDisk disk;
  Random random(step);
  EXPECT_TRUE(FoundAt(&disk, paths, kReplaced, {}, &random).ok());
  at_sync ? disk.StopAfterSyncs(step) : disk.StopAfterWrites(step);
  const bool ended = SwapIn(&disk, paths, kReplaced, &random).ok();
  disk.Crash(&random);
  disk.StopAfterWrites(1 + random.Below(6));  // the next start crashes too
  (void)OpenAt(&disk, paths, &random);
  disk.Crash(&random);

  auto found = OpenAt(&disk, paths, &random).value();
  EXPECT_EQ(found->state(), DataState::kJoined);
  if (found->state() != DataState::kJoined) return true;
  EXPECT_FALSE(found->lineage().superseded());
  if (found->ensemble() == kReplaced) {
    EXPECT_FALSE(ended);
    found.reset();
    EXPECT_TRUE(SwapIn(&disk, paths, kReplaced, &random).ok());
  }
  EXPECT_EQ(HardStateStore::Load(&disk, "/data/synod").value()->state().ensemble, kReplacement);
  EXPECT_EQ(HardStateStore::Load(&disk, "/data/synod.superseded-1").value()->state().lineage.successor, kReplacement);
  EXPECT_TRUE(disk.Exists(paths.data_log_dir + "/synod.superseded-1/log/identity.a"));
  return ended;
}

TEST(DirectorySwap, ACrashAtAnyStepLeavesTheOldOrTheNewDirectoryWhole) {  // K3
  for (const DataPaths& paths : {DataPaths{"/data", "/data"}, DataPaths{"/data", "/logs"}}) {
    for (const bool at_sync : {false, true}) {
      uint64_t step = 1;
      while (!CrashInSwap(paths, at_sync, step) && !::testing::Test::HasFailure()) ++step;
      EXPECT_GT(step, 10u);
      ASSERT_FALSE(::testing::Test::HasFailure()) << paths.data_log_dir << " " << at_sync << " " << step;
    }
  }
}

TEST(DirectorySwap, AnEnsembleOfAnotherLineageDoesNotMarkTheOldDirectory) {  // K4
  sim::SimDisk disk;
  Random random(1);
  ASSERT_TRUE(FoundAt(&disk, {"/data", "/data"}, kReplaced, {}, &random).ok());
  ASSERT_TRUE(SwapIn(&disk, {"/data", "/data"}, EnsembleId(9), &random).ok());
  EXPECT_TRUE(HardStateStore::Load(&disk, "/data/synod.superseded-1").value()->state().lineage.is_default());
}

}  // namespace
}  // namespace synod::storage
