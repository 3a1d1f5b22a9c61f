#include "tests/fuzz/write_ahead_log.h"

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/partition_log.h"
#include "broker/log/wal/wal_format.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "tests/fuzz/batches.h"
#include "tests/support/sim_file.h"

namespace synod::fuzz {
namespace {

// A log directory with one replica, which has synced one batch.
class ReplayedDirectory {
 public:
  enum Flag : uint8_t { kNextFile = 1, kSkipNumber = 2, kUnframed = 4 };
  static constexpr broker::TopicId kTopic{{1}};

  static std::string BatchAt(int64_t offset) {
    const broker::BatchHeader fields{.base_offset = offset, .leader_epoch = 1};
    return broker::BatchBuilder(fields).Add("key", "value", kBatchTime).Build();
  }

  ReplayedDirectory() {
    SYNOD_CHECK(disk_.CreateDirectories("/logs/wal").ok());
    const auto log = OpenLog();
    SYNOD_CHECK(log->AppendAsFollower(BatchAt(0), kBatchTime).ok() && log->CloseCleanly().ok());
  }

  // Returns the number of records that the replica serves afterwards.
  int64_t Replay(std::string_view input) {
    const auto replica_before = FilesBelow("/logs/t-0/");
    WriteFrames(input);
    const auto all_before = FilesBelow("");
    const absl::Status status = broker::log::ReplayWriteAheadLog(&disk_, "/logs");
    if (!status.ok()) {
      SYNOD_CHECK(absl::IsFailedPrecondition(status)) << status.ToString();
      SYNOD_CHECK(FilesBelow("") == all_before) << "a refused replay must leave everything to another release";
      return 0;
    }
    SYNOD_CHECK(disk_.Files("/logs/wal/").empty());
    for (const auto& [path, bytes] : FilesBelow("")) {
      if (path.starts_with("/logs/wal.corrupt.")) continue;
      SYNOD_CHECK(replica_before.contains(path)) << "the replay has created " << path;
      const std::string& before = replica_before.at(path);
      SYNOD_CHECK(path.ends_with(".log") ? bytes.size() >= before.size() : bytes == before) << path;
    }
    return ReadRecords();
  }

 private:
  std::unique_ptr<broker::log::PartitionLog> OpenLog() {
    auto log = broker::log::PartitionLog::Open(&disk_, "/logs/t-0", kTopic, {}, /*clean=*/false, kBatchTime);
    SYNOD_CHECK(log.ok()) << log.status().ToString();
    return *std::move(log);
  }

  std::map<std::string, std::string> FilesBelow(const std::string& prefix) const {
    std::map<std::string, std::string> files;
    for (const std::string& path : disk_.Files(prefix)) files[path] = disk_.Contents(path);
    return files;
  }

  void WriteFrames(std::string_view input) {
    std::map<uint64_t, std::string> files;
    uint64_t file_id = 7, number = 0;
    for (ByteReader in(input); in.remaining() > 0;) {
      const uint8_t flags = in.U8();
      const std::string_view entries = in.Blob();
      if (!in.ok()) break;
      if (flags & kNextFile) ++file_id;
      if (flags & kSkipNumber) ++number;
      if (!(flags & kUnframed)) files[file_id] += broker::log::EncodeWalHeader(file_id, number++, entries);
      files[file_id] += entries;
    }
    for (const auto& [id, bytes] : files) disk_.Put(absl::StrCat("/logs/wal/", broker::log::WalFileName(id)), bytes);
  }

  // Whatever the entries held, the log serves only intact batches.
  int64_t ReadRecords() {
    const auto log = OpenLog();
    log->CheckInvariants();
    std::string bytes;
    const auto read = log->Read(log->start_offset(), INT64_MAX, 1 << 20, /*at_least_one=*/true, &bytes);
    SYNOD_CHECK(read.ok() || absl::IsDataLoss(read.status())) << read.status().ToString();
    int64_t records = 0;
    for (std::string_view rest = bytes; !rest.empty();) {
      const broker::BatchHeader batch = broker::BatchHeader::Decode(rest);
      SYNOD_CHECK(batch.Fault().empty() && broker::ChecksumMatches(rest.substr(0, batch.size_bytes())));
      records += batch.record_count;
      rest.remove_prefix(batch.size_bytes());
    }
    return records;
  }

  sim::SimDisk disk_;
};

}  // namespace

void CheckWriteAheadLog(std::string_view input) { ReplayedDirectory().Replay(input); }

std::string ExampleWriteAheadLog() {
  ByteWriter input;
  const auto add_frame = [&input](uint8_t flags, std::string_view replica, uint64_t position, std::string_view batch) {
    ByteWriter entry;
    broker::log::WalEntry{replica, ReplayedDirectory::kTopic, 0, position}.EncodeHead(batch.size(), &entry);
    entry.Append(batch);
    input.U8(flags);
    input.Blob(entry.bytes());
  };
  for (int64_t offset = 0; offset < 3; ++offset) {
    const std::string batch = ReplayedDirectory::BatchAt(offset);
    add_frame(offset == 2 ? ReplayedDirectory::kNextFile : 0, "t-0", offset * batch.size(), batch);
  }
  add_frame(0, "t-1", 0, "");  // a release
  SYNOD_CHECK_EQ(ReplayedDirectory().Replay(input.bytes()), 3);
  return input.Take();
}

}  // namespace synod::fuzz
