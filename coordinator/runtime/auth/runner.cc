#include "coordinator/runtime/auth/runner.h"

#include <utility>

namespace synod::auth {

Runner::Runner(Options options) : options_(options) {
  for (size_t i = 0; i < options_.threads; ++i) workers_.emplace_back([this] { Work(); });
}

Runner::~Runner() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  for (std::thread& worker : workers_) worker.join();
}

bool Runner::Run(const std::shared_ptr<Exchange>& exchange, std::string message, absl::AnyInvocable<void(Step)> done) {
  {
    const std::lock_guard lock(mutex_);
    if (jobs_.size() + failures_.size() >= options_.queue_max) return false;
    jobs_.push_back({exchange, std::move(message), std::move(done)});
  }
  changed_.notify_one();
  return true;
}

bool Runner::Busy() {
  const std::lock_guard lock(mutex_);
  return running_ + jobs_.size() > 0;
}

void Runner::Work() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (!failures_.empty() && failures_.front().due <= std::chrono::steady_clock::now()) {
      Failure failure = std::move(failures_.front());
      failures_.pop_front();
      lock.unlock();
      std::exchange(failure.done, nullptr)(std::move(failure.step));
      lock.lock();
    } else if (!jobs_.empty()) {
      Job job = std::move(jobs_.front());
      jobs_.pop_front();
      ++running_;
      lock.unlock();
      Execute(std::move(job));
      lock.lock();
      --running_;
    } else if (failures_.empty()) {
      changed_.wait(lock);
    } else {
      const auto due = failures_.front().due;  // a copy, because another worker may remove the failure meanwhile
      changed_.wait_until(lock, due);
    }
  }
}

void Runner::Execute(Job job) {
  std::shared_ptr<Exchange> exchange = job.exchange.lock();
  if (exchange == nullptr) return;
  Step step = exchange->Next(job.message);
  exchange.reset();
  if (step.state != Step::State::kFailed) return job.done(std::move(step));
  {
    const std::lock_guard lock(mutex_);
    const auto due = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(options_.failure_delay);
    failures_.push_back({due, std::move(step), std::move(job.done)});
  }
  changed_.notify_all();  // this worker's next step may block
}

}  // namespace synod::auth
