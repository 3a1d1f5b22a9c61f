#include "broker/disk/guarded_file_system.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/disk/disk_queue.h"
#include "broker/disk/gradual_removal.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::disk {
namespace {

// DiskQueue::Query for work that returns a StatusOr<T>.
template <typename T, typename Work>
absl::StatusOr<T> QueryFor(DiskQueue& queue, const std::string& path, const DiskQueue::After& after, Work work) {
  const auto value = std::make_shared<T>();
  SYNOD_RETURN_IF_ERROR(queue.Query(path, after, [value, work = std::move(work)]() -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(*value, work());
    return absl::OkStatus();
  }));
  return std::move(*value);
}

// The inode if there is one, because open files are renamed and their names are used again.
absl::StatusOr<std::string> IdentityOf(const storage::File& file, const std::string& path) {
  const int descriptor = storage::DescriptorOf(file);
  if (descriptor < 0) return path;
  struct stat facts {};
  if (fstat(descriptor, &facts) != 0)
    return absl::InternalError(absl::StrCat("stat ", path, ": ", std::strerror(errno)));
  return absl::StrCat(facts.st_ino, ":", facts.st_dev);
}

// On ext4 and XFS, opening a cached inode does not touch the disk. Always false before Linux 5.12.
bool OpensWithoutWaiting(const std::string& path) {
  const open_how how{.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_CACHED};
  const auto descriptor = static_cast<int>(syscall(SYS_openat2, AT_FDCWD, path.c_str(), &how, sizeof how));
  if (descriptor >= 0) close(descriptor);
  return descriptor >= 0;
}

class GuardedFile final : public storage::FileWrapper {
 public:
  GuardedFile(std::shared_ptr<DiskQueue> queue, std::shared_ptr<OpenFile> open)
      : queue_(std::move(queue)), open_(std::move(open)) {}
  ~GuardedFile() override {
    if (queue_->on_loop()) queue_->Close(std::move(open_));
  }

  absl::Status Write(uint64_t offset, absl::Span<const std::string_view> parts) override {
    if (queue_->on_loop()) return queue_->Write(open_, offset, parts, OwnedBytes());
    return Apply([&](File* file) { return file->Write(offset, parts); });
  }
  absl::Status WriteOwned(uint64_t offset, std::string_view head, const OwnedBytes& body) override {
    if (queue_->on_loop()) return queue_->Write(open_, offset, {head}, body);
    return File::WriteOwned(offset, head, body);
  }

  absl::StatusOr<size_t> Read(uint64_t offset, size_t n, char* out) override {
    const DiskQueue::After after{.file = open_, .end = offset + n};
    OpenFile* const open = open_.get();
    if (!queue_->on_loop())
      return QueryFor<size_t>(*queue_, open_->path, after, [&] { return open->file->Read(offset, n, out); });
    absl::StatusOr<size_t> got = ReadFromMemory(offset, n, out);
    if (!absl::IsUnavailable(got.status())) return got;
    const auto bytes = std::make_shared<std::string>(n, '\0');
    got = QueryFor<size_t>(*queue_, open_->path, after, [=] { return open->file->Read(offset, n, bytes->data()); });
    if (got.ok()) bytes->copy(out, *got);
    return got;
  }

  absl::StatusOr<size_t> ReadFromMemory(uint64_t offset, size_t n, char* out) override {
    const std::optional<size_t> before = deferred() ? std::nullopt : queue_->CopyQueued(*open_, offset, n, out);
    // In this order: a write that fails leaves the queue.
    SYNOD_RETURN_IF_ERROR(queue_->status(open_.get()));
    if (before.has_value()) {
      SYNOD_ASSIGN_OR_RETURN(const size_t got, open_->file->ReadFromMemory(offset, *before, out));
      if (got == *before) return n;
      if (*before == n) return got;
    }
    return absl::UnavailableError(absl::StrCat(open_->path, " is being written"));
  }

  absl::StatusOr<uint64_t> Size() override {
    if (deferred()) SYNOD_RETURN_IF_ERROR(queue_->Call(open_->path, {.file = open_}, absl::OkStatus));
    const uint64_t queued_end = queue_->QueuedEnd(*open_);
    SYNOD_RETURN_IF_ERROR(queue_->status(open_.get()));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t size, open_->file->Size());
    return std::max(size, queued_end);
  }

  absl::Status Sync() override {
    return Apply([](File* file) { return file->Sync(); });
  }
  absl::Status Preallocate(uint64_t bytes) override {
    return Apply([bytes](File* file) { return file->Preallocate(bytes); });
  }
  absl::Status Truncate(uint64_t bytes) override {
    return Apply([bytes](File* file) { return file->Truncate(bytes); });
  }
  void DropCache() override {
    Apply([](File* file) {
      file->DropCache();
      return absl::OkStatus();
    }).IgnoreError();
  }

  int descriptor() const override {
    return deferred() || open_->file == nullptr ? -1 : storage::DescriptorOf(*open_->file);
  }
  bool FlushBefore(uint64_t end) const override {
    const DiskQueue::After writes{.file = open_, .end = end};
    return queue_->on_loop() ? queue_->Flush(writes) : queue_->Call(open_->path, writes, absl::OkStatus).ok();
  }
  absl::Status Apply(absl::AnyInvocable<absl::Status(File*)> work) override {
    return queue_->Call(open_->path, {.file = open_},
                        [open = open_.get(), work = std::move(work)]() mutable { return work(open->file.get()); });
  }

 private:
  bool deferred() const { return open_->deferred_calls > 0; }

  const std::shared_ptr<DiskQueue> queue_;
  std::shared_ptr<OpenFile> open_;
};

}  // namespace

GuardedFileSystem::GuardedFileSystem(storage::FileSystem* base, uint64_t max_queued_bytes)
    : base_(base), queue_(std::make_shared<DiskQueue>(base, max_queued_bytes)) {}

GuardedFileSystem::~GuardedFileSystem() { queue_->Stop(); }

void GuardedFileSystem::BindLoopThread() { queue_->Start(); }
void GuardedFileSystem::OpenCachedFilesOnLoop(const std::string& directory) {
  struct statfs system {};
  opens_cached_ = statfs(directory.c_str(), &system) == 0 &&
                  (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC);
}
void GuardedFileSystem::CheckInvariants() const { queue_->CheckInvariants(); }
void GuardedFileSystem::SetTimeout(absl::Duration timeout) { queue_->SetTimeout(timeout); }
bool GuardedFileSystem::Flush() { return queue_->Flush({.all = true}); }
bool GuardedFileSystem::busy() const { return queue_->busy(); }
absl::Status GuardedFileSystem::status() const { return queue_->status(); }
void GuardedFileSystem::Reset() { queue_->Reset(); }
void GuardedFileSystem::SetWriteBehind(bool allowed) { queue_->SetWriteBehind(allowed); }

// Files are created, renamed and removed after the queued writes in their directory, so a killed process leaves no
// segment after a gap.
absl::StatusOr<std::unique_ptr<storage::File>> GuardedFileSystem::Open(const std::string& path,
                                                                       storage::OpenMode mode) {
  auto opened = std::make_shared<OpenFile>();
  opened->path = path;
  opened->failures = queue_->failures();
  auto file = std::make_unique<GuardedFile>(queue_, opened);
  auto work = [base = base_, opened, mode]() -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(opened->file, base->Open(opened->path, mode));
    SYNOD_ASSIGN_OR_RETURN(opened->identity, IdentityOf(*opened->file, opened->path));
    return absl::OkStatus();
  };
  // With more busy partitions than cached descriptors, each append opens its segment.
  if (opens_cached_ && mode != storage::OpenMode::kCreate && queue_->on_loop() && queue_->MayOvertake() &&
      OpensWithoutWaiting(path) && work().ok())
    return file;
  SYNOD_RETURN_IF_ERROR(mode == storage::OpenMode::kCreate ? queue_->Change({path}, std::move(opened), std::move(work))
                                                           : queue_->Query(path, {}, std::move(work)));
  return file;
}

absl::Status GuardedFileSystem::Rename(const std::string& from, const std::string& to) {
  return queue_->Change({from, to}, nullptr, [base = base_, from, to] { return base->Rename(from, to); });
}

absl::Status GuardedFileSystem::Remove(const std::string& path) {
  return queue_->Change({path}, nullptr, [this, path, waited_for = queue_->on_loop()] {
    return waited_for ? base_->Remove(path) : RemoveGradually(base_, path, removals_urgent_);
  });
}

absl::StatusOr<std::vector<std::string>> GuardedFileSystem::List(const std::string& directory) {
  return QueryFor<std::vector<std::string>>(*queue_, directory, {},
                                            [base = base_, directory] { return base->List(directory); });
}

absl::Status GuardedFileSystem::CreateDirectories(const std::string& path) {
  return queue_->Call(path, {}, [base = base_, path] { return base->CreateDirectories(path); });
}

absl::Status GuardedFileSystem::CreateDirectory(const std::string& path) {
  return queue_->Call(path, {}, [base = base_, path] { return base->CreateDirectory(path); });
}

absl::Status GuardedFileSystem::RemoveDirectory(const std::string& path) {
  return queue_->Call(path, {}, [base = base_, path] { return base->RemoveDirectory(path); });
}

absl::Status GuardedFileSystem::SyncDirectory(const std::string& path) {
  return queue_->Call(path, {}, [base = base_, path] { return base->SyncDirectory(path); });
}

absl::StatusOr<int64_t> GuardedFileSystem::ModifiedMillis(const std::string& path) {
  return QueryFor<int64_t>(*queue_, path, {.all = true}, [base = base_, path] { return base->ModifiedMillis(path); });
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> GuardedFileSystem::Lock(const std::string& path) {
  return QueryFor<std::unique_ptr<storage::FileLock>>(*queue_, path, {},
                                                      [base = base_, path] { return base->Lock(path); });
}

}  // namespace synod::broker::disk
