// Kafka's config providers for files, directories and the environment: ${PROVIDER:[PATH:]KEY} in a value.
#pragma once

#include "absl/status/status.h"
#include "broker/server/config_keys.h"
#include "broker/server/config_surroundings.h"

namespace synod::broker::server {

// Replaces the variables in raw->given, and hides those values from messages. Kafka leaves a variable that has no value
// as text, where it could become a password; here it is InvalidArgument.
absl::Status ResolveProviderVariables(const Surroundings& surroundings, RawConfig* raw);

}  // namespace synod::broker::server
