// Several threads that sync: a disk's flush serves all that wait for it, so ten files take as long as one.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/stall_tracker.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::storage {

// Run and RunAll are called on the loop; works run on the threads, `done` is posted to `loop`, which must outlive this
// object.
class SyncPool : public SyncRunner {
 public:
  // More do not make a round of a hundred files shorter. They are started when they are first
  // needed.
  static constexpr size_t kThreads = 16;

  // `on_time`, if given, is told on the loop how long each round took. `stalls`, if given, tracks each work.
  explicit SyncPool(Executor* loop, std::function<void(absl::Duration)> on_time = nullptr, size_t threads = kThreads,
                    StallTracker* stalls = nullptr);
  // Waits for the works that run; what has not begun is dropped.
  ~SyncPool() override;
  SyncPool(const SyncPool&) = delete;

  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override;
  void RunAll(std::vector<absl::AnyInvocable<absl::Status()>> works,
              absl::AnyInvocable<void(absl::Status)> done) override;

 private:
  struct Round;
  struct Job {
    absl::AnyInvocable<absl::Status()> work;
    std::shared_ptr<Round> round;
  };
  void Loop();
  void Complete(const std::shared_ptr<Round>& round);

  Executor* const loop_;
  const std::function<void(absl::Duration)> on_time_;
  const size_t max_threads_;
  StallTracker* const stalls_;
  std::mutex mutex_;  // guards the following
  std::condition_variable wake_;
  std::deque<Job> jobs_;
  size_t idle_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> threads_;  // of the loop thread alone
};

}  // namespace synod::storage
