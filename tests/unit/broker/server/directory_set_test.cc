#include "broker/server/directory_set.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "broker/log/log_files.h"
#include "broker/log/recovery.h"
#include "coordinator/base/status_macros.h"
#include "tests/support/sim_file.h"

namespace synod::broker::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kReleasedMeta[] = "version=0\nbroker.id=1\ncluster.id=cluster\ndirectory.id=id1\n";

// Like the real file system, it needs a writable file for a lock.
class LockFileDisk : public sim::SimDisk {
 public:
  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override {
    if (read_only_ && mode != storage::OpenMode::kRead) return absl::PermissionDeniedError(path + " is read-only");
    return SimDisk::Open(path, mode);
  }
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override {
    SYNOD_RETURN_IF_ERROR(Open(path, storage::OpenMode::kCreate).status());
    return SimDisk::Lock(path);
  }
  void Fail(sim::Outage outage) {
    SetOutage(outage);
    read_only_ = outage == sim::Outage::kReadOnly;
  }

 private:
  bool read_only_ = false;
};

// Each letter names a disk with one directory: 'a' has /a. Ids are drawn as id1, id2 and so on.
class DirectorySetTest : public ::testing::Test {
 protected:
  static std::string Path(char disk) { return {'/', disk}; }
  std::string Meta(char disk) { return disks_[disk].Contents(Path(disk) + log::kMetaProperties); }
  void Mount(char disk, const std::string& meta) {
    ASSERT_TRUE(disks_[disk].CreateDirectories(Path(disk)).ok());
    disks_[disk].Put(Path(disk) + log::kMetaProperties, meta);
  }
  std::string Unmount(char disk) {
    std::string meta = Meta(disk);
    EXPECT_TRUE(log::RemoveTree(&disks_[disk], Path(disk)).ok());
    return meta;
  }

  absl::StatusOr<std::unique_ptr<DirectorySet>> Open(const std::string& disks, std::vector<std::string> removed = {}) {
    DirectorySet::Options options{{}, broker_, std::move(removed), [this] { return absl::StrCat("id", ++drawn_); }};
    for (const char disk : disks)
      options.locations.push_back(
          {Path(disk), shared_ != nullptr ? shared_ : &disks_[disk], [this, disk] { return hanging_ == disk; }});
    return DirectorySet::Open(std::move(options));
  }
  // The error; or for each disk its letter if it is online, and '-' if not.
  std::string Start(const std::string& disks, std::vector<std::string> removed = {}) {
    set_.reset();
    auto opened = Open(disks, std::move(removed));
    const absl::Status status = opened.ok() ? (*opened)->Save(BrokerId(1), "cluster") : opened.status();
    if (!status.ok()) return status.ToString();
    set_ = *std::move(opened);
    std::string online = disks;
    for (size_t i = 0; i < disks.size(); ++i) {
      if (!set_->Verify(i).ok()) online[i] = '-';
    }
    return online;
  }
  std::string Verify(size_t index) { return set_->Verify(index).ToString(); }
  void Crash(sim::CrashKind kind) {
    set_.reset();
    for (auto& [name, disk] : disks_) {
      disk.Crash(&random_, kind);
      disk.ClearFaults();
    }
  }

  std::map<char, LockFileDisk> disks_;
  sim::SimDisk* shared_ = nullptr;  // if set, Open finds all directories here
  std::unique_ptr<DirectorySet> set_;
  BrokerId broker_{1};
  int drawn_ = 0;
  char hanging_ = 0;
  Random random_{1};
};

TEST_F(DirectorySetTest, B3ASingleDirectoryKeepsItsIdAndTheReleasedFormat) {
  ASSERT_EQ(Start("a"), "a");
  Crash(sim::CrashKind::kLoseAll);
  EXPECT_EQ(Meta('a'), kReleasedMeta);
  const std::string edited = absl::StrCat("# a comment\n", kReleasedMeta);
  Mount('a', edited);
  ASSERT_EQ(Start("a"), "a");
  EXPECT_EQ(set_->identity(), (StorageIdentity{BrokerId(1), "cluster", "id1"}));
  EXPECT_EQ(Meta('a'), edited);
}

TEST_F(DirectorySetTest, B3AWipedBrokerHasAnotherStorageId) {
  ASSERT_EQ(Start("ab"), "ab");
  Unmount('a');
  Unmount('b');
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_EQ(set_->identity().storage_id, "id3");
}

TEST_F(DirectorySetTest, OneBrokerAtATimeAndAlwaysTheSame) {
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_THAT(Open("ab").status().ToString(), HasSubstr("another broker is using this log directory"));
  broker_ = BrokerId(2);
  EXPECT_THAT(Start("ab"), HasSubstr("belongs to broker 1, but broker.id is 2"));
  broker_ = kNoBroker;
  EXPECT_EQ((*Open("ab"))->identity().broker, BrokerId(1));
}

TEST_F(DirectorySetTest, DamageIsNotTakenForANewDirectory) {
  Mount('a', "broker.id=one\n");
  EXPECT_THAT(Start("ba"), HasSubstr("line 1: broker.id=one: must be a non-negative integer"));
  Mount('a', absl::StrCat(kReleasedMeta, "synod.storage.id=id1\nsynod.generation=2\n"));
  EXPECT_THAT(Start("ba"), HasSubstr("incomplete"));
  Mount('a', kReleasedMeta);
  disks_['a'].BreakSector("/a/meta.properties", 0);
  EXPECT_THAT(Start("ba"), HasSubstr("DATA_LOSS"));
  EXPECT_FALSE(disks_['b'].Exists("/b"));
}

TEST_F(DirectorySetTest, B9ReplicasWithoutMetaPropertiesAreQuarantinedOrRefused) {
  const TopicId id{{7}};
  ASSERT_EQ(Start("a"), "a");
  ASSERT_TRUE(disks_['a'].CreateDirectories("/a/t-0").ok());
  disks_['a'].Put("/a/t-0/partition.metadata", log::EncodeMetadata(id));
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_TRUE(disks_['a'].IsDirectory("/a/t-0"));
  ASSERT_TRUE(disks_['a'].Remove("/a/meta.properties").ok());
  EXPECT_THAT(Start("ab"), HasSubstr("/a holds replicas, but no meta.properties"));
  ASSERT_EQ(Start("a"), "a");
  EXPECT_TRUE(disks_['a'].Exists("/a/quarantine/" + id.ToString() + "/t-0/partition.metadata"));
}

TEST_F(DirectorySetTest, B24TheOriginalDirectoryStaysFirstAndIsGuardedOnlyOnRequest) {
  ASSERT_EQ(Start("a"), "a");
  ASSERT_EQ(Start("ba"), "ba");
  EXPECT_EQ(set_->first(), 1U);
  EXPECT_EQ(Meta('a'), absl::StrCat(kReleasedMeta, "synod.storage.id=id1\nsynod.generation=2\n",
                                    "synod.member.id1=/a\nsynod.member.id2=/b\n"));
  EXPECT_THAT(Meta('b'), HasSubstr(log::kDowngradeNotice));
  ASSERT_TRUE(log::LogFiles(&disks_['a']).PreventDowngrade("/a/t-0").ok());
  EXPECT_EQ(Verify(1), "OK");
  ASSERT_EQ(Start("abc"), "abc");
  EXPECT_THAT(Meta('a'), HasSubstr(log::kDowngradeNotice));
}

TEST_F(DirectorySetTest, B24SwappedDisksAreOfflineUntilARestart) {
  ASSERT_EQ(Start("ab"), "ab");
  const std::string first = Meta('a');
  Mount('a', Meta('b'));
  Mount('b', first);
  EXPECT_THAT(Verify(0), AllOf(HasSubstr("/a holds log directory id2"), HasSubstr("mount log directory id1")));
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_EQ(set_->first(), 1U);
  EXPECT_THAT(Meta('a'), HasSubstr("synod.member.id1=/b"));
}

TEST_F(DirectorySetTest, B24StrangersCopiesAndOmissionsAreRefused) {
  broker_ = kNoBroker;
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_THAT(Start("a"), AllOf(HasSubstr("id2 (last at /b)"), HasSubstr("synod.log.dirs.removed")));
  Mount('c', Meta('b'));
  EXPECT_THAT(Start("abc"), HasSubstr("/b and /c both hold log directory id2"));
  Mount('c', absl::StrReplaceAll(kReleasedMeta, {{"=1", "=2"}}));
  EXPECT_THAT(Start("abc"), HasSubstr("/c belongs to broker 2"));
  Mount('c', absl::StrReplaceAll(kReleasedMeta, {{"=cluster", "=other"}}));
  EXPECT_THAT(Start("abc"), HasSubstr("/c belongs to cluster other"));
  Mount('c', absl::StrReplaceAll(kReleasedMeta, {{"id1", "id9"}}));
  EXPECT_THAT(Start("abc"), HasSubstr("/c belongs to storage id id9"));
}

TEST_F(DirectorySetTest, B24AnUnmountedDirectoryIsUntouchedUntilItIsMounted) {
  ASSERT_EQ(Start("ab"), "ab");
  const std::string away = Unmount('a');
  ASSERT_EQ(Start("bca"), "b--");
  EXPECT_EQ(set_->first(), 2U);
  EXPECT_FALSE(disks_['a'].Exists("/a") || disks_['c'].Exists("/c"));
  EXPECT_THAT(Verify(2), AllOf(HasSubstr("id1 (last at /a)"), HasSubstr("synod.log.dirs.removed")));
  Mount('a', Meta('b'));
  EXPECT_THAT(Verify(2), HasSubstr("holds log directory id2"));
  Mount('a', away);
  EXPECT_EQ(Verify(2), "OK");
  EXPECT_FALSE(disks_['a'].Lock("/a/.lock").ok());
  Mount('c', away);
  EXPECT_THAT(Verify(1), HasSubstr("could not be added"));
}

TEST_F(DirectorySetTest, B24AReplacedDirectoryCannotReturn) {
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_THAT(Start("ab", {"id1"}), HasSubstr("stale"));
  const std::string old = Unmount('a');
  ASSERT_EQ(Start("ab", {"id1", "of-another-broker"}), "ab");
  EXPECT_EQ(set_->identity().storage_id, "id1");
  Mount('c', old);
  EXPECT_THAT(Start("abc"), HasSubstr("/c holds log directory id1, which was removed"));
}

TEST_F(DirectorySetTest, B24RemovalsThatMembersMissedAreMerged) {
  ASSERT_EQ(Start("abcd"), "abcd");
  EXPECT_FALSE(set_->any_removed());
  hanging_ = 'b';
  ASSERT_EQ(Start("abd", {"id3"}), "a-d");
  hanging_ = 'a';
  EXPECT_EQ(Verify(1), "OK");
  Unmount('c');
  ASSERT_EQ(Start("abc", {"id4"}), "-b-");
  hanging_ = 0;
  EXPECT_THAT(Verify(0), HasSubstr("restart the broker"));
  ASSERT_EQ(Start("ab"), "ab");
  EXPECT_THAT(Meta('b'), HasSubstr("synod.removed=id3,id4"));
  EXPECT_TRUE(set_->any_removed());
}

TEST_F(DirectorySetTest, B24AFailedDiskIsOfflineAndUnlockedAndNoneJoinsMeanwhile) {
  ASSERT_EQ(Start("ab"), "ab");
  for (const sim::Outage outage : {sim::Outage::kDead, sim::Outage::kReadOnly}) {
    disks_['a'].Fail(outage);
    ASSERT_EQ(Start("abc"), "-b-");
    disks_['a'].Fail(sim::Outage::kNone);
    EXPECT_EQ(Verify(0), "OK");
    disks_['a'].Fail(outage);
    EXPECT_NE(Verify(0), "OK");
    disks_['a'].Fail(sim::Outage::kNone);
    EXPECT_TRUE(disks_['a'].Lock("/a/.lock").ok());
  }
  EXPECT_EQ(Start("abc"), "abc");
}

TEST_F(DirectorySetTest, VerifyWritesNothingAndPassesAShortageOn) {
  ASSERT_EQ(Start("a"), "a");
  sim::SimDisk& disk = disks_['a'];
  const uint64_t changes = disk.writes() + disk.syncs();
  EXPECT_EQ(Verify(0), "OK");
  EXPECT_EQ(disk.writes() + disk.syncs(), changes);
  disk.SetMaxOpenFiles(0);
  EXPECT_TRUE(storage::IsOutOfDescriptors(set_->Verify(0)));
}

// One disk for all directories, so that a stop ends the whole update.
TEST_F(DirectorySetTest, B24EveryChangeSurvivesACrashAtAnyStep) {
  struct Change {
    std::string before, after;
    std::vector<std::string> removed;
  };
  for (const Change& change :
       {Change{"", "abc", {}}, {"a", "bca", {}}, {"abc", "ab", {"id3"}}, {"abc", "dbc", {"id1"}}}) {
    for (const auto stop : {&sim::SimDisk::StopAfterWrites, &sim::SimDisk::StopAfterSyncs}) {
      for (uint64_t step = 0;; ++step) {
        SCOPED_TRACE(absl::StrCat(change.before, " to ", change.after, ", step ", step));
        set_.reset();
        disks_.clear();
        drawn_ = 0;
        sim::SimDisk& disk = *(shared_ = &disks_['*']);
        if (!change.before.empty()) {
          ASSERT_EQ(Start(change.before), change.before);
        }
        (disk.*stop)(step / 2);
        Start(change.after, change.removed);
        if (!disk.stopped()) {
          EXPECT_GT(step, 4U);
          break;
        }
        Crash(step % 2 == 0 ? sim::CrashKind::kLoseAll : sim::CrashKind::kKeepAll);
        ASSERT_EQ(Start(change.after, change.removed), change.after);
        EXPECT_TRUE(change.before.empty() || set_->identity().storage_id == "id1");
        Crash(sim::CrashKind::kLoseAll);
        for (const char alone : change.after) EXPECT_THAT(Start({alone}), HasSubstr("log.dirs has no path for"));
        EXPECT_EQ(Start(change.after), change.after);
      }
    }
  }
}

TEST(MetaPropertiesTest, AnyPathSurvivesTheEncodingAndTheGuard) {
  const std::string path = absl::StrCat("/broker.id/\\u\n=#/", log::kDowngradeNotice);
  MetaProperties meta{{BrokerId(1), "cluster", "x"}, "x", {2, {{"x", path}}, {"y", "z"}}};
  EXPECT_THAT(EncodeMetaProperties(meta), Not(HasSubstr(log::kDowngradeNotice)));
  meta.guarded = true;
  EXPECT_EQ(ParseMetaProperties(EncodeMetaProperties(meta)).value(), meta);
}

}  // namespace
}  // namespace synod::broker::server
