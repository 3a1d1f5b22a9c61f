// Writes all records of a received snapshot into sorted files, and checks that they read back (D9, R20). Internal to
// storage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/raft/storage/rocksdb_database.h"
#include "coordinator/raft/storage/rocksdb_feed.h"

namespace synod::storage {

// Any thread, one at a time. From the first full batch on, a thread of its own builds and syncs the files, so that the
// caller can load the same records meanwhile. Nothing may be called after an error.
class RecordWriter {
 public:
  // `files` outlives it, and is not used by anybody else between the first Add and Finish.
  explicit RecordWriter(SortedFiles* files);
  // Waits for the batch that is being written.
  ~RecordWriter();
  RecordWriter(const RecordWriter&) = delete;

  // REQUIRES ascending keys. An error of the file system may be that of an earlier record.
  absl::Status Add(std::string_view key, std::string_view value);
  // Completes and syncs the files.
  absl::Status Finish();
  // DataLoss unless `db` has exactly the records that were added. REQUIRES Finish.
  absl::Status Verify(rocksdb::DB* db) const;

 private:
  // Consecutive records, up to the next range's. Ranges are verified independently of each other.
  struct Range {
    std::string start;  // a database key
    uint64_t bytes = 0;
    uint32_t checksum = 0;  // CRC-32C of the encoded records
  };

  // Counts batch_ into the last range, and returns it.
  std::string CloseBatch();
  absl::Status WriteBatch(std::string_view batch);
  void Run();  // the thread
  absl::Status Join();
  absl::Status VerifyRange(rocksdb::DB* db, size_t index) const;

  SortedFiles* const files_;
  std::string batch_;
  std::vector<Range> ranges_;
  RecordFeed feed_;
  absl::Status written_;  // the thread's, until it is joined
  std::thread thread_;
};

}  // namespace synod::storage
