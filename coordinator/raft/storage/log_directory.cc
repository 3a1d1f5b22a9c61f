#include "coordinator/raft/storage/log_directory.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/checked_read.h"

namespace synod::storage {
namespace {

constexpr uint32_t kIdentityMagic = 0x49485953;  // "SYHI"

absl::Status ScanSegmentFile(FileSystem* fs, const std::string& path, uint64_t number, const StoredState& stored,
                             bool writable, std::string* buffer, ScannedLog* out) {
  ScannedSegment segment;
  segment.number = number;
  SYNOD_ASSIGN_OR_RETURN(segment.file, OpenChecked(fs, path, writable ? OpenMode::kWrite : OpenMode::kRead));
  if (writable) {
    SYNOD_RETURN_IF_ERROR(NotDamage(segment.file->Sync()));
    segment.file->DropCache();
  }
  SYNOD_RETURN_IF_ERROR(ReadChecked(segment.file.get(), path, buffer));
  const std::string& bytes = *buffer;
  segment.size = bytes.size();
  segment.header = CheckSegmentHeader(bytes, stored.identity.storage, number);
  if (segment.header == SegmentHeaderState::kNewerFormat) {
    return absl::UnimplementedError(absl::StrCat(path, " was written by a newer version of Synod"));
  }
  ScanRecords(bytes, kSegmentHeaderBytes, number, stored.identity.storage, &out->records);
  out->segments.push_back(std::move(segment));
  return absl::OkStatus();
}

absl::Status ScanRepairs(FileSystem* fs, const std::string& directory, const StoredState& stored, bool writable,
                         ScannedLog* out) {
  std::string path = absl::StrCat(directory, "/", kRepairName);
  absl::StatusOr<std::unique_ptr<File>> file = OpenChecked(fs, path, writable ? OpenMode::kWrite : OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(out->repair, std::move(file));
  if (writable) {
    SYNOD_RETURN_IF_ERROR(NotDamage(out->repair->Sync()));
    out->repair->DropCache();
  }
  std::string bytes;
  SYNOD_RETURN_IF_ERROR(ReadChecked(out->repair.get(), path, &bytes));
  ScanRecords(bytes, 0, kRepairSegment, stored.identity.storage, &out->records);
  return absl::OkStatus();
}

// D5: what was synced behind the last record found would pass for a torn tail, were it not for the file itself. Behind
// other segments the records there tell how far this one went.
bool LostItsEnd(const ScannedLog& log, const ScannedSegment& segment) {
  if (segment.number > log.identity.highest_segment) return false;  // no sync covered it yet
  bool any_record = false;
  for (const ScannedRecord& record : log.records) {
    if (record.segment > segment.number) return false;
    any_record = any_record || record.segment == segment.number;
  }
  return segment.header == SegmentHeaderState::kCutShort ||
         (segment.header == SegmentHeaderState::kBlank && !any_record);
}

}  // namespace

std::string LogIdentity::Encode() const {
  ByteWriter w;
  w.U64(storage.value());
  w.U64(highest_segment);
  return w.Take();
}

absl::StatusOr<LogIdentity> LogIdentity::Decode(std::string_view bytes) {
  ByteReader r(bytes);
  LogIdentity identity;
  identity.storage = StorageId(r.U64());
  identity.highest_segment = r.U64();
  SYNOD_RETURN_IF_ERROR(r.Finish("log identity"));
  return identity;
}

SlotPair::Name LogIdentityName(const std::string& directory) { return {directory, "identity", kIdentityMagic}; }

absl::StatusOr<ScannedLog> ScanLogDirectory(FileSystem* fs, const std::string& directory, const StoredState& stored,
                                            bool writable) {
  ScannedLog out;
  SYNOD_ASSIGN_OR_RETURN(out.identity_slots, SlotPair::Load(fs, LogIdentityName(directory), writable));
  SYNOD_ASSIGN_OR_RETURN(out.identity, LogIdentity::Decode(out.identity_slots->body()));
  if (out.identity.storage != stored.identity.storage) {
    return absl::FailedPreconditionError(
        absl::StrFormat("the log in %s belongs to storage %016x, but the hard state belongs to storage %016x; check "
                        "that dataDir and dataLogDir are those of the same server",
                        directory, out.identity.storage.value(), stored.identity.storage.value()));
  }
  SYNOD_RETURN_IF_ERROR(ScanRepairs(fs, directory, stored, writable, &out));
  SYNOD_ASSIGN_OR_RETURN(std::vector<std::string> names, ListChecked(fs, directory));
  std::string buffer;
  for (const std::string& name : names) {
    std::string path = absl::StrCat(directory, "/", name);
    if (ParseSpareName(name)) out.spares.push_back(name);
    std::optional<uint64_t> number = ParseSegmentName(name);
    if (!number) continue;
    if (*number < stored.base_segment) {
      out.leftovers.push_back(name);
      continue;
    }
    SYNOD_RETURN_IF_ERROR(ScanSegmentFile(fs, path, *number, stored, writable, &buffer, &out));
  }
  uint64_t highest = out.segments.empty() ? 0 : out.segments.back().number;
  if (out.identity.highest_segment >= stored.base_segment && highest < out.identity.highest_segment) {
    return absl::DataLossError(absl::StrCat("the last log segment ", directory, "/",
                                            SegmentName(out.identity.highest_segment),
                                            " is missing, so the entries that this server acknowledged are unknown"));
  }
  for (const ScannedSegment& segment : out.segments) {
    if (!LostItsEnd(out, segment)) continue;
    return absl::DataLossError(absl::StrCat("the log segment ", directory, "/", SegmentName(segment.number),
                                            " is truncated, so the entries that this server acknowledged are unknown"));
  }
  return out;
}

}  // namespace synod::storage
