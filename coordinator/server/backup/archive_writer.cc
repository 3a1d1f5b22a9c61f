#include "coordinator/server/backup/archive_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/backup/entry_checksum.h"
#include "coordinator/server/backup/private_file.h"

namespace synod::backup {
namespace {

LogPosition StartOfChain(const Header& header) {
  return {.ensemble = header.ensemble,
          .last = {header.meta.term, header.meta.index},
          .payload_checksum = LogClockChecksum(header.meta.log_clock_us),
          .time_ms = header.time_ms};
}

}  // namespace

absl::StatusOr<ArchiveWriter> ArchiveWriter::Open(storage::FileSystem* fs, const std::string& directory,
                                                  uint64_t segment_bytes) {
  ArchiveWriter writer;
  writer.fs_ = fs;
  writer.directory_ = directory;
  writer.segment_bytes_ = segment_bytes;
  SYNOD_RETURN_IF_ERROR(fs->CreateDirectories(directory));
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = fs->Lock(directory + "/lock");
  if (absl::IsFailedPrecondition(lock.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("another archiver is writing to ", directory, "; stop it, or choose another directory"));
  }
  SYNOD_ASSIGN_OR_RETURN(writer.lock_, std::move(lock));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<ArchiveFile> files, ListArchive(fs, directory));
  for (const ArchiveFile& file : files) writer.number_ = std::max(writer.number_, file.number);
  if (!files.empty()) writer.chain_ = files.back().chain;

  // A killed archiver may have left the next file under its temporary name.
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> names, fs->List(directory));
  for (const std::string& name : names) {
    const std::string path = absl::StrCat(directory, directory.ends_with('/') ? "" : "/", name);
    const std::string final_path = path.substr(0, path.rfind(kTemporaryInfix));
    if (final_path == writer.NextBackupPath(true) || final_path == writer.NextBackupPath(false) ||
        final_path == ArchivePath(directory, writer.chain_, writer.number_ + 1, false))
      SYNOD_RETURN_IF_ERROR(fs->Remove(path));
  }

  const absl::Status resumed = writer.Resume(files);
  if (!absl::IsDataLoss(resumed)) SYNOD_RETURN_IF_ERROR(resumed);
  writer.damage_ = resumed;
  return writer;
}

// Checks all that a restore of the newest state would read, so that nothing is appended behind damage.
absl::Status ArchiveWriter::Resume(const std::vector<ArchiveFile>& files) {
  const auto newest = [&](bool is_backup) {
    return std::find_if(files.rbegin(), files.rend(),
                        [&](const ArchiveFile& file) { return file.chain == chain_ && file.is_backup == is_backup; });
  };
  const auto backup = newest(true);
  const auto segment = newest(false);
  std::optional<LogPosition> end;
  if (segment != files.rend()) {
    SYNOD_ASSIGN_OR_RETURN(SegmentReader reader, SegmentReader::Open(fs_, segment->path, segment == files.rbegin()));
    for (bool more = true; more;) {
      SYNOD_ASSIGN_OR_RETURN(const std::optional<consensus::Entry> entry, reader.Next());
      more = entry.has_value();
    }
    end = reader.position();
    if (segment == files.rbegin()) {
      size_ = reader.frames().offset();
      SYNOD_ASSIGN_OR_RETURN(segment_, fs_->Open(segment->path, storage::OpenMode::kWrite));
      SYNOD_RETURN_IF_ERROR(segment_->Truncate(size_));
      SYNOD_RETURN_IF_ERROR(segment_->Sync());
    }
  }
  if (backup == files.rend()) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const Header header, ReadBackup(fs_, backup->path, nullptr));
  if (end && segment->number < backup->number && end->last.index > header.meta.index)
    return absl::DataLossError(absl::StrCat(backup->path, " is an older backup than its name says"));
  ArchiveReader chain(fs_, files, static_cast<size_t>(&*backup - files.data()), header);
  for (bool more = true; more;) {
    SYNOD_ASSIGN_OR_RETURN(const std::optional<consensus::Entry> entry, chain.Next());
    more = entry.has_value();
  }
  position_ = end.value_or(StartOfChain(header));
  last_backup_ms_ = header.time_ms;
  return absl::OkStatus();
}

std::string ArchiveWriter::NextBackupPath(bool new_chain) const {
  return ArchivePath(directory_, chain_ + (new_chain ? 1 : 0), number_ + 1, true);
}

// The log continues in a new file, so that the backup needs none of the files before it.
void ArchiveWriter::OnBackup(const Header& header, bool new_chain) {
  ++number_;
  segment_.reset();
  last_backup_ms_ = header.time_ms;
  if (!new_chain) return;
  ++chain_;
  position_ = StartOfChain(header);
}

absl::Status ArchiveWriter::StartSegment() {
  const std::string path = ArchivePath(directory_, chain_, number_ + 1, false);
  std::string header;
  AppendSegmentHeader(&*position_, &header);
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<PrivateFile> created, PrivateFile::Create(fs_, path));
  SYNOD_RETURN_IF_ERROR(created->file()->WriteAt(0, header));
  SYNOD_RETURN_IF_ERROR(created->Commit());
  SYNOD_ASSIGN_OR_RETURN(segment_, fs_->Open(path, storage::OpenMode::kWrite));
  size_ = header.size();
  ++number_;
  return absl::OkStatus();
}

absl::Status ArchiveWriter::Append(absl::Span<const consensus::Entry> entries, int64_t confirmed_ms) {
  if (entries.empty() && confirmed_ms == 0) return absl::OkStatus();
  // What is appended to a deleted file would be lost unnoticed.
  if (segment_ != nullptr && !fs_->Exists(ArchivePath(directory_, chain_, number_, false)))
    return absl::NotFoundError(
        absl::StrCat(ArchivePath(directory_, chain_, number_, false), " was deleted while in use"));
  if (segment_ == nullptr || size_ >= segment_bytes_) SYNOD_RETURN_IF_ERROR(StartSegment());
  LogPosition position = *position_;
  std::string bytes;
  for (const consensus::Entry& entry : entries) SYNOD_RETURN_IF_ERROR(AppendEntry(entry, &position, &bytes));
  if (confirmed_ms != 0) AppendTimeMark(confirmed_ms, &position, &bytes);
  SYNOD_RETURN_IF_ERROR(segment_->WriteAt(size_, bytes));
  SYNOD_RETURN_IF_ERROR(segment_->Sync());
  size_ += bytes.size();
  position_ = position;
  return absl::OkStatus();
}

}  // namespace synod::backup
