// Runs a store's requests in parallel, and hands out their results in the order in which they were added.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <future>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace synod::stores {

// Used by one thread, which bounds the memory: it takes a result before it adds more. With a parallelism of 1 there is
// no other thread, and Add runs the request, so seeded tests repeat exactly.
template <typename Result>
class RequestQueue {
 public:
  explicit RequestQueue(int parallelism) : parallelism_(static_cast<size_t>(std::max(parallelism, 1))) {}
  // Waits for the requests that are running, and drops those that have not started.
  ~RequestQueue() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_all();
    for (std::thread& thread : threads_) thread.join();
  }
  RequestQueue(const RequestQueue&) = delete;
  RequestQueue& operator=(const RequestQueue&) = delete;

  // Requests whose results have not been taken.
  size_t size() const { return results_.size(); }
  bool empty() const { return results_.empty(); }
  // Whether there are enough of them to keep the threads busy while the oldest is slow.
  bool full() const { return size() >= 2 * parallelism_ - 1; }

  // What `request` has captured is freed when its result has been taken.
  template <typename Request>
  void Add(Request request) {
    std::packaged_task<Result()> task(std::move(request));
    results_.push_back(task.get_future());
    if (parallelism_ == 1) return task();
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(task));
    if (waiting_.size() > idle_ && threads_.size() < parallelism_) threads_.emplace_back([this] { Work(); });
    wake_.notify_one();
  }

  // Waits for the oldest request. REQUIRES: !empty().
  Result Take() {
    std::future<Result> oldest = std::move(results_.front());
    results_.pop_front();
    return oldest.get();
  }

 private:
  void Work() {
    for (std::unique_lock lock(mutex_);; lock.lock()) {
      ++idle_;
      wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
      --idle_;
      if (stopping_) return;
      std::packaged_task<Result()> task = std::move(waiting_.front());
      waiting_.pop_front();
      lock.unlock();
      task();
    }
  }

  const size_t parallelism_;
  std::deque<std::future<Result>> results_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::deque<std::packaged_task<Result()>> waiting_;
  size_t idle_ = 0;
  bool stopping_ = false;
};

}  // namespace synod::stores
