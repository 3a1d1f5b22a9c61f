// The settings that ZooKeeper takes from Java's system properties. One that protects data or rights is obeyed or stops
// the start; every other is named in a warning.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/server/config/config_keys.h"

namespace synod::server {

// The -D options in other places that reach ZooKeeper's JVM, by the name of the variable or file. Programs other than
// the server use those places too, so their options are not obeyed.
using UnreadJvmFlags = std::map<std::string, auth::JaasProperties>;

// The -D options in a shell script such as java.env. The script is not run.
auth::JaasProperties JvmPropertiesOfScript(std::string_view script);

// The options of config.sasl.jvm_properties that act as lines of the file; warns of the others. Call it after the file
// has been read, because its keys take precedence.
std::vector<Property> ObeyedJvmFlags(RawConfig* raw);

// For the completed configuration. InvalidArgument: an option that is not obeyed asks for a protection.
absl::Status CheckIgnoredJvmFlags(const UnreadJvmFlags& unread, RawConfig* raw);

}  // namespace synod::server
