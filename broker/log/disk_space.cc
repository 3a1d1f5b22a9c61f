#include "broker/log/disk_space.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/disk_reserve.h"
#include "coordinator/base/log.h"

namespace synod::broker::log {
namespace {

// The free space is measured again after this much, because others write to the disk too.
constexpr uint64_t kMaxAllowanceBytes = 16 << 20;
// Even the smallest append may take a new block.
constexpr uint64_t kDiskBlockBytes = 4096;

}  // namespace

void DiskSpace::Watch(std::string directory) {
  directory_ = std::move(directory);
  has_ballast_ = false;  // a replay may have deleted it
  Poll();
}

bool DiskSpace::Measure() {
  const uint64_t capacity = directory_.empty() ? 0 : file_system_->Capacity(directory_).value_or(0);
  const absl::StatusOr<uint64_t> available = capacity == 0 ? uint64_t{0} : file_system_->FreeSpace(directory_);
  const bool known = capacity > 0 && available.ok();
  free_bytes_ = known ? *available : 0;
  total_bytes_ = known ? capacity : 0;
  reserve_bytes_ = static_cast<uint64_t>(DiskReserveBytes(static_cast<int64_t>(total_bytes_)));
  const uint64_t usable = free_bytes_ - std::min(free_bytes_, reserve_bytes_);
  allowance_bytes_ = known ? std::min(usable, kMaxAllowanceBytes) : kMaxAllowanceBytes;
  return known;
}

void DiskSpace::Poll() {
  Measure();
  if (free_bytes_ < reserve_bytes_) return BecomeFull(absl::StrCat(free_bytes_, " bytes are free"));
  // The margin keeps the state from flapping.
  if (free_bytes_ < reserve_bytes_ + reserve_bytes_ / 4) return;
  if (std::exchange(full_, false)) SLOG_INFO("{}: the disk has free space again, writes are accepted", directory_);
  RestoreBallast();
}

absl::Status DiskSpace::Admit(uint64_t bytes) {
  if (!full_ && bytes > allowance_bytes_ && Measure()) {
    // The last batch may take half of the reserve.
    if (free_bytes_ < reserve_bytes_ || free_bytes_ < bytes + reserve_bytes_ / 2) {
      BecomeFull(absl::StrCat(free_bytes_, " bytes are free"));
    }
  }
  if (full_) {
    ++refused_appends_;
    return absl::ResourceExhaustedError(
        "the broker's disk is full: delete topics or records, lower retention, or add space");
  }
  allowance_bytes_ -= std::min(allowance_bytes_, bytes + kDiskBlockBytes);
  // Whoever plans a move compares this with the current sizes of the logs.
  free_bytes_ -= std::min(free_bytes_, bytes);
  return absl::OkStatus();
}

void DiskSpace::OnAppendFailed(const absl::Status& status) {
  ++refused_appends_;
  if (!directory_.empty()) BecomeFull(std::string(status.message()));
}

void DiskSpace::BecomeFull(std::string_view why) {
  if (std::exchange(full_, true)) return;
  SLOG_ERROR("{}: the disk is full ({}). Writes are refused until topics or records are deleted or space is added",
             directory_, why);
}

void DiskSpace::RestoreBallast() {
  if (has_ballast_ || reserve_bytes_ == 0) return;
  const storage::OpenMode mode =
      file_system_->Exists(BallastPath()) ? storage::OpenMode::kWrite : storage::OpenMode::kCreate;
  const absl::StatusOr<std::unique_ptr<storage::File>> file = file_system_->Open(BallastPath(), mode);
  has_ballast_ = file.ok() && (*file)->Preallocate(reserve_bytes_ / 16).ok();
  allowance_bytes_ = 0;
}

bool DiskSpace::ReleaseBallast() {
  has_ballast_ = false;
  return !directory_.empty() && file_system_->Remove(BallastPath()).ok();
}

bool DiskSpace::MakeRoom(uint64_t bytes) {
  const auto fits = [&] { return !Measure() || free_bytes_ >= bytes + 2 * kDiskBlockBytes; };
  return fits() || (ReleaseBallast() && fits());
}

}  // namespace synod::broker::log
