// The real file system, with calls that hang or fail on demand.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::disk {

class GatedDisk final : public storage::PosixFileSystem {
 public:
  enum class Call : uint8_t { kNone, kOpen, kCreate, kRename, kWrite, kRead, kApply, kClose };

  // Calls of this kind hang, and all others go on.
  void Block(Call call) {
    const std::lock_guard lock(mutex_);
    blocked_ = call;
    changed_.notify_all();
  }
  void Thaw() { Block(Call::kNone); }

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override {
    Pass(Call::kOpen);
    if (mode == storage::OpenMode::kCreate) Pass(Call::kCreate);
    if (on_open) on_open();
    if (open_files >= descriptors) return storage::OutOfDescriptorsError(path);
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, PosixFileSystem::Open(path, mode));
    return std::make_unique<GatedFile>(this, std::move(file));
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    Pass(Call::kRename);
    return PosixFileSystem::Rename(from, to);
  }
  absl::StatusOr<uint64_t> FreeSpace(const std::string&) override { return free_bytes.load(); }

  std::function<void()> on_open;
  std::atomic<uint64_t> free_bytes = uint64_t{1} << 40;
  std::atomic<bool> full = false;
  std::atomic<bool> cached = true;
  std::atomic<int> descriptors = 100;
  std::atomic<int> open_files = 0;
  std::atomic<int> truncations = 0;
  std::atomic<uint64_t> synced_bytes = 0;  // the size of the file at the last sync

 private:
  class GatedFile final : public storage::FileWrapper {
   public:
    GatedFile(GatedDisk* disk, std::unique_ptr<File> file) : disk_(disk), file_(std::move(file)) {
      ++disk_->open_files;
    }
    ~GatedFile() override {
      disk_->Pass(Call::kClose);
      --disk_->open_files;
    }
    absl::Status Write(uint64_t offset, absl::Span<const std::string_view> parts) override {
      disk_->Pass(Call::kWrite);
      return disk_->full ? absl::ResourceExhaustedError("no space") : file_->Write(offset, parts);
    }
    absl::StatusOr<size_t> Read(uint64_t offset, size_t n, char* out) override {
      disk_->Pass(Call::kRead);
      return file_->Read(offset, n, out);
    }
    absl::StatusOr<size_t> ReadFromMemory(uint64_t offset, size_t n, char* out) override {
      return disk_->cached ? file_->Read(offset, n, out) : absl::UnavailableError("not cached");
    }
    absl::Status Sync() override {
      SYNOD_ASSIGN_OR_RETURN(disk_->synced_bytes, Size());
      return absl::OkStatus();
    }
    absl::Status Preallocate(uint64_t bytes) override { return file_->Preallocate(bytes); }
    absl::Status Truncate(uint64_t bytes) override {
      ++disk_->truncations;
      return file_->Truncate(bytes);
    }
    absl::StatusOr<uint64_t> Size() override { return file_->Size(); }
    void DropCache() override { file_->DropCache(); }
    int descriptor() const override { return storage::DescriptorOf(*file_); }
    bool FlushBefore(uint64_t) const override { return true; }
    absl::Status Apply(absl::AnyInvocable<absl::Status(File*)> work) override {
      disk_->Pass(Call::kApply);
      return work(file_.get());
    }

   private:
    GatedDisk* const disk_;
    const std::unique_ptr<File> file_;
  };

  void Pass(Call call) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return blocked_ != call; });
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  Call blocked_ = Call::kNone;
};

}  // namespace synod::broker::disk
