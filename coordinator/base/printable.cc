#include "coordinator/base/printable.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "coordinator/base/utf8.h"

namespace synod {

bool IsUnprintable(char32_t character) {
  const auto within = [character](char32_t first, char32_t last) { return character >= first && character <= last; };
  return character < 0x20 || within(0x7f, 0x9f) || character == 0x61c || character == 0x200b ||
         within(0x200e, 0x200f) || within(0x2028, 0x202e) || within(0x2066, 0x2069) || character == 0xfeff;
}

char32_t CodePoint(std::string_view sequence) {
  char32_t value = static_cast<uint8_t>(sequence[0]);
  if (sequence.size() > 1) value &= 0x7fU >> sequence.size();
  for (const char byte : sequence.substr(1)) value = (value << 6) | (static_cast<uint8_t>(byte) & 0x3fU);
  return value;
}

std::string Printable(std::string_view text, std::string_view keep) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    const std::string_view sequence = text.substr(0, std::max<size_t>(length, 1));
    const char first = text[0];
    text.remove_prefix(sequence.size());
    if (length > 0 && (!IsUnprintable(CodePoint(sequence)) || keep.find(first) != std::string_view::npos)) {
      out.append(sequence);
    } else if (length > 1) {
      absl::StrAppend(&out, "\\u", absl::Hex(static_cast<uint32_t>(CodePoint(sequence)), absl::kZeroPad4));
    } else if (first == '\n') {
      out += "\\n";
    } else if (first == '\r') {
      out += "\\r";
    } else if (first == '\t') {
      out += "\\t";
    } else {
      absl::StrAppend(&out, "\\x", absl::Hex(static_cast<uint8_t>(first), absl::kZeroPad2));
    }
  }
  return out;
}

}  // namespace synod
