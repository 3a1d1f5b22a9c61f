#include "coordinator/server/service/tenants/rate_charge.h"

#include <algorithm>
#include <string_view>
#include <variant>
#include <vector>

#include "coordinator/server/service/read_cost.h"
#include "coordinator/server/service/reads.h"
#include "coordinator/server/service/writes.h"

namespace synod::service {
namespace {

// The estimate of a page leaves out its data, because finding that costs as much as the read.
uint64_t CostOfPageData(const Operation& operation, const tree::DataTree& tree) {
  const auto* list = std::get_if<List>(&operation);
  if (list == nullptr || !list->with_data) return 0;
  const tree::PageArgs page{.path = list->path,
                            .after = list->after,
                            .prefix = list->prefix,
                            .limit = PageLimit(list->limit),
                            .with_data = true};
  std::vector<tree::PageEntry> entries;
  bool more = false;
  (void)tree.ListPage(access::Caller::Unrestricted(), page, &entries, &more, nullptr);
  uint64_t bytes = 0;
  for (const tree::PageEntry& entry : entries) bytes += entry.data.value_or(std::string_view()).size();
  return bytes / kBytesPerUnit;
}

}  // namespace

RateCharge RateChargeOf(const Operation& operation, const tree::DataTree& tree) {
  if (!IsWrite(operation)) {
    const auto* multi = std::get_if<MultiRead>(&operation);
    const uint64_t reads = multi == nullptr ? 1 : std::max<uint64_t>(multi->ops.size(), 1);
    return {reads + (CostAfterWrites(operation, tree, 0) + CostOfPageData(operation, tree)) / kReadUnitsPerRequest, 0};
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
