// Finds the heaviest keys of a stream in bounded time and memory. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/random.h"

namespace synod::service {

// Chooses which amounts of one period are counted. The first kExact are all chosen. Then the mean distance between
// samples is 1/kExact of the total so far, so the number of samples grows with the logarithm of the total. The distance
// is pseudo-random, so that a periodic workload cannot hide from it.
class LoadSampler {
 public:
  static constexpr uint64_t kExact = 512;

  // Returns the weight with which to count the amount, which is right on average; 0: skip it.
  uint64_t Offer(uint64_t amount, Random& random) {
    total_ += amount;
    if (amount >= stride_) return Take(amount);
    countdown_ -= static_cast<int64_t>(amount);
    return countdown_ > 0 ? 0 : Take(Draw(random));
  }
  uint64_t total() const { return total_; }
  // The sum of the weights.
  uint64_t sampled() const { return sampled_; }

 private:
  [[gnu::noinline]] uint64_t Draw(Random& random);
  [[gnu::noinline]] uint64_t Take(uint64_t weight);

  uint64_t total_ = 0;
  uint64_t stride_ = 1;
  int64_t countdown_ = 1;
  uint64_t countdown_stride_ = 1;  // the stride with which the countdown was drawn
  uint64_t sampled_ = 0;
  uint64_t samples_ = 0;
};

// Space-Saving (Metwally, Agrawal and El Abbadi, 2005). A key's weight is never too high, and is too low by at most
// 1/kCapacity of the sum of all weights.
class HeavyKeys {
 public:
  static constexpr size_t kCapacity = 128;
  struct Entry {
    std::string key;
    uint64_t weight = 0;  // since the key last entered
  };

  void Add(std::string_view key, uint64_t weight);
  const std::vector<Entry>& entries() const { return entries_; }
  size_t memory_bytes() const;

 private:
  // Kept apart from the entries, because every Add scans them.
  struct Slot {
    size_t hash = 0;
    uint64_t upper_bound = 0;  // includes the weights of the keys that were evicted from the slot
  };

  std::vector<Slot> slots_;
  std::vector<Entry> entries_;
};

}  // namespace synod::service
