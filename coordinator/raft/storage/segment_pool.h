// Creates and deletes the segment files of the log. It keeps a few preallocated spare files, so that the loop rarely
// waits for an allocation.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/raft/storage/log_segment.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Loop thread only. Nothing is synced here: the caller syncs the directory after Create and Release. Invariants: every
// spare has the standard segment size and a name of its own; there are at most `spares_max`, and one more if a
// SpareJob finishes after the pool has filled. Errors are those of the file system.
class SegmentPool {
 public:
  struct Options {
    std::string directory;
    uint64_t segment_bytes = 0;
    size_t spares_max = 0;
    std::function<bool()> on_disk_full;  // see LogOptions
  };

  // Prepares one spare. May run on any thread.
  class SpareJob {
   public:
    SpareJob(FileSystem* fs, std::string path, uint64_t bytes) : fs_(fs), path_(std::move(path)), bytes_(bytes) {}
    // A failure does no harm: Create then allocates a file itself, and reports why it cannot.
    void Run();
    bool succeeded() const { return succeeded_; }
    const std::string& path() const { return path_; }

   private:
    FileSystem* fs_;
    std::string path_;
    uint64_t bytes_;
    bool succeeded_ = false;
  };

  SegmentPool(FileSystem* fs, Options options) : fs_(fs), options_(std::move(options)) {}

  // At startup: keeps the spares with these names that fit, and deletes the others.
  absl::Status Adopt(const std::vector<std::string>& names);
  // An empty segment with its header and its final name.
  absl::StatusOr<LogSegment> Create(StorageId storage, uint64_t number, uint64_t size);
  // Turns the segment's file into a spare, or deletes it.
  absl::Status Release(const LogSegment& segment);

  // A job if the pool is empty. One at a time: each must be passed to Finish, whether it ran or not.
  std::optional<SpareJob> PlanSpare();
  void Finish(const SpareJob& job);

  uint64_t bytes() const { return spares_.size() * options_.segment_bytes; }

 private:
  std::string PathOf(const std::string& name) const { return options_.directory + "/" + name; }
  std::string NewSparePath() { return PathOf(SpareName(next_spare_++)); }
  bool Wants(uint64_t size) const { return size == options_.segment_bytes && spares_.size() < options_.spares_max; }

  FileSystem* const fs_;
  const Options options_;
  std::vector<std::string> spares_;  // paths
  uint64_t next_spare_ = 1;
};

}  // namespace synod::storage
