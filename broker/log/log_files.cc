#include "broker/log/log_files.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/write_ahead_log.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Removals are urgent if one has waited for so many polls, or if less than this part of the disk is free.
constexpr int kUrgentRemovalPolls = 10;
constexpr uint64_t kUrgentDiskPerFree = 10;

}  // namespace

LogFiles::LogFiles(storage::FileSystem* file_system, Executor* worker, size_t max_open, StallGuard* guard)
    : file_system_(file_system),
      loop_file_system_(file_system, [this] { OnOutOfDescriptors(); }),
      space_(&loop_file_system_),
      worker_(worker),
      guard_(guard),
      max_open_(std::min<uint64_t>(max_open, std::max<uint64_t>(file_system->MaxOpenFiles() / 8, 1))) {}

void LogFiles::Poll() {
  space_.Poll();
  std::erase_if(removals_, [](const auto& removal) { return removal->state == Removal::State::kDone; });
  const bool piled_up = !removals_.empty() && removals_.front()->polls >= kUrgentRemovalPolls;
  const bool short_of_space = space_.full() || space_.free_bytes() < space_.total_bytes() / kUrgentDiskPerFree;
  if (guard_ != nullptr) guard_->SetRemovalsUrgent(piled_up || short_of_space);
  for (const std::shared_ptr<Removal>& removal : removals_) {
    ++removal->polls;
    if (removal->state != Removal::State::kToRepeat) continue;
    OnOutOfDescriptors();
    StartRemoval(removal);
  }
}

absl::Status LogFiles::ReleaseFromWal(const std::string& partition_directory) {
  return wal_ == nullptr ? absl::OkStatus() : wal_->Release(partition_directory);
}

std::shared_ptr<storage::File> LogFiles::Find(uint64_t id) const {
  const auto known = by_id_.find(id);
  return known == by_id_.end() ? nullptr : known->second->file;
}

void LogFiles::DropAll() {
  by_id_.clear();
  recent_.clear();
}

void LogFiles::OnOutOfDescriptors() {
  DropAll();
  if (!std::has_single_bit(++descriptor_shortages_)) return;
  SLOG_WARN("out of file descriptors ({} times so far): requests may be refused. Raise the limit of {} (ulimit -n)",
            descriptor_shortages_, file_system_->MaxOpenFiles());
}

absl::StatusOr<std::shared_ptr<storage::File>> LogFiles::Get(uint64_t id, absl::FunctionRef<std::string()> path) {
  if (auto known = by_id_.find(id); known != by_id_.end()) {
    recent_.splice(recent_.begin(), recent_, known->second);
    return known->second->file;
  }
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file,
                         loop_file_system_.Open(path(), storage::OpenMode::kWrite));
  Put(id, file);
  return file;
}

void LogFiles::Put(uint64_t id, std::shared_ptr<storage::File> file) {
  Drop(id);
  recent_.push_front({id, std::move(file)});
  by_id_[id] = recent_.begin();
  if (recent_.size() > max_open_) Drop(recent_.back().id);
}

void LogFiles::Drop(uint64_t id) {
  auto known = by_id_.find(id);
  if (known == by_id_.end()) return;
  recent_.erase(known->second);
  by_id_.erase(known);
}

// Short: a topic's own name may be as long as names can be.
std::string LogFiles::NewDiscardedPath(const std::string& parent) {
  std::string discarded;
  do {
    discarded = absl::StrCat(parent, "/~", NewId());
  } while (file_system_->Exists(discarded));
  return discarded;
}

absl::Status LogFiles::Discard(const std::string& directory) {
  std::string discarded = NewDiscardedPath(storage::DirectoryOf(directory));
  const absl::Status renamed = file_system_->Rename(directory, discarded);
  // A full disk may have no room for the new name.
  SYNOD_RETURN_IF_ERROR(absl::IsResourceExhausted(renamed) ? RemoveTree(&loop_file_system_, directory) : renamed);
  if (wal_ != nullptr) wal_->OnDeleted(directory);
  if (renamed.ok()) RemoveLater(std::move(discarded));
  return absl::OkStatus();
}

absl::Status LogFiles::DiscardInto(const std::string& directory, const std::string& target) {
  SYNOD_RETURN_IF_ERROR(file_system_->Rename(directory, target));
  // For what did not count as synced. After an error or a power failure, the log is recovered when it is opened.
  auto sync = [files = file_system_, target] {
    for (const std::string& name : files->List(target).value_or(std::vector<std::string>()))
      SyncPath(files, absl::StrCat(target, "/", name)).IgnoreError();
    const std::string parent = storage::DirectoryOf(target);
    for (const std::string& path : {target, parent, storage::DirectoryOf(parent)})
      files->SyncDirectory(path).IgnoreError();
  };
  auto start = [worker = worker_, sync = std::move(sync)] { worker == nullptr ? sync() : worker->Post(sync); };
  // The kernel reports a failed writeback once, and the write-ahead log must be the one to see it.
  wal_ == nullptr ? start() : wal_->OnKept(directory, std::move(start));
  return absl::OkStatus();
}

void LogFiles::RemoveLater(std::string path) {
  if (worker_ == nullptr) return RemoveTree(&loop_file_system_, path).IgnoreError();
  removals_.push_back(std::make_shared<Removal>());
  removals_.back()->path = std::move(path);
  StartRemoval(removals_.back());
}

void LogFiles::StartRemoval(const std::shared_ptr<Removal>& removal) {
  removal->state = Removal::State::kRunning;
  worker_->Post([file_system = file_system_, removal] {
    const bool repeat = storage::IsOutOfDescriptors(RemoveTree(file_system, removal->path));
    removal->state = repeat ? Removal::State::kToRepeat : Removal::State::kDone;
  });
}

absl::Status RemoveTree(storage::FileSystem* file_system, const std::string& path) {
  if (!file_system->IsDirectory(path)) {
    absl::Status removed = file_system->Remove(path);
    return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
  }
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, file_system->List(path));
  for (const std::string& name : names) SYNOD_RETURN_IF_ERROR(RemoveTree(file_system, path + "/" + name));
  return file_system->RemoveDirectory(path);
}

absl::Status WriteFile(storage::FileSystem* file_system, const std::string& path, std::string_view bytes) {
  const absl::StatusOr<std::unique_ptr<storage::File>> file = file_system->Open(path, storage::OpenMode::kCreate);
  absl::Status status = file.ok() ? (*file)->WriteAt(0, bytes) : file.status();
  if (IsShortage(status)) file_system->Remove(path).IgnoreError();
  return status;
}

absl::Status SyncPath(storage::FileSystem* file_system, const std::string& path) {
  const absl::StatusOr<std::unique_ptr<storage::File>> file = file_system->Open(path, storage::OpenMode::kWrite);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  if (storage::IsOutOfDescriptors(file.status())) return file.status();
  return AsFatal(file.ok() ? (*file)->Sync() : file.status());
}

absl::Status ReplaceFile(storage::FileSystem* file_system, const std::string& path, std::string_view bytes,
                         bool durable) {
  const std::string fresh = path + ".new";
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, file_system->Open(fresh, storage::OpenMode::kCreate));
  SYNOD_RETURN_IF_ERROR(file->WriteAt(0, bytes));
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  file.reset();  // the directory needs the descriptor
  SYNOD_RETURN_IF_ERROR(file_system->Rename(fresh, path));
  return durable ? AsFatal(file_system->SyncDirectory(storage::DirectoryOf(path))) : absl::OkStatus();
}

}  // namespace synod::broker::log
