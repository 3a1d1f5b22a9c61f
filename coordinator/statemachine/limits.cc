#include "coordinator/statemachine/limits.h"

#include <algorithm>
#include <type_traits>

namespace synod::statemachine {
namespace {

constexpr size_t kAclEntryBytes = 4;

size_t BytesOf(const NodeData& data) { return data ? data->size() : 0; }

size_t BytesOf(const WantedAcl& acl) {
  size_t bytes = 0;
  if (!acl) return bytes;
  for (const access::AclEntry& entry : *acl) bytes += kAclEntryBytes + entry.scheme.size() + entry.id.size();
  return bytes;
}

}  // namespace

void OperationBytes::Add(const TreeOp& op) {
  std::visit(
      [this](const auto& one) {
        using Op = std::decay_t<decltype(one)>;
        data += one.path.size();
        if constexpr (std::is_same_v<Op, CreateOp> || std::is_same_v<Op, SetDataOp>) data += BytesOf(one.data);
        if constexpr (std::is_same_v<Op, CreateOp> || std::is_same_v<Op, SetAclOp>) acl += BytesOf(one.acl);
      },
      op);
}

void OperationBytes::Add(const Compare& compare) { data += compare.path.size() + BytesOf(compare.value); }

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
