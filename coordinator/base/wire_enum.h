// Conversions between one of our enums and the enum of a .proto file that has the same numbers.
#pragma once

#include <initializer_list>
#include <type_traits>
#include <utility>

namespace synod {

// Has no primary definition, so only enums whose numbers are checked can be converted:
//
//   template <>
//   struct WireEnum<Color> : EnumMapping<Color, v1::Color, v1::Color_MAX> {
//     static_assert(Matches({{Color::kRed, v1::RED}, {Color::kBlue, v1::BLUE}}));
//   };
template <typename Enum>
struct WireEnum;

template <typename Enum, typename Wire, Wire kWireMax>
struct EnumMapping {
  using Type = Wire;
  static constexpr Wire kMax = kWireMax;

  // Whether both values of each pair have the same number. The last pair must be kMax, so that a value added to the
  // .proto file is noticed.
  static constexpr bool Matches(std::initializer_list<std::pair<Enum, Wire>> pairs) {
    for (const auto& [ours, wire] : pairs) {
      if (static_cast<int>(ours) != static_cast<int>(wire)) return false;
    }
    return (pairs.end() - 1)->second == kMax;
  }
};

template <typename Enum>
constexpr typename WireEnum<Enum>::Type ToWire(Enum value) {
  return static_cast<typename WireEnum<Enum>::Type>(value);
}

// For requests. Returns false for a number that this version does not know: a proto3 enum can hold any number.
// REQUIRES that the numbers from 0 to kMax are all in use.
template <typename Enum>
constexpr bool ParseWire(typename WireEnum<Enum>::Type value, Enum* out) {
  if (value < 0 || value > WireEnum<Enum>::kMax) return false;
  *out = static_cast<Enum>(value);
  return true;
}

// For replies. A number that only a newer server knows is passed on unchanged.
template <typename Enum>
constexpr Enum FromWire(typename WireEnum<Enum>::Type value) {
  static_assert(std::is_same_v<std::underlying_type_t<Enum>, int>, "the enum must be able to hold any number");
  return static_cast<Enum>(value);
}

// The enums of coordination.proto that the namespaces `client` and `service` both have, with the same enumerators.
#define SYNOD_COMMON_WIRE_ENUMS(side)                                                                             \
  template <>                                                                                                     \
  struct WireEnum<side::CreateMode> : EnumMapping<side::CreateMode, v1::CreateMode, v1::CreateMode_MAX> {         \
    using enum side::CreateMode;                                                                                  \
    static_assert(Matches({{kPersistent, v1::PERSISTENT},                                                         \
                           {kEphemeral, v1::EPHEMERAL},                                                           \
                           {kPersistentSequential, v1::PERSISTENT_SEQUENTIAL},                                    \
                           {kEphemeralSequential, v1::EPHEMERAL_SEQUENTIAL},                                      \
                           {kContainer, v1::CONTAINER},                                                           \
                           {kPersistentTtl, v1::PERSISTENT_TTL},                                                  \
                           {kPersistentSequentialTtl, v1::PERSISTENT_SEQUENTIAL_TTL}}));                          \
  };                                                                                                              \
  template <>                                                                                                     \
  struct WireEnum<side::OnExisting> : EnumMapping<side::OnExisting, v1::OnExisting, v1::OnExisting_MAX> {         \
    using enum side::OnExisting;                                                                                  \
    static_assert(Matches({{kFail, v1::FAIL}, {kKeep, v1::KEEP}, {kSet, v1::SET}}));                              \
  };                                                                                                              \
  template <>                                                                                                     \
  struct WireEnum<side::ReadStrength> : EnumMapping<side::ReadStrength, v1::ReadStrength, v1::ReadStrength_MAX> { \
    using enum side::ReadStrength;                                                                                \
    static_assert(Matches({{kSession, v1::SESSION}, {kLinearizable, v1::LINEARIZABLE}, {kLocal, v1::LOCAL}}));    \
  };                                                                                                              \
  template <>                                                                                                     \
  struct WireEnum<side::Compare::Target>                                                                          \
      : EnumMapping<side::Compare::Target, v1::Compare::Target, v1::Compare::Target_MAX> {                        \
    using enum side::Compare::Target;                                                                             \
    static_assert(Matches({{kExists, v1::Compare::NODE_EXISTS_IS},                                                \
                           {kVersion, v1::Compare::VERSION},                                                      \
                           {kCversion, v1::Compare::CVERSION},                                                    \
                           {kAversion, v1::Compare::AVERSION},                                                    \
                           {kCzxid, v1::Compare::CZXID},                                                          \
                           {kMzxid, v1::Compare::MZXID},                                                          \
                           {kEphemeralOwner, v1::Compare::EPHEMERAL_OWNER},                                       \
                           {kValue, v1::Compare::VALUE}}));                                                       \
  };                                                                                                              \
  template <>                                                                                                     \
  struct WireEnum<side::Compare::Relation>                                                                        \
      : EnumMapping<side::Compare::Relation, v1::Compare::Relation, v1::Compare::Relation_MAX> {                  \
    using enum side::Compare::Relation;                                                                           \
    static_assert(Matches({{kEqual, v1::Compare::EQUAL},                                                          \
                           {kNotEqual, v1::Compare::NOT_EQUAL},                                                   \
                           {kLess, v1::Compare::LESS},                                                            \
                           {kLessOrEqual, v1::Compare::LESS_OR_EQUAL},                                            \
                           {kGreater, v1::Compare::GREATER},                                                      \
                           {kGreaterOrEqual, v1::Compare::GREATER_OR_EQUAL}}));                                   \
  }

}  // namespace synod
