// D14 for hard state and log: whichever call fails at startup, nothing is reported as damaged or lost.
#include "coordinator/raft/storage/checked_read.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/data_directory.h"
#include "coordinator/raft/storage/log_files.h"
#include "coordinator/raft/storage/verify.h"
#include "tests/unit/coordinator/raft/storage/log_harness.h"

namespace synod::storage {
namespace {

// A file whose reads end early.
class ShortReadFile final : public File {
 public:
  explicit ShortReadFile(std::unique_ptr<File> file) : file_(std::move(file)) {}
  absl::StatusOr<size_t> Read(uint64_t, size_t, char*) override { return size_t{0}; }
  absl::StatusOr<size_t> ReadFromMemory(uint64_t, size_t, char*) override { return size_t{0}; }
  absl::Status Write(uint64_t offset, absl::Span<const std::string_view> parts) override {
    return file_->Write(offset, parts);
  }
  absl::Status Sync() override { return file_->Sync(); }
  absl::Status Preallocate(uint64_t bytes) override { return file_->Preallocate(bytes); }
  absl::Status Truncate(uint64_t bytes) override { return file_->Truncate(bytes); }
  absl::StatusOr<uint64_t> Size() override { return file_->Size(); }
  void DropCache() override {}

 private:
  std::unique_ptr<File> file_;
};

// Paths that contain `victim` fail to open with `error`; if that is OK, their reads end early.
class HostileDisk final : public sim::SimDisk {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (!Hits(path)) return SimDisk::Open(path, mode);
    SYNOD_RETURN_IF_ERROR(error);
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<File> file, SimDisk::Open(path, mode));
    return std::make_unique<ShortReadFile>(std::move(file));
  }
  bool Exists(const std::string& path) override { return (!Hits(path) || error.ok()) && SimDisk::Exists(path); }

  std::string victim;
  absl::Status error;

 private:
  bool Hits(const std::string& path) const { return !victim.empty() && path.find(victim) != std::string::npos; }
};

class CheckedReadTest : public ::testing::Test {
 protected:
  // As a server starts. DataLoss also if the directory counts as wiped.
  absl::Status StartServer() {
    const DataDirectoryOptions options{
        .data_dir = "/data", .data_log_dir = "/data", .server = ServerId(1), .reserve_bytes = 0};
    SYNOD_ASSIGN_OR_RETURN(const auto directory, DataDirectory::Open(&disk_, options, &random_));
    if (directory->state() == DataState::kWiped) return absl::DataLossError("wiped");
    return LogFiles::Open(&disk_, {.directory = directory->log_directory(), .segment_bytes = kTestSegment},
                          directory->hard_state(), &runner_, {})
        .status();
  }

  HostileDisk disk_;
  Random random_{7};
  StepRunner runner_;
};

TEST_F(CheckedReadTest, AFailedOpenOrShortReadEndsTheStartAndIsNotDamage) {  // D14
  ASSERT_EQ(StartServer(), absl::OkStatus());
  const std::vector<absl::Status> errors = {absl::DataLossError("Input/output error"),
                                            absl::PermissionDeniedError("denied"),
                                            absl::InternalError("Too many open files"), absl::OkStatus()};
  for (const absl::Status& error : errors) {
    for (const std::string victim : {"FORMAT", "hard_state", "identity", ".log"}) {
      SCOPED_TRACE(victim + ": " + error.ToString());
      disk_.victim = victim;
      disk_.error = error;
      const absl::Status started = StartServer();
      EXPECT_FALSE(started.ok());
      EXPECT_FALSE(MeansDamage(started)) << started;
      if (victim != "FORMAT") {
        const VerifyReport report = VerifyDataDirectory(&disk_, "/data", "/data", std::nullopt);
        EXPECT_FALSE(report.ok);
        EXPECT_FALSE(report.damaged);
        EXPECT_THAT(report.text, ::testing::HasSubstr("NOT CHECKED"));
      }
      disk_.victim.clear();
      EXPECT_EQ(StartServer(), absl::OkStatus());
    }
  }
}

TEST_F(CheckedReadTest, ADirectoryIsReadableDespiteBadSectorsButNotDespiteShortReads) {  // D14
  EXPECT_EQ(CheckReadable(&disk_, "/missing"), absl::OkStatus());
  ASSERT_TRUE(disk_.CreateDirectories("/snapshot/db").ok());
  disk_.Put("/snapshot/db/table", "bytes");
  disk_.BreakSector("/snapshot/db/table", 0);
  EXPECT_EQ(CheckReadable(&disk_, "/snapshot"), absl::OkStatus());
  disk_.victim = "table";
  EXPECT_THAT(std::string(CheckReadable(&disk_, "/snapshot").message()),
              ::testing::HasSubstr("/snapshot/db/table: got 0 of 5 bytes"));
}

}  // namespace
}  // namespace synod::storage
