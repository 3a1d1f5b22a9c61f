// Mapping rules are written for Java's regular expressions and run on RE2.
#pragma once

#include <string>
#include <string_view>

namespace synod::auth {

// Why RE2 would accept the pattern but match other text than Java; empty if it would not. POSIX classes such as
// [[:alpha:]] pass: Java lacks them, so they can only be meant for RE2.
std::string JavaPatternMismatch(std::string_view pattern);

}  // namespace synod::auth
