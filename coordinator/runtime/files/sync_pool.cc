#include "coordinator/runtime/files/sync_pool.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace synod::storage {

// What one call handed over. Guarded by the pool's mutex.
struct SyncPool::Round {
  size_t left = 0;
  absl::Status status;  // the first error
  absl::AnyInvocable<void(absl::Status)> done;
  std::chrono::steady_clock::time_point begun;
};

SyncPool::SyncPool(Executor* loop, std::function<void(absl::Duration)> on_time, size_t threads, StallTracker* stalls)
    : loop_(loop), on_time_(std::move(on_time)), max_threads_(threads), stalls_(stalls) {}

SyncPool::~SyncPool() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void SyncPool::Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) {
  std::vector<absl::AnyInvocable<absl::Status()>> works;
  works.push_back(std::move(work));
  RunAll(std::move(works), std::move(done));
}

void SyncPool::RunAll(std::vector<absl::AnyInvocable<absl::Status()>> works,
                      absl::AnyInvocable<void(absl::Status)> done) {
  auto round = std::make_shared<Round>();
  round->left = works.size();
  round->done = std::move(done);
  round->begun = std::chrono::steady_clock::now();
  if (works.empty()) return Complete(round);
  size_t more = 0;  // threads to start
  {
    std::lock_guard lock(mutex_);
    for (absl::AnyInvocable<absl::Status()>& work : works) jobs_.push_back({std::move(work), round});
    more = jobs_.size() - std::min(jobs_.size(), idle_);
  }
  while (more-- > 0 && threads_.size() < max_threads_) threads_.emplace_back([this] { Loop(); });
  for (size_t i = 0; i < std::min(works.size(), max_threads_); ++i) wake_.notify_one();
}

void SyncPool::Complete(const std::shared_ptr<Round>& round) {
  const absl::Duration took = absl::FromChrono(std::chrono::steady_clock::now() - round->begun);
  // By value: this object may be gone when it runs, as `done` allows for.
  loop_->Post([round, on_time = on_time_, took] {
    if (on_time) on_time(took);
    round->done(std::move(round->status));
  });
}

void SyncPool::Loop() {
  std::unique_lock lock(mutex_);
  while (true) {
    ++idle_;
    wake_.wait(lock, [this] { return stopping_ || !jobs_.empty(); });
    --idle_;
    if (stopping_) return;
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    absl::Status status = RunTracked(stalls_, job.work);
    job.work = nullptr;
    lock.lock();
    if (job.round->status.ok()) job.round->status = std::move(status);
    if (--job.round->left > 0) continue;
    lock.unlock();
    Complete(job.round);
    job.round.reset();
    lock.lock();
  }
}

}  // namespace synod::storage
