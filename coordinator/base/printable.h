// Makes text from users safe to show in a terminal or a log.
#pragma once

#include <string>
#include <string_view>

namespace synod {

// Whether a terminal acts on the character instead of showing it, or it hides or reorders the text around it: C0 and C1
// controls, DEL, line and paragraph separators, bidirectional controls, the zero-width space and the byte-order mark.
bool IsUnprintable(char32_t character);

// The code point of one valid UTF-8 sequence, as measured by Utf8Length.
char32_t CodePoint(std::string_view sequence);

// Escapes unprintable characters (\n, \r, \t, \x1b, \u202e) and bytes that are not UTF-8 (\xff), except the ASCII
// characters in `keep`. Backslashes are not escaped, so a second pass changes nothing.
std::string Printable(std::string_view text, std::string_view keep = "");

}  // namespace synod
