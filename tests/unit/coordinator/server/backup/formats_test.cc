// K1, K2: the files of backups and archives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "coordinator/base/check.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/server/backup/archive_writer.h"
#include "coordinator/server/backup/digest_check.h"
#include "coordinator/server/backup/frame_file.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::backup {
namespace {

using ::testing::HasSubstr;

class BackupFormats : public ::testing::Test {
 protected:
  BackupFormats() { SYNOD_CHECK(mkdtemp(directory_.data()) != nullptr); }
  ~BackupFormats() override { std::filesystem::remove_all(directory_); }

  // Entry n creates a znode with zxid n at time 1000 n.
  consensus::Entry NextEntry() {
    const LogIndex index = machine_.applied_index() + 1;
    statemachine::Command command;
    command.operation = statemachine::CreateOp{"/n", "data", statemachine::CreateMode::kPersistentSequential};
    const SharedBytes payload = MakeSharedBytes(
        interfaces::EncodeBatch({.wall_ms = static_cast<int64_t>(index.value()) * 1000}, {EncodeCommand(command)}));
    SYNOD_CHECK(machine_.Apply(index, Term(1), *interfaces::DecodeBatch(*payload)).ok());
    return {Term(1), index, consensus::EntryType::kCommands, payload};
  }

  Header WriteBackup(const std::string& path, uint64_t digest_error = 0) {
    Header header;
    header.ensemble = header.lineage = ensemble_;
    header.zxid = machine_.last_zxid();
    header.time_ms = header.zxid.value() * 1000;
    header.meta = machine_.CloseSnapshot();
    header.meta.digest += digest_error;
    std::vector<interfaces::SnapshotRecord> changed;
    while (!machine_.WriteClosed(absl::Seconds(1), &changed)) continue;
    for (const auto& record : changed) {
      records_.erase(record.key);
      if (record.value) records_[record.key] = *record.value;
    }
    const auto file = *fs_.Open(path, storage::OpenMode::kCreate);
    BackupWriter writer(file.get());
    SYNOD_CHECK(writer.Begin(header).ok());
    for (const auto& [key, value] : records_) {
      ByteWriter chunk;
      chunk.Blob(key);
      chunk.Blob(value);
      SYNOD_CHECK(writer.Add(chunk.bytes()).ok());
    }
    SYNOD_CHECK(writer.Finish().ok());
    return header;
  }

  // 1: backup at 1. 2, 3: entries 2, 3. 4: backup at 4. 5, 6, 7: entries 4, 5, 6, and a time mark.
  void WriteArchive() {
    ArchiveWriter writer = *ArchiveWriter::Open(&fs_, directory_, /*segment_bytes=*/1);
    NextEntry();
    writer.OnBackup(WriteBackup(writer.NextBackupPath(true)), true);
    for (int index = 2; index <= 6; ++index) {
      const consensus::Entry entry = NextEntry();
      if (index == 4) writer.OnBackup(WriteBackup(writer.NextBackupPath(false)), false);
      SYNOD_CHECK(writer.Append({entry}, index == 6 ? 9000 : 0).ok());
    }
  }

  // The zxid of the chosen backup and the indexes after it, or the error.
  std::string Chosen(const Target& target) {
    absl::StatusOr<ArchiveReader> reader = ArchiveReader::Open(&fs_, directory_, target);
    if (!reader.ok()) return reader.status().ToString();
    std::string text = std::to_string(reader->header().zxid.value()) + ":";
    while (true) {
      const auto entry = reader->Next();
      if (!entry.ok()) return entry.status().ToString();
      if (!entry->has_value()) return text + " until " + std::to_string(reader->complete_until_ms());
      text += std::to_string((*entry)->index.value());
    }
  }

  std::string Log(uint64_t number) const { return ArchivePath(directory_, 1, number, false); }
  std::string Get(const std::string& path) {
    return *storage::ReadWhole(fs_.Open(path, storage::OpenMode::kRead)->get());
  }
  static void Put(const std::string& path, const std::string& bytes) {
    std::filesystem::remove(path);
    std::ofstream(path, std::ios::binary) << bytes;
  }
  static std::string Flipped(std::string bytes, size_t at) {
    bytes[at] ^= static_cast<char>(1 << at % 8);
    return bytes;
  }

  std::string directory_ = ::testing::TempDir() + "synod-backup-XXXXXX";
  storage::PosixFileSystem fs_;
  EnsembleId ensemble_{7};
  statemachine::StateMachine machine_;
  std::map<std::string, std::string> records_;
};

TEST_F(BackupFormats, RecordsThatArriveMustHaveTheDigestOfTheHeader) {
  NextEntry();
  Header header = WriteBackup(directory_ + "/b");
  ByteWriter chunk;
  for (const auto& [key, value] : records_) {
    chunk.Blob(key);
    chunk.Blob(value);
  }
  for (const bool sound : {true, false}) {
    DigestCheck check = *DigestCheck::Begin(header);
    ASSERT_TRUE(check.Add(chunk.bytes()).ok());
    EXPECT_EQ(check.Finish().ok(), sound);
    ++header.meta.digest;
  }
  EXPECT_TRUE(absl::IsDataLoss(DigestCheck::Begin(header)->Add("\x05x")));
}

TEST_F(BackupFormats, EveryCutAndEveryDamagedByteOfABackupIsRefusedByName) {
  const std::string path = directory_ + "/b";
  NextEntry();
  WriteBackup(path);
  statemachine::StateMachine loaded;
  ASSERT_EQ(LoadBackup(&fs_, path, &loaded).status(), absl::OkStatus());
  EXPECT_EQ(loaded.ComputeDigest(), machine_.digest());
  const std::string good = Get(path);
  for (size_t at = 0; at < good.size(); ++at) {
    Put(path, good.substr(0, at));
    ASSERT_THAT(ReadBackup(&fs_, path, nullptr).status().ToString(), HasSubstr(path + " is truncated")) << at;
    Put(path, Flipped(good, at));
    ASSERT_THAT(ReadBackup(&fs_, path, nullptr).status().ToString(), HasSubstr(path + " is damaged")) << at;
  }
}

TEST_F(BackupFormats, AWrongHashAndTrailingBytesAreRefusedThoughEveryChecksumIsRight) {
  const std::string path = directory_ + "/b";
  NextEntry();
  WriteBackup(path);
  const std::string good = Get(path);
  FrameReader reader = *FrameReader::Open(&fs_, path, "SYNODBAK", "a backup");
  std::string forged;
  while (!reader.at_end()) {
    uint32_t checksum = reader.checksum();
    forged = good.substr(0, reader.offset());
    const Frame frame = *reader.Next();
    AppendFrame(frame.kind, Flipped(std::string(frame.payload), 0), &checksum, &forged);
  }
  Put(path, forged);
  EXPECT_THAT(ReadBackup(&fs_, path, nullptr).status().ToString(), HasSubstr("SHA-256 does not match"));
  Put(path, good + "x");
  EXPECT_THAT(ReadBackup(&fs_, path, nullptr).status().ToString(), HasSubstr("bytes after its end"));
}

TEST_F(BackupFormats, AWrongDigestIsRefusedAndChangesNothing) {
  NextEntry();
  WriteBackup(directory_ + "/b", /*digest_error=*/1);
  statemachine::StateMachine loaded;
  EXPECT_THAT(LoadBackup(&fs_, directory_ + "/b", &loaded).status().ToString(), HasSubstr("digest"));
  EXPECT_EQ(loaded.last_zxid(), Zxid(0));
}

TEST_F(BackupFormats, TheNewestBackupThatIsNotAfterTheTargetIsChosen) {
  WriteArchive();
  EXPECT_EQ(Chosen({}), "4:56 until 9000");
  EXPECT_EQ(Chosen({Zxid(4), {}}), "4:56 until 9000");
  EXPECT_EQ(Chosen({Zxid(3), {}}), "1:23456 until 9000");
  EXPECT_EQ(Chosen({{}, 3999}), "1:23456 until 9000");
  EXPECT_THAT(Chosen({{}, 999}), HasSubstr("before the oldest backup"));
  EXPECT_EQ(VerifyArchive(&fs_, directory_)->at(0).last_zxid, Zxid(6));
  ensemble_ = EnsembleId(8);
  WriteBackup(ArchivePath(directory_, 2, 8, true));
  EXPECT_THAT(Chosen({}), HasSubstr("unrelated ensembles"));
}

TEST_F(BackupFormats, TheReplayOfTheLogCanBeInterrupted) {
  WriteArchive();
  const ReadProgress until_replay = [](uint64_t /*done*/, uint64_t total) { return total > 0; };
  EXPECT_TRUE(absl::IsCancelled(VerifyArchive(&fs_, directory_, until_replay).status()));
}

TEST_F(BackupFormats, NothingIsReplayedAcrossDamageOrAHole) {
  WriteArchive();
  const std::string good = Get(Log(6));
  for (size_t at = 0; at < good.size(); ++at) {
    for (const std::string& bytes : {good.substr(0, at), Flipped(good, at)}) {
      Put(Log(6), bytes);
      ASSERT_THAT(Chosen({}), HasSubstr(Log(6))) << at;
    }
  }
  // The archiver starts a new chain instead of appending behind the damage.
  EXPECT_FALSE(ArchiveWriter::Open(&fs_, directory_)->position());
  std::filesystem::remove(Log(6));
  EXPECT_THAT(Chosen({}), HasSubstr(Log(7) + " does not continue " + Log(5)));
  std::filesystem::remove(Log(5));
  EXPECT_THAT(Chosen({}), HasSubstr(Log(7) + " does not continue"));
}

TEST_F(BackupFormats, VerificationSaysHowFarADamagedLogCanBeRestored) {
  WriteArchive();
  Put(Log(6), Flipped(Get(Log(6)), Get(Log(6)).size() - 1));
  EXPECT_THAT(VerifyArchive(&fs_, directory_).status().ToString(), ::testing::EndsWith("--to-zxid 4"));
  Put(Log(3), Flipped(Get(Log(3)), Get(Log(3)).size() - 1));
  EXPECT_THAT(VerifyArchive(&fs_, directory_).status().ToString(), HasSubstr("--to-zxid 2. Later backups"));
}

TEST_F(BackupFormats, AnOldBackupUnderANewerNameIsRefused) {
  WriteArchive();
  const auto backup = [this](uint64_t number) { return ArchivePath(directory_, 1, number, true); };
  const std::string refusal = " is an older backup than its name says";
  Put(backup(8), Get(backup(4)));
  EXPECT_THAT(VerifyArchive(&fs_, directory_).status().ToString(), HasSubstr(backup(8) + refusal));
  EXPECT_THAT(Chosen({}), HasSubstr(backup(8) + refusal));
  EXPECT_FALSE(ArchiveWriter::Open(&fs_, directory_)->position());
  WriteBackup(backup(9));
  std::filesystem::rename(backup(9), backup(8));
  EXPECT_EQ(Chosen({}), "6: until 6000");
  Put(backup(9), Get(backup(4)));
  EXPECT_THAT(Chosen({}), HasSubstr(backup(9) + refusal));
  std::filesystem::remove(backup(9));
  Put(backup(4), Get(backup(1)));
  EXPECT_THAT(VerifyArchive(&fs_, directory_).status().ToString(), HasSubstr(backup(4) + refusal));
}

TEST_F(BackupFormats, ATornTailIsRemovedButDamageThereIsNot) {
  WriteArchive();
  const std::string good = Get(Log(7));
  for (const std::string& torn : {good.substr(0, good.size() - 1), good + "E", good + std::string(100, '\0')}) {
    Put(Log(7), torn);
    EXPECT_THAT(Chosen({}), HasSubstr("4:56 until"));
    ArchiveWriter writer = *ArchiveWriter::Open(&fs_, directory_);
    EXPECT_THAT(ArchiveWriter::Open(&fs_, directory_).status().ToString(), HasSubstr("another archiver"));
    ASSERT_EQ(writer.Append({}, 9500), absl::OkStatus());
    EXPECT_EQ(Chosen({}), "4:56 until 9500");
  }
  for (size_t at = 0; at < good.size(); ++at) {
    Put(Log(7), Flipped(good, at));
    ASSERT_THAT(Chosen({}), HasSubstr(Log(7) + " is damaged")) << at;
  }
}

}  // namespace
}  // namespace synod::backup
