#include "coordinator/statemachine/limits.h"

#include <algorithm>
#include <variant>

namespace synod::statemachine {
namespace {

constexpr size_t kAclEntryBytes = 4;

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
  const auto* multi = std::get_if<MultiOp>(&operation);
  if (multi == nullptr) return 1;
  if (multi->ops.size() > kMaxMultiOps) return kLargeMultiVersion;
  OperationBytes bytes;
  for (const TreeOp& op : multi->ops) bytes.Add(op);
  return bytes.TooLarge(max_data_bytes) ? kLargeMultiVersion : 1;
}

}  // namespace synod::statemachine
