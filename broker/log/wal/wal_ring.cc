#include "broker/log/wal/wal_ring.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/wal_format.h"
#include "broker/model/disk_reserve.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Larger writes make the kernel cache the file in larger folios, and each small write then costs more.
constexpr uint64_t kZeroedAtOnce = 16 << 10;

absl::Status CreateZeroedFile(storage::FileSystem* files, const std::string& path, uint64_t bytes) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, files->Open(path, storage::OpenMode::kCreate));
  const std::string zeros(std::min(bytes, kZeroedAtOnce), '\0');
  absl::Status status;
  for (uint64_t at = 0; at < bytes && status.ok(); at += zeros.size()) status = file->WriteAt(at, zeros);
  if (status.ok()) return AsFatal(file->Sync());
  files->Remove(path).IgnoreError();
  return status;
}

}  // namespace

WalRing::WalRing(Parts parts) : parts_(std::move(parts)), current_(parts_.options.seed / 2) { PrepareNext(); }

std::string WalRing::PathOf(uint64_t id) const {
  return absl::StrCat(parts_.log_dir, kWalFolder, "/", WalFileName(id));
}

// The end of each file is left to releases, which cannot wait for the next one.
uint64_t WalRing::room() const {
  const uint64_t usable = file_ == nullptr ? 0 : parts_.options.file_bytes - parts_.options.file_bytes / 64;
  return usable - std::min(usable, position_ + kWalHeaderBytes);
}

uint64_t WalRing::MakeRoom(uint64_t wanted) {
  if (room() < wanted && next_ != nullptr) {
    file_ = std::exchange(next_, nullptr);
    position_ = 0;
    ++current_;
    PrepareNext();
  }
  return room();
}

absl::Status WalRing::Write(const OwnedBytes& entries) {
  SYNOD_RETURN_IF_ERROR(file_->WriteOwned(position_, EncodeWalHeader(current_, frames_, entries.bytes), entries));
  position_ += kWalHeaderBytes + entries.bytes.size();
  ++frames_;
  return absl::OkStatus();
}

void WalRing::OnFlushed(uint64_t id) {
  flushed_ = id;
  PrepareNext();
}

void WalRing::Close() {
  scope_.Cancel();
  file_ = next_ = nullptr;
}

void WalRing::PrepareNext() {
  const bool reuse = first_ < flushed_;
  if (preparing_ || next_ != nullptr || (!reuse && current_ + 1 - first_ >= max_files())) return;
  preparing_ = true;
  const uint64_t bytes = parts_.options.file_bytes;
  const DiskSpace& space = *parts_.files->space();
  const auto total = static_cast<int64_t>(space.total_bytes());
  if (!reuse && total > 0 && std::cmp_less(RoomForMoves(static_cast<int64_t>(space.free_bytes()), total), bytes))
    return RetryLater();
  const auto opened = std::make_shared<std::shared_ptr<storage::File>>();
  auto prepare = [files = parts_.files->file_system(), reuse, oldest = PathOf(first_), path = PathOf(current_ + 1),
                  bytes, opened]() -> absl::Status {
    const absl::Status made = reuse ? files->Rename(oldest, path) : CreateZeroedFile(files, path, bytes);
    if (!reuse || !absl::IsNotFound(made)) SYNOD_RETURN_IF_ERROR(made);  // an earlier attempt may have renamed it
    SYNOD_RETURN_IF_ERROR(AsDirectorySyncResult(files->SyncDirectory(storage::DirectoryOf(path))));
    SYNOD_ASSIGN_OR_RETURN(*opened, files->Open(path, storage::OpenMode::kWrite));
    return absl::OkStatus();
  };
  parts_.runner->Run(std::move(prepare), scope_.Bind([this, reuse, opened](const absl::Status& status) {
    if (status.ok()) {
      next_ = std::move(*opened);
      if (reuse) ++first_;
      preparing_ = stuck_ = false;
    } else if (IsShortage(status)) {
      RetryLater();
    } else {
      return parts_.on_fatal(status);
    }
    parts_.on_progress();
  }));
}

void WalRing::RetryLater() {
  stuck_ = true;
  parts_.loop->PostAfter(kShortagePause, scope_.Bind([this] {
    preparing_ = false;
    PrepareNext();
  }));
}

void WalRing::CheckInvariants() const {
  SYNOD_CHECK(first_ <= flushed_ && flushed_ <= current_ + (file_ == nullptr ? 1 : 0));
  SYNOD_CHECK_LE(current_ + (next_ == nullptr ? 1 : 2) - first_, max_files());
  SYNOD_CHECK(!preparing_ || next_ == nullptr);
}

}  // namespace synod::broker::log
