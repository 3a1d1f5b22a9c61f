#include "coordinator/migration/zkdata/directory.h"

#include <algorithm>
#include <charconv>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/zkdata/compression.h"
#include "coordinator/migration/zkdata/replay.h"
#include "coordinator/migration/zkdata/snapshot.h"
#include "coordinator/migration/zkdata/txn_log.h"
#include "coordinator/runtime/files/posix_file.h"

namespace synod::zkdata {
namespace {

struct NumberedFile {
  int64_t zxid = 0;
  std::string path;
};

absl::Status InFile(const std::string& path, const absl::Status& status) {
  return {status.code(), absl::StrCat(path, ": ", status.message())};
}

// Finds and reads the files of one server.
class DirectoryReader {
 public:
  absl::StatusOr<LoadedDirectory> Load(const std::string& data_dir, const std::string& log_dir) {
    SYNOD_RETURN_IF_ERROR(FindFiles(data_dir, log_dir));
    SYNOD_ASSIGN_OR_RETURN(const std::optional<int64_t> epoch, ReadEpoch(Inner(data_dir) + "/currentEpoch"));
    SYNOD_ASSIGN_OR_RETURN(Replay replay, Start());
    SYNOD_RETURN_IF_ERROR(ReadLogs(&replay));
    SYNOD_ASSIGN_OR_RETURN(LoadedDirectory loaded, std::move(replay).Finish());
    loaded.current_epoch = epoch;
    loaded.notes.insert(loaded.notes.begin(), notes_.begin(), notes_.end());
    return loaded;
  }

  // Why the newest snapshot was not used; empty if it was.
  const std::string& snapshot_damage() const { return snapshot_damage_; }

 private:
  std::string Inner(std::string directory) {
    while (directory.size() > 1 && directory.back() == '/') directory.pop_back();
    return files_.IsDirectory(directory + "/version-2") ? directory + "/version-2" : directory;
  }

  // In the order of their zxids.
  absl::StatusOr<std::vector<NumberedFile>> List(const std::string& directory, std::string_view prefix) {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(directory));
    std::vector<NumberedFile> found;
    for (const std::string& name : names) {
      if (!name.starts_with(prefix)) continue;
      NumberedFile file{.path = absl::StrCat(directory, "/", name)};
      const auto [end, error] = std::from_chars(name.data() + prefix.size(), name.data() + name.size(), file.zxid, 16);
      const std::string_view suffix(end);
      if (error == std::errc() && file.zxid >= 0 &&
          (suffix.empty() || (prefix == "snapshot." && (suffix == ".gz" || suffix == ".snappy")))) {
        found.push_back(std::move(file));
      } else {
        notes_.push_back(absl::StrCat(file.path, " was ignored because of its name"));
      }
    }
    std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.zxid < b.zxid; });
    return found;
  }

  absl::Status FindFiles(const std::string& data_dir, const std::string& log_dir) {
    const std::string data = Inner(data_dir);
    const std::string logs = log_dir.empty() ? data : Inner(log_dir);
    SYNOD_ASSIGN_OR_RETURN(snapshots_, List(data, "snapshot."));
    SYNOD_ASSIGN_OR_RETURN(logs_, List(logs, "log."));
    if (!logs_.empty()) return absl::OkStatus();
    if (snapshots_.empty()) {
      return absl::NotFoundError(
          absl::StrCat(data, " has no ZooKeeper snapshot or transaction log; name the dataDir of ZooKeeper's zoo.cfg"));
    }
    // A snapshot alone looks sound, but lacks everything that was written after it.
    SYNOD_ASSIGN_OR_RETURN(const std::vector<NumberedFile> beside_snapshots, List(data, "log."));
    if (log_dir.empty() || !beside_snapshots.empty() || (logs != data && !logs.ends_with("version-2"))) {
      return absl::FailedPreconditionError(
          absl::StrCat(logs,
                       " has no transaction log; give ZooKeeper's dataLogDir as the log directory, or the data "
                       "directory itself if the server has no other"));
    }
    notes_.push_back(absl::StrCat(logs, " has no transaction log, so only the snapshot was read"));
    return absl::OkStatus();
  }

  absl::StatusOr<JuteReader::Source> Open(const std::string& path) {
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, files_.Open(path, storage::OpenMode::kRead));
    return JuteReader::Source([file, offset = uint64_t{0}](char* buffer, size_t, size_t room) mutable {
      absl::StatusOr<size_t> size = file->Read(offset, room, buffer);
      if (size.ok()) offset += *size;
      return size;
    });
  }

  absl::StatusOr<std::optional<int64_t>> ReadEpoch(const std::string& path) {
    absl::StatusOr<JuteReader::Source> source = Open(path);
    if (absl::IsNotFound(source.status())) return std::optional<int64_t>();
    SYNOD_RETURN_IF_ERROR(source.status());
    JuteReader in(*std::move(source), /*checksummed=*/false);
    const std::string text(in.Peek(64));
    if (!in.ok()) return InFile(path, in.status());
    int32_t epoch = 0;
    if (absl::SimpleAtoi(text, &epoch) && epoch >= 0) return std::optional<int64_t>(epoch);
    return absl::DataLossError(absl::StrCat(path, ": offset 0: \"", text, "\" is not an epoch"));
  }

  // From the newest snapshot that is whole.
  absl::StatusOr<Replay> Start() {
    if (snapshots_.empty()) return Replay();
    std::set<int64_t> skipped;
    for (auto file = snapshots_.rbegin(); file != snapshots_.rend(); ++file) {
      SYNOD_ASSIGN_OR_RETURN(JuteReader::Source source, Open(file->path));
      if (file->path.ends_with(".gz")) source = FromGzip(std::move(source));
      if (file->path.ends_with(".snappy")) source = FromSnappy(std::move(source));
      absl::StatusOr<SnapshotFile> snapshot = ReadSnapshotFile(std::move(source));
      if (snapshot.ok()) {
        start_ = file->zxid;
        return Replay(*std::move(snapshot), file->path, file->zxid, std::move(skipped));
      }
      absl::Status status = InFile(file->path, snapshot.status());
      if (!absl::IsDataLoss(status)) return status;
      if (skipped.empty()) snapshot_damage_ = std::string(status.message());
      notes_.push_back(absl::StrCat("a damaged snapshot was skipped: ", status.message()));
      skipped.insert(file->zxid);
    }
    return absl::DataLossError("there is no older snapshot that is whole");
  }

  absl::Status ReadLogs(Replay* replay) {
    for (size_t i = 0; i < logs_.size(); ++i) {
      if (i + 1 < logs_.size() && logs_[i + 1].zxid <= start_) continue;
      const std::string& path = logs_[i].path;
      SYNOD_ASSIGN_OR_RETURN(JuteReader::Source source, Open(path));
      const absl::StatusOr<std::optional<uint64_t>> torn =
          ReadTxnLog(std::move(source), [&](const LogRecord& record) { return replay->Add(path, record); });
      if (!torn.ok()) return InFile(path, torn.status());
      if (torn->has_value()) {
        notes_.push_back(absl::StrCat(path, ": offset ", **torn,
                                      ": the log ends in a torn write, which was ignored, as ZooKeeper ignores it"));
      }
    }
    return absl::OkStatus();
  }

  storage::PosixFileSystem files_;
  std::vector<NumberedFile> snapshots_;
  std::vector<NumberedFile> logs_;
  int64_t start_ = 0;
  std::string snapshot_damage_;
  std::vector<std::string> notes_;
};

}  // namespace

absl::StatusOr<LoadedDirectory> LoadDirectory(const std::string& data_dir, const std::string& log_dir) {
  DirectoryReader reader;
  absl::StatusOr<LoadedDirectory> loaded = reader.Load(data_dir, log_dir);
  if (loaded.ok()) {
    for (std::string& note : loaded->notes) note = Printable(note);
    return loaded;
  }
  std::string message(loaded.status().message());
  if (!reader.snapshot_damage().empty()) message = absl::StrCat(reader.snapshot_damage(), "; and ", message);
  if (absl::IsDataLoss(loaded.status())) message += "; use the files of another server of the ensemble, or a backup";
  return absl::Status(loaded.status().code(), Printable(message));
}

}  // namespace synod::zkdata
