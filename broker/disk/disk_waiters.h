// Tells a thread that waits for a disk from one that waits for a processor.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <mutex>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"

namespace synod::broker::disk {

// The threads that are in a call of the file system. Any thread.
class DiskWaiters {
 public:
  // The calling thread is one of them during `call`.
  absl::Status Track(absl::FunctionRef<absl::Status()> call);
  // The same while `owner` is destroyed, which may close a file.
  template <typename Owner>
  void Release(Owner owner) {
    Track([&owner] {
      owner = nullptr;
      return absl::OkStatus();
    }).IgnoreError();
  }
  // Whether one sleeps in a call that began at least `age` ago. If /proc cannot be read, it is taken to sleep.
  bool AnyBlocked(absl::Duration age) const;

 private:
  struct Waiter {
    pid_t thread;
    std::chrono::steady_clock::time_point since;
  };

  mutable std::mutex mutex_;
  std::vector<Waiter> waiters_;
};

}  // namespace synod::broker::disk
