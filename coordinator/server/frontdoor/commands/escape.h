// Text from users, made safe to print.
#pragma once

#include <string>
#include <string_view>

namespace synod::frontdoor::commands {

// Replaces control characters, line separators and bidirectional overrides with \uXXXX, and bytes that are not UTF-8
// with U+FFFD. The text can then neither forge a line nor control a terminal. A JSON string keeps its value.
std::string EscapeControls(std::string_view text);

}  // namespace synod::frontdoor::commands
