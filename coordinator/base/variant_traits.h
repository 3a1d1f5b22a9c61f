// Compile-time operations on the alternatives of a std::variant.
#pragma once

#include <type_traits>
#include <variant>

namespace synod {
namespace internal {

template <typename T, typename Variant>
struct IsAlternative;
template <typename T, typename... Alternatives>
struct IsAlternative<T, std::variant<Alternatives...>> : std::disjunction<std::is_same<T, Alternatives>...> {};

template <typename Variant, typename... More>
struct ExtendVariant;
template <typename... Alternatives, typename... More>
struct ExtendVariant<std::variant<Alternatives...>, More...> {
  using Type = std::variant<Alternatives..., More...>;
};

}  // namespace internal

template <typename T, typename Variant>
concept AlternativeOf = internal::IsAlternative<T, Variant>::value;

// ExtendedVariant<std::variant<A, B>, C> is std::variant<A, B, C>.
template <typename Variant, typename... More>
using ExtendedVariant = typename internal::ExtendVariant<Variant, More...>::Type;

}  // namespace synod
