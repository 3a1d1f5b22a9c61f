#include "coordinator/server/service/tenants/rate_charge.h"

#include <algorithm>
#include <variant>

#include "coordinator/server/service/read_cost.h"
#include "coordinator/server/service/writes.h"

namespace synod::service {

RateCharge RateChargeOf(const Operation& operation, const tree::DataTree& tree) {
  if (!IsWrite(operation)) {
    const auto* multi = std::get_if<MultiRead>(&operation);
    const uint64_t reads = multi == nullptr ? 1 : std::max<uint64_t>(multi->ops.size(), 1);
    return {reads + CostAfterWrites(operation, tree, 0) / kReadUnitsPerRequest, 0};
  }
  uint64_t ops = 0;
  uint64_t compares = 0;
  if (const auto* multi = std::get_if<MultiOp>(&operation)) ops = multi->ops.size();
  if (const auto* txn = std::get_if<TxnOp>(&operation)) {
    ops = txn->then_ops.size() + txn->else_ops.size();
    compares = txn->compares.size();
  }
  // BytesOf measures memory, so it includes the elements of these lists.
  return {std::max<uint64_t>(ops + compares, 1),
          BytesOf(operation) - ops * sizeof(TreeOp) - compares * sizeof(Compare)};
}

}  // namespace synod::service
