#include "coordinator/raft/storage/segment_pool.h"

#include <algorithm>
#include <memory>

#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/disk_reserve.h"

namespace synod::storage {

void SegmentPool::SpareJob::Run() {
  absl::StatusOr<std::unique_ptr<File>> file = fs_->Open(path_, OpenMode::kCreate);
  if (!file.ok()) return;
  succeeded_ = (*file)->Preallocate(bytes_).ok() && (*file)->Sync().ok();
  if (!succeeded_) fs_->Remove(path_).IgnoreError();
}

absl::Status SegmentPool::Adopt(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    next_spare_ = std::max(next_spare_, *ParseSpareName(name) + 1);
    uint64_t size = 0;
    {
      SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<File> file, fs_->Open(PathOf(name), OpenMode::kRead));
      SYNOD_ASSIGN_OR_RETURN(size, file->Size());
    }
    if (Wants(size)) {
      spares_.push_back(PathOf(name));
    } else {
      SYNOD_RETURN_IF_ERROR(fs_->Remove(PathOf(name)));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<LogSegment> SegmentPool::Create(StorageId storage, uint64_t number, uint64_t size) {
  std::unique_ptr<File> file;
  std::string path;
  if (size == options_.segment_bytes && !spares_.empty()) {
    path = std::move(spares_.back());
    spares_.pop_back();
    SYNOD_ASSIGN_OR_RETURN(file, fs_->Open(path, OpenMode::kWrite));
  } else {
    path = NewSparePath();
    SYNOD_RETURN_IF_ERROR(WithReserve(options_.on_disk_full, [&] {
      SYNOD_ASSIGN_OR_RETURN(file, fs_->Open(path, OpenMode::kCreate));
      return file->Preallocate(size);
    }));
  }
  SYNOD_RETURN_IF_ERROR(file->WriteAt(0, EncodeSegmentHeader(storage, number, size)));
  SYNOD_RETURN_IF_ERROR(fs_->Rename(path, PathOf(SegmentName(number))));
  LogSegment segment;
  segment.number = number;
  segment.size = size;
  segment.file = std::move(file);
  return segment;
}

absl::Status SegmentPool::Release(const LogSegment& segment) {
  const std::string path = PathOf(SegmentName(segment.number));
  if (!Wants(segment.size)) return fs_->Remove(path);
  std::string spare = NewSparePath();
  SYNOD_RETURN_IF_ERROR(fs_->Rename(path, spare));
  spares_.push_back(std::move(spare));
  return absl::OkStatus();
}

std::optional<SegmentPool::SpareJob> SegmentPool::PlanSpare() {
  if (!spares_.empty() || options_.spares_max == 0) return std::nullopt;
  return SpareJob(fs_, NewSparePath(), options_.segment_bytes);
}

void SegmentPool::Finish(const SpareJob& job) {
  SYNOD_CHECK_LE(spares_.size(), options_.spares_max);
  if (job.succeeded()) spares_.push_back(job.path());
}

}  // namespace synod::storage
