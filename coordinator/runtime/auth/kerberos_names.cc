#include "coordinator/runtime/auth/kerberos_names.h"

#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/runtime/auth/java_pattern.h"

namespace synod::auth {
namespace {

// Replaces $0 with the realm and $1, $2 with the components. nullopt: there is no such parameter.
std::optional<std::string> FormatPrincipal(std::string_view format, const std::vector<std::string>& parameters) {
  std::string text;
  for (size_t i = 0; i < format.size(); ++i) {
    if (format[i] != '$') {
      text.push_back(format[i]);
      continue;
    }
    const size_t end = std::min(format.find_first_not_of("0123456789", i + 1), format.size());
    if (end != i + 2) return std::nullopt;
    const auto index = static_cast<size_t>(format[++i] - '0');
    if (index >= parameters.size()) return std::nullopt;
    text += parameters[index];
  }
  return text;
}

// Java writes a group as $1 and escapes with a backslash; RE2 writes it as \1.
std::string Re2Replacement(std::string_view java) {
  std::string text;
  for (size_t i = 0; i < java.size(); ++i) {
    if (java[i] == '\\' && i + 1 < java.size()) {
      text.append(java[i + 1] == '\\' ? 2 : 1, java[i + 1]);
      ++i;
    } else {
      text.push_back(java[i] == '$' ? '\\' : java[i]);
    }
  }
  return text;
}

}  // namespace

std::optional<KerberosName> KerberosName::Parse(std::string_view name) {
  const size_t at = name.find('@');
  if (at == std::string_view::npos) return KerberosName{std::string(name)};
  if (name.find_first_of("/@", at + 1) != std::string_view::npos) return std::nullopt;
  const size_t slash = std::min(name.find('/'), at);
  KerberosName parsed{std::string(name.substr(0, slash)), std::nullopt, std::string(name.substr(at + 1))};
  if (slash == at) return parsed;
  parsed.host = name.substr(slash + 1, at - slash - 1);
  if (parsed.host->find('/') != std::string::npos) return std::nullopt;
  return parsed;
}

struct AuthToLocal::Rule {
  size_t components = 0;
  std::string format;
  std::optional<RE2> match;
  std::optional<RE2> from;
  std::string to;
  bool repeat = false;
  std::string letter_case;  // "", "L" or "U"

  // Empty if the rule is usable.
  std::string Defect() const {
    if (!FormatPrincipal(format, std::vector<std::string>(std::min<size_t>(components, 9) + 1))) {
      return "its format has a $ that is not followed by 0 or the number of a component";
    }
    if (match && !match->ok()) return match->error();
    if (from && !from->ok()) return from->error();
    std::string error = match ? JavaPatternMismatch(match->pattern()) : "";
    if (from && error.empty()) error = JavaPatternMismatch(from->pattern());
    if (!error.empty()) return error;
    if (from) from->CheckRewriteString(to, &error);
    return error;
  }

  std::optional<std::string> Apply(const std::vector<std::string>& parameters) const {
    if (parameters.size() != components + 1) return std::nullopt;
    std::optional<std::string> name = FormatPrincipal(format, parameters);
    if (!name || (match && !RE2::FullMatch(*name, *match))) return std::nullopt;
    if (from && repeat) RE2::GlobalReplace(&*name, *from, to);
    if (from && !repeat) RE2::Replace(&*name, *from, to);
    if (letter_case == "L") absl::AsciiStrToLower(&*name);
    if (letter_case == "U") absl::AsciiStrToUpper(&*name);
    return name;
  }
};

absl::StatusOr<AuthToLocal> AuthToLocal::Parse(std::string_view rules, std::string default_realm) {
  const RE2 separators(R"([\s,]*)");
  const RE2 grammar(R"(RULE:\[(\d+):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?))");
  AuthToLocal mapping;
  mapping.default_realm_ = std::move(default_realm);
  re2::StringPiece rest(rules.data(), rules.size());
  while (RE2::Consume(&rest, separators) && !rest.empty()) {
    if (rest.starts_with("DEFAULT")) {
      rest.remove_prefix(7);
      mapping.rules_.push_back(nullptr);
      continue;
    }
    const std::string where = absl::StrCat("rule ", mapping.rules_.size() + 1);
    auto rule = std::make_shared<Rule>();
    std::string has_match, match, has_from, from, to, repeat;
    if (!RE2::Consume(&rest, grammar, &rule->components, &rule->format, &has_match, &match, &has_from, &from, &to,
                      &repeat, &rule->letter_case)) {
      return absl::InvalidArgumentError(absl::StrCat(where, " must be DEFAULT or RULE:[N:FORMAT](REGEX)s/FROM/TO/"));
    }
    if (!has_match.empty()) rule->match.emplace(match, RE2::Quiet);
    if (!has_from.empty()) rule->from.emplace(from, RE2::Quiet);
    rule->to = Re2Replacement(to);
    rule->repeat = !repeat.empty();
    if (const std::string defect = rule->Defect(); !defect.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(where, " is not valid: ", defect));
    }
    mapping.rules_.push_back(std::move(rule));
  }
  if (mapping.rules_.empty()) mapping.rules_.push_back(nullptr);
  return mapping;
}

absl::StatusOr<std::string> AuthToLocal::ShortName(std::string_view principal) const {
  const std::optional<KerberosName> name = KerberosName::Parse(principal);
  if (!name) return absl::PermissionDeniedError(absl::StrCat(Sv(principal), " is not PRIMARY[/HOST]@REALM"));
  if (!name->realm) return name->primary;
  std::vector<std::string> parameters = {*name->realm, name->primary};
  if (name->host) parameters.push_back(*name->host);
  for (const std::shared_ptr<const Rule>& rule : rules_) {
    std::optional<std::string> result;
    if (rule != nullptr) {
      result = rule->Apply(parameters);
    } else if (!default_realm_.empty() && name->realm == default_realm_) {
      result = name->primary;
    }
    if (!result) continue;
    if (!result->empty() && result->find_first_of("/@") == std::string::npos) return *std::move(result);
    return absl::PermissionDeniedError(
        absl::StrCat("a rule maps ", Sv(principal), " to \"", *result, "\", which is empty or contains '/' or '@'"));
  }
  return absl::PermissionDeniedError(absl::StrCat("no principal mapping rule applies to ", Sv(principal),
                                                  "; the default realm is \"", default_realm_, "\""));
}

}  // namespace synod::auth
