#include "coordinator/raft/storage/repair_file.h"

#include <algorithm>

#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/disk_reserve.h"

namespace synod::storage {

void RepairFile::Retain(const ScannedRecord& record) {
  SYNOD_CHECK(file_ != nullptr && record.segment == kRepairSegment);
  end_ = std::max(end_, record.end());
}

void RepairFile::Index(const ScannedRecord& record) {
  SYNOD_CHECK(file_ != nullptr && record.segment == kRepairSegment);
  entries_[record.header.index] = {record.offset, record.end()};
}

std::optional<RecordPlace> RepairFile::Find(LogIndex index) const {
  const auto it = entries_.find(index);
  if (it == entries_.end()) return std::nullopt;
  return RecordPlace{file_.get(), kRepairSegment, it->second.begin, it->second.end - it->second.begin};
}

absl::Status RepairFile::Write(const RecordHeader& header, std::string_view payload) {
  SYNOD_CHECK_EQ(header.payload_bytes, payload.size());
  if (!file_) {
    SYNOD_RETURN_IF_ERROR(WithReserve(on_disk_full_, [this] {
      SYNOD_ASSIGN_OR_RETURN(file_, fs_->Open(path(), OpenMode::kCreate));
      return absl::OkStatus();
    }));
    SYNOD_RETURN_IF_ERROR(fs_->SyncDirectory(directory_));
  }
  std::string record(RecordBytes(payload.size()), '\0');
  EncodeHeader(header, kRepairSegment, end_, record.data());
  std::copy(payload.begin(), payload.end(), record.begin() + kRecordHeaderBytes);
  SYNOD_RETURN_IF_ERROR(WithReserve(on_disk_full_, [&] { return file_->WriteAt(end_, record); }));
  SYNOD_RETURN_IF_ERROR(file_->Sync());
  // A truncation erases only the copy that is indexed, so an older one must not remain.
  if (const auto old = entries_.find(header.index); old != entries_.end()) {
    SYNOD_RETURN_IF_ERROR(WriteZeros(file_.get(), old->second.begin, old->second.end));
    SYNOD_RETURN_IF_ERROR(file_->Sync());
  }
  entries_[header.index] = {end_, end_ + record.size()};
  end_ += record.size();
  return absl::OkStatus();
}

absl::Status RepairFile::EraseFrom(LogIndex from) {
  const auto begin = entries_.lower_bound(from);
  if (begin == entries_.end()) return absl::OkStatus();
  for (auto it = begin; it != entries_.end(); ++it) {
    SYNOD_RETURN_IF_ERROR(WriteZeros(file_.get(), it->second.begin, it->second.end));
  }
  SYNOD_RETURN_IF_ERROR(file_->Sync());
  entries_.erase(begin, entries_.end());
  return absl::OkStatus();
}

absl::StatusOr<bool> RepairFile::DropBefore(LogIndex first) {
  entries_.erase(entries_.begin(), entries_.lower_bound(first));
  if (!entries_.empty()) return false;
  return DropAll();
}

absl::StatusOr<bool> RepairFile::DropAll() {
  entries_.clear();
  if (!file_) return false;
  file_.reset();
  end_ = 0;
  SYNOD_RETURN_IF_ERROR(fs_->Remove(path()));
  return true;
}

}  // namespace synod::storage
