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
// Java's system properties, for ${name} in the option values of a file.
using JaasProperties = std::map<std::string, std::string>;

// InvalidArgument gives the line and what was expected there, and never quotes the text.

// A file: `Server { MODULE FLAG name="value" ...; };`
absl::StatusOr<JaasSections> ParseJaasFile(std::string_view text, const JaasProperties& properties = {});
// Adds the property user.home. Errors name the path.
absl::StatusOr<JaasSections> ReadJaasFile(const std::string& path, const JaasProperties& properties = {});
// The value of Kafka's sasl.jaas.config: `MODULE FLAG name="value" ...;`
absl::StatusOr<std::vector<JaasEntry>> ParseJaasEntries(std::string_view text);

// The -Dname=value words of a variable such as SERVER_JVMFLAGS or KAFKA_OPTS.
JaasProperties JvmProperties(std::string_view flags);

}  // namespace synod::auth
