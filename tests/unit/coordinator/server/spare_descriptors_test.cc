// Opening files and syncing directories while the process has no free descriptor.
#include "coordinator/server/spare_descriptors.h"

#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <memory>
#include <vector>

#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::server {
namespace {

// Takes every free descriptor, under a limit that keeps them few.
class FullDescriptorTable {
 public:
  FullDescriptorTable() {
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit lowered = {512, before_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &lowered), 0);
    for (int taken = eventfd(0, EFD_CLOEXEC); taken >= 0; taken = eventfd(0, EFD_CLOEXEC)) taken_.push_back(taken);
  }
  ~FullDescriptorTable() {
    setrlimit(RLIMIT_NOFILE, &before_);
    for (const int taken : taken_) close(taken);
  }

 private:
  rlimit before_ = {};
  std::vector<int> taken_;
};

TEST(SpareDescriptorsTest, FilesOpenUntilTheSparesAreUsedUpAndTheSparesComeBack) {  // D14
  const testing::TempDirectory directory;
  const std::string path = directory.path() + "/segment";
  SpareDescriptorFileSystem fs;
  std::vector<absl::StatusOr<std::unique_ptr<storage::File>>> files;
  for (int round = 0; round < 2; ++round) {
    // Restores the spares. UBSan also needs free descriptors when it first sees a type.
    ASSERT_TRUE(fs.Open(path, storage::OpenMode::kCreate).ok());
    ASSERT_TRUE(fs.SyncDirectory(directory.path()).ok());
    std::vector<absl::Status> syncs;
    {
      const FullDescriptorTable full;
      for (size_t i = 0; i <= SpareDescriptorFileSystem::kSpares; ++i) {
        syncs.push_back(fs.SyncDirectory(directory.path()));
        files.push_back(fs.Open(path, storage::OpenMode::kCreate));
      }
    }
    for (size_t i = 0; i < SpareDescriptorFileSystem::kSpares; ++i) {
      EXPECT_TRUE(syncs[i].ok() && files[i].ok()) << syncs[i] << ", " << files[i].status();
    }
    EXPECT_TRUE(storage::IsOutOfDescriptors(files.back().status())) << files.back().status();
    files.clear();
  }
}

}  // namespace
}  // namespace synod::server
