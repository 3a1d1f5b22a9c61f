// What the file adapter makes of unusual answers of the kernel.
#include "coordinator/runtime/files/posix_file.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace {

// The errno of the next preadv2; 0: it returns no bytes.
std::optional<int> next_preadv2_errno;

}  // namespace

// Takes the place of the C library's function in this test program.
// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t preadv2(int fd, const iovec* parts, int count, off_t offset, int flags) {
  const std::optional<int> error = std::exchange(next_preadv2_errno, std::nullopt);
  if (!error) return syscall(SYS_preadv2, fd, parts, count, offset, 0, flags);
  errno = *error;
  return *error == 0 ? 0 : -1;
}

namespace synod::storage {
namespace {

class PosixFileTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    file_ = *files_.Open(root_ + "/f", OpenMode::kCreate);
    ASSERT_TRUE(file_->WriteAt(0, "records").ok());
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::string root_ = ::testing::TempDir() + "synod_file_XXXXXX";
  PosixFileSystem files_;
  std::unique_ptr<File> file_;
};

TEST_F(PosixFileTest, AnEmptyOrRefusedNonBlockingReadIsNotTheEndOfTheFile) {
  for (const int error : {0, EOPNOTSUPP, ENOSYS, EPERM}) {
    next_preadv2_errno = error;
    std::string out(20, '\0');
    const absl::StatusOr<size_t> got = file_->ReadFromMemory(2, out.size(), out.data());
    ASSERT_TRUE(got.ok()) << got.status();
    EXPECT_EQ(out.substr(0, *got), "cords") << error;
    EXPECT_FALSE(next_preadv2_errno.has_value());
  }
}

TEST_F(PosixFileTest, RunningOutOfDescriptorsIsToldFromOtherErrors) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{0, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const absl::Status opened = files_.Open(root_ + "/f", OpenMode::kRead).status();
  const absl::Status synced = files_.SyncDirectory(root_);
  const uint64_t limit = files_.MaxOpenFiles();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(IsOutOfDescriptors(opened)) << opened;
  EXPECT_TRUE(IsOutOfDescriptors(synced)) << synced;
  EXPECT_EQ(limit, 0u);
  EXPECT_FALSE(IsOutOfDescriptors(files_.RemoveDirectory(root_)));
}

TEST_F(PosixFileTest, ReportsTheModificationTimeAndTheCapacity) {
  const int64_t written_ms = *files_.ModifiedMillis(root_ + "/f");
  std::filesystem::last_write_time(root_ + "/f",
                                   std::filesystem::last_write_time(root_ + "/f") - std::chrono::milliseconds(5000));
  EXPECT_EQ(*files_.ModifiedMillis(root_ + "/f"), written_ms - 5000);
  EXPECT_GE(*files_.Capacity(root_), *files_.FreeSpace(root_));
}

}  // namespace
}  // namespace synod::storage
