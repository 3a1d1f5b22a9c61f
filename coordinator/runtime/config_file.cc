#include "coordinator/runtime/config_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <map>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"

namespace synod::runtime {
namespace {

bool IsSecret(const std::string& key) {
  static constexpr std::array kMarkers = {"password",     "secret",           "jaas",
                                          "master.key",   "token.key",        "superdigest",
                                          "keystore.key", "ensembleauthname", "enforce.auth.identit",
                                          "adminusers"};
  const std::string lowercase = absl::AsciiStrToLower(key);
  return std::any_of(kMarkers.begin(), kMarkers.end(),
                     [&](const char* marker) { return absl::StrContains(lowercase, marker); });
}

}  // namespace

absl::StatusOr<std::string> ReadConfigFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  std::array<char, 4096> buffer{};
  while (file) {
    file.read(buffer.data(), buffer.size());
    text.append(buffer.data(), static_cast<size_t>(file.gcount()));
  }
  if (file.eof()) return text;
  const std::string cause = std::generic_category().message(errno);
  return absl::NotFoundError(absl::StrCat(path, ": cannot be read: ", cause));
}

absl::StatusOr<std::vector<Property>> ParseEffectiveProperties(
    std::string_view text, std::vector<std::string>* warnings,
    const std::function<std::string(const std::string&)>& canonical_key) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<Property> all, process::ParseProperties(text));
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

std::string RedactedValue(const Property& property) { return IsSecret(property.key) ? "(not shown)" : property.value; }

std::string Describe(const Property& property) {
  const std::string setting = absl::StrCat(property.key, "=", RedactedValue(property));
  if (property.line == kOverrideLine) return absl::StrCat("--override ", setting);
  if (property.line == kDefaultLine) return absl::StrCat(setting, " (the default)");
  return absl::StrCat("line ", property.line, ": ", setting);
}

absl::Status InvalidProperty(const Property& property, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat(Describe(property), ": ", problem));
}

std::string KeyWarning(const Property& property, absl::string_view predicate) {
  return absl::StrCat("line ", property.line, ": ", property.key, " ", predicate);
}

}  // namespace synod::runtime
