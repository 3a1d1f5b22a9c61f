// Bytes as hexadecimal text. Abseil's decoder has another signature in each supported version, and its older one
// accepts any text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace synod {

// Accepts both cases. nullopt: the length is odd, or a character is no hexadecimal digit.
std::optional<std::string> FromHex(std::string_view hex);

}  // namespace synod
