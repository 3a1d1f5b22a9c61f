#include "coordinator/server/offline/import_source.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/audit_log.h"

namespace synod::server {
namespace {

using FilePath = std::filesystem::path;

// Absolute, without symbolic links and without a slash at the end. It need not exist.
FilePath ResolvedPath(const FilePath& path) {
  std::error_code error;
  FilePath resolved = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  if (error) resolved = path.lexically_normal();
  return resolved.has_filename() ? resolved : resolved.parent_path();
}

// Empty if it cannot be read.
std::vector<FilePath> DirectoryEntries(const FilePath& directory) {
  std::vector<FilePath> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end; it.increment(error))
    entries.push_back(it->path());
  return entries;
}

bool IsAtOrBelow(const FilePath& path, const FilePath& top) {
  return std::mismatch(top.begin(), top.end(), path.begin(), path.end()).first == top.end();
}

// The directory that holds the snapshots or logs themselves.
FilePath ZooKeeperFilesIn(const std::string& directory) {
  std::error_code error;
  const FilePath inner = FilePath(directory) / "version-2";
  return ResolvedPath(std::filesystem::is_directory(inner, error) ? inner : FilePath(directory));
}

std::set<FilePath> ZooKeeperDirectories(const ZooKeeperPaths& paths) {
  return {ZooKeeperFilesIn(paths.data_dir), ZooKeeperFilesIn(paths.log_dir.empty() ? paths.data_dir : paths.log_dir)};
}

std::map<FilePath, std::filesystem::file_time_type> ModificationTimes(const std::set<FilePath>& directories) {
  std::map<FilePath, std::filesystem::file_time_type> times;
  std::error_code error;
  for (const FilePath& directory : directories) {
    for (const FilePath& file : DirectoryEntries(directory))
      times[file] = std::filesystem::last_write_time(file, error);
  }
  return times;
}

// ZooKeeper takes no lock, but keeps its log open. Only root sees the files of another user's processes.
std::string FindWritingProcess(const std::set<FilePath>& directories) {
  using std::filesystem::perms;
  std::error_code error;
  for (const FilePath& process : DirectoryEntries("/proc")) {
    for (const FilePath& descriptor : DirectoryEntries(process / "fd")) {
      const FilePath file = std::filesystem::read_symlink(descriptor, error);
      if (!directories.contains(file.parent_path()) || !file.filename().string().starts_with("log.")) continue;
      const perms mode = std::filesystem::symlink_status(descriptor, error).permissions();
      if (error || (mode & perms::owner_write) == perms::none) continue;
      return absl::StrCat("process ", process.filename().string(), " has ", file.string(), " open for writing");
    }
  }
  return "";
}

absl::Status CheckDirectoryApart(const char* key, const std::string& directory, const std::set<FilePath>& sources) {
  const FilePath ours = ResolvedPath(directory);
  std::error_code error;
  bool shared = std::filesystem::is_directory(ours / "version-2", error);
  for (const FilePath& source : sources) {
    // Synod renames and deletes entries whose names start with "synod".
    const bool among_ours = source.string().starts_with((ours / "synod").string());
    shared = shared || among_ours || IsAtOrBelow(ours, source);
  }
  if (!shared) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(key, "=", directory, " overlaps ZooKeeper's data, which stays untouched as the way back. On every ",
                   "host, set ", key, " to a new directory, and copy the file myid into the new dataDir"));
}

// Empty if both can be of one ensemble. There a zxid names one transaction, and within an epoch one log continues the
// other. The end of an earlier epoch's log can have been discarded, so it proves nothing.
std::string FindContradiction(const zkdata::Image& older, const zkdata::Image& newer) {
  if (older.zxid() == newer.zxid() && older.digest() != newer.digest()) return "different znodes at the same zxid";
  const bool continues = older.zxid() >> 32 == newer.zxid() >> 32;
  for (const auto& [path, node] : newer.nodes()) {
    if (node.czxid == 0 || node.czxid > older.zxid()) continue;
    const auto twin = older.nodes().find(path);
    const bool has_twin = twin != older.nodes().end() && twin->second.czxid == node.czxid;
    if (has_twin ? twin->second.ctime_ms != node.ctime_ms : continues && node.stored_owner == 0)
      return absl::StrCat("different histories of ", Printable(path));
  }
  return "";
}

}  // namespace

absl::Status CheckImportPaths(const std::vector<ZooKeeperPaths>& sources, const ServerConfig& config) {
  std::set<FilePath> directories;
  for (const ZooKeeperPaths& source : sources) {
    for (const FilePath& directory : ZooKeeperDirectories(source)) {
      if (directories.insert(directory).second) continue;
      return absl::FailedPreconditionError(
          absl::StrCat(directory.string(), " is given for two servers; name each server's directories once"));
    }
  }
  SYNOD_RETURN_IF_ERROR(CheckDirectoryApart("dataDir", config.data_dir, directories));
  SYNOD_RETURN_IF_ERROR(CheckDirectoryApart("dataLogDir", config.data_log_dir, directories));
  if (!config.audit_enabled || !directories.contains(ResolvedPath(AuditFileOf(config)).parent_path()))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("audit.file=", config.audit_file, " is among ZooKeeper's files; choose another directory"));
}

int64_t ImportSource::zxid() const { return std::max(loaded.image.zxid(), loaded.current_epoch.value_or(0) << 32); }

bool ImportSource::NewerThan(const ImportSource& other) const {
  const auto vote = [](const ImportSource& source) {
    return std::pair(source.zxid() >> 32, source.loaded.image.zxid());
  };
  return vote(*this) > vote(other);
}

absl::Status CheckSameHistory(const ImportSource& a, const ImportSource& b) {
  const zkdata::Image &first = a.loaded.image, &second = b.loaded.image;
  const std::string contradiction =
      first.zxid() < second.zxid() ? FindContradiction(first, second) : FindContradiction(second, first);
  if (contradiction.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(a.data_dir, " and ", b.data_dir, " have ", contradiction,
                   ", so they belong to different ensembles or have diverged; name only those that you trust"));
}

absl::StatusOr<ImportSource> ReadImportSource(const ZooKeeperPaths& paths) {
  const std::set<FilePath> directories = ZooKeeperDirectories(paths);
  const auto times = ModificationTimes(directories);
  absl::StatusOr<zkdata::LoadedDirectory> loaded = zkdata::LoadDirectory(paths.data_dir, paths.log_dir);
  if (absl::IsFailedPrecondition(loaded.status()))
    return absl::FailedPreconditionError(absl::StrCat(loaded.status().message(), " (--zookeeper-log-dir DIR)"));
  std::string in_use = FindWritingProcess(directories);
  if (in_use.empty() && times != ModificationTimes(directories))
    in_use = absl::StrCat("the files in ", paths.data_dir, " changed while they were read");
  if (!loaded.ok()) {
    if (in_use.empty()) return loaded.status();
    return absl::Status(loaded.status().code(),
                        absl::StrCat(loaded.status().message(), "; ZooKeeper is still running (", in_use,
                                     "), so stop it and try again"));
  }
  if (const int64_t epoch = loaded->current_epoch.value_or(0); epoch < 0 || epoch >= INT32_MAX)
    return absl::DataLossError(absl::StrCat("the file currentEpoch in ", paths.data_dir, " is out of range: ", epoch));
  return ImportSource{paths.data_dir, *std::move(loaded), std::move(in_use)};
}

}  // namespace synod::server
