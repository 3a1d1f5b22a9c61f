#include "broker/replication/directories/replica_copy.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "broker/log/recovery.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

bool IsSegmentName(const std::string& name) { return name.ends_with(".log"); }

bool RenameDurably(LogDirectory* directory, const std::string& from, const std::string& to) {
  absl::Status status = directory->files()->Rename(from, to);
  if (status.ok()) status = directory->files()->SyncDirectory(storage::DirectoryOf(to));
  if (status.ok()) status = directory->files()->SyncDirectory(storage::DirectoryOf(from));
  if (!status.ok()) directory->Fail(status);
  return status.ok();
}

bool MakeReady(const TopicPartition& name, LogDirectory* directory, const char* folder) {
  directory->contents()->ready.insert(name);
  return RenameDurably(directory, directory->PathOf(name, folder), directory->PathOf(name, kReadyFolder));
}

}  // namespace

ReplicaCopy::ReplicaCopy(const TopicPartition& name, const LogDirectory& source, const LogDirectory& target)
    : source_files_(source.volume().files),
      target_files_(target.volume().files),
      source_(source.PathOf(name)),
      target_(target.PathOf(name, kCopyFolder)) {}

absl::StatusOr<uint64_t> ReplicaCopy::Advance(uint64_t budget) {
  if (!started_) {
    SYNOD_RETURN_IF_ERROR(log::RemoveTree(target_files_, target_));
    SYNOD_RETURN_IF_ERROR(target_files_->CreateDirectories(target_));
    started_ = true;
  }
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, source_files_->List(source_));
  SYNOD_RETURN_IF_ERROR(Prune(names));
  const auto active = std::find_if(names.rbegin(), names.rend(), IsSegmentName);
  uint64_t left = budget;
  for (const std::string& name : names) {
    // An index that is caught half written fails its checksum, and is rebuilt.
    if (finished_.contains(name) || !(IsSegmentName(name) || name.ends_with(".index"))) continue;
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, Extend(name, left));
    left -= bytes;
    if (left == 0) break;
    if (active != names.rend() && name != *active) finished_.insert(name);
  }
  return budget - left;
}

absl::Status ReplicaCopy::Prune(const std::vector<std::string>& names) {
  for (auto file = copied_.begin(); file != copied_.end();) {
    if (std::binary_search(names.begin(), names.end(), file->first)) {
      ++file;
      continue;
    }
    SYNOD_RETURN_IF_ERROR(log::RemoveTree(target_files_, absl::StrCat(target_, "/", file->first)));
    finished_.erase(file->first);
    file = copied_.erase(file);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ReplicaCopy::Extend(const std::string& name, uint64_t budget) {
  const auto from = source_files_->Open(absl::StrCat(source_, "/", name), storage::OpenMode::kRead);
  if (absl::IsNotFound(from.status())) return 0;
  SYNOD_RETURN_IF_ERROR(from.status());
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, (*from)->Size());
  uint64_t& copied = copied_[name];
  if (copied > 0 && size <= copied) return 0;
  std::string bytes(std::min(budget, size - copied), '\0');
  SYNOD_ASSIGN_OR_RETURN(const size_t got, (*from)->Read(copied, bytes.size(), bytes.data()));
  bytes.resize(got);
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> to,
                         target_files_->Open(absl::StrCat(target_, "/", name),
                                             copied == 0 ? storage::OpenMode::kCreate : storage::OpenMode::kWrite));
  SYNOD_RETURN_IF_ERROR(to->WriteAt(copied, bytes));
  // In small steps, because the syncs of producers wait behind these bytes.
  SYNOD_RETURN_IF_ERROR(to->Sync());
  to->DropCache();
  copied += got;
  return got;
}

absl::Status ReplicaCopy::Complete() {
  SYNOD_RETURN_IF_ERROR(Advance(UINT64_MAX).status());
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, source_files_->List(source_));
  for (const std::string& name : names) {
    const bool temporary =
        name.ends_with(log::kDeletedSuffix) || name.ends_with(log::kCleanedSuffix) || name.ends_with(".new");
    if (!temporary && !copied_.contains(name)) SYNOD_RETURN_IF_ERROR(Extend(name, UINT64_MAX).status());
  }
  return target_files_->SyncDirectory(target_);
}

int64_t ReplicaCopy::bytes() const {
  uint64_t sum = 0;
  for (const auto& [name, bytes] : copied_) sum += IsSegmentName(name) ? bytes : 0;
  return static_cast<int64_t>(sum);
}

// A copy is ready only while no directory has the replica under its own name. So every ready copy is current,
// whichever directories survive.
bool SwitchToCopy(const TopicPartition& name, LogDirectory* source, LogDirectory* target) {
  return MakeReady(name, source, "") && MakeReady(name, target, kCopyFolder) &&
         ActivateReadyCopy(name, {source, target});
}

bool ActivateReadyCopy(const TopicPartition& name, const std::vector<LogDirectory*>& holders) {
  for (LogDirectory* const holder : holders) {
    const bool keeps = holder == holders.back();
    const std::string path = keeps ? holder->PathOf(name) : holder->log_files()->NewDiscardedPath(holder->path());
    if (!RenameDurably(holder, holder->PathOf(name, kReadyFolder), path)) return false;
    holder->contents()->ready.erase(name);
    if (keeps) {
      holder->contents()->replicas[name] = TopicId();
    } else {
      holder->contents()->replicas.erase(name);
      holder->log_files()->RemoveLater(path);
    }
  }
  return true;
}

}  // namespace synod::broker::replication
