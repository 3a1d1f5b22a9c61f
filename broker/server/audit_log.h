// The audit log as the configuration describes it (A17).
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "broker/server/config.h"
#include "coordinator/runtime/audit/log.h"

namespace synod::broker::server {

std::string AuditFileOf(const BrokerConfig& config);

// Null if auditing is off. The log directory must exist. The lines name no broker ID until Log::SetNode.
absl::StatusOr<std::unique_ptr<audit::Log>> OpenAuditLog(const BrokerConfig& config);

}  // namespace synod::broker::server
