// The audit log as the configuration describes it (A17).
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/server/config.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/audit/log.h"

namespace synod::broker::server {

// While all log directories work.
std::string AuditFileOf(const BrokerConfig& config);

// An audit::Log that can continue in another log directory. Administrative requests wait for their audit line, so they
// would otherwise fail with one disk. Thread-safe.
class AuditLog final : public audit::Sink {
 public:
  // Null if auditing is off. `usable` lists at least one existing log directory; the first holds the default file. The
  // lines name no broker ID until SetNode.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const BrokerConfig& config,
                                                        const std::vector<std::string>& usable);

  void Write(audit::Record record) override;
  void WriteSynced(audit::Record record, absl::AnyInvocable<void(absl::Status)> done) override;
  void SetNode(const std::string& node);
  audit::Counters counters() const;
  // As audit::Log::Close. The threads given to MoveTo must stop before this object is destroyed.
  void Close();

  // The log directory with the file. Empty if synod.audit.file names it.
  std::string directory() const;
  // Opens the default file in `directory` on `thread`, then closes the old one. Ignored during another move.
  void MoveTo(const std::string& directory, Executor* thread);

 private:
  AuditLog() = default;
  std::shared_ptr<audit::Log> current() const;
  absl::Status OpenIn(const std::string& directory);

  std::atomic<bool> moving_ = false;
  mutable std::mutex mutex_;                       // guards the following
  std::vector<std::shared_ptr<audit::Log>> logs_;  // the last is current; during a move, the first is closing
  audit::Counters closed_;                         // of earlier files
  bool closing_ = false;
  std::string directory_;
  std::string node_ = "broker";
};

}  // namespace synod::broker::server
