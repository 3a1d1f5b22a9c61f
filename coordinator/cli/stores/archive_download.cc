#include "coordinator/cli/stores/archive_download.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/request_queue.h"
#include "coordinator/server/backup/archive.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::stores {
namespace {

constexpr char kStagingName[] = "incomplete-download";
constexpr int kDownloadRoundsMax = 5;

bool HasEndedBackup(const StoredChain& chain) {
  return std::ranges::any_of(chain.files, [](const auto& file) { return file.second.ended; });
}

// Leaves what a restore can use: no unfinished backup, and no log before the first backup, which pruning is deleting.
absl::StatusOr<std::vector<StoredChain>> ListUsable(ObjectStore* store, const StoredOwner& owner,
                                                    DownloadedArchive* result) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<StoredChain> chains, ListChains(store));
  for (StoredChain& chain : chains)
    std::erase_if(chain.files, [](const auto& file) { return file.second.is_backup && !file.second.ended; });
  std::erase_if(chains, [](const StoredChain& chain) { return chain.files.empty(); });
  if (!chains.empty() && !HasEndedBackup(chains.back())) {
    result->damage.push_back(absl::StrCat("the backup in ", store->Where(kArchiveFolder + chains.back().id),
                                          " is missing or truncated, so the newest states cannot be restored"));
  } else if (std::ranges::none_of(chains, [&](const StoredChain& one) { return one.named_ms >= owner.stored_ms; })) {
    result->damage.push_back(
        absl::StrCat("the newest objects in ", store->Where(kArchiveFolder), " are missing: the archive had reached ",
                     absl::FormatTime(absl::FromUnixMillis(owner.stored_ms), absl::UTCTimeZone())));
  }
  for (const StoredChain& chain : chains) {
    if (HasEndedBackup(chain) || &chain == &chains.back()) continue;
    result->notices.push_back(absl::StrCat("the older log in ", store->Where(kArchiveFolder + chain.id),
                                           " has no backup and is left out; unless pruning has begun to delete it, "
                                           "its backup is lost"));
  }
  std::erase_if(chains, [](const StoredChain& chain) { return !HasEndedBackup(chain); });
  if (chains.empty()) return absl::NotFoundError(store->Where("") + " has no backup of the ensemble");
  for (StoredChain& chain : chains) {
    while (!chain.files.begin()->second.ended) chain.files.erase(chain.files.begin());
  }
  return chains;
}

std::set<std::string> PartNames(const std::vector<StoredChain>& chains) {
  std::set<std::string> names;
  for (const StoredChain& chain : chains) {
    for (const auto& [number, file] : chain.files) {
      for (const StoredPart& part : file.parts) names.insert(part.name);
    }
  }
  return names;
}

// The files wait in a staging directory, under names that a later listing gives them too.
class ArchiveDownload {
 public:
  ArchiveDownload(ObjectStore* store, storage::FileSystem* fs, const std::string& directory,
                  const ArchiveProgress& progress)
      : store_(store),
        fs_(fs),
        directory_(directory),
        staging_(absl::StrCat(directory, "/", kStagingName)),
        progress_(progress) {}

  absl::StatusOr<DownloadedArchive> Run() {
    std::set<std::string> tried;
    for (int round = 0; round < kDownloadRoundsMax; ++round) {
      SYNOD_ASSIGN_OR_RETURN(const StoredOwner owner, StoredOwner::Read(store_));
      DownloadedArchive listed;
      SYNOD_ASSIGN_OR_RETURN(const std::vector<StoredChain> chains, ListUsable(store_, owner, &listed));
      std::set<std::string> names = PartNames(chains);
      // What looked like damage is real, unless pruning has deleted something since.
      if (round > 0 && std::ranges::includes(names, tried)) return Finish(owner);
      if (round == 0) SYNOD_RETURN_IF_ERROR(PrepareDirectory());
      tried = std::move(names);
      result_ = std::move(listed);
      SYNOD_RETURN_IF_ERROR(StageAll(chains, tried.size()));
      if (result_.damage.empty()) return Finish(owner);
    }
    return absl::UnavailableError(store_->Where("") + " keeps losing objects; run the command again to continue");
  }

 private:
  // Removes what a download that was killed in Finish has moved out of the staging directory.
  absl::Status PrepareDirectory() {
    SYNOD_RETURN_IF_ERROR(fs_->CreateDirectories(directory_));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> present, fs_->List(directory_));
    if (present.empty()) return fs_->CreateDirectories(staging_);
    // An archiver has the file "lock".
    if (!fs_->IsDirectory(staging_) || fs_->Exists(directory_ + "/lock"))
      return absl::FailedPreconditionError(directory_ + " is not empty; remove it, or choose another directory");
    std::vector<std::string> archives = {directory_};
    for (const std::string& name : present) {
      if (name.starts_with("lineage-")) archives.push_back(absl::StrCat(directory_, "/", name));
    }
    for (const std::string& archive : archives) {
      SYNOD_ASSIGN_OR_RETURN(const std::vector<backup::ArchiveFile> files, backup::ListArchive(fs_, archive));
      for (const backup::ArchiveFile& file : files) SYNOD_RETURN_IF_ERROR(fs_->Remove(file.path));
    }
    return absl::OkStatus();
  }

  absl::Status StageAll(const std::vector<StoredChain>& chains, uint64_t parts) {
    staged_.clear();
    lineages_.clear();
    parts_ = parts;
    parts_done_ = 0;
    for (size_t i = 0; i < chains.size(); ++i) {
      for (const auto& [number, file] : chains[i].files) {
        const std::string path = absl::StrCat(staging_, "/", chains[i].id, "-", number, "-", file.parts.size(), "-",
                                              file.parts.back().offset);
        SYNOD_RETURN_IF_ERROR(Stage(file, {i + 1, number, file.is_backup, path}));
        parts_done_ += file.parts.size();
      }
    }
    return absl::OkStatus();
  }

  absl::Status Stage(const StoredFile& file, backup::ArchiveFile staged) {
    const std::string& name = file.parts.front().name;
    std::string damage;
    if (!fs_->Exists(staged.path)) {
      SYNOD_ASSIGN_OR_RETURN(const auto created, backup::PrivateFile::Create(fs_, staged.path));
      SYNOD_ASSIGN_OR_RETURN(const uint64_t size, Fetch(file, created->file(), &damage));
      // Under another name, so that the next round fetches it again.
      if (!damage.empty()) staged.path += "-damaged";
      SYNOD_RETURN_IF_ERROR(damage.empty() ? created->Commit() : created->file()->Sync());
      if (!damage.empty() && size > 0) SYNOD_RETURN_IF_ERROR(fs_->Rename(created->temporary_path(), staged.path));
      if (size == 0) staged.path.clear();
    }
    if (file.is_backup && !staged.path.empty()) {
      // A restore then starts from the backup before it.
      const absl::StatusOr<backup::Header> header = backup::ReadBackup(fs_, staged.path, /*sink=*/nullptr);
      if (!absl::IsDataLoss(header.status())) SYNOD_RETURN_IF_ERROR(header.status());
      // The header has a checksum of its own.
      if (const auto start = header.ok() ? header : backup::ReadHeader(fs_, staged.path); start.ok())
        lineages_[staged.chain] = start->lineage;
      if (!header.ok()) staged.path.clear();
    }
    if (damage.empty() && staged.path.empty())
      damage = absl::StrCat("an object in ", store_->Where(storage::DirectoryOf(name)), " is damaged");
    if (!damage.empty()) {
      const std::string file_name = backup::ArchivePath("/", staged.chain, staged.number, staged.is_backup).substr(1);
      result_.damage.push_back(
          absl::StrCat(damage, ", so ", file_name, staged.path.empty() ? " is left out" : " may be incomplete"));
      chain_of_damage_[result_.damage.back()] = staged.chain;
    }
    if (!staged.path.empty()) staged_.push_back(std::move(staged));
    return absl::OkStatus();
  }

  // Writes the parts up to the first gap, and returns the size.
  absl::StatusOr<uint64_t> Fetch(const StoredFile& file, storage::File* out, std::string* damage) {
    const std::vector<StoredPart>& parts = file.parts;
    RequestQueue<absl::StatusOr<std::string>> gets(store_->parallelism());
    uint64_t size = 0;
    for (size_t added = 0, taken = 0; taken < parts.size(); ++taken) {
      // The offsets give the sizes of all parts but the last.
      for (; added < parts.size() && !gets.full(); ++added) {
        const uint64_t end =
            added + 1 < parts.size() ? parts[added + 1].offset : parts[added].offset + kBackupPartBytes;
        if (added > taken && end - parts[taken].offset > kArchiveBytesInFlight) break;
        gets.Add([store = store_, &name = parts[added].name] { return store->Get(name, 0); });
      }
      const absl::StatusOr<std::string> bytes = gets.Take();
      const StoredPart& part = parts[taken];
      progress_(parts_done_ + taken + 1, parts_);
      if (part.offset > size) {
        if (damage->empty())
          *damage = absl::StrCat("the object before ", store_->Where(part.name), " is missing or truncated");
        break;
      }
      if (absl::IsNotFound(bytes.status()) || absl::IsDataLoss(bytes.status())) {
        *damage = std::string(bytes.status().message());
        continue;  // a repeated upload may have the same bytes
      }
      SYNOD_RETURN_IF_ERROR(bytes.status());
      if (bytes->empty()) *damage = absl::StrCat("the object ", store_->Where(part.name), " is truncated");
      SYNOD_RETURN_IF_ERROR(out->WriteAt(part.offset, *bytes));
      size = std::max(size, part.offset + bytes->size());
    }
    return size;
  }

  absl::StatusOr<DownloadedArchive> Finish(const StoredOwner& owner) {
    std::optional<EnsembleId> current;
    if (!lineages_.empty()) current = lineages_.rbegin()->second;
    if (uint64_t id = 0;
        owner.lineage.has_value() && owner.lineage->size() == 16 && absl::SimpleHexAtoi(*owner.lineage, &id)) {
      // A damaged name is no reason to move the only lineage away.
      const bool confirmed = owner.history.has_value() && owner.history->lineage == *owner.lineage;
      const auto is_named = [id](const auto& entry) { return entry.second.value() == id; };
      if (confirmed || std::ranges::any_of(lineages_, is_named)) current = EnsembleId(id);
    }
    const auto archive_of = [&](uint64_t chain) {
      const auto lineage = lineages_.find(chain);
      const bool other = lineage != lineages_.end() && lineage->second != current;
      return other ? LineageDirectory(directory_, lineage->second) : directory_;
    };
    std::map<std::string, std::vector<std::string>> damage = {{directory_, {}}};  // by archive
    for (const auto& [chain, lineage] : lineages_) damage.try_emplace(archive_of(chain));
    for (std::string& line : result_.damage) {
      const auto chain = chain_of_damage_.find(line);
      const std::string archive = chain == chain_of_damage_.end() ? directory_ : archive_of(chain->second);
      if (chain != chain_of_damage_.end() && !lineages_.contains(chain->second) && owner.takeovers > 0)
        line += "; its lineage cannot be read, and may be an earlier one";
      damage[archive].push_back(line);
    }
    for (const auto& [archive, lines] : damage) {
      SYNOD_RETURN_IF_ERROR(fs_->CreateDirectories(archive));
      SYNOD_RETURN_IF_ERROR(RecordDownloadErrors(fs_, archive, lines));
      if (archive != directory_) result_.other_lineages.push_back(archive);
    }
    // The newest first: if this is killed, a restore finds the newest state or none.
    for (const backup::ArchiveFile& file : std::views::reverse(staged_)) {
      SYNOD_RETURN_IF_ERROR(
          fs_->Rename(file.path, backup::ArchivePath(archive_of(file.chain), file.chain, file.number, file.is_backup)));
    }
    for (const std::string& archive : result_.other_lineages) SYNOD_RETURN_IF_ERROR(fs_->SyncDirectory(archive));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> unused, fs_->List(staging_));
    for (const std::string& name : unused) SYNOD_RETURN_IF_ERROR(fs_->Remove(absl::StrCat(staging_, "/", name)));
    SYNOD_RETURN_IF_ERROR(fs_->RemoveDirectory(staging_));
    SYNOD_RETURN_IF_ERROR(fs_->SyncDirectory(directory_));
    return result_;
  }

  ObjectStore* const store_;
  storage::FileSystem* const fs_;
  const std::string directory_, staging_;
  const ArchiveProgress& progress_;
  uint64_t parts_ = 0, parts_done_ = 0;
  std::vector<backup::ArchiveFile> staged_;          // with their paths in the staging directory
  std::map<uint64_t, EnsembleId> lineages_;          // by chain
  std::map<std::string, uint64_t> chain_of_damage_;  // for the entries of result_.damage that concern one
  DownloadedArchive result_;
};

}  // namespace

absl::Status RecordDownloadErrors(storage::FileSystem* fs, const std::string& archive,
                                  const std::vector<std::string>& damage) {
  const std::string path = absl::StrCat(archive, "/", kDownloadErrorsFile);
  if (damage.empty()) return fs->Exists(path) ? fs->Remove(path) : absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const auto created, backup::PrivateFile::Create(fs, path));
  SYNOD_RETURN_IF_ERROR(created->file()->WriteAt(0, absl::StrJoin(damage, "\n") + "\n"));
  return created->Commit();
}

std::string LineageDirectory(const std::string& directory, EnsembleId lineage) {
  return absl::StrFormat("%s%slineage-%016x", directory, directory.ends_with('/') ? "" : "/", lineage.value());
}

absl::StatusOr<DownloadedArchive> DownloadArchive(ObjectStore* store, storage::FileSystem* fs,
                                                  const std::string& directory, const ArchiveProgress& progress) {
  return ArchiveDownload(store, fs, directory, progress).Run();
}

}  // namespace synod::stores
