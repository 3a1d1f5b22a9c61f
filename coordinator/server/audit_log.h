// The audit log as the configuration describes it (A17).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/runtime/audit/log.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

std::string AuditFileOf(const ServerConfig& config);

// Null if auditing is off. The data directory must exist.
absl::StatusOr<std::unique_ptr<audit::Log>> OpenAuditLog(const ServerConfig& config);

// Runs an offline command, such as a restore, between a synced `invoked` line and a line with its result.
absl::Status RunAudited(const ServerConfig& config, audit::Record record, const std::function<absl::Status()>& command);

}  // namespace synod::server
