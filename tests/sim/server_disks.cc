#include "tests/sim/server_disks.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/raft/storage/log_files.h"

namespace synod::sim {
namespace {

std::string Under(const char* path) { return std::string(ServerDisks::kDirectory) + "/synod/" + path; }

// The records and the file each is in.
auto NotedRecords(SimDisk* files, const ServerDisks::Log& log) {
  std::vector<std::pair<std::string, storage::ScannedRecord>> records;
  for (const std::string& path : files->Files(Under("log/"))) {
    const std::optional<uint64_t> number = storage::ParseSegmentName(path.substr(path.rfind('/') + 1));
    if (!number) continue;
    std::vector<storage::ScannedRecord> found;
    storage::ScanRecords(files->Contents(path), storage::kSegmentHeaderBytes, *number, log.storage, &found);
    for (storage::ScannedRecord& record : found) records.emplace_back(path, std::move(record));
  }
  std::erase_if(records, [&](const auto& item) {
    return item.second.header.kind != storage::RecordKind::kEntry || item.second.header.index > log.noted;
  });
  return records;
}

}  // namespace

std::string DamageName(Damage damage) {
  switch (damage) {
    case Damage::kLogRecord:
      return "a log record";
    case Damage::kHardStateCopy:
      return "one copy of the hard state";
    case Damage::kHardState:
      return "the hard state";
    case Damage::kIdentityCopy:
      return "one copy of the log's identity";
    case Damage::kIdentity:
      return "the log's identity";
    case Damage::kSnapshot:
      return "the snapshot";
    case Damage::kLogSegment:
      return "a segment of the log";
  }
  return "something";
}

void ServerDisks::Replace() {
  files_ = std::make_unique<SimDisk>();
  snapshots_ = std::make_unique<MemorySnapshotDisk>();
  spoiled_ = false;
}

ServerDisks::Image ServerDisks::TakeImage() const {
  Image image{{}, *snapshots_};
  for (const std::string& path : files_->Files()) image.files[path] = files_->Contents(path);
  return image;
}

void ServerDisks::PutBack(const Image& image) {
  Replace();
  for (const auto& [path, bytes] : image.files) {
    SYNOD_CHECK(files_->CreateDirectories(path.substr(0, path.rfind('/'))).ok());
    files_->Put(path, bytes);
  }
  *snapshots_ = image.snapshots;
  spoiled_ = true;
}

void ServerDisks::SetFull(bool full) {
  files_->SetCapacity(full ? files_->used_bytes() : SimDisk::kUnlimited);
  snapshots_->full = full;
}

bool ServerDisks::Spoil(Damage damage, const Log& log, Random* random) {
  const bool done = SpoilOne(damage, log, random);
  spoiled_ |= done;
  return done;
}

bool ServerDisks::SpoilRecords(LogIndex first, LogIndex last, const Log& log, Random* random) {
  const bool anywhere = random->OneIn(3);
  bool done = false;
  for (const auto& [path, record] : NotedRecords(files_.get(), log)) {
    if (record.header.index < first || record.header.index > last) continue;
    const uint64_t bytes = anywhere ? record.end() - record.offset : storage::kRecordHeaderBytes;
    files_->FlipBit(path, record.offset + random->Below(bytes), static_cast<int>(random->Below(8)));
    spoiled_ = done = true;
  }
  return done;
}

bool ServerDisks::SpoilOne(Damage damage, const Log& log, Random* random) {
  const std::vector<std::string> segments = files_->Files(Under("log/"));
  switch (damage) {
    case Damage::kLogRecord: {
      if (random->OneIn(2)) return FlipLogBit(log, random);
      const LogIndex last = log.noted - std::min(log.noted.value(), random->Below(10));
      return SpoilRecords(last - std::min(last.value(), random->Below(200)), last, log, random);
    }
    case Damage::kHardStateCopy:
    case Damage::kHardState:
      return SpoilCopies(Under("hard_state."), damage == Damage::kHardState, random);
    case Damage::kIdentityCopy:
    case Damage::kIdentity:
      return SpoilCopies(Under("log/identity."), damage == Damage::kIdentity, random);
    case Damage::kSnapshot:
      return SpoilSnapshot(random);
    case Damage::kLogSegment: {
      std::vector<std::string> numbered;
      for (const std::string& path : segments) {
        if (storage::ParseSegmentName(path.substr(path.rfind('/') + 1)).has_value()) numbered.push_back(path);
      }
      if (numbered.empty()) return false;
      return files_->Remove(numbered[random->Below(numbered.size())]).ok() && files_->SyncDirectory(Under("log")).ok();
    }
  }
  return false;
}

bool ServerDisks::SpoilCopies(const std::string& prefix, bool both, Random* random) {
  const std::vector<std::string> copies = files_->Files(prefix);
  if (copies.size() < 2) return false;
  const uint64_t drawn = random->Below(copies.size());
  for (uint64_t i = 0; i < copies.size(); ++i) {
    if (both || i == drawn) FlipBitOf(copies[i], random);
  }
  return true;
}

// What the store itself notices; or what only the state's digest tells (D13).
bool ServerDisks::SpoilSnapshot(Random* random) {
  if (!snapshots_->meta) return false;
  MemorySnapshotDisk::Records records = *snapshots_->records;
  const uint64_t how = records.empty() ? 0 : random->Below(3);
  if (how == 0) return snapshots_->damaged = true;
  // Past events are few records, the last ones, and outside the digest.
  const size_t last = random->OneIn(2) ? records.size() : std::min<size_t>(records.size(), 4);
  const auto record = std::prev(records.end(), static_cast<ptrdiff_t>(1 + random->Below(last)));
  if (how == 1 || record->second.empty()) {
    records.erase(record);
  } else {
    record->second[random->Below(record->second.size())] ^= static_cast<char>(1 << random->Below(8));
  }
  snapshots_->records = std::make_shared<const MemorySnapshotDisk::Records>(std::move(records));
  return true;
}

// In what the checksum covers.
void ServerDisks::FlipBitOf(const std::string& path, Random* random) {
  files_->FlipBit(path, random->Below(std::min<size_t>(files_->Contents(path).size(), 24)),
                  static_cast<int>(random->Below(8)));
}

bool ServerDisks::FlipLogBit(const Log& log, Random* random) {
  const auto records = NotedRecords(files_.get(), log);
  if (records.empty()) return false;
  // Mostly near the end, where few hold the entry.
  const size_t last = random->OneIn(3) ? records.size() : std::min<size_t>(records.size(), 8);
  const auto& [path, record] = records[records.size() - 1 - random->Below(last)];
  files_->FlipBit(path, record.offset + random->Below(record.end() - record.offset),
                  static_cast<int>(random->Below(8)));
  return true;
}

}  // namespace synod::sim
