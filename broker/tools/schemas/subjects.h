// Browses the subjects of a schema registry, over a connection of its own and without a cache.
#pragma once

#include <initializer_list>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/schemas/registry_config.h"

namespace synod::schemas {

// The body at /subjects, followed by these path segments. Blocks for up to kRegistryTimeout.
// NotFound is about the path, and any other error about the registry.
absl::StatusOr<std::string> GetSubjects(const RegistryConfig& config, std::initializer_list<std::string> segments);

}  // namespace synod::schemas
