#include "coordinator/server/audit_log.h"

#include <unistd.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::server {

std::string AuditFileOf(const ServerConfig& config) {
  return config.audit_file.empty() ? absl::StrCat(config.data_dir, "/", audit::kDefaultFileName) : config.audit_file;
}

absl::StatusOr<std::unique_ptr<audit::Log>> OpenAuditLog(const ServerConfig& config) {
  if (!config.audit_enabled) return std::unique_ptr<audit::Log>();
  audit::LogOptions options{.path = AuditFileOf(config),
                            .key = "audit.file",
                            .node = absl::StrCat("server ", ServerNumber(config.id)),
                            .data_directories = {config.data_dir, config.data_log_dir}};
  options.keep_free_bytes += 2 * config.disk_reserve_bytes;
  return audit::Log::Open(std::move(options));
}

absl::Status RunAudited(const ServerConfig& config, audit::Record record,
                        const std::function<absl::Status()>& command) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<audit::Log> log, OpenAuditLog(config));
  if (log == nullptr) return command();
  record.result = audit::Result::kInvoked;
  record.identities = {absl::StrCat("uid:", getuid())};
  SYNOD_RETURN_IF_ERROR(audit::WriteAndWait(log.get(), record));
  absl::Status status = command();
  record.result = status.ok() ? audit::Result::kSuccess : audit::Result::kFailure;
  if (!status.ok()) record.detail = std::string(status.message());
  log->Write(std::move(record));
  return status;
}

}  // namespace synod::server
