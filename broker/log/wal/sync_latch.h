// The kernel reports a failed writeback once. If two threads sync one file, the second may therefore succeed although
// data is lost, and the loop may hear of it first. So a failure is noted on the thread that meets it (D12).
#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "broker/log/shortage.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::log {

// Once a work has failed, other than by a shortage, no success is reported until Reset. Loop thread only.
class SyncLatch final : public storage::SyncRunner {
 public:
  using Work = absl::AnyInvocable<absl::Status()>;
  using Done = absl::AnyInvocable<void(absl::Status)>;

  explicit SyncLatch(storage::SyncRunner* runner) : runner_(runner) {}

  void Run(Work work, Done done) override { runner_->Run(Watched(std::move(work)), Filtered(std::move(done))); }
  void RunAll(std::vector<Work> works, Done done) override {
    for (Work& work : works) work = Watched(std::move(work));
    runner_->RunAll(std::move(works), Filtered(std::move(done)));
  }

  bool failed() const { return *failed_; }
  void Reset() { failed_ = std::make_shared<std::atomic<bool>>(false); }

 private:
  Work Watched(Work work) const {
    return [failed = failed_, work = std::move(work)]() mutable {
      absl::Status status = work();
      if (!status.ok() && !IsShortage(status)) *failed = true;
      return status;
    };
  }
  Done Filtered(Done done) const {
    return [failed = failed_, done = std::move(done)](absl::Status status) mutable {
      if (!status.ok() || !*failed) done(std::move(status));
    };
  }

  storage::SyncRunner* const runner_;
  std::shared_ptr<std::atomic<bool>> failed_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace synod::broker::log
