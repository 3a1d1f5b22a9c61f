#include "coordinator/cli/text_width.h"

#include <locale.h>
#include <wchar.h>

#include <algorithm>

#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"

namespace synod::cli {
namespace {

constexpr std::string_view kCutMark = "...";

// Removes the first character of `text`, and returns its width.
size_t TakeCharacter(std::string_view* text) {
  const std::string_view character = text->substr(0, std::max<size_t>(Utf8Length(*text), 1));
  text->remove_prefix(character.size());
  if (character.size() == 1) return 1;
  // The process stays in the C locale, in which wcwidth knows only ASCII.
  static const locale_t kUtf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t before = uselocale(kUtf8);
  const int width = wcwidth(static_cast<wchar_t>(CodePoint(character)));
  uselocale(before);
  return width < 0 ? 1 : static_cast<size_t>(width);
}

std::string_view PrefixOfWidth(std::string_view text, size_t width) {
  size_t bytes = 0;
  size_t used = 0;
  for (std::string_view rest = text; !rest.empty(); bytes = text.size() - rest.size()) {
    used += TakeCharacter(&rest);
    if (used > width) break;
  }
  return text.substr(0, bytes);
}

std::string CutKeepingEnd(std::string_view text, size_t width, size_t end_width) {
  size_t rest_width = DisplayWidth(text);
  if (rest_width <= width) return std::string(text);
  if (width <= kCutMark.size() + end_width) return std::string(PrefixOfWidth(text, width));
  std::string out(PrefixOfWidth(text, width - kCutMark.size() - end_width));
  while (rest_width > end_width) rest_width -= TakeCharacter(&text);
  out += kCutMark;
  if (rest_width > 0) out += text;
  return out;
}

}  // namespace

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) width += TakeCharacter(&text);
  return width;
}

std::string CutEnd(std::string_view text, size_t width) { return CutKeepingEnd(text, width, 0); }

std::string CutMiddle(std::string_view text, size_t width) { return CutKeepingEnd(text, width, width / 2); }

std::vector<std::string> WrapText(std::string_view text, size_t width) {
  std::vector<std::string> lines;
  const std::vector<std::string> words = absl::StrSplit(Sv(text), ' ', absl::SkipEmpty());
  for (const std::string& word : words) {
    if (!lines.empty() && DisplayWidth(lines.back()) + 1 + DisplayWidth(word) <= width) {
      lines.back() += " " + word;
    } else {
      lines.push_back(CutEnd(word, width));
    }
  }
  return lines;
}

}  // namespace synod::cli
