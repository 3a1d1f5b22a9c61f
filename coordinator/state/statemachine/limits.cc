#include "coordinator/state/statemachine/limits.h"

#include <algorithm>
#include <variant>
#include <vector>

namespace synod::statemachine {
namespace {

constexpr size_t kAclEntryBytes = 4;

uint32_t HighestVersion(const std::vector<TreeOp>& ops) {
  uint32_t version = 1;
  for (const TreeOp& op : ops) {
    version = std::max(version, std::visit([]<typename Op>(const Op&) { return Op::kTraits.version; }, op));
  }
  return version;
}

bool IsLargeMulti(const MultiOp& multi, uint32_t max_data_bytes) {
  if (multi.ops.size() > kMaxMultiOps) return true;
  OperationBytes bytes;
  for (const TreeOp& op : multi.ops) bytes.Add(op);
  return bytes.TooLarge(max_data_bytes);
}

}  // namespace

void OperationBytes::Add(const TreeOp& op) {
  std::visit([this](const auto& one) { this->Add(one); }, op);
}

void OperationBytes::AddField(const WantedAcl& wanted) {
  if (!wanted) return;
  for (const access::AclEntry& entry : *wanted) acl += kAclEntryBytes + entry.scheme.size() + entry.id.size();
}

size_t MultiOpsMax(uint32_t max_data_bytes, uint32_t version) {
  if (version < kLargeMultiVersion) return kMaxMultiOps;
  return std::clamp(max_data_bytes / kMultiOpBytesMin, kMaxMultiOps, kMaxLargeMultiOps);
}

uint32_t VersionNeeded(const Operation& operation, uint32_t max_data_bytes) {
  if (const auto* multi = std::get_if<MultiOp>(&operation)) {
    return std::max(HighestVersion(multi->ops), IsLargeMulti(*multi, max_data_bytes) ? kLargeMultiVersion : 1);
  }
  if (const auto* txn = std::get_if<TxnOp>(&operation)) {
    return std::max(HighestVersion(txn->then_ops), HighestVersion(txn->else_ops));
  }
  return TraitsOf(operation).version;
}

}  // namespace synod::statemachine
