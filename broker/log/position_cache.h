// Where batches begin that were lately written or read: who reads on, or stands near the end, needs no index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace synod::broker::log {

class PositionCache {
 public:
  // In the segment that begins at `segment`, every record from `offset` on stands at byte `position` or behind.
  struct Place {
    int64_t segment = -1;
    int64_t offset = 0;
    uint64_t position = 0;
  };

  void Note(const Place& place) {
    for (Place& known : places_) {
      if (known.segment == place.segment && known.offset == place.offset) return;
    }
    if (places_.size() < kMaxPlaces) return places_.push_back(place);
    places_[next_++ % kMaxPlaces] = place;
  }
  // The place nearest to `offset` that is not behind it, if it is nearer than `best`.
  void Improve(int64_t segment, int64_t offset, Place* best) const {
    for (const Place& known : places_) {
      if (known.segment == segment && known.offset <= offset && known.offset > best->offset) *best = known;
    }
  }
  void Clear() { *this = PositionCache(); }

 private:
  static constexpr size_t kMaxPlaces = 8;

  std::vector<Place> places_;  // an idle log has one or none
  size_t next_ = 0;
};

}  // namespace synod::broker::log
