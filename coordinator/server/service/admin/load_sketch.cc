#include "coordinator/server/service/admin/load_sketch.h"

#include <algorithm>
#include <functional>

namespace synod::service {

uint64_t LoadSampler::Draw(Random& random) {
  uint64_t weight = 0;
  while (countdown_ <= 0) {
    weight += countdown_stride_;
    countdown_stride_ = stride_;
    countdown_ += static_cast<int64_t>(random.Between(1, 2 * stride_ - 1));
  }
  return weight;
}

uint64_t LoadSampler::Take(uint64_t weight) {
  sampled_ += weight;
  if (++samples_ >= kExact) stride_ = std::max<uint64_t>(1, total_ / kExact);
  return weight;
}

void HeavyKeys::Add(std::string_view key, uint64_t weight) {
  const size_t hash = std::hash<std::string_view>()(key);
  size_t lightest = 0;
  uint64_t lightest_bound = UINT64_MAX;
  for (size_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].hash == hash && entries_[i].key == key) {
      slots_[i].upper_bound += weight;
      entries_[i].weight += weight;
      return;
    }
    if (slots_[i].upper_bound < lightest_bound) {
      lightest = i;
      lightest_bound = slots_[i].upper_bound;
    }
  }
  if (slots_.size() < kCapacity) {
    slots_.push_back({hash, weight});
    entries_.push_back({std::string(key), weight});
    return;
  }
  slots_[lightest] = {hash, lightest_bound + weight};
  entries_[lightest].key = key;
  entries_[lightest].weight = weight;
}

size_t HeavyKeys::memory_bytes() const {
  size_t bytes = slots_.capacity() * sizeof(Slot) + entries_.capacity() * sizeof(Entry);
  for (const Entry& entry : entries_) bytes += entry.key.capacity();
  return bytes;
}

}  // namespace synod::service
