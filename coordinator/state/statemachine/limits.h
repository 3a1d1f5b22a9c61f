// Sizes of one operation, judged alike on every server (L4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>

#include "coordinator/state/statemachine/command.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::statemachine {

inline bool IsTooLarge(const std::string& path) { return path.size() > kMaxPathBytes; }

inline bool IsTooLarge(const std::string& path, const NodeData& data, uint32_t max_data_bytes) {
  return IsTooLarge(path) || (data && data->size() > max_data_bytes);
}

// What operations together take of the two bounds of a multi: max_data_bytes + kMaxPathBytes, and kMaxAclBytes.
struct OperationBytes {
  size_t data = 0;  // paths too
  size_t acl = 0;

  void Add(const TreeOp& op);
  // One alternative of TreeOp, or a Compare.
  void Add(const auto& op) {
    ForEachField(op, [this](const auto& field) { this->AddField(field); });
  }
  // From kLargeMultiVersion on, ACLs may also use the room that paths and data leave.
  bool TooLarge(uint32_t max_data_bytes, uint32_t version = 1) const {
    const size_t room = size_t{max_data_bytes} + kMaxPathBytes;
    return data > room || (acl > kMaxAclBytes && (version < kLargeMultiVersion || data + acl > room));
  }

 private:
  void AddField(const std::string& path) { data += path.size(); }
  void AddField(const NodeData& value) { data += value ? value->size() : 0; }
  void AddField(const WantedAcl& wanted);
  void AddField(const tree::Stat&) {}
  template <typename Number>
  void AddField(const Number&) {
    static_assert(std::is_scalar_v<Number>, "OperationBytes needs an overload for a field of this type");
  }
};

// How many operations a multi of that state-machine version may have.
size_t MultiOpsMax(uint32_t max_data_bytes, uint32_t version);

// The version for a command with this operation: the highest in the traits of the operation and its parts, and at least
// kLargeMultiVersion for a multi beyond the limits of version 1.
uint32_t VersionNeeded(const Operation& operation, uint32_t max_data_bytes);

}  // namespace synod::statemachine
