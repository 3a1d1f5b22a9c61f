// The description and index of a segment in which some bytes are replaced by other batches. Pure.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/log/intact_batches.h"
#include "broker/log/log_state.h"
#include "broker/log/range_copy.h"
#include "broker/log/segment_index.h"

namespace synod::broker::log {

class SegmentSplice {
 public:
  // The segment keeps the bytes of `place`.
  SegmentSplice(const Segment& old, SegmentIndex old_index, const IntactPrefix& place, int64_t index_interval_bytes);

  // Its bytes stand at position().
  void Add(const Patch& patch);
  // The old bytes from `position` on follow. They have no offset below `offset`.
  void Resume(uint64_t position, int64_t offset);

  const Segment& old() const { return old_; }
  const SegmentIndex& old_index() const { return old_index_; }
  uint64_t kept_bytes() const { return kept_bytes_; }
  uint64_t position() const { return segment_.bytes; }
  const Segment& segment() const { return segment_; }
  const SegmentIndex& index() const { return index_; }

 private:
  Segment old_;
  SegmentIndex old_index_;
  uint64_t kept_bytes_;
  int64_t interval_;
  int64_t largest_timestamp_;  // before position()
  Segment segment_;
  SegmentIndex index_;
};

}  // namespace synod::broker::log
