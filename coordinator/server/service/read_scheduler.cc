#include "coordinator/server/service/read_scheduler.h"

#include <algorithm>

namespace synod::service {
namespace {

// A stall of the whole process during a read must not turn into a long pause.
constexpr absl::Duration kReadPauseMax = absl::Milliseconds(100);

}  // namespace

void ReadScheduler::Add(Reader reader, uint64_t cost, uint64_t* tag) {
  *tag = std::max(*tag, virtual_time_) + cost;
  line_.emplace(*tag, Waiting{reader, cost});
}

std::optional<ReadScheduler::Reader> ReadScheduler::Next() {
  if (line_.empty() || spent_ >= slice_) return std::nullopt;
  const auto [tag, waiting] = *line_.begin();
  virtual_time_ += std::max<uint64_t>(waiting.cost / line_.size(), 1);
  line_.erase(line_.begin());
  if (line_.empty()) {  // all tags are in the past
    virtual_time_ = std::max(virtual_time_, tag);
    address_tags_.clear();
  }
  return waiting.reader;
}

void ReadScheduler::Spend(uint64_t cost, absl::Duration took) {
  spent_ += cost;
  took_ += took;
}

std::optional<absl::Duration> ReadScheduler::BeginPause() {
  if (paused_ || (spent_ < slice_ && line_.empty())) return std::nullopt;
  paused_ = true;
  return std::min(took_ / 2, kReadPauseMax);
}

void ReadScheduler::EndPause() {
  paused_ = false;
  spent_ = 0;
  took_ = absl::ZeroDuration();
}

}  // namespace synod::service
