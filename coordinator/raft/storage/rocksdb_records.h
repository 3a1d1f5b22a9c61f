// All records of a snapshot database, in key order.
#pragma once

#include <rocksdb/db.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "coordinator/raft/interfaces/snapshot_store.h"

namespace synod::storage {

// How records are read once, from the first to the last.
rocksdb::ReadOptions ScanOptions();

// Appends {blob key, blob value}, the encoding of a chunk's records.
void AppendRecord(std::string_view key, std::string_view value, std::string* out);

// Reads consecutive records. Any thread, one at a time. It keeps the table files that it may still need from being
// deleted, and must not outlive the database.
class RecordScanner {
 public:
  // Starts at the database key `from`. `snapshot` may be null: the newest state.
  RecordScanner(rocksdb::DB* db, const rocksdb::Snapshot* snapshot, std::string_view from);

  // Appends records until `out` has `bytes`, or the next one's database key is not below `end` (empty: no such limit).
  // DataLoss if a block fails its checksum or cannot be read (D6).
  absl::Status Read(size_t bytes, std::string_view end, std::string* out);
  // The database key of the next record, valid until Read. Empty after the last record or an error.
  std::string_view next_key() const;

 private:
  std::unique_ptr<rocksdb::Iterator> it_;
};

// All records in key order. A thread of its own reads and checks them while the caller's takes them. DataLoss if a
// block fails its checksum or can't be read; else the sink's error.
absl::Status DeliverRecords(rocksdb::DB* db, interfaces::RecordSink* sink);

}  // namespace synod::storage
