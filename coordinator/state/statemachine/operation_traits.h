// What an operation uses to describe itself; see command.h.
#pragma once

#include <cstdint>
#include <string_view>

namespace synod::statemachine {

enum class Actor : uint8_t {
  kClient,  // checked against the session, generation and sequence number in the command's header
  kServer,  // the header's session is ignored
};

// Whether the operation adds data, and is therefore refused when memory or disk space is short.
enum class Growth : uint8_t {
  kNever,
  kAlways,
  kConditional,  // the operation's Grows() decides
};

// Has a constructor so that no value can be left out.
struct OperationTraits {
  constexpr OperationTraits(uint8_t kind, std::string_view name, uint32_t version, Actor actor, Growth growth)
      : kind(kind), name(name), version(version), actor(actor), growth(growth) {}

  uint8_t kind;           // its number in the log (docs/internals/formats/command.md); never reused
  std::string_view name;  // in logs and metrics
  uint32_t version;       // the first state-machine version that has it; older servers would stop on reading it
  Actor actor;
  Growth growth;
};

// Marks a field that is stored in eight bytes instead of a varint.
template <typename Number>
struct Fixed64 {
  explicit Fixed64(Number& field) : field(field) {}
  Number& field;
};

template <typename Op, typename Function>
void ForEachField(Op& op, Function&& function) {
  Op::Fields(op, [&](auto&&... fields) { (function(fields), ...); });
}

}  // namespace synod::statemachine
