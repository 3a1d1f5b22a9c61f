// Tells from a zxid how long a container has been idle (L5). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/ids.h"

namespace synod::service {

// A container stores only the zxid since which it has been idle. The leader keeps *marks*, each of which says that a
// zxid had been applied by a value of the log clock. It saves them in a replicated setting, so that they reach every
// later leader, also through a snapshot. A container's age counts from the first mark at or above its zxid, so a
// missing mark can only delay its removal.
//
// Invariant: the marks ascend in both fields, and there are at most kMarksMax.
class ContainerAges {
 public:
  // With more containers than marks, a removal is late by about 2 / kMarksMax of the interval at most.
  static constexpr size_t kMarksMax = 64;

  // Containers are due when they have been idle for `interval`.
  explicit ContainerAges(absl::Duration interval);

  // Replaces the marks by those of Encode. Ignores what it cannot read.
  void Load(std::string_view setting);
  std::string Encode() const;
  // Whether there is a mark that is newer than all that the setting holds.
  bool IsAheadOf(std::string_view setting) const;

  // `last_idle` is the highest zxid since which a container has been idle, or 0.
  void Observe(Zxid last_idle, uint64_t log_clock_us);
  // The containers that have been idle since this zxid or a lower one are due.
  Zxid DueThrough(uint64_t log_clock_us) const;

 private:
  struct Mark {
    Zxid zxid;
    uint64_t log_clock_us = 0;
  };
  static std::vector<Mark> Decode(std::string_view setting);
  bool IsDue(const Mark& mark, uint64_t log_clock_us) const;
  void DropLeastUsefulMark();

  const uint64_t interval_us_;
  std::vector<Mark> marks_;
};

}  // namespace synod::service
