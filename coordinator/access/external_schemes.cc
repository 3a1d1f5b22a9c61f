#include "coordinator/access/external_schemes.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/absl_view.h"

namespace synod::access {
namespace {

constexpr std::string_view kAttributeSeparators = ",;+";
constexpr std::string_view kEscapableCharacters = ",=\n+<>#;\\\" ";

bool IsAllDigits(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isdigit);
}

// A keyword that Java knows, or an object identifier.
bool IsAttributeType(std::string_view text) {
  static constexpr std::array kKeywords = {"CN",       "C",          "L",           "S",     "ST",           "O",
                                           "OU",       "T",          "IP",          "DC",    "STREET",       "DNQ",
                                           "SURNAME",  "GIVENNAME",  "DNQUALIFIER", "EMAIL", "EMAILADDRESS", "UID",
                                           "INITIALS", "GENERATION", "SERIALNUMBER"};
  const std::string type = absl::AsciiStrToUpper(absl::StripAsciiWhitespace(Sv(text)));
  if (std::find(kKeywords.begin(), kKeywords.end(), type) != kKeywords.end()) return true;
  size_t arcs = 0;
  for (const absl::string_view arc : absl::StrSplit(absl::StripPrefix(type, "OID."), '.')) {
    if (!IsAllDigits(arc)) return false;
    ++arcs;
  }
  return arcs >= 2;
}

bool BeginsWithHexPair(std::string_view text) {
  return text.size() >= 2 && absl::ascii_isxdigit(static_cast<unsigned char>(text[0])) &&
         absl::ascii_isxdigit(static_cast<unsigned char>(text[1]));
}

void SkipBlanks(std::string_view* text) { text->remove_prefix(std::min(text->find_first_not_of(" \n"), text->size())); }

// Stops before an unescaped character of `ends`, or at the end of the text. False: a malformed escape.
bool SkipEscapedText(std::string_view* text, std::string_view ends) {
  while (!text->empty() && ends.find(text->front()) == std::string_view::npos) {
    const bool escape = text->front() == '\\';
    text->remove_prefix(1);
    if (!escape || BeginsWithHexPair(*text)) continue;
    if (text->empty() || kEscapableCharacters.find(text->front()) == std::string_view::npos) return false;
    text->remove_prefix(1);
  }
  return true;
}

bool SkipAttributeValue(std::string_view* text) {
  SkipBlanks(text);
  if (text->starts_with('#')) {
    text->remove_prefix(1);
    if (!BeginsWithHexPair(*text)) return false;
    while (BeginsWithHexPair(*text)) text->remove_prefix(2);
    return true;
  }
  if (!text->starts_with('"')) return SkipEscapedText(text, kAttributeSeparators);
  text->remove_prefix(1);
  if (!SkipEscapedText(text, "\"") || text->empty()) return false;
  text->remove_prefix(1);
  SkipBlanks(text);
  return true;
}

}  // namespace

bool IsDistinguishedName(std::string_view text) {
  if (text.empty()) return true;
  while (true) {
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos || !IsAttributeType(text.substr(0, equals))) return false;
    text.remove_prefix(equals + 1);
    if (!SkipAttributeValue(&text)) return false;
    if (text.empty()) return true;
    if (kAttributeSeparators.find(text.front()) == std::string_view::npos) return false;
    text.remove_prefix(1);
  }
}

bool IsSaslName(std::string_view text) {
  const size_t at = text.find('@');
  if (at == std::string_view::npos) return true;
  return text.find_first_of("/@", at + 1) == std::string_view::npos && std::count(text.begin(), text.end(), '/') <= 1;
}

}  // namespace synod::access
