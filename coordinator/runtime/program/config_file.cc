#include "coordinator/runtime/program/config_file.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"

namespace synod::runtime {
namespace {

constexpr char kHidden[] = "(not shown)";
constexpr char kInJvmFlags[] = " in SERVER_JVMFLAGS or JVMFLAGS";

bool ContainsAny(absl::string_view text, std::initializer_list<const char*> markers) {
  const std::string lowercase = absl::AsciiStrToLower(text);
  return std::any_of(markers.begin(), markers.end(),
                     [&](const char* marker) { return absl::StrContains(lowercase, marker); });
}

// ".pas" and ".pw" cover misspellings of the last part of a key.
bool IsSecret(const std::string& key) {
  return ContainsAny(key, {"passw", ".pas", ".pw", "secret", "jaas", "master.key", "token.key", "superdigest",
                           "keystore.key", "ensembleauthname", "enforce.auth.identit", "adminusers"});
}

// Java options, JAAS text, a private key, or a URL with a user and password.
bool HoldsSecret(const std::string& value) {
  const size_t scheme = value.find("://");
  const size_t authority_end = scheme == std::string::npos ? scheme : value.find_first_of("/@", scheme + 3);
  return (authority_end != std::string::npos && value[authority_end] == '@') ||
         ContainsAny(value, {"password=", "secret=", "superdigest=", "loginmodule ", "private key"});
}

// A password on a line of its own, or a PEM or JAAS value whose line breaks lack their backslashes, is read as keys.
void HideStrayLines(std::vector<Property>* properties) {
  bool after_secret = false;
  for (Property& property : *properties) {
    const bool plain_value = !property.value.empty() && property.value[0] != '=' && property.value[0] != '"';
    const bool setting = property.has_separator && (plain_value || absl::StrContains(property.key, '.'));
    property.hide_key = (after_secret && !setting) || (!property.has_separator && property.value.empty());
    after_secret = property.hide_key || IsSecret(property.key) || HoldsSecret(property.value);
  }
}

}  // namespace

absl::StatusOr<std::string> ReadConfigFile(const std::string& path) {
  absl::StatusOr<std::string> text = ReadSmallFile(path);
  return text.ok() ? text : absl::NotFoundError(absl::StrCat(path, ": cannot be read: ", text.status().message()));
}

absl::StatusOr<std::vector<Property>> ParseEffectiveProperties(
    std::string_view text, std::vector<std::string>* warnings,
    const std::function<std::string(const std::string&)>& canonical_key) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<Property> all, process::ParseProperties(text));
  HideStrayLines(&all);
  std::map<std::string, int> last_lines;
  for (const Property& property : all) last_lines[canonical_key(property.key)] = property.line;
  std::vector<Property> effective;
  for (Property& property : all) {
    const int last_line = last_lines[canonical_key(property.key)];
    if (property.line == last_line) {
      effective.push_back(std::move(property));
    } else {
      warnings->push_back(KeyWarning(property, absl::StrCat("has no effect: line ", last_line, " sets the same key")));
    }
  }
  return effective;
}

std::vector<std::string> SplitList(absl::string_view text) {
  std::vector<std::string> items;
  for (const absl::string_view item : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    items.emplace_back(absl::StripAsciiWhitespace(item));
  }
  return items;
}

std::string RedactedKey(const Property& property) { return property.hide_key ? kHidden : property.key; }

std::string RedactedValue(const Property& property) {
  const bool secret = property.hide_key || property.hide_value || IsSecret(property.key) || HoldsSecret(property.value);
  return secret ? kHidden : property.value;
}

absl::Status MarkKnownKey(Property* property) {
  if (!IsSecret(property->key) &&
      ContainsAny(property->value, {".password=", ".secret=", ".superdigest=", ".jaas.config=", ".keystore.key="})) {
    property->hide_value = true;
    return InvalidProperty(*property, "the value includes a line with a secret; remove the backslash that joins them");
  }
  property->hide_key = false;
  return absl::OkStatus();
}

void MarkUnknownKey(Property* property) {
  constexpr size_t kPlainDigitsMax = 3;
  const std::string& value = property->value;
  const bool number = value.size() <= kPlainDigitsMax && value.find_first_not_of("-0123456789") == std::string::npos;
  property->hide_value = !number && value != "true" && value != "false";
}

std::string Describe(const Property& property) {
  const std::string setting = absl::StrCat(RedactedKey(property), "=", RedactedValue(property));
  if (property.line == kOverrideLine) return absl::StrCat("--override ", setting);
  if (property.line == kJvmFlagLine) return absl::StrCat("-D", setting, kInJvmFlags);
  if (property.line == kDefaultLine) return absl::StrCat(setting, " (the default)");
  return absl::StrCat("line ", property.line, ": ", setting);
}

absl::Status InvalidProperty(const Property& property, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(Describe(property), ": ", problem));
}

std::string KeyWarning(const Property& property, absl::string_view predicate) {
  if (property.line == kJvmFlagLine) return absl::StrCat("-D", RedactedKey(property), kInJvmFlags, " ", predicate);
  return absl::StrCat("line ", property.line, ": ", RedactedKey(property), " ", predicate);
}

}  // namespace synod::runtime
