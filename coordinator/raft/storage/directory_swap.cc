#include "coordinator/raft/storage/directory_swap.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/checked_read.h"
#include "coordinator/raft/storage/hard_state.h"

namespace synod::storage {
namespace {

constexpr char kStagedName[] = "/synod.new";
constexpr char kCommittedName[] = "/synod.swap";
constexpr char kSwapNumberName[] = "number";  // the N of synod.superseded-N
constexpr char kDirectoryLockName[] = "synod.lock";

std::vector<std::string> DistinctPaths(const DataPaths& paths) {
  if (paths.data_log_dir == paths.data_dir) return {paths.data_dir};
  return {paths.data_dir, paths.data_log_dir};
}

std::string SupersededPath(const std::string& path, uint32_t number) {
  return absl::StrCat(path, ".superseded-", number);
}

absl::Status RemoveStagedTree(FileSystem* fs, const std::string& path) {
  if (!fs->IsDirectory(path)) return fs->Exists(path) ? fs->Remove(path) : absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, ListChecked(fs, path));
  for (const std::string& name : names) SYNOD_RETURN_IF_ERROR(RemoveStagedTree(fs, absl::StrCat(path, "/", name)));
  return fs->RemoveDirectory(path);
}

// So that the old directory stays fenced if somebody moves it back.
absl::Status MarkSuperseded(FileSystem* fs, const std::string& old_home, const std::string& new_home) {
  if (!fs->Exists(new_home)) return absl::OkStatus();  // it was moved already
  absl::StatusOr<std::unique_ptr<HardStateStore>> old = HardStateStore::Load(fs, old_home);
  // No server starts from a directory without a hard state that it can read.
  if (absl::IsNotFound(old.status()) || absl::IsDataLoss(old.status()) || absl::IsUnimplemented(old.status()))
    return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(old.status());
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<HardStateStore> fresh, HardStateStore::Load(fs, new_home));
  StoredState state = (*old)->state();
  state.lineage = state.lineage.AfterMeeting(state.ensemble, fresh->state().ensemble, fresh->state().lineage);
  return (*old)->Save(state);
}

// Can be repeated after a crash.
absl::Status MoveStagedEntries(FileSystem* fs, const std::string& staged, const std::string& directory,
                               uint32_t number) {
  if (!fs->IsDirectory(staged)) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, ListChecked(fs, staged));
  for (const std::string& name : names) {
    if (name == kDirectoryLockName || name == kSwapNumberName) continue;
    const std::string target = absl::StrCat(directory, "/", name);
    if (fs->Exists(target)) {
      SYNOD_RETURN_IF_ERROR(fs->Rename(target, SupersededPath(target, number)));
      SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(directory));
    }
    SYNOD_RETURN_IF_ERROR(fs->Rename(absl::StrCat(staged, "/", name), target));
    SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(directory));
    SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(staged));
  }
  return absl::OkStatus();
}

absl::Status CompleteSwap(FileSystem* fs, const DataPaths& paths) {
  const std::string committed = paths.data_dir + kCommittedName;
  if (!fs->Exists(committed)) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(paths.data_dir));  // the commit, before anything that relies on it
  const std::string number_path = absl::StrCat(committed, "/", kSwapNumberName);
  if (fs->Exists(committed + "/synod") || fs->Exists(number_path)) {
    SYNOD_ASSIGN_OR_RETURN(const std::string text, ReadChecked(fs, number_path));
    uint32_t number = 0;
    if (!absl::SimpleAtoi(text, &number)) {
      return absl::FailedPreconditionError(absl::StrCat(number_path, " is damaged; write a number N into it for which ",
                                                        paths.data_dir, "/synod.superseded-N does not exist"));
    }
    SYNOD_RETURN_IF_ERROR(MarkSuperseded(fs, paths.data_dir + "/synod", committed + "/synod"));
    if (paths.data_log_dir != paths.data_dir) {
      SYNOD_RETURN_IF_ERROR(MoveStagedEntries(fs, paths.data_log_dir + kStagedName, paths.data_log_dir, number));
      SYNOD_RETURN_IF_ERROR(RemoveStagedTree(fs, paths.data_log_dir + kStagedName));
    }
    SYNOD_RETURN_IF_ERROR(MoveStagedEntries(fs, committed, paths.data_dir, number));
  }
  SYNOD_RETURN_IF_ERROR(RemoveStagedTree(fs, committed));
  return fs->SyncDirectory(paths.data_dir);
}

}  // namespace

absl::StatusOr<DirectoryLocks> LockDirectories(FileSystem* fs, const DataPaths& paths) {
  DirectoryLocks locks;
  for (const std::string& directory : DistinctPaths(paths)) {
    SYNOD_RETURN_IF_ERROR(fs->CreateDirectories(directory));
    // Beside what is moved away, so that the lock stays where the next process looks.
    absl::StatusOr<std::unique_ptr<FileLock>> lock = fs->Lock(absl::StrCat(directory, "/", kDirectoryLockName));
    if (absl::IsFailedPrecondition(lock.status()))
      return absl::FailedPreconditionError(absl::StrCat("another process is using the data directory ", directory));
    SYNOD_RETURN_IF_ERROR(lock.status());
    locks.held.push_back(*std::move(lock));
  }
  SYNOD_RETURN_IF_ERROR(CompleteSwap(fs, paths));
  return locks;
}

absl::StatusOr<DataPaths> BeginSwap(FileSystem* fs, const DataPaths& paths) {
  for (const std::string& directory : DistinctPaths(paths)) {
    SYNOD_RETURN_IF_ERROR(RemoveStagedTree(fs, directory + kStagedName));
    SYNOD_RETURN_IF_ERROR(fs->CreateDirectories(directory + kStagedName));
    SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(directory));
  }
  return DataPaths{paths.data_dir + kStagedName, paths.data_log_dir + kStagedName};
}

absl::StatusOr<std::vector<std::string>> CommitSwap(FileSystem* fs, const DataPaths& paths) {
  std::vector<std::string> homes;
  for (const std::string& directory : DistinctPaths(paths)) homes.push_back(directory + "/synod");
  uint32_t number = 1;
  const auto taken = [&](const std::string& home) { return fs->Exists(SupersededPath(home, number)); };
  while (std::any_of(homes.begin(), homes.end(), taken)) ++number;
  std::vector<std::string> set_aside;
  for (const std::string& home : homes) {
    if (fs->Exists(home)) set_aside.push_back(SupersededPath(home, number));
  }
  const std::string staged = paths.data_dir + kStagedName;
  {
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                           fs->Open(absl::StrCat(staged, "/", kSwapNumberName), OpenMode::kCreate));
    SYNOD_RETURN_IF_ERROR(file->WriteAt(0, absl::StrCat(number, "\n")));
    SYNOD_RETURN_IF_ERROR(file->Sync());
  }
  SYNOD_RETURN_IF_ERROR(fs->SyncDirectory(staged));
  SYNOD_RETURN_IF_ERROR(fs->Rename(staged, paths.data_dir + kCommittedName));
  SYNOD_RETURN_IF_ERROR(CompleteSwap(fs, paths));
  return set_aside;
}

}  // namespace synod::storage
