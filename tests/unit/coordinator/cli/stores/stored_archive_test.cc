// The ensemble's archive in a store: K2, P7 and P8.
#include "coordinator/cli/stores/stored_archive.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <mutex>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/archive_download.h"
#include "coordinator/cli/stores/archive_uploader.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/archive_writer.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::stores {
namespace {

constexpr int64_t kArchiveHourMs = 3'600'000, kArchiveYearMs = 8760 * kArchiveHourMs;
constexpr absl::StatusCode kArchiveRefused = absl::StatusCode::kFailedPrecondition;

// `fault` is asked before each request, and again after a change, where an error is a lost reply.
class ArchiveBucket final : public ObjectStore {
 public:
  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Call('P', name, [&] { objects[name] = bytes; });
  }
  absl::StatusOr<std::string> Get(const std::string& name, size_t) override {
    absl::StatusOr<std::string> found = absl::NotFoundError(name + " is missing");
    SYNOD_RETURN_IF_ERROR(Call('G', name, [&] {
      if (objects.contains(name)) found = objects.at(name);
    }));
    return found;
  }
  absl::Status ListAfter(const std::string& folder, const std::string& after, Visit visit) override {
    SYNOD_RETURN_IF_ERROR(Call('L', folder, [] {}));
    for (const std::string& name : Names(folder)) {
      if (name > after) SYNOD_RETURN_IF_ERROR(visit(name));
    }
    return absl::OkStatus();
  }
  absl::Status Delete(const std::string& name) override {
    return Call('D', name, [&] { objects.erase(name); });
  }
  std::string Where(const std::string& name) const override { return "bucket/" + name; }
  int parallelism() const override { return threads; }

  std::vector<std::string> Names(const std::string& containing) const {
    std::vector<std::string> names;
    for (const auto& [name, bytes] : objects) {
      if (name.find(containing) != std::string::npos) names.push_back(name);
    }
    return names;
  }

  std::map<std::string, std::string> objects;
  std::function<absl::Status(char method, const std::string& name)> fault;
  int threads = 1;

 private:
  absl::Status Call(char method, const std::string& name, absl::FunctionRef<void()> effect) {
    const std::lock_guard lock(mutex_);
    if (fault) SYNOD_RETURN_IF_ERROR(fault(method, name));
    effect();
    return fault && (method == 'P' || method == 'D') ? fault('r', name) : absl::OkStatus();
  }

  std::recursive_mutex mutex_;
};

// `index` is that of its last entry.
struct ArchivedEnsemble {
  History Seen(int64_t now_ms) const {
    return {absl::StrFormat("%016x", lineage), absl::StrFormat("%016x", id), founded_ms, now_ms};
  }

  uint64_t id = 1, lineage = 1;
  int64_t founded_ms = 0;
  uint64_t index = 0;
  int64_t recorded_ms = 0;
};

class StoredArchiveTest : public ::testing::Test {
 protected:
  // One process of `synod backup`.
  struct Writer {
    ArchivedEnsemble* ensemble;
    backup::ArchiveWriter archive;
    ArchiveUploader uploader;
  };

  StoredArchiveTest() { SYNOD_CHECK(mkdtemp(root_.data()) != nullptr); }
  ~StoredArchiveTest() override { std::filesystem::remove_all(root_); }

  std::unique_ptr<Writer> Start(ArchivedEnsemble* ensemble, bool take_over = false) {
    // The ids fall, so that names do not sort by age.
    const std::string spool = absl::StrCat(root_, "/spool-", --id_);
    return std::make_unique<Writer>(ensemble, *backup::ArchiveWriter::Open(&fs_, spool),
                                    ArchiveUploader(&fs_, &bucket_,
                                                    {.directory = spool,
                                                     .id = id_,
                                                     .take_over = take_over,
                                                     .read_recorded_ms = [=] { return ensemble->recorded_ms; },
                                                     .part_bytes = 64}));
  }

  // The state is always empty: what counts here is how far the log reaches.
  void AddBackup(Writer& writer, bool new_chain) {
    statemachine::StateMachine machine;
    backup::Header header{.ensemble = EnsembleId(writer.ensemble->id),
                          .lineage = EnsembleId(writer.ensemble->lineage),
                          .time_ms = now_ms_,
                          .meta = machine.CloseSnapshot()};
    header.meta.index = LogIndex(writer.ensemble->index);
    header.meta.term = Term(1);
    std::vector<interfaces::SnapshotRecord> records;
    while (!machine.WriteClosed(absl::Seconds(1), &records)) continue;
    std::ranges::sort(records, {}, &interfaces::SnapshotRecord::key);
    ByteWriter chunk;
    for (const interfaces::SnapshotRecord& record : records) {
      if (!record.value) continue;
      chunk.Blob(record.key);
      chunk.Blob(*record.value);
    }
    const auto file = *fs_.Open(writer.archive.NextBackupPath(new_chain), storage::OpenMode::kCreate);
    backup::BackupWriter out(file.get());
    SYNOD_CHECK(out.Begin(header).ok() && out.Add(chunk.bytes()).ok() && out.Finish().ok());
    writer.archive.OnBackup(header, new_chain);
  }
  void AddEntry(Writer& writer) {
    const consensus::Entry entry{Term(1), LogIndex(++writer.ensemble->index), consensus::EntryType::kNoop,
                                 MakeSharedBytes("")};
    SYNOD_CHECK(writer.archive.Append({entry}, now_ms_).ok());
  }
  absl::Status StartChain(Writer& writer) {
    SYNOD_RETURN_IF_ERROR(writer.uploader.Survey());
    SYNOD_RETURN_IF_ERROR(writer.uploader.Admit(writer.ensemble->Seen(now_ms_ += 1000)));
    AddBackup(writer, /*new_chain=*/true);
    return absl::OkStatus();
  }
  absl::Status Upload(Writer& writer) { return writer.uploader.Upload(now_ms_, {now_ms_, /*confirmed=*/true}); }
  absl::Status Advance(Writer& writer, int64_t by_ms = 10'000) {
    now_ms_ += by_ms;
    AddEntry(writer);
    return Upload(writer);
  }
  absl::Status BackUpOnce(ArchivedEnsemble* ensemble, bool take_over = false) {
    const std::unique_ptr<Writer> writer = Start(ensemble, take_over);
    SYNOD_RETURN_IF_ERROR(StartChain(*writer));
    return Upload(*writer);
  }
  // Backups at hours 0, 3 and 6, each followed by three entries an hour apart.
  std::unique_ptr<Writer> FollowForNineHours() {
    std::unique_ptr<Writer> writer = Start(&original_);
    SYNOD_CHECK(StartChain(*writer).ok());
    for (int hour = 0; hour < 9; ++hour) {
      if (hour == 3 || hour == 6) AddBackup(*writer, /*new_chain=*/false);
      SYNOD_CHECK(Upload(*writer).ok() && Advance(*writer, kArchiveHourMs).ok());
    }
    return writer;
  }
  PrunedArchive Prune(int hours, bool dry_run = false) {
    return PruneStoredArchive(&bucket_, {now_ms_, /*confirmed=*/true}, absl::Hours(hours), dry_run, quiet_);
  }

  absl::StatusOr<DownloadedArchive> Download(bool resume = false) {
    if (!resume) std::filesystem::remove_all(Downloads());
    return DownloadArchive(&bucket_, &fs_, Downloads(), quiet_);
  }
  // The ensemble and the last entry that a restore gives.
  using Reached = std::pair<uint64_t, uint64_t>;
  absl::StatusOr<Reached> Restore(const std::string& directory, const backup::Target& target = {}) {
    SYNOD_ASSIGN_OR_RETURN(backup::ArchiveReader reader, backup::ArchiveReader::Open(&fs_, directory, target));
    for (Reached reached(reader.header().ensemble.value(), reader.header().meta.index.value());; ++reached.second) {
      SYNOD_ASSIGN_OR_RETURN(const std::optional<consensus::Entry> entry, reader.Next());
      if (!entry) return reached;
    }
  }
  Reached Newest() {
    const absl::StatusOr<DownloadedArchive> downloaded = Download();
    EXPECT_EQ(downloaded.status(), absl::OkStatus());
    EXPECT_THAT(downloaded.value_or(DownloadedArchive()).damage, ::testing::IsEmpty());
    return Restore(Downloads()).value_or(Reached());
  }
  std::string Downloads() const { return root_ + "/down"; }

  // Thousands of syncs are too slow on a disk.
  std::string root_ =
      (std::filesystem::exists("/dev/shm") ? "/dev/shm/" : ::testing::TempDir()) + "synod-archive-XXXXXX";
  storage::PosixFileSystem fs_;
  ArchiveBucket bucket_;
  ArchivedEnsemble original_;
  const ArchiveProgress quiet_ = [](uint64_t, uint64_t) {};
  int64_t now_ms_ = 56 * kArchiveYearMs;
  uint32_t id_ = 1'000'000;
};

TEST_F(StoredArchiveTest, P7ACloneIsRefusedUntilItTakesOverAndBothLineagesCanBeRestored) {
  const auto follower = FollowForNineHours();
  ArchivedEnsemble clone{.id = 2, .lineage = 2, .founded_ms = now_ms_ + 1, .index = 4};
  const auto before = bucket_.objects;
  EXPECT_EQ(BackUpOnce(&clone).code(), kArchiveRefused);
  EXPECT_EQ(bucket_.objects, before);

  const auto taker = Start(&clone, /*take_over=*/true);
  ASSERT_EQ(StartChain(*taker), absl::OkStatus());
  ASSERT_EQ(Advance(*follower), absl::OkStatus());
  ASSERT_EQ(Upload(*taker), absl::OkStatus());
  const auto taken = bucket_.objects;
  EXPECT_TRUE(absl::IsAborted(Advance(*follower)));
  EXPECT_EQ(StartChain(*follower).code(), kArchiveRefused);
  EXPECT_EQ(bucket_.objects, taken);
  EXPECT_EQ(bucket_.objects["ensemble/lineage"], "0000000000000002");
  EXPECT_EQ(Newest(), Reached(2, 4));
  EXPECT_EQ(*Restore(LineageDirectory(Downloads(), EnsembleId(1))), Reached(1, 10));

  ASSERT_EQ(BackUpOnce(&original_, /*take_over=*/true), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(Advance(*taker))) << "a process takes over only once";
  EXPECT_EQ(Newest(), Reached(1, 11));
}

TEST_F(StoredArchiveTest, P6DamageIsRecordedInTheDirectoryOfItsLineage) {
  const auto follower = FollowForNineHours();
  for (int i = 0; i < 3; ++i) {
    AddEntry(*follower);
    ASSERT_EQ(Upload(*follower), absl::OkStatus());
  }
  const std::vector<std::string> parts = bucket_.Names(".log/");
  ArchivedEnsemble clone{.id = 2, .lineage = 2, .founded_ms = now_ms_ + 1, .index = 4};
  ASSERT_EQ(BackUpOnce(&clone, /*take_over=*/true), absl::OkStatus());
  bucket_.objects.erase(parts[parts.size() - 2]);
  ASSERT_EQ(Download().value().damage.size(), 1U);
  const std::string directory = Downloads();
  EXPECT_TRUE(fs_.Exists(LineageDirectory(directory, EnsembleId(1)) + "/" + kDownloadErrorsFile));
  EXPECT_FALSE(fs_.Exists(directory + "/" + kDownloadErrorsFile));
}

TEST_F(StoredArchiveTest, P6AnEarlierLineageWithoutABackupIsNamedAndNotBlamedOnTheCurrentOne) {
  const auto follower = Start(&original_);
  ASSERT_TRUE(StartChain(*follower).ok() && Advance(*follower).ok());
  const std::vector<std::string> parts = bucket_.Names(".backup/");
  ArchivedEnsemble clone{.id = 2, .lineage = 2, .founded_ms = now_ms_ + 1, .index = 4};
  ASSERT_EQ(BackUpOnce(&clone, /*take_over=*/true), absl::OkStatus());
  const auto whole = bucket_.objects;
  bucket_.objects[parts.back()].back() ^= 1;
  ASSERT_EQ(Download().value().damage.size(), 1U);
  EXPECT_FALSE(fs_.Exists(Downloads() + "/" + kDownloadErrorsFile));
  bucket_.objects[parts.front()][0] ^= 1;
  EXPECT_THAT(Download().value().damage, ::testing::ElementsAre(::testing::HasSubstr("may be an earlier one")));
  bucket_.objects = whole;
  std::erase_if(bucket_.objects, [&](const auto& one) {
    return one.first.ends_with("-end") && std::ranges::count(parts, one.first) == 0;
  });
  ASSERT_EQ(Download().value().other_lineages.size(), 1U)
      << "the earlier lineage does not stand in for the current one";
  bucket_.objects = whole;
  for (const std::string& name : parts) bucket_.objects.erase(name);
  EXPECT_THAT(Download().value().notices, ::testing::ElementsAre(::testing::HasSubstr("has no backup")));
}

TEST_F(StoredArchiveTest, P7ARestoredEnsembleContinuesOnlyIfItsOriginalHasStoredNothingSince) {
  for (const bool as_release_04 : {false, true}) {
    bucket_.objects.clear();
    const auto follower = FollowForNineHours();
    ArchivedEnsemble rehearsal{.id = 2, .founded_ms = now_ms_ + 1};
    ASSERT_EQ(Advance(*follower), absl::OkStatus());
    if (as_release_04) bucket_.objects.erase("ensemble/history");
    EXPECT_EQ(BackUpOnce(&rehearsal).code(), kArchiveRefused);
    ArchivedEnsemble rebuilt{.id = 3, .founded_ms = now_ms_ + 1};
    EXPECT_EQ(BackUpOnce(&rebuilt), absl::OkStatus());
    EXPECT_TRUE(absl::IsAborted(Advance(*follower)));
    EXPECT_EQ(Newest(), Reached(3, 0));
  }
}

TEST_F(StoredArchiveTest, P7WhatIsUploadedLateDoesNotKeepARecoveredEnsembleOut) {
  const auto follower = FollowForNineHours();
  AddEntry(*follower);
  const int64_t seen_ms = std::exchange(now_ms_, now_ms_ + kArchiveHourMs);
  ArchivedEnsemble recovered{.id = 2, .founded_ms = seen_ms + 5000};
  ASSERT_EQ(follower->uploader.Upload(seen_ms, {now_ms_, true}), absl::OkStatus());
  follower->ensemble = &recovered;
  ASSERT_EQ(StartChain(*follower), absl::OkStatus());
  ASSERT_EQ(Advance(*follower), absl::OkStatus());
  EXPECT_EQ(Newest(), Reached(2, 1));
}

TEST_F(StoredArchiveTest, P7ACopyOfTheDisksIsRefusedAndItsTakeOverStopsTheOriginal) {
  original_.recorded_ms = 5;
  ArchivedEnsemble copy = original_;
  original_.recorded_ms = 6;
  const auto follower = FollowForNineHours();
  EXPECT_EQ(BackUpOnce(&original_), absl::OkStatus());
  EXPECT_EQ(Advance(*follower), absl::OkStatus());
  EXPECT_EQ(BackUpOnce(&copy).code(), kArchiveRefused);
  EXPECT_EQ(BackUpOnce(&copy, /*take_over=*/true), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(Advance(*follower)));
  EXPECT_EQ(StartChain(*follower).code(), kArchiveRefused);
  EXPECT_EQ(Newest(), Reached(1, 0));
}

TEST_F(StoredArchiveTest, P8AChainFromTheFutureNeitherWinsNorGetsNewerOnesDeleted) {
  now_ms_ += kArchiveYearMs;
  ASSERT_EQ(BackUpOnce(&original_), absl::OkStatus());
  bucket_.objects.erase("ensemble/history");
  now_ms_ -= kArchiveYearMs;
  const auto follower = FollowForNineHours();
  EXPECT_EQ(Newest(), Reached(1, 9));
  EXPECT_LE(ListChains(&bucket_)->back().time_ms, now_ms_ + 10);
  now_ms_ += 2 * kArchiveYearMs;
  EXPECT_EQ(Prune(2).status, absl::OkStatus());
  EXPECT_EQ(Newest(), Reached(1, 9));
  EXPECT_EQ(ListChains(&bucket_)->size(), 1u);
}

TEST_F(StoredArchiveTest, P8AJumpThatNoOtherClockConfirmsDeletesNothing) {
  FollowForNineHours();
  const AgreedTime jumped{now_ms_ + kArchiveYearMs, /*confirmed=*/false};
  EXPECT_EQ(PruneStoredArchive(&bucket_, jumped, absl::Hours(12), false, quiet_).objects, 0u);
}

TEST_F(StoredArchiveTest, PruningKeepsWhatTheOldestTimeNeedsAndSaysWhatItDeletes) {
  bucket_.threads = 4;
  const int64_t start_ms = now_ms_ + 1000;
  FollowForNineHours();
  const auto before = bucket_.objects;
  const PrunedArchive planned = Prune(5, /*dry_run=*/true);
  EXPECT_EQ(bucket_.objects, before);
  const PrunedArchive pruned = Prune(5);
  EXPECT_EQ(pruned.objects, before.size() - bucket_.objects.size());
  EXPECT_EQ(std::tuple(pruned.objects, pruned.first_ms, pruned.last_ms),
            std::tuple(planned.objects, start_ms, start_ms + 3 * kArchiveHourMs));
  EXPECT_EQ(Newest(), Reached(1, 9));
  EXPECT_TRUE(Restore(Downloads(), {.time_ms = now_ms_ - 5 * kArchiveHourMs}).ok());
  bucket_.objects.erase(bucket_.Names("5.backup/").front());
  EXPECT_EQ(Prune(2).objects, 0u) << "a backup that lacks a part replaces no other";
}

TEST_F(StoredArchiveTest, TheLastPartOfABackupIsPutLastAndDeletedFirst) {
  bucket_.threads = 4;
  std::map<std::string, size_t> parts;
  bucket_.fault = [&](char method, const std::string& name) {
    const std::string folder = storage::DirectoryOf(name);
    if (method == 'P' && name.ends_with("-end")) parts[folder] = bucket_.Names(folder).size() + 1;
    if (method == 'D' && !name.ends_with("-end")) {
      EXPECT_EQ(bucket_.Names("-end").size(), 1u);
    }
    return absl::OkStatus();
  };
  FollowForNineHours();
  for (const auto& [folder, count] : parts) EXPECT_EQ(bucket_.Names(folder).size(), count);
  EXPECT_GT(parts.begin()->second, 2u);
  EXPECT_GT(Prune(2).objects, 0u);
}

TEST_F(StoredArchiveTest, AnArchiverNoticesThatObjectsOfItsChainAreGone) {
  for (const char* deleted : {"ensemble/", "5.backup/", "6.log/"}) {
    const auto follower = FollowForNineHours();
    for (const std::string& name : bucket_.Names(deleted)) bucket_.objects.erase(name);
    EXPECT_TRUE(absl::IsAborted(Advance(*follower, kArchiveHourMs))) << deleted;
    ASSERT_EQ(follower->uploader.Discard(), absl::OkStatus());
    ASSERT_EQ(StartChain(*follower), absl::OkStatus());
    ASSERT_EQ(Advance(*follower), absl::OkStatus());
    ASSERT_EQ(Download().status(), absl::OkStatus());
    EXPECT_EQ(*Restore(Downloads()), Reached(1, original_.index));
  }
}

TEST_F(StoredArchiveTest, ALostOrDamagedObjectCostsOnlyWhatDependsOnIt) {
  FollowForNineHours();
  const auto whole = bucket_.objects;
  for (const std::string& name : bucket_.Names("-000001/")) {
    for (const bool lost : {true, false}) {
      SCOPED_TRACE(name + (lost ? " is lost" : " is damaged"));
      bucket_.objects = whole;
      if (lost) bucket_.objects.erase(name);
      bucket_.fault = [&](char, const std::string& asked) {
        return asked == name ? absl::DataLossError(name + " is damaged") : absl::OkStatus();
      };
      const absl::StatusOr<DownloadedArchive> downloaded = Download();
      ASSERT_EQ(downloaded.status(), absl::OkStatus());
      const bool needed = name.find("6.log/") != std::string::npos;
      EXPECT_EQ(*Restore(Downloads()) == Reached(1, 9), !needed);
      if (needed || !lost) {
        EXPECT_THAT(downloaded->damage, ::testing::SizeIs(::testing::Ge(1)));
      }
    }
  }
}

TEST_F(StoredArchiveTest, AStoreWithoutItsNewestBackupDoesNotLookWhole) {
  EXPECT_TRUE(absl::IsNotFound(Download().status()));
  ASSERT_EQ(BackUpOnce(&original_), absl::OkStatus());
  ASSERT_EQ(BackUpOnce(&original_), absl::OkStatus());
  bucket_.objects.erase(bucket_.Names("-end").front());
  EXPECT_THAT(Download()->damage, ::testing::ElementsAre(::testing::HasSubstr("the newest objects")));
  bucket_.objects.erase(bucket_.Names("-end").front());
  EXPECT_TRUE(absl::IsNotFound(Download().status()));
}

TEST_F(StoredArchiveTest, ADownloadContinuesAfterAnErrorAndOutlastsPruning) {
  bucket_.threads = 4;
  FollowForNineHours();
  bucket_.fault = [](char, const std::string& name) {
    return name.find("6.log/") == std::string::npos ? absl::OkStatus() : absl::UnavailableError("injected");
  };
  EXPECT_TRUE(absl::IsUnavailable(Download().status()));
  EXPECT_FALSE(Restore(Downloads()).ok()) << "an unfinished download is no archive";
  bucket_.fault = [](char, const std::string& name) {
    EXPECT_EQ(name.find(".backup/"), std::string::npos) << "it is fetched twice";
    return absl::OkStatus();
  };
  EXPECT_THAT(Download(/*resume=*/true)->damage, ::testing::IsEmpty());
  EXPECT_EQ(*Restore(Downloads()), Reached(1, 9));
  EXPECT_EQ(Download(/*resume=*/true).status().code(), kArchiveRefused);

  bucket_.threads = 1;
  bucket_.fault = [this](char method, const std::string& name) {
    if (method == 'G' && name.find("2.log/") != std::string::npos) {
      EXPECT_EQ(Prune(2).status, absl::OkStatus());
    }
    return absl::OkStatus();
  };
  EXPECT_EQ(Newest(), Reached(1, 9));
}

// Whatever an upload has acknowledged can be restored, and so can every time within --keep.
TEST_F(StoredArchiveTest, K2P8SeededRunsWithFaultsKillsAndWrongClocks) {
  int acknowledged_runs = 0, pruned_runs = 0;
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    bucket_.objects.clear();
    original_ = {};
    int full_for = 0;
    bucket_.fault = [&](char method, const std::string&) {
      if (method == 'P' && full_for > 0) return absl::ResourceExhaustedError("full");
      return random() % 40 == 0 ? absl::UnavailableError("failed, throttled or lost") : absl::OkStatus();
    };
    std::unique_ptr<Writer> writer;
    std::map<int64_t, uint64_t> acknowledged;  // entries, by the true time
    uint64_t pruned = 0;
    int64_t host_error_ms = 0;
    for (int step = 0; step < 24; ++step) {
      now_ms_ += kArchiveHourMs / 2;
      full_for = random() % 20 == 0 ? 3 : std::max(full_for - 1, 0);
      if (random() % 6 == 0) host_error_ms = (static_cast<int64_t>(random() % 3) - 1) * kArchiveYearMs;
      if (random() % 8 == 0) writer.reset();
      if (writer == nullptr) {
        writer = Start(&original_);
        ++original_.index;
        if (!StartChain(*writer).ok()) writer.reset();
        if (writer == nullptr) continue;
      } else {
        AddEntry(*writer);
        if (random() % 4 == 0) AddBackup(*writer, /*new_chain=*/false);
      }
      // The store's clock is missing in every other run, so that nothing outvotes the host's.
      std::vector<ClockReading> clocks = {{"host", now_ms_ + host_error_ms}, {"coordinator", now_ms_}};
      if (seed % 2 == 0) clocks.push_back({"store", now_ms_});
      const AgreedTime now = AgreeOnTime(clocks, writer->uploader.newest_ms());
      const absl::Status status = writer->uploader.Upload(now.now_ms, now);
      ASSERT_FALSE(absl::IsAborted(status)) << status;
      if (!status.ok()) continue;
      acknowledged[now_ms_] = original_.index;
      pruned += PruneStoredArchive(&bucket_, now, absl::Hours(3), /*dry_run=*/false, quiet_).objects;
    }
    bucket_.fault = nullptr;
    if (acknowledged.empty()) continue;
    ++acknowledged_runs;
    pruned_runs += pruned > 0 ? 1 : 0;
    const uint64_t newest = Newest().second;
    ASSERT_GE(newest, acknowledged.rbegin()->second);
    ASSERT_LE(newest, original_.index);
    for (auto it = acknowledged.lower_bound(now_ms_ - 3 * kArchiveHourMs); it != acknowledged.end(); ++it)
      ASSERT_GE(Restore(Downloads(), {.time_ms = it->first}).value_or(Reached()).second, it->second);
    writer.reset();
    for (const auto& entry : std::filesystem::directory_iterator(root_)) std::filesystem::remove_all(entry);
  }
  EXPECT_GT(acknowledged_runs, 190);
  EXPECT_GT(pruned_runs, 150);
}

}  // namespace
}  // namespace synod::stores
