#include "broker/server/principal_rules.h"

#include <re2/re2.h>

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwctype>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/java_pattern.h"

namespace synod::broker::server {
namespace {

constexpr std::string_view kDefaultRule = "DEFAULT";
constexpr std::string_view kRulePrefix = "RULE:";
constexpr char kRuleSeparators[] = ", \t\r\n";

// Removes the text up to the first slash that no backslash precedes, and that slash.
std::optional<std::string> TakeUpToSlash(std::string_view* text) {
  for (size_t i = 0; i < text->size(); ++i) {
    if ((*text)[i] == '\\') {
      ++i;
    } else if ((*text)[i] == '/') {
      std::string part(text->substr(0, i));
      text->remove_prefix(i + 1);
      return part;
    }
  }
  return std::nullopt;
}

// As Java's Matcher.appendReplacement, except that, as in Kafka, a reference to a group that does not exist is text.
void AppendReplacement(std::string_view replacement, const std::vector<re2::StringPiece>& groups, std::string* out) {
  const auto digit = [&](size_t at) -> size_t {
    const bool is_digit = at < replacement.size() && absl::ascii_isdigit(static_cast<unsigned char>(replacement[at]));
    return is_digit ? static_cast<size_t>(replacement[at] - '0') : groups.size();
  };
  for (size_t i = 0; i < replacement.size(); ++i) {
    if (replacement[i] == '$' && digit(i + 1) < groups.size()) {
      size_t group = digit(++i);
      while (group * 10 + digit(i + 1) < groups.size()) group = group * 10 + digit(++i);
      out->append(groups[group].begin(), groups[group].end());
      continue;
    }
    if (replacement[i] == '\\' && i + 1 < replacement.size()) ++i;
    out->push_back(replacement[i]);
  }
}

// As Java's String.replaceAll, which also finds an empty match directly behind another match.
std::string ReplaceAll(const std::string& subject, const re2::RE2& pattern, std::string_view replacement) {
  std::vector<re2::StringPiece> groups(static_cast<size_t>(pattern.NumberOfCapturingGroups()) + 1);
  std::string result;
  size_t copied = 0;
  for (size_t from = 0; from <= subject.size();) {
    if (!pattern.Match(subject, from, subject.size(), re2::RE2::UNANCHORED, groups.data(),
                       static_cast<int>(groups.size())))
      break;
    const auto begin = static_cast<size_t>(groups[0].data() - subject.data());
    result.append(subject, copied, begin - copied);
    AppendReplacement(replacement, groups, &result);
    copied = begin + groups[0].size();
    from = copied + (groups[0].empty() ? 1 : 0);
  }
  return result.append(subject, copied);
}

// Java changes the case of all letters, and ACLs are written for the names that it gives.
std::string WithCase(const std::string& original, bool lower) {
  // The C library maps one character to one. These are the letters of names for which Java gives two.
  const std::string name = lower ? absl::StrReplaceAll(original, {{"\u0130", "i\u0307"}})
                                 : absl::StrReplaceAll(original, {{"\u00df", "SS"}});
  static const locale_t kUtf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const locale_t previous = uselocale(kUtf8);
  std::wstring wide(name.size() + 1, L'\0');
  std::string result = lower ? absl::AsciiStrToLower(name) : absl::AsciiStrToUpper(name);
  const size_t length = std::mbstowcs(wide.data(), name.c_str(), wide.size());
  if (length < wide.size() && name.find('\0') == std::string::npos) {
    for (wchar_t& c : wide) {
      c = static_cast<wchar_t>(lower ? std::towlower(static_cast<wint_t>(c)) : std::towupper(static_cast<wint_t>(c)));
    }
    std::string changed(4 * length + 1, '\0');
    const size_t bytes = std::wcstombs(changed.data(), wide.c_str(), changed.size());
    if (bytes < changed.size()) result = changed.substr(0, bytes);
  }
  uselocale(previous);
  return result;
}

}  // namespace

absl::StatusOr<PrincipalRules::Rule> PrincipalRules::TakeRule(std::string_view* text) {
  const std::string shown = Printable(*text);
  absl::Status malformed = absl::InvalidArgumentError(absl::StrCat(
      "\"", shown, "\" does not begin with DEFAULT or RULE:PATTERN/REPLACEMENT/, with an optional L or U"));
  if (!text->starts_with(kRulePrefix)) return malformed;
  text->remove_prefix(kRulePrefix.size());
  const std::optional<std::string> pattern = TakeUpToSlash(text), replacement = TakeUpToSlash(text);
  if (!pattern || !replacement) return malformed;
  Rule rule{std::make_shared<const re2::RE2>(*pattern, re2::RE2::Quiet), *replacement};
  if (!rule.pattern->ok()) {
    return absl::InvalidArgumentError(absl::StrCat("the pattern \"", Printable(*pattern), "\" is not supported (",
                                                   Printable(rule.pattern->error()), "); use RE2's syntax"));
  }
  if (const std::string why = auth::JavaPatternMismatch(*pattern); !why.empty())
    return absl::InvalidArgumentError(
        absl::StrCat("the pattern \"", Printable(*pattern), "\" is not supported: ", why));
  if (replacement->find("${") != std::string::npos)
    return absl::InvalidArgumentError(absl::StrCat("\"", shown, "\": refer to groups by number, as in $1"));
  if (text->starts_with('L') || text->starts_with('U')) {
    rule.letter_case = text->front();
    text->remove_prefix(1);
  }
  if (!text->empty() && text->find_first_of(kRuleSeparators) != 0) return malformed;
  return rule;
}

absl::StatusOr<PrincipalRules> PrincipalRules::Parse(std::string_view text) {
  PrincipalRules rules;
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(kRuleSeparators), text.size()));
    if (text.empty()) return rules;
    if (text.starts_with(kDefaultRule)) {
      text.remove_prefix(kDefaultRule.size());
      rules.rules_.push_back({nullptr, "", 0});
    } else {
      SYNOD_ASSIGN_OR_RETURN(Rule rule, TakeRule(&text));
      rules.rules_.push_back(std::move(rule));
    }
  }
}

absl::StatusOr<std::string> PrincipalRules::Map(std::string_view subject) const {
  std::string whole(subject);
  for (const Rule& rule : rules_) {
    if (rule.pattern == nullptr) return whole;
    if (!re2::RE2::FullMatch(whole, *rule.pattern)) continue;
    const std::string name = ReplaceAll(whole, *rule.pattern, rule.replacement);
    if (name.empty()) break;
    return rule.letter_case == 0 ? name : WithCase(name, rule.letter_case == 'L');
  }
  return absl::UnauthenticatedError(
      absl::StrCat("ssl.principal.mapping.rules gives no name for the certificate \"", whole, "\""));
}

}  // namespace synod::broker::server
