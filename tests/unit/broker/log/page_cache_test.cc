// A log on the real file system: records that are sent from their file, and the pages that a follower frees.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/files/posix_pages.h"
#include "tests/support/test_executor.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

class PageCacheTest : public ::testing::Test {
 protected:
  PageCacheTest() {
    std::filesystem::create_directories(directory_);
    Open();
  }
  ~PageCacheTest() override { std::filesystem::remove_all(directory_); }

  void Open() {
    log_.reset();
    log_ = PartitionLog::Open(&files_, directory_ + "/t-0", TestTopicId(), settings_, false, kNow).value();
  }
  void Append(int batches, size_t bytes, char filling = 'a', int epoch = 1) {
    for (int i = 0; i < batches; ++i) {
      const std::string batch = Stamped(MakeBatch(1, std::string(bytes, filling)), log_->end_offset(), epoch);
      ASSERT_TRUE(log_->AppendAsFollower(batch, kNow).ok());
    }
  }
  void Sync() {
    const PartitionLog::SyncWork work = log_->BeginSync().value();
    for (const auto& file : work.files) ASSERT_TRUE(file->Sync().ok());
    ASSERT_TRUE(log_->FinishSync(work).ok());
  }
  std::string Copy(int64_t offset, int64_t limit, size_t max_bytes, bool at_least_one = true) {
    std::string out;
    EXPECT_TRUE(log_->Read(offset, limit, max_bytes, at_least_one, &out).ok());
    return out;
  }
  std::shared_ptr<const FileRecords> InPlace(int64_t offset) {
    return log_->ReadInPlace(offset, INT64_MAX, 1 << 20, true);
  }
  std::unique_ptr<storage::File> Segment0() {
    return disk_.Open(directory_ + "/t-0/00000000000000000000.log", storage::OpenMode::kWrite).value();
  }
  // On other file systems than ext4 and XFS everything is copied.
  bool Supported() { return storage::CanSendPages(*Segment0()); }

  const std::string directory_ = absl::StrCat(::testing::TempDir(), "/page_cache_test.", getpid());
  storage::PosixFileSystem disk_;
  sim::TestExecutor worker_;
  LogFiles files_{&disk_, &worker_, 4};
  TopicSettings settings_;
  std::unique_ptr<PartitionLog> log_;
};

TEST_F(PageCacheTest, GivesTheBatchesThatReadGives) {
  Append(8, 100'000);
  struct Case {
    int64_t offset, limit;
    size_t max_bytes;
  };
  for (const Case& c : {Case{0, 99, 1 << 20}, {3, 6, 1 << 20}, {1, 99, 250'000}, {7, 8, 70'000}}) {
    const auto records = log_->ReadInPlace(c.offset, c.limit, c.max_bytes, true);
    ASSERT_EQ(records != nullptr, Supported());
    if (records == nullptr) continue;
    EXPECT_TRUE(records->bytes() == Copy(c.offset, c.limit, c.max_bytes));
    EXPECT_TRUE(records->Read(5, 60'000) == records->bytes().substr(5, 60'000));
  }
  EXPECT_EQ(log_->ReadInPlace(0, 99, 70'000, false), nullptr);
  EXPECT_EQ(InPlace(8), nullptr);
  EXPECT_EQ(InPlace(-1), nullptr);
  const auto first = InPlace(0), second = InPlace(0);
  EXPECT_EQ(InPlace(0), nullptr) << "too many descriptors would be held";
}

TEST_F(PageCacheTest, OlderBatchesAreSentInPlaceOnlyIfTheirChecksumsMatch) {
  Append(3, 100'000);
  log_->DistrustPageCache();
  auto records = InPlace(0);
  ASSERT_EQ(records != nullptr, Supported());
  if (records == nullptr) return;
  EXPECT_TRUE(records->bytes() == Copy(0, 3, 1 << 20));
  records.reset();
  ASSERT_TRUE(Segment0()->WriteAt(150'000, "damage").ok());
  EXPECT_EQ(InPlace(0), nullptr);
  EXPECT_EQ(InPlace(1), nullptr);
  EXPECT_NE(InPlace(2), nullptr);
}

TEST_F(PageCacheTest, WhatIsCorruptOrNeedsTheDiskIsLeftToRead) {
  Append(2, 100'000);
  Open();
  Append(3, 100'000);
  ASSERT_TRUE(Segment0()->WriteAt(50'000, "damage").ok());
  EXPECT_EQ(InPlace(0), nullptr) << "an earlier process wrote it, so it is verified";
  const auto records = InPlace(4);
  ASSERT_EQ(records != nullptr, Supported());
  if (records == nullptr) return;
  ASSERT_TRUE(Segment0()->WriteAt(records->position(), "damage").ok());
  EXPECT_EQ(InPlace(4), nullptr);
  ASSERT_TRUE(storage::DetachPage(Segment0().get(), directory_ + "/t-0/00000000000000000000.log", 390'000).ok());
  EXPECT_EQ(log_->ReadInPlace(3, 4, 1 << 20, true), nullptr) << "a page is not in memory";
}

TEST_F(PageCacheTest, TruncationRevokesRecordsAndLeavesSentPagesUnchanged) {
  Append(3, 100'000);
  const std::string before = Copy(0, 3, 1 << 20);
  const auto records = InPlace(1);
  ASSERT_EQ(records != nullptr, Supported());
  if (records == nullptr) return;
  // A pipe refers to pages as a socket does.
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  std::string sent(8192, '\0');
  auto position = static_cast<loff_t>(records->position());
  ASSERT_EQ(splice(records->descriptor(), &position, ends[1], nullptr, sent.size(), 0), 8192);
  EXPECT_FALSE(records->revoked());
  ASSERT_TRUE(log_->TruncateTo(1).ok());
  EXPECT_TRUE(records->revoked());
  Append(1, 100'000, 'b', 2);
  EXPECT_EQ(read(ends[0], sent.data(), sent.size()), 8192);
  EXPECT_TRUE(sent == before.substr(records->position(), sent.size()));
  for (const int end : ends) close(end);
  const auto kept = log_->ReadInPlace(1, 2, 1 << 20, true);
  ASSERT_NE(kept, nullptr);
  EXPECT_EQ(kept->bytes()[50'000], 'b');
  Open();
  EXPECT_EQ(log_->end_offset(), 2);
  EXPECT_TRUE(kept->revoked());
}

TEST_F(PageCacheTest, TruncationSucceedsIfTheDirectWriteIsRefused) {  // B12
  Append(3, 100'000);
  // The log has the file open, but the direct write must open it again.
  std::filesystem::rename(directory_ + "/t-0/00000000000000000000.log", directory_ + "/moved");
  ASSERT_TRUE(log_->TruncateTo(1).ok());
  EXPECT_EQ(std::filesystem::file_size(directory_ + "/moved"), Copy(0, 1, 1 << 20).size());
}

TEST_F(PageCacheTest, ASecondTruncationLeavesSentPagesUnchangedToo) {
  Append(10, 10'000);
  if (!Supported()) return;
  const std::string before = Copy(0, 10, 1 << 20);
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  std::string sent(16384, '\0');
  loff_t position = 0;
  ASSERT_EQ(splice(storage::DescriptorOf(*Segment0()), &position, ends[1], nullptr, sent.size(), 0), 16384);
  ASSERT_TRUE(log_->TruncateTo(5).ok());  // too little remains to be sent from the file
  ASSERT_TRUE(log_->TruncateTo(1).ok());
  EXPECT_EQ(read(ends[0], sent.data(), sent.size()), 16384);
  EXPECT_TRUE(sent == before.substr(0, sent.size()));
  for (const int end : ends) close(end);
}

TEST_F(PageCacheTest, AFollowerFreesOldPagesAndVerifiesThemWhenTheyAreRead) {
  for (int i = 0; i < 14; ++i) {
    Append(1, 1'000'000);
    Sync();
  }
  worker_.RunUntil([this] { return worker_.Idle(); });
  EXPECT_EQ(InPlace(10) != nullptr, Supported());
  if (Supported()) {
    EXPECT_FALSE(storage::MappedBytes::Map(*Segment0(), 0, 4 << 20)->InMemory(0, 4 << 20));
  }
  ASSERT_TRUE(Segment0()->WriteAt(500'000, "damage").ok());
  std::string out;
  absl::Status status;
  while (absl::IsUnavailable(status = log_->Read(0, 1, 1 << 20, true, &out).status())) log_->LoadMissing(0)();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
}

}  // namespace
}  // namespace synod::broker::log
