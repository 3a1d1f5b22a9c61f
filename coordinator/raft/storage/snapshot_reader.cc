#include "coordinator/raft/storage/snapshot_reader.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/key_format.h"
#include "coordinator/raft/storage/rocksdb_database.h"
#include "coordinator/raft/storage/rocksdb_records.h"

namespace synod::storage {
absl::StatusOr<std::unique_ptr<RocksDbSnapshotReader>> RocksDbSnapshotReader::Open(std::shared_ptr<Database> database,
                                                                                   StorageId storage) {
  rocksdb::DB* db = database->db();
  const rocksdb::Snapshot* snapshot = db->GetSnapshot();
  std::unique_ptr<RocksDbSnapshotReader> reader(new RocksDbSnapshotReader(std::move(database), snapshot));
  // Through the pinned view: meta and records are of one step.
  rocksdb::ReadOptions options;
  options.verify_checksums = true;
  options.snapshot = snapshot;
  std::string record;
  rocksdb::Status status = db->Get(options, ToSlice(kMetaKey), &record);
  if (!status.ok()) return FromRocksRead(status, "snapshot meta");
  SYNOD_ASSIGN_OR_RETURN(reader->meta_, DecodeMetaRecord(storage, record));
  reader->starts_.push_back(std::string(kRecordsBegin));
  return reader;
}

RocksDbSnapshotReader::RocksDbSnapshotReader(std::shared_ptr<Database> database, const rocksdb::Snapshot* snapshot)
    : database_(std::move(database)), snapshot_(snapshot) {}

RocksDbSnapshotReader::~RocksDbSnapshotReader() {
  scanner_.reset();
  database_->db()->ReleaseSnapshot(snapshot_);
}

absl::StatusOr<interfaces::SnapshotChunk> RocksDbSnapshotReader::ReadChunk(uint64_t number, size_t bytes) {
  while (number >= starts_.size()) {
    if (complete_) return absl::InvalidArgumentError("the requested chunk is beyond the end of the snapshot");
    SYNOD_RETURN_IF_ERROR(ReadKnown(starts_.size() - 1, bytes).status());
  }
  return ReadKnown(number, bytes);
}

absl::StatusOr<interfaces::SnapshotChunk> RocksDbSnapshotReader::ReadKnown(uint64_t number, size_t bytes) {
  SYNOD_CHECK_LT(number, starts_.size());
  const bool end_known = number + 1 < starts_.size();
  const bool is_new = !end_known && !complete_;
  std::unique_ptr<RecordScanner> scanner = std::move(scanner_);
  if (scanner == nullptr || scanner->next_key() != starts_[number]) {
    scanner = std::make_unique<RecordScanner>(database_->db(), snapshot_, starts_[number]);
  }
  interfaces::SnapshotChunk chunk;
  constexpr size_t kReserveMax = 4 << 20, kLastRecordBytes = 8 << 10;
  chunk.records.reserve(std::min(bytes, kReserveMax) + kLastRecordBytes);
  // At least one record, so that a walk with `bytes` 0 ends too.
  SYNOD_RETURN_IF_ERROR(scanner->Read(is_new ? std::max<size_t>(bytes, 1) : SIZE_MAX,
                                      end_known ? starts_[number + 1] : std::string_view(), &chunk.records));
  const std::string_view next = scanner->next_key();
  if (is_new) {
    complete_ = next.empty();
    if (!complete_) starts_.emplace_back(next);
  }
  if (!next.empty()) scanner_ = std::move(scanner);
  chunk.number = number;
  chunk.last = complete_ && number + 1 == starts_.size();
  chunk.checksum = Crc32c(chunk.records);
  return chunk;
}

}  // namespace synod::storage
