// JSON values are copied, compared and printed recursively, so text from a client must be checked before it is parsed.
#pragma once

#include <string_view>

namespace synod {

inline constexpr int kMaxJsonDepth = 64;

// Whether `text` opens more than kMaxJsonDepth arrays and objects at a time. It need not be valid JSON.
inline bool IsJsonTooDeep(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  bool escaped = false;
  for (const char c : text) {
    if (in_string) {
      in_string = escaped || c != '"';
      escaped = !escaped && c == '\\';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '[' || c == '{') {
      if (++depth > kMaxJsonDepth) return true;
    } else if ((c == ']' || c == '}') && depth > 0) {
      --depth;
    }
  }
  return false;
}

}  // namespace synod
