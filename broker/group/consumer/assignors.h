// The server-side assignors. Pure functions; topics and members are indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace synod::broker::group {

inline constexpr size_t kNoOwner = SIZE_MAX;

struct AssignmentProblem {
  std::vector<std::vector<size_t>> subscriptions;  // the distinct sets of topics, each sorted
  std::vector<size_t> members;                     // the subscription of each
  // By topic and partition: the last target on entry, the new one on return. Every topic has a subscriber.
  std::vector<std::vector<size_t>> owners;
};

// With one subscription, counts differ by at most one, and as few partitions move as possible. With several, no single
// move would improve the balance, unless a bound on the work was reached first.
void AssignUniformly(AssignmentProblem* problem);
// Each topic is cut into ranges in the order of its members, so that equal topics are co-partitioned.
void AssignRanges(AssignmentProblem* problem);

}  // namespace synod::broker::group
