#include "broker/server/audit_log.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kAuditFileKey[] = "synod.audit.file";

std::string AuditFileIn(const std::string& directory) { return absl::StrCat(directory, "/", audit::kDefaultFileName); }

void AddAuditCounters(const audit::Log& file, audit::Counters* sum) {
  const audit::Counters counters = file.counters();
  sum->written += counters.written;
  sum->dropped += counters.dropped;
}

}  // namespace

std::string AuditFileOf(const BrokerConfig& config) {
  return config.audit_file.empty() ? AuditFileIn(config.options.log_dirs.front()) : config.audit_file;
}

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const BrokerConfig& config,
                                                         const std::vector<std::string>& usable) {
  if (!config.audit_enabled) return std::unique_ptr<AuditLog>();
  auto opened = std::unique_ptr<AuditLog>(new AuditLog());
  if (config.audit_file.empty()) {
    SYNOD_RETURN_IF_ERROR(opened->OpenIn(usable.front()));
  } else {
    SYNOD_ASSIGN_OR_RETURN(auto file, audit::Log::Open({config.audit_file, kAuditFileKey, opened->node_, usable}));
    opened->logs_.push_back(std::move(file));
  }
  return opened;
}

absl::Status AuditLog::OpenIn(const std::string& directory) {
  SYNOD_ASSIGN_OR_RETURN(auto file, audit::Log::Open({AuditFileIn(directory), kAuditFileKey, "", {directory}}));
  const std::lock_guard lock(mutex_);
  if (closing_) return absl::CancelledError("the audit log is not moved, because the broker is shutting down");
  file->SetNode(node_);
  logs_.push_back(std::move(file));
  directory_ = directory;
  return absl::OkStatus();
}

void AuditLog::MoveTo(const std::string& directory, Executor* thread) {
  if (moving_.exchange(true)) return;
  thread->Post([this, directory] {
    const std::shared_ptr<audit::Log> old = current();
    if (const absl::Status opened = OpenIn(directory); opened.ok()) {
      SLOG_WARN("the audit log continues in {}, because its log directory is slow or offline", AuditFileIn(directory));
      old->Close();
      const std::lock_guard lock(mutex_);
      AddAuditCounters(*old, &closed_);
      std::erase(logs_, old);
    } else {
      SLOG_ERROR_LIMITED("{}", std::string(opened.message()));
    }
    moving_ = false;
  });
}

std::shared_ptr<audit::Log> AuditLog::current() const {
  const std::lock_guard lock(mutex_);
  return logs_.back();
}

void AuditLog::Write(audit::Record record) {
  const std::lock_guard lock(mutex_);  // a closed log would ignore the record without counting it
  logs_.back()->Write(std::move(record));
}

void AuditLog::WriteSynced(audit::Record record, absl::AnyInvocable<void(absl::Status)> done) {
  current()->WriteSynced(std::move(record), std::move(done));
}

void AuditLog::SetNode(const std::string& node) {
  const std::lock_guard lock(mutex_);
  node_ = node;
  logs_.back()->SetNode(node);
}

audit::Counters AuditLog::counters() const {
  const std::lock_guard lock(mutex_);
  audit::Counters sum = closed_;
  for (const auto& file : logs_) AddAuditCounters(*file, &sum);
  return sum;
}

void AuditLog::Close() {
  {
    const std::lock_guard lock(mutex_);
    closing_ = true;
  }
  current()->Close();
}

std::string AuditLog::directory() const {
  const std::lock_guard lock(mutex_);
  return directory_;
}

}  // namespace synod::broker::server
