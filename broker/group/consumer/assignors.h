// The server-side assignors. Pure; topics and members are indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace synod::broker::group {

inline constexpr size_t kNoOwner = SIZE_MAX;

struct AssignmentProblem {
  std::vector<std::vector<size_t>> subscriptions;  // the distinct sets of topics, each sorted
  std::vector<size_t> members;                     // the subscription of each
  // By topic and partition: the last target on entry, the new one on return. Every topic has a subscriber.
  std::vector<std::vector<size_t>> owners;
};

// Solves one problem, which outlives it, in short steps.
class Assignor {
 public:
  virtual ~Assignor() = default;
  // Adds its work (work_slices.h) to `work`. False: nothing was left to do.
  virtual bool Step(size_t* work) = 0;
};

// With one subscription, counts differ by at most one, and as few partitions move as possible. With several, no single
// move would improve the balance, unless a bound on the work was reached first.
std::unique_ptr<Assignor> MakeUniformAssignor(AssignmentProblem* problem);
// Each topic is cut into ranges in the order of its members, so that equal topics are co-partitioned.
std::unique_ptr<Assignor> MakeRangeAssignor(AssignmentProblem* problem);

}  // namespace synod::broker::group
