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

}  // namespace synod
