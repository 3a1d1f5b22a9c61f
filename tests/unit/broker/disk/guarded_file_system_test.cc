// B23: a disk that hangs does not hang the loop. A timeout is set only while the disk is blocked.
#include "broker/disk/guarded_file_system.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "broker/disk/disk_waiters.h"
#include "broker/disk/gradual_removal.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "coordinator/base/owned_bytes.h"
#include "tests/support/eventually.h"
#include "tests/unit/broker/disk/gated_disk.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::disk {
namespace {

using Call = GatedDisk::Call;
using storage::OpenMode;
using synod::testing::Eventually;

class GuardedFileSystemTest : public ::testing::Test {
 protected:
  static constexpr size_t kQueueBytes = 4096;

  void SetUp() override {
    ASSERT_NE(mkdtemp(directory_.data()), nullptr);
    file_ = Open("a", OpenMode::kCreate);
    Write(0, "old");
    ASSERT_EQ(Stored(), "old");  // at once, because no thread is the loop yet
    guard_->BindLoopThread();
  }
  void TearDown() override {
    if (guard_ != nullptr) guard_->CheckInvariants();
    disk_.Thaw();
    guard_.reset();
    std::filesystem::remove_all(directory_);
  }

  std::string Path(const std::string& name = "a") const { return directory_ + "/" + name; }
  std::unique_ptr<storage::File> Open(const std::string& name, OpenMode mode) {
    return guard_->Open(Path(name), mode).value();
  }
  void Write(uint64_t offset, const std::string& bytes) {
    ASSERT_EQ(file_->WriteAt(offset, bytes), absl::OkStatus());
    guard_->CheckInvariants();
  }
  // What a killed process would leave.
  std::string Stored(const std::string& name = "a") const {
    return storage::ReadWhole(storage::PosixFileSystem().Open(Path(name), OpenMode::kRead).value().get()).value();
  }
  void Hang(Call call) {
    disk_.Block(call);
    guard_->SetTimeout(absl::Milliseconds(20));
  }
  void Recover() {
    disk_.Thaw();
    guard_->SetTimeout(absl::InfiniteDuration());
    ASSERT_TRUE(Eventually([&] { return !guard_->busy(); }));
    guard_->Reset();
    guard_->CheckInvariants();
  }
  static auto Elsewhere(auto work) { return std::async(std::launch::async, work); }

  std::string directory_ = ::testing::TempDir() + "synod_XXXXXX";
  GatedDisk disk_;
  std::unique_ptr<GuardedFileSystem> guard_ = std::make_unique<GuardedFileSystem>(&disk_, kQueueBytes);
  std::unique_ptr<storage::File> file_;
};

TEST_F(GuardedFileSystemTest, CallsOfTheLoopRunElsewhereAndKeepTheirErrors) {
  std::thread::id opener = std::this_thread::get_id();
  disk_.on_open = [&] { opener = std::this_thread::get_id(); };
  EXPECT_TRUE(absl::IsNotFound(guard_->Open(Path("b"), OpenMode::kRead).status()));
  EXPECT_NE(opener, std::this_thread::get_id());
  EXPECT_EQ(guard_->List(directory_).value().at(0), "a");
}

TEST_F(GuardedFileSystemTest, AnAbandonedCallFailsEveryChangeUntilReset) {
  Hang(Call::kOpen);
  EXPECT_TRUE(absl::IsDeadlineExceeded(guard_->Open(Path("b"), OpenMode::kCreate).status()));
  EXPECT_TRUE(guard_->busy());
  EXPECT_TRUE(absl::IsDeadlineExceeded(guard_->status()));
  EXPECT_FALSE(file_->WriteAt(3, "new").ok());
  EXPECT_FALSE(Elsewhere([&] { return guard_->Remove(Path()); }).get().ok());
  EXPECT_FALSE(Elsewhere([&] { return file_->Sync(); }).get().ok());
  EXPECT_TRUE(guard_->Exists(Path()));
  Recover();
  EXPECT_EQ(disk_.open_files, 1);
  EXPECT_FALSE(file_->Sync().ok());
  EXPECT_TRUE(log::SyncPath(guard_.get(), Path()).ok());
  EXPECT_EQ(Stored(), "old");
}

TEST_F(GuardedFileSystemTest, StalledWritesAreReadableThroughEveryDescriptor) {
  disk_.Block(Call::kWrite);
  Write(3, "12");
  EXPECT_FALSE(guard_->Flush());
  EXPECT_TRUE(guard_->busy());
  Write(5, "345");
  const auto other = Open("a", OpenMode::kRead);
  const std::string all = "old12345";
  EXPECT_EQ(storage::ReadWhole(other.get()).value(), all);
  for (size_t from = 0; from < all.size(); ++from) {
    for (size_t n = 0; from + n <= all.size(); ++n) {
      std::string got(n + 1, '?');
      EXPECT_EQ(other->ReadFromMemory(from, n, got.data()).value(), n);
      EXPECT_EQ(got, all.substr(from, n) + "?");
    }
  }
  disk_.Thaw();
  EXPECT_TRUE(Eventually([&] { return guard_->Flush(); }));
  EXPECT_EQ(Stored(), all);
  EXPECT_FALSE(guard_->busy());
}

TEST_F(GuardedFileSystemTest, ANewFileDoesNotWaitForWritesInOtherDirectories) {
  ASSERT_TRUE(guard_->CreateDirectory(Path("other")).ok());
  disk_.Block(Call::kWrite);
  guard_->SetTimeout(absl::Seconds(30));
  Write(3, "new");
  EXPECT_EQ(guard_->Open(Path("other/b"), OpenMode::kCreate).status(), absl::OkStatus());
}

TEST_F(GuardedFileSystemTest, ACachedOpenSeesQueuedWritesAndFailures) {
  guard_->OpenCachedFilesOnLoop(directory_);
  disk_.Block(Call::kWrite);
  Write(3, "new");
  EXPECT_EQ(storage::ReadWhole(Open("a", OpenMode::kRead).get()).value(), "oldnew");
  Hang(Call::kWrite);
  ASSERT_TRUE(absl::IsDeadlineExceeded(file_->Sync()));
  EXPECT_FALSE(guard_->Open(Path(), OpenMode::kRead).ok());
}

TEST_F(GuardedFileSystemTest, OtherThreadsWaitForAStalledWriteAlsoUnderANewName) {
  ASSERT_TRUE(guard_->Rename(Path(), Path("b")).ok());
  disk_.Block(Call::kWrite);
  Write(3, "new");
  auto synced = Elsewhere([&] { return log::SyncPath(guard_.get(), Path("b")); });
  auto read = Elsewhere([&] { return storage::ReadWhole(file_.get()); });
  EXPECT_TRUE(Eventually([&] { return guard_->busy(); }));
  disk_.Thaw();
  EXPECT_TRUE(synced.get().ok());
  EXPECT_EQ(disk_.synced_bytes, 6U);
  EXPECT_EQ(read.get().value(), "oldnew");
}

TEST_F(GuardedFileSystemTest, OnlyWrittenBytesAreMapped) {
  disk_.Block(Call::kWrite);
  Write(3, "new");
  EXPECT_EQ(storage::MappedBytes::Map(*file_, 0, 4), nullptr);
  EXPECT_NE(storage::MappedBytes::Map(*file_, 0, 3), nullptr);
  Recover();
  const auto mapped = storage::MappedBytes::Map(*file_, 0, 6);
  ASSERT_NE(mapped, nullptr);
  EXPECT_EQ(mapped->bytes(), "oldnew");
}

TEST_F(GuardedFileSystemTest, ChangesKeepTheirOrder) {
  Write(3, "1234");
  Write(2, "xy");
  Write(4, "zzz");
  ASSERT_TRUE(file_->Truncate(5).ok());
  Write(5, "!");
  Open("b", OpenMode::kCreate);
  EXPECT_EQ(Stored(), "olxyz!");
}

TEST_F(GuardedFileSystemTest, AWriteThatNobodySyncsIsWritten) {
  Write(3, "1");
  EXPECT_TRUE(Eventually([&] { return Stored() == "old1"; }));
  Write(4, "2");
  guard_.reset();
  EXPECT_EQ(Stored(), "old12");
}

TEST_F(GuardedFileSystemTest, AFullQueueTimesOutAndIsDropped) {
  Hang(Call::kWrite);
  Write(3, "1");
  EXPECT_FALSE(guard_->Flush());
  Write(4, "2");
  EXPECT_TRUE(absl::IsDeadlineExceeded(file_->WriteAt(5, std::string(kQueueBytes, 'x'))));
  Recover();
  EXPECT_EQ(Stored(), "old1");
}

// B12
TEST_F(GuardedFileSystemTest, ANearlyFullDiskRefusesTheWriteItself) {
  disk_.free_bytes = 1 << 20;
  disk_.full = true;
  EXPECT_TRUE(absl::IsResourceExhausted(file_->WriteAt(3, "new")));
  EXPECT_EQ(file_->Size().value(), 3U);
  disk_.full = false;
  Hang(Call::kWrite);
  Write(3, "1");
  Write(4, "2");
  EXPECT_TRUE(guard_->status().ok());
  Recover();
  EXPECT_EQ(Stored(), "old12");
}

TEST_F(GuardedFileSystemTest, AWriteThatFailsLateIsNeitherARefusalNorCorruption) {
  disk_.full = true;
  Write(3, "new");
  EXPECT_TRUE(absl::IsInternal(file_->Sync()));
  EXPECT_FALSE(guard_->Flush());
  char byte = 0;
  EXPECT_TRUE(absl::IsInternal(file_->ReadFromMemory(3, 1, &byte).status()));
  Recover();
  // The reported free space is no longer trusted.
  EXPECT_TRUE(absl::IsResourceExhausted(Open("a", OpenMode::kWrite)->WriteAt(3, "new")));
}

TEST_F(GuardedFileSystemTest, AnAbandonedReadLeavesTheBufferAlone) {
  disk_.cached = false;
  EXPECT_EQ(storage::ReadWhole(file_.get()).value(), "old");
  Hang(Call::kRead);
  char byte = '?';
  EXPECT_TRUE(absl::IsDeadlineExceeded(file_->Read(0, 1, &byte).status()));
  file_.reset();
  disk_.Thaw();
  guard_.reset();
  EXPECT_EQ(byte, '?');
  EXPECT_EQ(disk_.open_files, 0);
}

TEST_F(GuardedFileSystemTest, DetachPageIsBounded) {
  Hang(Call::kApply);
  EXPECT_TRUE(absl::IsDeadlineExceeded(storage::DetachPage(file_.get(), Path(), 1)));
}

TEST_F(GuardedFileSystemTest, TheLoopDoesNotWaitForAClose) {
  Hang(Call::kClose);
  file_.reset();
  EXPECT_TRUE(Eventually([&] { return guard_->busy(); }));
  EXPECT_TRUE(guard_->status().ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(guard_->Remove(Path())));
  Recover();
  EXPECT_TRUE(guard_->Exists(Path()));
}

// B12
TEST_F(GuardedFileSystemTest, AClosedFileFreesItsDescriptorForTheNextCall) {
  disk_.descriptors = 1;
  file_.reset();
  EXPECT_TRUE(guard_->Open(Path(), OpenMode::kRead).ok());
}

TEST_F(GuardedFileSystemTest, ReadsAndSyncsSeeEveryEarlierWriteWhileOthersWriteThem) {
  std::atomic<uint64_t> end = 3;
  std::jthread syncer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const uint64_t before = end;
      ASSERT_TRUE(log::SyncPath(guard_.get(), Path()).ok());
      ASSERT_GE(disk_.synced_bytes, before);
    }
  });
  std::string all = "old";
  for (int i = 0; i < 2000; ++i) {
    Write(all.size(), std::to_string(i));
    all += std::to_string(i);
    end = all.size();
    ASSERT_EQ(storage::ReadWhole(file_.get()).value(), all);
  }
}

TEST_F(GuardedFileSystemTest, ADeferredFileKeepsItsWritesAndDelaysOnlyWhatNeedsIt) {
  Hang(Call::kCreate);
  const log::WriteBehind write_behind(guard_.get());
  const auto created = Open("b", OpenMode::kCreate);
  ASSERT_TRUE(created->WriteAt(0, "12").ok());
  ASSERT_TRUE(created->WriteAt(2, "3").ok());
  ASSERT_TRUE(guard_->Rename(Path("b"), Path("c")).ok());
  guard_->CheckInvariants();
  char byte = 0;
  EXPECT_TRUE(absl::IsUnavailable(created->ReadFromMemory(0, 1, &byte).status()));
  EXPECT_EQ(storage::MappedBytes::Map(*created, 0, 1), nullptr);
  EXPECT_FALSE(guard_->Flush());
  guard_->SetTimeout(absl::InfiniteDuration());
  EXPECT_EQ(storage::ReadWhole(Open("a", OpenMode::kRead).get()).value(), "old");
  auto synced = Elsewhere([&] { return log::SyncPath(guard_.get(), Path("c")); });
  EXPECT_TRUE(guard_->status().ok());
  disk_.Thaw();
  EXPECT_EQ(guard_->List(directory_).value(), (std::vector<std::string>{"a", "c"}));
  EXPECT_TRUE(synced.get().ok());
  EXPECT_EQ(disk_.synced_bytes, 3U);
  ASSERT_TRUE(created->WriteAt(3, "4").ok());
  EXPECT_EQ(storage::ReadWhole(created.get()).value(), "1234");
}

TEST_F(GuardedFileSystemTest, KeptBytesAreReadAndWrittenLikeCopiedOnes) {
  std::string body;
  for (int i = 0; body.size() < OwnedBytes::kMinKeptBytes; ++i) body += std::to_string(i);
  GuardedFileSystem guard(&disk_);
  guard.BindLoopThread();
  const log::WriteBehind write_behind(&guard);
  const auto queued = guard.Open(Path(), OpenMode::kWrite).value();
  disk_.Block(Call::kWrite);
  std::unique_ptr<storage::File> deferred;
  {
    const OwnedBytes buffer = OwnedBytes(body).Keep();
    EXPECT_TRUE(queued->WriteOwned(3, "head", buffer).ok());
    EXPECT_TRUE(queued->WriteOwned(7 + body.size(), "", buffer).ok());
    deferred = guard.Open(Path("b"), OpenMode::kCreate).value();
    EXPECT_TRUE(deferred->WriteOwned(0, "head", buffer).ok());
  }
  const std::string all = "oldhead" + body + body;
  for (size_t from = 0; from < 10; ++from) {
    for (const size_t n : {size_t{1}, size_t{4}, body.size(), all.size() - from}) {
      std::string got(n + 1, '?');
      EXPECT_EQ(queued->ReadFromMemory(from, n, got.data()).value_or(0), n);
      EXPECT_TRUE(got == all.substr(from, n) + "?") << n << " bytes at " << from;
    }
  }
  disk_.Thaw();
  ASSERT_TRUE(deferred->Sync().ok());
  EXPECT_TRUE(Stored() == all);
  EXPECT_TRUE(Stored("b") == "head" + body);
}

// The queue is the last owner of each buffer, and its writes hang until the test has looked.
class KeptBufferTest : public GuardedFileSystemTest {
 protected:
  void SetUp() override {
    guard_ = std::make_unique<GuardedFileSystem>(&disk_);
    GuardedFileSystemTest::SetUp();
  }
  // Overwritten before it is freed, so that a late read also shows without a sanitizer.
  OwnedBytes Buffer(const std::string& bytes) {
    ++*buffers_;
    const std::shared_ptr<std::string> owner(new std::string(bytes), [buffers = buffers_](std::string* text) {
      for (volatile char& byte : *text) byte = '!';
      delete text;
      --*buffers;
    });
    return {owner, *owner};
  }
  const std::string body_ = std::string(OwnedBytes::kMinKeptBytes, 'x');
  const std::shared_ptr<std::atomic<int>> buffers_ = std::make_shared<std::atomic<int>>(0);  // not yet freed
};

TEST_F(KeptBufferTest, ItLivesExactlyUntilItIsWritten) {
  disk_.Block(Call::kWrite);
  ASSERT_TRUE(file_->WriteOwned(3, "head", Buffer(body_)).ok());
  EXPECT_FALSE(guard_->Flush());  // now the writer thread is at work on the first
  ASSERT_TRUE(file_->WriteOwned(7 + body_.size(), "", Buffer(body_)).ok());
  guard_->CheckInvariants();
  const std::string all = "oldhead" + body_ + body_;
  EXPECT_TRUE(storage::ReadWhole(file_.get()).value() == all);
  EXPECT_EQ(*buffers_, 2);
  disk_.Thaw();
  ASSERT_TRUE(file_->Sync().ok());
  EXPECT_TRUE(Stored() == all);
  EXPECT_EQ(*buffers_, 0);
}

TEST_F(KeptBufferTest, ItOutlivesItsFileAndAFailureDropsIt) {
  disk_.Block(Call::kWrite);
  ASSERT_TRUE(file_->WriteOwned(3, "", Buffer(body_)).ok());
  file_.reset();
  EXPECT_EQ(*buffers_, 1);
  disk_.full = true;
  Recover();
  EXPECT_TRUE(Eventually([&] { return *buffers_ == 0; }));
  EXPECT_EQ(Stored(), "old");
}

TEST_F(KeptBufferTest, SmallAndUnownedBytesAreCopied) {
  disk_.Block(Call::kWrite);
  ASSERT_TRUE(file_->WriteOwned(3, "", Buffer("new")).ok());
  ASSERT_TRUE(file_->WriteOwned(6, "", Buffer(body_).bytes).ok());
  EXPECT_EQ(*buffers_, 0);
  disk_.Thaw();
  ASSERT_TRUE(file_->Sync().ok());
  EXPECT_TRUE(Stored() == "oldnew" + body_);
}

TEST_F(KeptBufferTest, ALogPassesItOnAsLeaderAndAsFollower) {
  log::LogFiles files(guard_.get(), nullptr, 10, guard_.get());
  const auto log = log::PartitionLog::Open(&files, Path("t-0"), log::TestTopicId(), {}, false, 0).value();
  const std::string batch = log::MakeBatch(1, body_);
  ASSERT_TRUE(log->AppendAsLeader(batch, LeaderEpoch(1), 0).ok());
  ASSERT_TRUE(log->CloseCleanly().ok());  // waits until the segment has been created
  disk_.Block(Call::kWrite);
  ASSERT_TRUE(log->AppendAsLeader(Buffer(batch), LeaderEpoch(1), 0).ok());
  ASSERT_TRUE(log->AppendAsFollower(Buffer(log::Stamped(batch, 2, 1)), 0).ok());
  EXPECT_EQ(*buffers_, 2);
  disk_.Thaw();
  ASSERT_TRUE(log->CloseCleanly().ok());
  EXPECT_TRUE(Stored("t-0/00000000000000000000.log") ==
              log::Stamped(batch, 0, 1) + log::Stamped(batch, 1, 1) + log::Stamped(batch, 2, 1));
}

TEST_F(GuardedFileSystemTest, ADeferredCallThatFailsFailsEverySync) {
  Hang(Call::kCreate);
  const log::WriteBehind write_behind(guard_.get());
  const auto created = Open("missing/b", OpenMode::kCreate);
  ASSERT_TRUE(created->WriteAt(0, "12").ok());
  disk_.Thaw();
  EXPECT_TRUE(absl::IsInternal(Elsewhere([&] { return file_->Sync(); }).get()));
  Recover();
  char byte = 0;
  EXPECT_FALSE(created->Sync().ok());
  EXPECT_FALSE(created->WriteAt(2, "3").ok());
  EXPECT_FALSE(created->Size().ok());
  EXPECT_FALSE(created->ReadFromMemory(0, 1, &byte).ok());
  EXPECT_EQ(storage::DescriptorOf(*created), -1);
}

TEST_F(GuardedFileSystemTest, DeferredWritesCountTowardsTheQueuesLimit) {
  Hang(Call::kCreate);
  const log::WriteBehind write_behind(guard_.get());
  EXPECT_TRUE(absl::IsDeadlineExceeded(Open("b", OpenMode::kCreate)->WriteAt(0, std::string(kQueueBytes, 'x'))));
}

TEST_F(GuardedFileSystemTest, NothingIsDeferredOnANearlyFullDisk) {
  disk_.free_bytes = 100 << 20;
  // A large write uses up the allowance from the last measurement.
  Write(0, std::string(17 << 20, 'x'));
  Hang(Call::kCreate);
  const log::WriteBehind write_behind(guard_.get());
  EXPECT_TRUE(absl::IsDeadlineExceeded(guard_->Open(Path("b"), OpenMode::kCreate).status()));
}

TEST_F(GuardedFileSystemTest, ADeferredCallOutlastsAShortageOfDescriptors) {
  Hang(Call::kCreate);
  const log::WriteBehind write_behind(guard_.get());
  disk_.on_open = [this, attempts = 0]() mutable { disk_.descriptors = ++attempts < 5 ? 0 : 100; };
  const auto created = Open("b", OpenMode::kCreate);
  ASSERT_TRUE(created->WriteAt(0, "12").ok());
  disk_.Thaw();
  EXPECT_TRUE(Elsewhere([&] { return created->Sync(); }).get().ok());
  EXPECT_EQ(Stored("b"), "12");
}

TEST_F(GuardedFileSystemTest, ALogRollsAndWritesItsCheckpointWhileTheDiskHangs) {
  log::LogFiles files(guard_.get(), nullptr, 10, guard_.get());
  TopicSettings settings;
  settings.segment_bytes = 100;
  TopicId id;
  id.bytes[0] = 1;
  auto log = log::PartitionLog::Open(&files, Path("t-0"), id, settings, false, 0).value();
  const auto append = [&] { return log->AppendAsLeader(log::MakeBatch(1), LeaderEpoch(1), 0).value().base_offset; };
  Hang(Call::kCreate);
  EXPECT_EQ(append(), 0);
  EXPECT_EQ(append(), 1);
  const log::PartitionLog::SyncWork work = log->BeginSync().value();
  EXPECT_TRUE(work.checkpoint);
  disk_.Block(Call::kRename);
  for (const std::string& path : work.paths)
    ASSERT_TRUE(Elsewhere([&] { return log::SyncPath(guard_.get(), path); }).get().ok());
  EXPECT_TRUE(log->FinishSync(work).ok());
  EXPECT_EQ(append(), 2);
  EXPECT_TRUE(guard_->status().ok());
  Recover();
  log.reset();
  EXPECT_EQ(log::PartitionLog::Open(&files, Path("t-0"), id, settings, false, 0).value()->end_offset(), 3);
}

TEST_F(GuardedFileSystemTest, AWorkerFreesALargeFileInStepsUnlessSomebodyStillHasIt) {
  const auto remove = [&](const std::string& name) {
    ASSERT_TRUE(Elsewhere([&] { return guard_->Remove(Path(name)); }).get().ok());
    ASSERT_FALSE(guard_->Exists(Path(name)));
  };
  constexpr uint64_t kSize = 3 * kFreedAtOnce + 1;
  std::filesystem::resize_file(Path(), kSize);
  remove("a");
  EXPECT_EQ(file_->Size().value(), kSize);
  storage::PosixFileSystem().Open(Path("b"), OpenMode::kCreate).value()->Truncate(kSize).IgnoreError();
  std::filesystem::create_hard_link(Path("b"), Path("backup"));
  remove("b");
  EXPECT_EQ(std::filesystem::file_size(Path("backup")), kSize);
  remove("backup");
  EXPECT_EQ(disk_.truncations, 3);
  storage::PosixFileSystem().Open(Path("c"), OpenMode::kCreate).value()->Truncate(kSize).IgnoreError();
  guard_->SetRemovalsUrgent(true);
  remove("c");
  EXPECT_EQ(disk_.truncations, 4);
}

TEST(DiskWaiters, AThreadThatCanRunIsNotBlocked) {
  DiskWaiters waiters;
  const auto look = [&] {
    return waiters.AnyBlocked(absl::ZeroDuration()) ? absl::InternalError("blocked") : absl::OkStatus();
  };
  EXPECT_EQ(waiters.Track(look), absl::OkStatus());
}

}  // namespace
}  // namespace synod::broker::disk
