#include "coordinator/runtime/auth/java_pattern.h"

namespace synod::auth {

std::string JavaPatternMismatch(std::string_view pattern) {
  constexpr size_t kNone = std::string_view::npos;
  size_t first_member = kNone;  // of the character class that `i` is in
  for (size_t i = 0; i < pattern.size(); ++i) {
    const std::string_view rest = pattern.substr(i);
    if (rest.starts_with("\\Q")) {
      i = pattern.find("\\E", i);
      if (i++ == kNone) break;
    } else if (rest[0] == '\\') {
      ++i;
    } else if (first_member == kNone) {
      if (rest[0] == '[') first_member = i + (rest.starts_with("[^") ? 2 : 1);
    } else if (rest.starts_with("[:") && rest.find(":]") != kNone) {
      i += rest.find(":]") + 1;
    } else if (rest[0] == '[' || rest.starts_with("&&")) {
      return "Java reads && and [ inside a character class as operators, but RE2 as characters; list the class's "
             "ranges, or escape them";
    } else if (rest[0] == ']' && i > first_member) {
      first_member = kNone;
    }
  }
  return "";
}

}  // namespace synod::auth
