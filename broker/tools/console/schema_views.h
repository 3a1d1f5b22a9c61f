// The responses of openapi.yaml about the schema registry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/server/console/json.h"

namespace synod::console::topics {

// `registry` is the value of admin.console.schemaRegistry. FailedPrecondition: it is empty.
absl::StatusOr<Json> SubjectsView(const std::string& registry);
// Without a version, the latest.
absl::StatusOr<Json> SchemaView(const std::string& registry, const std::string& subject,
                                std::optional<int64_t> version);

}  // namespace synod::console::topics
