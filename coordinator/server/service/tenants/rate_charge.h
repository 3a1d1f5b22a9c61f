// What a request counts towards a tenant's rates (L17).
#pragma once

#include <cstdint>

#include "coordinator/server/service/request.h"
#include "coordinator/state/tree/data_tree.h"

namespace synod::service {

// A read counts as one more request for so many units of read_cost.h: 1,000 names or 256 KB.
inline constexpr uint64_t kReadUnitsPerRequest = 1000;

struct RateCharge {
  uint64_t requests = 0;     // each operation of a multi, txn or multiRead is one
  uint64_t write_bytes = 0;  // of paths, data and ACLs
};

// Reads are estimated before they run, or a pipeline of large listings would pass before the first had been charged.
RateCharge RateChargeOf(const Operation& operation, const tree::DataTree& tree);

}  // namespace synod::service
