#include "coordinator/cli/stores/stored_archive.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/backup/archive.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::stores {
namespace {

constexpr char kArchiveFolder[] = "ensemble/";
// A part of a log is all that the file has gained, so it ends with a whole frame.
constexpr uint64_t kBackupPartBytes = 16 << 20;

struct StoredFile {
  bool is_backup = false;
  bool ended = false;                          // a backup has its last part
  int64_t time_ms = 0;                         // of the newest part
  std::multimap<uint64_t, std::string> parts;  // by offset; a repeated upload overlaps the first
};
struct StoredChain {
  int64_t time_ms = 0;
  std::map<uint64_t, StoredFile> files;  // by number
};

// Ordered by their newest parts.
absl::StatusOr<std::vector<StoredChain>> ListChains(ObjectStore* store) {
  std::map<std::string, StoredChain> by_name;
  SYNOD_RETURN_IF_ERROR(store->List(kArchiveFolder, [&by_name](const std::string& name) {
    // ensemble/ID-CHAIN/NUMBER.KIND/OFFSET-TIME-more, or -end
    const std::vector<std::string> words = absl::StrSplit(name, absl::ByAnyChar("/-."));
    uint64_t number = 0, offset = 0;
    int64_t time_ms = 0;
    if (words.size() != 8 || !absl::SimpleAtoi(words[3], &number) || !absl::SimpleAtoi(words[5], &offset) ||
        !absl::SimpleAtoi(words[6], &time_ms))
      return absl::OkStatus();
    StoredChain& chain = by_name[words[1] + "-" + words[2]];
    StoredFile& file = chain.files[number];
    file.is_backup = words[4] == "backup";
    file.ended |= words[7] == "end";
    file.time_ms = std::max(file.time_ms, time_ms);
    file.parts.emplace(offset, name);
    chain.time_ms = std::max(chain.time_ms, time_ms);
    return absl::OkStatus();
  }));
  std::vector<StoredChain> chains;
  chains.reserve(by_name.size());
  for (auto& [name, chain] : by_name) chains.push_back(std::move(chain));
  std::ranges::stable_sort(chains, {}, &StoredChain::time_ms);
  return chains;
}

absl::Status DownloadFile(ObjectStore* store, const StoredFile& file, storage::FileSystem* fs,
                          const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const auto created, backup::PrivateFile::Create(fs, path));
  uint64_t size = 0;
  absl::Status gap;
  for (const auto& [offset, name] : file.parts) {
    if (offset > size) {
      gap = absl::DataLossError(absl::StrCat("the object before ", store->Where(name), " is missing or truncated, so ",
                                             path, " is incomplete"));
      break;
    }
    SYNOD_ASSIGN_OR_RETURN(const std::string bytes, store->Get(name, 0));
    SYNOD_RETURN_IF_ERROR(created->file()->WriteAt(offset, bytes));
    size = std::max(size, offset + bytes.size());
  }
  SYNOD_RETURN_IF_ERROR(created->Commit());
  return gap;
}

}  // namespace

absl::StatusOr<bool> ArchiveUploader::Upload(int64_t now_ms) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<backup::ArchiveFile> files, backup::ListArchive(fs_, directory_));
  bool has_backup = false;
  for (const backup::ArchiveFile& file : files) {
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> opened, fs_->Open(file.path, storage::OpenMode::kRead));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t size, opened->Size());
    for (uint64_t& done = uploaded_[file.path]; done < size;) {
      std::string part(file.is_backup ? std::min(size - done, kBackupPartBytes) : size - done, '\0');
      SYNOD_ASSIGN_OR_RETURN(const size_t read, opened->Read(done, part.size(), part.data()));
      if (read != part.size()) return absl::DataLossError(file.path + " was truncated while it was uploaded");
      const bool ends = file.is_backup && done + read == size;
      SYNOD_RETURN_IF_ERROR(store_->Put(
          absl::StrFormat("%s%08x-%06d/%010d.%s/%012d-%013d-%s", kArchiveFolder, id_, file.chain, file.number,
                          file.is_backup ? "backup" : "log", done, now_ms, ends ? "end" : "more"),
          part));
      done += read;
    }
    has_backup |= file.is_backup;
    if (!file.is_backup && &file == &files.back()) break;
    SYNOD_RETURN_IF_ERROR(fs_->Remove(file.path));
    uploaded_.erase(file.path);
  }
  return has_backup;
}

absl::Status ClaimStoredArchive(ObjectStore* store, const std::string& lineage) {
  const std::string name = absl::StrCat(kArchiveFolder, "lineage");
  const absl::StatusOr<std::string> owner = store->Get(name, 0);
  if (absl::IsNotFound(owner.status())) return store->Put(name, lineage);
  if (!owner.ok() || *owner == lineage) return owner.status();
  return absl::FailedPreconditionError(absl::StrCat(
      store->Where(""), " holds backups of an ensemble whose lineage is not ", lineage, "; choose another prefix"));
}

absl::Status PruneStoredArchive(ObjectStore* store, int64_t oldest_ms) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<StoredChain> chains, ListChains(store));
  const auto is_old_backup = [oldest_ms](const StoredFile& file) { return file.ended && file.time_ms <= oldest_ms; };
  int64_t base_ms = 0;  // of the backup from which a restore to `oldest_ms` starts
  for (const StoredChain& chain : chains) {
    for (const auto& [number, file] : chain.files) {
      if (is_old_backup(file)) base_ms = std::max(base_ms, file.time_ms);
    }
  }
  for (const StoredChain& chain : chains) {
    uint64_t first_kept = 0;
    for (const auto& [number, file] : chain.files) {
      if (is_old_backup(file)) first_kept = number;
    }
    if (chain.time_ms < base_ms) first_kept = UINT64_MAX;
    // A backup loses its last part first, and its log after that, so what remains can always be read.
    for (auto file = chain.files.begin(); file != chain.files.lower_bound(first_kept); ++file) {
      for (auto part = file->second.parts.rbegin(); part != file->second.parts.rend(); ++part)
        SYNOD_RETURN_IF_ERROR(store->Delete(part->second));
    }
  }
  return absl::OkStatus();
}

absl::Status DownloadArchive(ObjectStore* store, storage::FileSystem* fs, const std::string& directory) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<StoredChain> chains, ListChains(store));
  if (chains.empty()) return absl::NotFoundError(store->Where("") + " has no backup of the ensemble");
  SYNOD_RETURN_IF_ERROR(fs->CreateDirectories(directory));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> present, fs->List(directory));
  if (!present.empty()) return absl::FailedPreconditionError(directory + " is not empty; choose another directory");
  absl::Status damage;
  for (size_t i = 0; i < chains.size(); ++i) {
    for (const auto& [number, file] : chains[i].files) {
      if (file.is_backup && !file.ended) continue;
      absl::Status status =
          DownloadFile(store, file, fs, backup::ArchivePath(directory, i + 1, number, file.is_backup));
      if (!absl::IsDataLoss(status)) SYNOD_RETURN_IF_ERROR(status);
      if (!status.ok()) damage = std::move(status);
    }
  }
  return damage;
}

}  // namespace synod::stores
