#include "coordinator/server/frontdoor/commands/escape.h"

#include <cstdint>

#include "absl/strings/str_format.h"
#include "coordinator/base/utf8.h"

namespace synod::frontdoor::commands {
namespace {

// `character` is one valid UTF-8 sequence.
uint32_t CodePointOf(std::string_view character) {
  uint32_t point = static_cast<unsigned char>(character[0]);
  if (character.size() > 1) point &= 0x7fU >> character.size();
  for (const char byte : character.substr(1)) point = point << 6 | (static_cast<unsigned char>(byte) & 0x3fU);
  return point;
}

bool IsControlPoint(uint32_t point) {
  return point < 0x20 || (point >= 0x7f && point <= 0x9f) || (point >= 0x2028 && point <= 0x202e) ||
         (point >= 0x2066 && point <= 0x2069);
}

}  // namespace

std::string EscapeControls(std::string_view text) {
  const std::string valid = AsUtf8(text);
  std::string escaped;
  for (std::string_view rest = valid; !rest.empty();) {
    const std::string_view character = rest.substr(0, Utf8Length(rest));
    rest.remove_prefix(character.size());
    const uint32_t point = CodePointOf(character);
    if (IsControlPoint(point)) {
      absl::StrAppendFormat(&escaped, "\\u%04x", point);
    } else {
      escaped += character;
    }
  }
  return escaped;
}

}  // namespace synod::frontdoor::commands
