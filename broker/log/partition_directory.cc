#include "broker/log/partition_directory.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

PartitionDirectory::PartitionDirectory(LogFiles* files, std::string path, const Recovered& recovered)
    : files_(files),
      path_(std::move(path)),
      index_file_id_(files->NewId()),
      names_unsynced_(recovered.checkpoint_offset < 0 || recovered.checkpoint_offset != recovered.state.end_offset ||
                      recovered.state.last_is_compacted()),
      directory_unsynced_(recovered.checkpoint_offset < 0) {}

std::string PartitionDirectory::PathOf(std::string_view name) const { return absl::StrCat(path_, "/", Sv(name)); }

absl::StatusOr<std::shared_ptr<storage::File>> PartitionDirectory::Open(const Segment& segment) const {
  return files_->Get(segment.file_id, [&] { return PathOf(segment.LogName()); });
}

void PartitionDirectory::DeleteSegment(const Segment& segment) {
  files_->Drop(index_file_id_);
  files_->Drop(segment.file_id);
  for (const std::string& name : {segment.LogName(), segment.IndexName()}) {
    const std::string deleted = absl::StrCat(PathOf(name), Sv(kDeletedSuffix));
    if (file_system()->Rename(PathOf(name), deleted).ok()) {
      files_->RemoveLater(deleted);
    } else {
      // A full disk may refuse the longer name. A file that keeps the old name could be recovered as part of the log,
      // and the name may be needed again at once.
      RemoveTree(file_system(), PathOf(name)).IgnoreError();
    }
  }
  names_unsynced_ = true;
}

absl::Status PartitionDirectory::CheckDescriptors() const {
  // Such a change holds at most two files open at a time, besides those that can be evicted.
  const auto first = file_system()->Open(PathOf(kMetadataName), storage::OpenMode::kRead);
  const auto second = file_system()->Open(PathOf(kMetadataName), storage::OpenMode::kRead);
  return IsShortage(second.status()) ? second.status() : absl::OkStatus();
}

absl::Status PartitionDirectory::CollectNames(const TopicId& topic_id, bool has_checkpoint,
                                              PartitionLog::SyncWork* work) const {
  if (directory_unsynced_) {
    // Without a checkpoint only this file names the topic. An earlier process may have failed to sync it, and after a
    // failed sync only data that is written again reaches the disk.
    if (!has_checkpoint) {
      SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> metadata,
                             file_system()->Open(PathOf(kMetadataName), storage::OpenMode::kWrite));
      SYNOD_RETURN_IF_ERROR(metadata->WriteAt(0, EncodeMetadata(topic_id)));
    }
    work->paths.push_back(PathOf(kMetadataName));
    work->directories.push_back(storage::DirectoryOf(path_));
  }
  if (names_unsynced_) work->directories.push_back(path_);
  return absl::OkStatus();
}

void PartitionDirectory::MarkCollected() {
  unsynced_files_.clear();
  directory_unsynced_ = names_unsynced_ = false;
}

}  // namespace synod::broker::log
