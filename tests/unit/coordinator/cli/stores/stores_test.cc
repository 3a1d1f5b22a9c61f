// The directory store, the settings of a bucket, and the ensemble's archive in a store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "coordinator/cli/stores/s3_config.h"
#include "coordinator/cli/stores/stored_archive.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/archive.h"
#include "tests/support/memory_store.h"
#include "tests/support/temporary_file.h"

namespace synod::stores {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Files = std::map<std::string, std::string>;

class StoresTest : public ::testing::Test {
 protected:
  StoresTest() { std::filesystem::create_directories(root_ + "/spool"); }
  ~StoresTest() override { std::filesystem::remove_all(root_); }

  void Grow(uint64_t chain, uint64_t number, bool is_backup, const std::string& bytes) {
    std::ofstream(backup::ArchivePath(root_ + "/spool", chain, number, is_backup), std::ios::app) << bytes;
  }
  Files Download(absl::StatusCode expected = absl::StatusCode::kOk) {
    const std::string directory = root_ + "/down";
    std::filesystem::remove_all(directory);
    EXPECT_EQ(DownloadArchive(&store_, &fs_, directory).code(), expected);
    Files files;
    for (const auto& entry : std::filesystem::directory_iterator(directory))
      std::getline(std::ifstream(entry.path()), files[entry.path().filename()]);
    return files;
  }

  const testing::TemporaryFile file_{""};
  const std::string root_ = file_.path() + ".d";
  storage::PosixFileSystem fs_;
  MemoryStore store_;
};

TEST_F(StoresTest, ADirectoryKeepsPrivateFilesAndNoEmptyFolders) {
  const std::unique_ptr<ObjectStore> store = *OpenStore({root_ + "/store"});
  std::vector<std::string> names;
  const auto add = [&names](const std::string& name) {
    names.push_back(name);
    return absl::OkStatus();
  };
  EXPECT_EQ(store->List("a/", add), absl::OkStatus());
  ASSERT_EQ(store->Put("a/b/c", "12345"), absl::OkStatus());
  EXPECT_EQ(store->List("a/", add), absl::OkStatus());
  EXPECT_EQ(names, std::vector<std::string>{"a/b/c"});
  EXPECT_EQ(*store->Get("a/b/c", 2) + *store->Get("a/b/c", 9) + *store->Get("a/b/c", 0), "451234512345");
  EXPECT_EQ(std::filesystem::status(store->Where("a/b/c")).permissions(), std::filesystem::perms(0600));
  for (int i = 0; i < 2; ++i) EXPECT_EQ(store->Delete("a/b/c"), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(store->Get("a/b/c", 0).status()));
  EXPECT_TRUE(std::filesystem::is_empty(root_ + "/store"));
}

TEST_F(StoresTest, WrongLocationsAndSettingsAreRefusedWithoutShowingASecret) {
  const std::string good = "endpoint=http://127.0.0.1:1/\nregion=r\naccess.key.id=i\nsecret.access.key=s3cret\n";
  file_.Replace(good);
  EXPECT_EQ(ReadS3Config(file_.path())->endpoint, "http://127.0.0.1:1");
  EXPECT_EQ((*OpenStore({"s3://b/p", file_.path()}))->Where("x"), "s3://b/p/x");
  for (const char* location : {"", "s3://", "s3:/b", "s3://b/../c", "s3://b/p q", "gs://b", "https://host/b"})
    EXPECT_TRUE(absl::IsInvalidArgument(OpenStore({location, file_.path()}).status())) << location;
  for (const char* line : {"s3cret", "secret.access.key=\"s3cret\"", "session.token=s3cret\\nx: y", "region=",
                           "endpoint=host", "endpoint=https://i:s3cret@host", "endpoint=https://host/bucket"}) {
    file_.Replace(good + line);
    const absl::Status status = ReadS3Config(file_.path()).status();
    EXPECT_THAT(status.ToString(), ::testing::AllOf(HasSubstr(file_.path()), Not(HasSubstr("s3cret")))) << line;
  }
}

TEST_F(StoresTest, K2AnArchiveArrivesWholeWhicheverUploadFails) {
  for (int failure = 0; failure < 10; ++failure) {
    store_ = {};
    store_.failing_call = failure / 2;
    store_.failure_takes_effect = failure % 2 == 1;
    ArchiveUploader uploader(&fs_, root_ + "/spool", &store_, 7);
    int64_t now_ms = 0;
    const auto grow = [&](uint64_t number, bool is_backup, const std::string& bytes) {
      Grow(1, number, is_backup, bytes);
      uploader.Upload(++now_ms).IgnoreError();
    };
    grow(1, true, "first");
    for (const char* frame : {"a", "b", "c"}) grow(2, false, frame);
    grow(3, true, "second");
    ASSERT_EQ(uploader.Upload(++now_ms).status(), absl::OkStatus());
    EXPECT_EQ(Download(), (Files{{"000001-0000000001.backup", "first"},
                                 {"000001-0000000002.log", "abc"},
                                 {"000001-0000000003.backup", "second"}}));
    EXPECT_TRUE(std::filesystem::is_empty(root_ + "/spool"));
  }
}

TEST_F(StoresTest, PruningKeepsWhatARestoreToTheOldestTimeNeedsAndTheLiveChainSortsLast) {
  ArchiveUploader once(&fs_, root_ + "/spool", &store_, 9), follower(&fs_, root_ + "/spool", &store_, 1);
  Grow(1, 1, true, "once");
  ASSERT_TRUE(*once.Upload(15));
  for (uint64_t number = 1; number <= 6; ++number) {
    Grow(1, number, number % 2 == 1, std::to_string(number));
    ASSERT_EQ(follower.Upload(static_cast<int64_t>(number) * 10).value_or(false), number % 2 == 1);
  }
  EXPECT_EQ(Download().begin()->second, "once");
  ASSERT_EQ(PruneStoredArchive(&store_, 45), absl::OkStatus());
  const Files kept = Download();
  EXPECT_EQ(kept.size(), 4u);
  EXPECT_EQ(kept.at("000001-0000000003.backup"), "3");
  for (const int64_t now_ms : {70, 80}) {
    Grow(1, 6, false, "+");
    ASSERT_EQ(follower.Upload(now_ms).status(), absl::OkStatus());
  }
  store_.objects.erase(std::prev(store_.objects.end(), 2));
  EXPECT_EQ(Download(absl::StatusCode::kDataLoss).at("000001-0000000006.log"), "6");
}

}  // namespace
}  // namespace synod::stores
