// Reads JAAS configuration as data: no class is loaded (A9).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"

namespace synod::auth {

struct JaasEntry {
  std::string module;                     // "org.apache.kafka.common.security.plain.PlainLoginModule"
  std::string flag;                       // in lowercase: "required", "requisite", "sufficient" or "optional"
  std::map<std::string, Secret> options;  // any value may be a password
};

using JaasSections = std::map<std::string, std::vector<JaasEntry>>;

// InvalidArgument gives the line and what was expected there, and never quotes the text.

// A file: `Server { MODULE FLAG name="value" ...; };`
absl::StatusOr<JaasSections> ParseJaasFile(std::string_view text);
// The value of Kafka's sasl.jaas.config: `MODULE FLAG name="value" ...;`
absl::StatusOr<std::vector<JaasEntry>> ParseJaasEntries(std::string_view text);

}  // namespace synod::auth
