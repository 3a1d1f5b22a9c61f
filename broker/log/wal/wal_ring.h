// The files of a write-ahead log. They are filled with zeros once and then reused, so a sync writes no metadata.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "broker/log/log_files.h"
#include "broker/log/volume.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::log {

// Loop thread only. Files have consecutive ids: first() <= flushed() <= current() + 1. The next file is prepared on the
// runner, from the oldest one if that is flushed.
class WalRing {
 public:
  // None is null; all outlive the object.
  struct Parts {
    std::string log_dir;
    WalOptions options;
    LogFiles* files = nullptr;
    storage::SyncRunner* runner = nullptr;
    Executor* loop = nullptr;
    std::function<void()> on_progress;  // MakeRoom or stuck() may answer differently now
    std::function<void(const absl::Status&)> on_fatal;
  };

  // REQUIRES: the folder is empty.
  explicit WalRing(Parts parts);
  WalRing(const WalRing&) = delete;

  // How many bytes of entries the next frame can hold. It moves to the next file for `wanted`, if that is ready.
  // REQUIRES: all frames are synced.
  uint64_t MakeRoom(uint64_t wanted);
  // Without a sync. A release may exceed the room. After a shortage the next frame takes its place.
  absl::Status Write(const OwnedBytes& entries);
  const std::shared_ptr<storage::File>& file() const { return file_; }
  // The segments have all entries of the files before `id`.
  void OnFlushed(uint64_t id);
  // Closes the files. Nothing but the accessors may follow.
  void Close();

  uint64_t first() const { return first_; }
  uint64_t flushed() const { return flushed_; }
  uint64_t current() const { return current_; }
  uint64_t max_files() const { return parts_.options.max_bytes / parts_.options.file_bytes; }
  // The next file lacks space or a descriptor, so nobody should wait for it.
  bool stuck() const { return stuck_; }
  void CheckInvariants() const;

 private:
  uint64_t room() const;
  std::string PathOf(uint64_t id) const;
  void PrepareNext();
  void RetryLater();

  const Parts parts_;
  uint64_t current_;  // has no file at first
  uint64_t first_ = current_ + 1;
  uint64_t flushed_ = first_;
  std::shared_ptr<storage::File> file_;
  std::shared_ptr<storage::File> next_;
  uint64_t position_ = 0;
  uint64_t frames_ = 0;
  bool preparing_ = false;
  bool stuck_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::log
