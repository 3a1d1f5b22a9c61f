#include "coordinator/state/statemachine/command.h"

#include <algorithm>
#include <array>
#include <variant>
#include <vector>

#include "coordinator/state/statemachine/command_codec.h"

namespace synod::statemachine {
namespace {

template <typename... Ops>
constexpr auto CollectTraits(const std::variant<Ops...>*) {
  return std::array{Ops::kTraits...};
}
// In the order of Operation's alternatives.
constexpr auto kAllTraits = CollectTraits(static_cast<const Operation*>(nullptr));

constexpr bool KindsAreUnique() {
  std::array<bool, 256> used = {};
  for (const OperationTraits& traits : kAllTraits) {
    if (used[traits.kind]) return false;
    used[traits.kind] = true;
  }
  return true;
}
static_assert(KindsAreUnique(), "two operations have the same kind");

constexpr bool VersionsAreKnown() {
  return std::all_of(kAllTraits.begin(), kAllTraits.end(),
                     [](const OperationTraits& traits) { return traits.version <= kVersionKnown; });
}
static_assert(VersionsAreKnown(), "an operation needs a version above kVersionKnown");

template <typename Op>
bool OperationGrows(const Op& op) {
  if constexpr (Op::kTraits.growth == Growth::kConditional) {
    return op.Grows();
  } else {
    return Op::kTraits.growth == Growth::kAlways;
  }
}

bool AnyGrows(const std::vector<TreeOp>& ops) {
  return std::any_of(ops.begin(), ops.end(), [](const TreeOp& op) {
    return std::visit([](const auto& one) { return OperationGrows(one); }, op);
  });
}

}  // namespace

bool MultiOp::Grows() const { return AnyGrows(ops); }

// Which branch runs is not known until the transaction is applied.
bool TxnOp::Grows() const { return AnyGrows(then_ops) || AnyGrows(else_ops); }

const OperationTraits& TraitsOf(const Operation& operation) { return kAllTraits[operation.index()]; }

const OperationTraits* FindTraits(uint8_t kind) {
  for (const OperationTraits& traits : kAllTraits) {
    if (traits.kind == kind) return &traits;
  }
  return nullptr;
}

bool Grows(const Operation& operation) {
  return std::visit([](const auto& op) { return OperationGrows(op); }, operation);
}

}  // namespace synod::statemachine
