// How the loop reads segments: from memory alone. A disk that takes its time would hold up everybody; what is not in
// memory is loaded by another thread, and asked for again.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// What the last read did not find in memory. Loop thread only.
class MissingBytes {
 public:
  // Before the reads that answer one question.
  void Begin() { ask_device_ = unreadable_->exchange(false); }
  // `file`->ReadFromMemory. Unavailable: it is noted here.
  absl::StatusOr<size_t> Read(const std::shared_ptr<storage::File>& file, uint64_t offset, size_t n, char* out);
  // Loads it, and `ahead` bytes behind it; for any thread but the loop's. Once.
  absl::AnyInvocable<void()> Load(size_t ahead);

 private:
  // Not held open: a fetch may miss in thousands of logs and load for one. Expired: nothing is missing.
  std::weak_ptr<storage::File> file_;
  uint64_t offset_ = 0;
  size_t bytes_ = 0;
  // The device gave an error, which memory will never show: the next question is put to the device itself.
  std::shared_ptr<std::atomic<bool>> unreadable_ = std::make_shared<std::atomic<bool>>(false);
  bool ask_device_ = false;
};

// One file, read so.
class LoopRead final : public storage::Readable {
 public:
  LoopRead(std::shared_ptr<storage::File> file, MissingBytes* missing) : file_(std::move(file)), missing_(missing) {}
  absl::StatusOr<size_t> Read(uint64_t offset, size_t n, char* out) override {
    return missing_->Read(file_, offset, n, out);
  }

 private:
  const std::shared_ptr<storage::File> file_;
  MissingBytes* const missing_;
};

}  // namespace synod::broker::log
