// The log directory as a whole: whose it is. One broker at a time has it; its meta.properties says which one, of which
// cluster, and which directory this is (B3: one that was wiped is another one).
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::server {

// Kafka's file, with its names: version, broker.id, cluster.id, directory.id.
struct DirectoryIdentity {
  BrokerId broker = kNoBroker;  // kNoBroker, and empty strings: not known yet
  std::string cluster_id;
  std::string directory_id;
  bool operator==(const DirectoryIdentity&) const = default;
};

class LogDirectory {
 public:
  // Makes it if it is missing, and locks it. `fresh_id` becomes the directory's id if it has none. FailedPrecondition:
  // another broker runs on it, or it belongs to another broker than `broker` (kNoBroker: to whichever it belongs).
  // DataLoss: what meta.properties says makes no sense. Else: the file system's.
  static absl::StatusOr<std::unique_ptr<LogDirectory>> Open(storage::FileSystem* files, std::string path,
                                                            BrokerId broker, std::string fresh_id);

  const DirectoryIdentity& identity() const { return identity_; }
  // Durable when it returns. Before the broker registers: what was registered once must be known after a restart.
  // If the directory did not say whose it is, its replicas move to quarantine first (B9).
  absl::Status Save(BrokerId broker, std::string cluster_id);

 private:
  LogDirectory(storage::FileSystem* files, std::string path) : files_(files), path_(std::move(path)) {}
  absl::Status Read();

  storage::FileSystem* const files_;
  const std::string path_;
  std::unique_ptr<storage::FileLock> lock_;
  DirectoryIdentity identity_;
  DirectoryIdentity saved_;
  bool guarded_ = false;  // against a downgrade (log/downgrade_guard.h)
};

}  // namespace synod::broker::server
