// The directory of one partition: opens and deletes its files, and tracks the names that still need a sync.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/log_files.h"
#include "broker/log/log_state.h"
#include "broker/log/partition_log.h"
#include "broker/log/recovery.h"

namespace synod::broker::log {

// Loop thread only. Invariant: whoever creates, renames or deletes a file that recovery depends on marks the names as
// unsynced, so the next sync covers the directory.
class PartitionDirectory {
 public:
  PartitionDirectory(LogFiles* files, std::string path, const Recovered& recovered);
  PartitionDirectory(const PartitionDirectory&) = delete;
  ~PartitionDirectory() { files_->Drop(index_file_id_); }

  LogFiles* files() const { return files_; }
  storage::FileSystem* file_system() const { return files_->loop_file_system(); }
  const std::string& path() const { return path_; }
  std::string PathOf(std::string_view name) const;

  absl::StatusOr<std::shared_ptr<storage::File>> Open(const Segment& segment) const;
  // Keeps one index file open, so that another thread can load it into the page cache.
  void KeepIndexOpen(std::shared_ptr<storage::File> file) { files_->Put(index_file_id_, std::move(file)); }
  // Frees the names of the segment's log and index at once; the data is deleted in the background.
  void DeleteSegment(const Segment& segment);
  // Call before a change that cannot stop halfway: fails if the file descriptors that it needs are not free.
  absl::Status CheckDescriptors() const;

  // ---- what the next sync must cover, besides appended batches ----
  void MarkNamesUnsynced() { names_unsynced_ = true; }
  // Also the directory's own name in its parent, and partition.metadata.
  void MarkDirectoryUnsynced() { directory_unsynced_ = names_unsynced_ = true; }
  void AddUnsyncedFile(std::string path) { unsynced_files_.push_back(std::move(path)); }
  void ForgetUnsyncedFiles() { unsynced_files_.clear(); }
  const std::vector<std::string>& unsynced_files() const { return unsynced_files_; }
  // Adds partition.metadata and the directories to `work` if they are unsynced.
  absl::Status CollectNames(const TopicId& topic_id, bool has_checkpoint, PartitionLog::SyncWork* work) const;
  // A sync has taken over the files and names.
  void MarkCollected();

 private:
  LogFiles* const files_;
  const std::string path_;
  const uint64_t index_file_id_;
  std::vector<std::string> unsynced_files_;  // paths
  bool names_unsynced_;
  bool directory_unsynced_;
};

}  // namespace synod::broker::log
