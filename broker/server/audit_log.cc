#include "broker/server/audit_log.h"

#include "absl/strings/str_cat.h"

namespace synod::broker::server {

std::string AuditFileOf(const BrokerConfig& config) {
  return config.audit_file.empty() ? absl::StrCat(config.options.log_dir, "/", audit::kDefaultFileName)
                                   : config.audit_file;
}

absl::StatusOr<std::unique_ptr<audit::Log>> OpenAuditLog(const BrokerConfig& config) {
  if (!config.audit_enabled) return std::unique_ptr<audit::Log>();
  return audit::Log::Open({.path = AuditFileOf(config),
                           .key = "synod.audit.file",
                           .node = "broker",
                           .data_directories = {config.options.log_dir}});
}

}  // namespace synod::broker::server
