// Clients that wait until this server has applied a zxid that they have already seen (S9).
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "coordinator/base/ids.h"

namespace synod::service {

// Keeps arrival order. An entry may outlive its waiter, so the owner looks each one up again.
template <typename Id>
class CatchUpList {
 public:
  void Add(Id id, Zxid needed) {
    ids_.push_back(id);
    lowest_ = std::min(lowest_, needed);
  }
  // Whether at least one waiter can proceed.
  bool AnyReached(Zxid applied) const { return lowest_ <= applied; }
  // Empties the list. The owner adds back the waiters that must keep waiting.
  std::vector<Id> Take() {
    lowest_ = Zxid(INT64_MAX);
    return std::exchange(ids_, {});
  }

 private:
  std::vector<Id> ids_;
  Zxid lowest_{INT64_MAX};
};

}  // namespace synod::service
