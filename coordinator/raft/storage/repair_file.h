// The file `repair` beside the segments. It holds the entries that were fetched from peers in place of damaged ones
// (D6), because their old place may be a bad sector or a missing segment.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/raft/storage/log_segment.h"
#include "coordinator/raft/storage/record_io.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Loop thread only. Invariants: the file exists while it holds an entry; records are only appended; Write leaves one
// copy of an entry. Errors are those of the file system, and the object must not be written to after one.
class RepairFile {
 public:
  // `on_disk_full`: see LogOptions.
  RepairFile(FileSystem* fs, std::string directory, std::function<bool()> on_disk_full)
      : fs_(fs), directory_(std::move(directory)), on_disk_full_(std::move(on_disk_full)) {}

  // At startup: the file that the scan found, or null. Then Retain for each of its records that must not be
  // overwritten, and Index for each that is the intact copy of its entry.
  void Adopt(std::unique_ptr<File> file) { file_ = std::move(file); }
  void Retain(const ScannedRecord& record);
  void Index(const ScannedRecord& record);

  File* file() const { return file_.get(); }
  uint64_t bytes() const { return end_; }
  std::optional<RecordPlace> Find(LogIndex index) const;

  // Durable on return.
  absl::Status Write(const RecordHeader& header, std::string_view payload);
  // Erases the entries from `from` on. Durable on return.
  absl::Status EraseFrom(LogIndex from);
  // Forgets the entries before `first` and deletes the file if none is left. Returns whether it did; the caller syncs
  // the directory.
  absl::StatusOr<bool> DropBefore(LogIndex first);
  absl::StatusOr<bool> DropAll();

 private:
  struct Extent {
    uint64_t begin = 0;
    uint64_t end = 0;
  };

  std::string path() const { return directory_ + "/" + kRepairName; }

  FileSystem* const fs_;
  const std::string directory_;
  const std::function<bool()> on_disk_full_;
  std::unique_ptr<File> file_;
  uint64_t end_ = 0;
  std::map<LogIndex, Extent> entries_;
};

}  // namespace synod::storage
