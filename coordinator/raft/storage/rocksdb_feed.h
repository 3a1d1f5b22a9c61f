// Batches of encoded records on their way from one thread to another. Internal to storage.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace synod::storage {

// Thread-safe, for one producer and one consumer.
class RecordFeed {
 public:
  // Large enough that waking the other thread costs little, and small enough for malloc to reuse the memory.
  static constexpr size_t kBatchBytes = 112 << 10;
  // With room for the record that takes a batch beyond kBatchBytes, unless that is a large one.
  static std::string NewBatch() {
    std::string batch;
    batch.reserve(kBatchBytes + (8 << 10));
    return batch;
  }

  // Holds `bytes_max` and one more batch.
  explicit RecordFeed(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Waits for room. False: the feed was stopped.
  bool Put(std::string batch) {
    std::unique_lock lock(mutex_);
    if (bytes_ >= bytes_max_) changed_.wait(lock, [this] { return stopped_ || HalfEmpty(); });
    if (stopped_) return false;
    bytes_ += batch.size();
    batches_.push_back(std::move(batch));
    changed_.notify_all();
    return true;
  }
  // Waits for a batch. Nullopt: the feed was stopped, or it has ended and is empty.
  std::optional<std::string> Take() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopped_ || ended_ || !batches_.empty(); });
    if (stopped_ || batches_.empty()) return std::nullopt;
    std::string batch = std::move(batches_.front());
    batches_.pop_front();
    bytes_ -= batch.size();
    if (HalfEmpty()) changed_.notify_all();
    return batch;
  }
  // No more batches follow.
  void End() {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    changed_.notify_all();
  }
  // No more batches are wanted, not even those that wait.
  void Stop() {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    changed_.notify_all();
  }

 private:
  bool HalfEmpty() const { return bytes_ <= bytes_max_ / 2; }

  const size_t bytes_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::string> batches_;
  size_t bytes_ = 0;
  bool ended_ = false, stopped_ = false;
};

}  // namespace synod::storage
