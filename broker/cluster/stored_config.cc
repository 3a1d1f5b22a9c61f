#include "broker/cluster/stored_config.h"

#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace synod::broker::cluster {
namespace {

constexpr absl::string_view kGivenPrefix = "synod.given.";

}  // namespace

std::map<std::string, std::string> ToStoredConfig(const std::map<std::string, std::string>& given) {
  std::map<std::string, std::string> stored = given;
  const auto replace = [&](const std::string& name, const char* value) {
    if (const auto found = given.find(name); found != given.end())
      stored[absl::StrCat(kGivenPrefix, name)] = found->second;
    stored[name] = value;
  };
  for (const auto& [name, value] : given) {
    int64_t bytes = 0;
    if (name == "cleanup.policy" && !absl::StrContains(value, "delete") && !absl::StrContains(value, "compact")) {
      replace(name, "delete");
      replace("retention.bytes", "-1");
      replace("retention.ms", "-1");
    } else if (name == "retention.bytes" || name == "log.retention.bytes") {
      if (absl::SimpleAtoi(value, &bytes) && bytes < -1) replace(name, "-1");
    }
  }
  return stored;
}

std::map<std::string, std::string> FromStoredConfig(const std::map<std::string, std::string>& stored) {
  std::map<std::string, std::string> plain = stored;
  std::erase_if(plain, [](const auto& entry) { return absl::StartsWith(entry.first, kGivenPrefix); });
  if (plain.size() == stored.size()) return plain;
  std::map<std::string, std::string> given = plain;
  if (stored.contains(absl::StrCat(kGivenPrefix, "cleanup.policy"))) {
    given.erase("retention.bytes");
    given.erase("retention.ms");
  }
  for (const auto& [name, value] : stored) {
    if (absl::StartsWith(name, kGivenPrefix)) given[name.substr(kGivenPrefix.size())] = value;
  }
  return ToStoredConfig(given) == stored ? given : plain;
}

}  // namespace synod::broker::cluster
