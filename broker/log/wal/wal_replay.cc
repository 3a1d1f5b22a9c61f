#include "broker/log/wal/wal_replay.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/disk_space.h"
#include "broker/log/log_files.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/wal_format.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Oldest first.
absl::StatusOr<std::vector<uint64_t>> ListWalFiles(storage::FileSystem* files, const std::string& folder) {
  std::vector<uint64_t> ids;
  const absl::StatusOr<std::vector<std::string>> names = files->List(folder);
  if (absl::IsNotFound(names.status())) return ids;
  SYNOD_RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> id = ParseWalFileName(name)) ids.push_back(*id);
  }
  return ids;
}

// A batch's checksum covers neither its base offset nor its leader epoch, but that of a frame does (B33).
void CopyUncheckedFields(std::string_view logged, std::string* stored) {
  for (size_t at = 0; at + kBatchHeaderBytes <= stored->size();) {
    const BatchHeader batch = BatchHeader::Decode(logged.substr(at));
    const auto header =
        StampedHeader(std::string_view(*stored).substr(at), batch.base_offset, LeaderEpoch(batch.leader_epoch));
    stored->replace(at, header.size(), header.data(), header.size());
    at += batch.size_bytes();
  }
}

// Whether writing `bytes` would change an intact batch. That takes a lost release, or files that were exchanged by
// hand. What a power failure has lost usually reads as zeros, so the segment is seldom scanned.
absl::StatusOr<bool> ContradictsSegment(storage::File* file, uint64_t size, uint64_t position, std::string_view bytes) {
  std::string stored(std::min<uint64_t>(bytes.size(), size - position), '\0');
  SYNOD_RETURN_IF_ERROR(AsReadError(file->Read(position, stored.size(), stored.data()).status()));
  if (bytes.starts_with(stored)) return false;
  CopyUncheckedFields(bytes, &stored);
  const auto other = std::mismatch(stored.begin(), stored.end(), bytes.begin(),
                                   [](char found, char logged) { return found == logged || found == '\0'; });
  if (other.first == stored.end()) return false;
  BatchScanner scanner(file, 0, size, BatchScanner::Depth::kWhole);
  while (scanner.Next()) {
    if (scanner.next_position() > position + static_cast<uint64_t>(other.first - stored.begin())) return true;
  }
  if (scanner.status().ok() || absl::IsDataLoss(scanner.status())) return false;
  return scanner.status();
}

class WalReplay {
 public:
  WalReplay(storage::FileSystem* files, std::string log_dir) : files_(files), log_dir_(std::move(log_dir)) {}

  absl::Status Run(ParallelFor parallel_for) {
    const std::string folder = log_dir_ + kWalFolder;
    SYNOD_ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, ListWalFiles(files_, folder));
    for (const uint64_t id : ids) SYNOD_RETURN_IF_ERROR(Load(absl::StrCat(folder, "/", WalFileName(id)), id));
    // Makes room on a full disk.
    if (!spare_.empty()) SYNOD_RETURN_IF_ERROR(files_->Remove(spare_));
    std::vector<const std::vector<WalEntry>*> all;
    all.reserve(replicas_.size());
    for (const auto& [name, entries] : replicas_) all.push_back(&entries);
    SYNOD_RETURN_IF_ERROR(parallel_for(all.size(), [&](size_t i) { return RestoreReplica(*all[i]); }));
    // A replica that was skipped because it had been deleted must not return.
    if (!replicas_.empty()) SYNOD_RETURN_IF_ERROR(files_->SyncDirectory(log_dir_));
    if (!all.empty()) SLOG_INFO("{}: replayed the write-ahead log for {} replicas", log_dir_, all.size());
    if (corrupt_.empty()) return DeleteWriteAheadLog(files_, log_dir_);
    const std::string kept = absl::StrCat(folder, ".corrupt.", ids.front());
    SLOG_ERROR(
        "the write-ahead log is corrupt before {}, so replicas in {} may lack their last records; moving it to {}. See "
        "\"Write-ahead log\" in docs/disks.md",
        corrupt_, log_dir_, kept);
    SYNOD_RETURN_IF_ERROR(files_->Rename(folder, kept));
    return files_->SyncDirectory(log_dir_);
  }

 private:
  absl::Status Load(const std::string& path, uint64_t id) {
    SYNOD_ASSIGN_OR_RETURN(std::string bytes, ReadOrFail(files_, path));
    SYNOD_ASSIGN_OR_RETURN(const std::vector<WalFrame> frames,
                           DecodeWalFile(id, contents_.emplace_back(std::move(bytes))));
    spare_ = frames.empty() ? path : "";
    for (const WalFrame& frame : frames) {
      // A frame is written only after the previous one is durable, so a crash leaves no gap.
      const bool gap = last_frame_ ? frame.number > *last_frame_ + 1 : frame.position > 0 || contents_.size() > 1;
      if (gap && corrupt_.empty()) corrupt_ = absl::StrCat("byte ", frame.position, " of ", path);
      last_frame_ = frame.number;
      for (const WalEntry& entry : frame.entries) {
        if (entry.batches.empty()) {
          replicas_.erase(entry.replica);
        } else {
          replicas_[entry.replica].push_back(entry);
        }
      }
    }
    return absl::OkStatus();
  }

  absl::Status RestoreReplica(const std::vector<WalEntry>& entries) const {
    // A log syncs a segment itself before it adds an entry for the next one.
    for (const std::string& path : SegmentPathsOf(log_dir_, entries.back()))
      SYNOD_RETURN_IF_ERROR(RestoreSegment(path, entries));
    return absl::OkStatus();
  }

  absl::Status RestoreSegment(const std::string& path, const std::vector<WalEntry>& entries) const {
    SYNOD_ASSIGN_OR_RETURN(const TopicId stored, StoredTopic(files_, storage::DirectoryOf(path)));
    const absl::StatusOr<std::unique_ptr<storage::File>> file = files_->Open(path, storage::OpenMode::kWrite);
    if (absl::IsNotFound(file.status())) return absl::OkStatus();  // deleted, or at the other path
    SYNOD_RETURN_IF_ERROR(file.status());
    std::map<uint64_t, std::string> runs;  // adjacent entries, by position
    auto run = runs.end();
    for (const WalEntry& entry : entries) {
      if (entry.segment != entries.back().segment || (entry.topic_id != stored && !stored.empty())) continue;
      if (run == runs.end() || run->first + run->second.size() != entry.position)
        run = runs.insert_or_assign(entry.position, std::string()).first;
      run->second.append(entry.batches);
    }
    for (const auto& [position, bytes] : runs) SYNOD_RETURN_IF_ERROR(Restore(file->get(), path, position, bytes));
    return AsFatal((*file)->Sync());
  }

  absl::Status Restore(storage::File* file, const std::string& path, uint64_t position, std::string_view bytes) const {
    SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
    SYNOD_ASSIGN_OR_RETURN(const bool misfit, position > size ? absl::StatusOr<bool>(true)
                                                              : ContradictsSegment(file, size, position, bytes));
    if (misfit) {
      SLOG_WARN_LIMITED("{}: ignoring {} bytes of the write-ahead log, which do not continue this segment at byte {}",
                        path, bytes.size(), position);
      return absl::OkStatus();
    }
    // Also if the file shows the same bytes: after a failed sync only data that is written again reaches the disk.
    absl::Status status = file->WriteAt(position, bytes);
    if (absl::IsResourceExhausted(status)) {
      files_->Remove(log_dir_ + kBallastFile).IgnoreError();
      status = file->WriteAt(position, bytes);
    }
    if (!absl::IsResourceExhausted(status)) return status;
    return absl::InternalError(absl::StrCat("cannot replay the write-ahead log (", status.message(),
                                            "): free some space on the disk, but keep ", log_dir_, kWalFolder));
  }

  storage::FileSystem* const files_;
  const std::string log_dir_;
  std::deque<std::string> contents_;  // of the files; entries refer to them
  std::map<std::string_view, std::vector<WalEntry>> replicas_;
  std::optional<uint64_t> last_frame_;
  std::string corrupt_;  // the first place
  std::string spare_;    // the last file, if it has no frames
};

}  // namespace

std::array<std::string, 2> SegmentPathsOf(const std::string& log_dir, const WalEntry& entry) {
  const std::string tail = absl::StrCat("/", Sv(entry.replica), "/", Segment{.base_offset = entry.segment}.LogName());
  return {log_dir + tail, absl::StrCat(log_dir, kQuarantineFolder, "/", entry.topic_id.ToString(), tail)};
}

absl::Status ReplayWriteAheadLog(storage::FileSystem* files, const std::string& log_dir, ParallelFor parallel_for) {
  return WalReplay(files, log_dir).Run(parallel_for);
}

absl::Status DeleteWriteAheadLog(storage::FileSystem* files, const std::string& log_dir) {
  const std::string folder = log_dir + kWalFolder;
  SYNOD_ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, ListWalFiles(files, folder));
  for (const uint64_t id : ids) SYNOD_RETURN_IF_ERROR(RemoveTree(files, absl::StrCat(folder, "/", WalFileName(id))));
  // Also without files: an earlier process may have exited before this sync.
  return files->IsDirectory(folder) ? AsDirectorySyncResult(files->SyncDirectory(folder)) : absl::OkStatus();
}

}  // namespace synod::broker::log
