// Every file of a data directory damaged in every way that a disk or a hand damages files, one at a time: a server that
// opens it has all it had, or says exactly what must be repaired, or refuses and names the file (D1, D5, D6, D10).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/raft/node/snapshotter.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/files/sync_pool.h"
#include "coordinator/server/disk.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "tests/support/test_executor.h"

namespace synod::server {
namespace {

namespace files = std::filesystem;

constexpr uint64_t kSegmentBytes = 16 << 10;
constexpr uint64_t kSmall = 1024;        // files up to this size are flipped at every offset
constexpr uint64_t kFlipsOfLarge = 200;  // spread over larger ones
constexpr uint64_t kFlipsUnderWay = 12;  // of each file of the store that a running server has open
constexpr LogIndex kFirstSnapshot(20), kOlderCopy(30), kSecondSnapshot(40), kLast(60);

// Of a file of this size. SYNOD_FLIPS: another number, for a machine on which each start of a server costs much, or for
// every byte of every file.
uint64_t FlipsOf(uint64_t size) {
  const char* const text = std::getenv("SYNOD_FLIPS");
  if (text != nullptr) return std::min<uint64_t>(size, std::strtoull(text, nullptr, 10));
  return size <= kSmall ? size : kFlipsOfLarge;
}

std::string ReadFile(const files::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream bytes;
  bytes << in.rdbuf();
  return std::move(bytes).str();
}

void WriteFile(const files::path& path, std::string_view bytes) {
  std::ofstream out(path, std::ios::binary | std::ios::trunc);
  out.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  SYNOD_CHECK(out.flush().good()) << path.string();
}

consensus::Configuration Members() {
  consensus::Configuration configuration;
  for (uint32_t id : {1u, 2u, 3u}) {
    configuration.members.push_back(
        {{ServerId(id), StorageId(id * 11)}, consensus::MemberRole::kVoter, absl::StrCat("127.0.0.1:", id)});
  }
  return configuration;
}

// What a server has open, with the threads it needs for that.
struct Opened {
  // `seed`: of the storage id of a server that starts over. `others`: what its configuration file calls its peers.
  explicit Opened(const std::string& directory, uint64_t seed = 1,
                  consensus::MemberRole others = consensus::MemberRole::kVoter)
      : random(seed) {
    ServerConfig config;
    config.id = ServerId(1);
    config.data_dir = config.data_log_dir = directory;
    for (const consensus::Member& member : Members().members) {
      const ServerId id = member.identity.server;
      config.seeds.push_back({id, id == config.id ? member.role : others, member.address});
    }
    config.log_segment_bytes = kSegmentBytes;
    config.log_retain_bytes = 0;
    config.disk_reserve_bytes = 4096;
    absl::StatusOr<Disk> opened = OpenDisk(config, {&fs, &loop, &syncs, &random, nullptr});
    status = opened.status();
    if (opened.ok()) disk = *std::move(opened);
  }

  void Sync() {
    absl::Status synced = absl::UnknownError("still running");
    disk.log->StartSync([&](absl::StatusOr<interfaces::SyncDone> done) { synced = done.status(); });
    SYNOD_CHECK(loop.RunUntil([&] { return !disk.log->SyncInFlight(); }));
    SYNOD_CHECK(synced.ok()) << synced.ToString();
  }

  // As a follower does it: to the log, synced, applied.
  void Write(LogIndex through) {
    while (disk.log->last_index() < through) {
      const LogIndex index = disk.log->last_index() + 1;
      statemachine::Command command;
      command.operation = statemachine::CreateOp{absl::StrCat("/n", index.value()), std::string(700, 'd')};
      const std::string payload = interfaces::EncodeBatch({index.value(), 1}, {statemachine::EncodeCommand(command)});
      const consensus::Entry entry{Term(3), index, consensus::EntryType::kCommands, MakeSharedBytes(payload)};
      SYNOD_CHECK(disk.log->Append(absl::MakeConstSpan(&entry, 1), index - 1).ok());
      Sync();
      SYNOD_CHECK(disk.state_machine->Apply(index, Term(3), *interfaces::DecodeBatch(payload)).ok());
    }
    SYNOD_CHECK(disk.log->WriteMark(through).ok());
    Sync();
  }

  absl::Status TakeSnapshot() {
    node::Snapshotter snapshotter(&loop, disk.state_machine.get(), disk.snapshots.get(), absl::Milliseconds(1));
    absl::Status taken = absl::UnknownError("still running");
    snapshotter.Start(Members(), [&](absl::StatusOr<node::Snapshotter::Done> done) { taken = done.status(); });
    SYNOD_CHECK(loop.RunUntil([&] { return !snapshotter.running(); }));
    return taken;
  }

  // What another server makes of the snapshot that this one sends it: its digest, or why it does not take it.
  absl::StatusOr<uint64_t> SendSnapshot() {
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<interfaces::SnapshotReader> reader, disk.snapshots->OpenReader());
    statemachine::StateMachine receiver((statemachine::StateMachineOptions()));
    std::unique_ptr<interfaces::StateLoader> loader = receiver.NewLoader();
    for (uint64_t number = 0;; ++number) {
      SYNOD_ASSIGN_OR_RETURN(const interfaces::SnapshotChunk chunk, reader->ReadChunk(number, 4096));
      ByteReader in(chunk.records);
      while (in.remaining() > 0) {
        const std::string_view key = in.Blob(), value = in.Blob();
        if (!in.ok()) return absl::DataLossError("a chunk that is no chunk");
        SYNOD_RETURN_IF_ERROR(loader->Add(key, value));
      }
      if (chunk.last) break;
    }
    SYNOD_RETURN_IF_ERROR(loader->Finish(reader->meta()));
    receiver.Install(std::move(loader), reader->meta());
    return receiver.ComputeDigest();
  }

  storage::PosixFileSystem fs;
  sim::TestExecutor loop;
  Random random;
  storage::SyncPool syncs{&loop};
  Disk disk;
  absl::Status status;
};

// What the directory had before the damage.
struct Had {
  storage::StoredState state;
  uint64_t digest = 0;
  std::map<LogIndex, std::string> entries;
};

Had Everything(const Opened& server) {
  Had had{server.disk.directory->hard_state()->state(), server.disk.state_machine->digest(), {}};
  const auto entries = server.disk.log->ReadEntries(server.disk.log->first_index(), kLast + 1, 1 << 30);
  SYNOD_CHECK(entries.ok()) << entries.status().ToString();
  SYNOD_CHECK_EQ(entries->back().index, kLast);
  for (const consensus::Entry& entry : *entries) had.entries[entry.index] = *entry.payload;
  return had;
}

class DamagedFiles : public testing::Test {
 protected:
  void SetUp() override {
    spdlog::set_level(spdlog::level::off);
    // Thousands of starts, each with a dozen syncs: what is looked at is the bytes, not the device.
    const files::path memory = "/dev/shm";
    std::string pattern = (files::is_directory(memory) ? memory : files::temp_directory_path()) / "synod-damage-XXXXXX";
    SYNOD_CHECK(mkdtemp(pattern.data()) != nullptr) << pattern;
    root_ = pattern;
    {
      Opened server(Whole());
      ASSERT_TRUE(server.status.ok()) << server.status;
      ASSERT_TRUE(server.disk.directory->SaveFounding(EnsembleId(5), Members()).ok());
      ASSERT_TRUE(server.disk.snapshots->SetEnsemble(EnsembleId(5)).ok());
      ASSERT_TRUE(server.disk.log->SaveHardState({Term(2), ServerId(3)}).ok());
      server.Write(kFirstSnapshot);
      ASSERT_TRUE(server.TakeSnapshot().ok());
      server.Write(kOlderCopy);
      files::copy(Whole(), root_ / "older", files::copy_options::recursive);
      ASSERT_TRUE(server.disk.log->SaveHardState({Term(3), ServerId(2)}).ok());
      server.Write(kSecondSnapshot);
      ASSERT_TRUE(server.TakeSnapshot().ok());
      ASSERT_TRUE(server.disk.log->CompactTo({Term(3), kFirstSnapshot}, kFirstSnapshot).ok());
      server.Write(kLast);
    }
    files::copy(Whole(), Damaged(), files::copy_options::recursive);
    Opened server(Damaged());
    ASSERT_TRUE(server.status.ok()) << server.status;
    had_ = Everything(server);
    ASSERT_EQ(had_.entries.rbegin()->first, kLast);
    ASSERT_EQ(server.disk.state_machine->applied_index(), kSecondSnapshot);
  }
  void TearDown() override {
    std::error_code ignored;
    files::remove_all(root_, ignored);
  }

  std::string Whole() const { return root_ / "whole"; }
  std::string Damaged() const { return root_ / "damaged"; }

  // Empty, or what is wrong with the server that opened.
  std::string Judge(const std::string& file) {
    Opened server(Damaged(), 2);
    if (!server.status.ok()) {
      const std::string message(server.status.message());
      return message.find(files::path(file).filename()) != std::string::npos ? ""
                                                                             : "refused without the name: " + message;
    }
    const storage::DataDirectory& directory = *server.disk.directory;
    const consensus::RecoveredLog& log = server.disk.log->recovered();
    if (directory.was_wiped()) {
      // It starts over as nobody: what it had may not count any more (D10).
      const bool nobody = directory.identity().storage != had_.state.identity.storage &&
                          directory.ensemble() == EnsembleId(0) && log.last == LogIndex(0) &&
                          server.disk.state_machine->applied_index() == LogIndex(0);
      if (!nobody) return "started over with something left";
      const bool may = file.find("/snapshot/") != std::string::npos || file.ends_with("/FORMAT");
      return may ? "" : "gave everything up for a file that can be mended";
    }
    const storage::StoredState& state = server.disk.directory->hard_state()->state();
    if (state.identity != had_.state.identity || state.vote != had_.state.vote || state.ensemble != had_.state.ensemble)
      return "another identity, term or vote";
    if (server.disk.state_machine->applied_index() != kSecondSnapshot ||
        server.disk.state_machine->ComputeDigest() != had_.digest)
      return "another state";
    if (log.vote_end != consensus::LogEnd{Term(3), kLast})
      return absl::StrCat("votes by a log that ends at ", log.vote_end.index.value());
    for (LogIndex index = std::min(log.first, kSecondSnapshot + 1); index <= kLast; ++index) {
      const auto entry = server.disk.log->ReadRecord(index, Term(3));
      const bool good = entry.ok() && *entry->payload == had_.entries[index];
      const bool damaged = std::count(log.damaged.begin(), log.damaged.end(), index) != 0;
      if (entry.ok() && !good) return absl::StrCat("another entry ", index.value());
      if (good == damaged) return absl::StrCat("entry ", index.value(), good ? " is called damaged" : " is not missed");
    }
    return "";
  }

  void Restore() {
    files::remove_all(Damaged());
    files::copy(Whole(), Damaged(), files::copy_options::recursive);
  }

  // Restores the directory, does `damage` to the file's bytes, and judges. `damage` returns nothing for a file removed.
  void Try(const std::string& file, const std::string& what,
           const std::function<std::optional<std::string>(std::string)>& damage) {
    Restore();
    const files::path path = Damaged() + file;
    const std::optional<std::string> bytes = damage(ReadFile(path));
    files::remove(path);
    if (bytes) WriteFile(path, *bytes);
    const std::string problem = Judge(file);
    EXPECT_EQ(problem, "") << file << " " << what;
    ++tried_;
  }

  void TryAll(const std::string& file) {
    const std::string whole = ReadFile(Whole() + file);
    const uint64_t size = whole.size();
    Try(file, "removed", [](std::string) { return std::nullopt; });
    if (size == 0) return;
    // Logs and slots are larger than what is in them.
    const uint64_t used = whole.find_last_not_of('\0') + 1;
    for (uint64_t left :
         {uint64_t{0}, uint64_t{1}, used / 4, used / 2, used * 3 / 4, used - std::min(used, uint64_t{1}), size - 1}) {
      Try(file, absl::StrCat("cut to ", left, " of ", size),
          [left](std::string bytes) { return bytes.substr(0, left); });
    }
    const uint64_t flips = FlipsOf(size);
    const uint64_t step = (size + flips - 1) / flips;
    for (uint64_t begin = 0; begin < size; begin += step) {
      const uint64_t at = std::min(begin + random_.Below(step), size - 1);
      const uint64_t bit = random_.Below(8);
      Try(file, absl::StrCat("bit ", bit, " flipped at ", at, " of ", size), [&](std::string bytes) {
        bytes[at] = static_cast<char>(bytes[at] ^ (1 << bit));
        return bytes;
      });
    }
    // The segment that is written now is made after the older copy: of one that a disk gives back as it was days ago,
    // nothing on this server can tell that it went on.
    if (files::exists((root_ / "older").string() + file))
      Try(file, "older", [&](std::string) { return ReadFile((root_ / "older").string() + file); });
  }

  std::vector<std::string> FilesBelow(const std::string& directory) {
    std::vector<std::string> names;
    for (const auto& entry : files::recursive_directory_iterator(Whole() + directory)) {
      if (entry.is_regular_file()) names.push_back(entry.path().string().substr(Whole().size()));
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  // `damage` is done to a file that the running server has open. It sends its snapshot, takes another one, and starts
  // again: nowhere comes out what it was not.
  void TryUnderWay(const std::string& file, const std::string& what,
                   const std::function<void(const files::path&)>& damage) {
    SCOPED_TRACE(absl::StrCat(file, " ", what));
    Restore();
    std::map<LogIndex, uint64_t> digests = {{kSecondSnapshot, had_.digest}};
    {
      Opened server(Damaged());
      ASSERT_TRUE(server.status.ok()) << server.status;
      if (!files::exists(Damaged() + file)) return;  // replaced when the database was opened
      damage(Damaged() + file);
      const absl::StatusOr<uint64_t> sent = server.SendSnapshot();
      EXPECT_EQ(sent.value_or(had_.digest), had_.digest);
      (sent.ok() ? good_ : refused_) += 1;
      for (LogIndex index = kSecondSnapshot + 1; index <= kLast; ++index) {
        const auto entry = server.disk.log->ReadRecord(index, Term(3));
        ASSERT_TRUE(entry.ok()) << entry.status();
        ASSERT_TRUE(server.disk.state_machine->Apply(index, Term(3), *interfaces::DecodeBatch(*entry->payload)).ok());
      }
      digests[kLast] = server.disk.state_machine->digest();
      (void)server.TakeSnapshot();  // may fail, which ends a server
    }
    Opened again(Damaged(), 2);
    if (!again.status.ok() || again.disk.directory->was_wiped()) return;
    ++restarted_;
    const statemachine::StateMachine& state = *again.disk.state_machine;
    EXPECT_EQ(state.ComputeDigest(), digests[state.applied_index()]) << "at " << state.applied_index().value();
  }

  size_t good_ = 0, refused_ = 0;  // snapshots that were sent from damaged files
  size_t restarted_ = 0;           // on them, with a state

  files::path root_;
  Had had_;
  Random random_{4711};
  size_t tried_ = 0;
};

TEST_F(DamagedFiles, OneDamagedFileIsMendedOrNamedAndNeverBelieved) {
  const std::vector<std::string> names = FilesBelow("");
  for (const std::string& name : names) TryAll(name);
  EXPECT_GT(tried_, names.size() * std::min(FlipsOf(kSmall), kFlipsOfLarge) / 2);  // some files are empty or tiny
}

TEST_F(DamagedFiles, TheOnlyVoterIsNotAdvisedToGiveItsLogUp) {
  const auto advice = [&](consensus::MemberRole others) {
    files::remove_all(Damaged());
    std::set<files::path> segments;
    {
      Opened server(Damaged(), 1, others);
      SYNOD_CHECK(server.status.ok()) << server.status.ToString();
      server.Write(kLast);
      for (const auto& file : files::directory_iterator(server.disk.directory->log_directory())) {
        if (file.path().extension() == ".log") segments.insert(file.path());
      }
    }
    files::remove(*segments.rbegin());
    return Opened(Damaged(), 2, others).status.ToString();
  };
  EXPECT_THAT(advice(consensus::MemberRole::kVoter), testing::HasSubstr("copies all data from the leader"));
  EXPECT_THAT(advice(consensus::MemberRole::kLearner), testing::HasSubstr("there is no other voter"));
}

TEST_F(DamagedFiles, WhatRotsUnderARunningServerIsNeitherSentNorBuiltUpon) {
  for (const std::string& name : FilesBelow("/synod/snapshot")) {
    const uint64_t size = files::file_size(Whole() + name);
    TryUnderWay(name, "removed", [](const files::path& path) { files::remove(path); });
    if (size == 0) continue;
    TryUnderWay(name, "cut", [size](const files::path& path) { files::resize_file(path, size / 2); });
    for (uint64_t i = 0; i < std::min(FlipsOf(size), kFlipsUnderWay); ++i) {
      const uint64_t at = random_.Below(size);
      TryUnderWay(name, absl::StrCat("flipped at ", at, " of ", size), [&](const files::path& path) {
        std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
        const int byte = file.seekg(static_cast<std::streamoff>(at)).get();
        file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(byte ^ (1 << random_.Below(8))));
        SYNOD_CHECK(file.flush().good());
      });
    }
  }
  EXPECT_GT(refused_, 0u) << "no damage was ever met";
  EXPECT_GT(good_, 0u);
  EXPECT_GT(restarted_, 0u);
}

}  // namespace
}  // namespace synod::server
