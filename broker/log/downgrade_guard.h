// Keeps releases 0.1 and 0.2 from starting on a log directory with transactions, whose aborted records they would
// serve, or on one of several, where they would miss replicas.
// They ignore the version in meta.properties, but refuse a broker.id that is not a number.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

inline constexpr char kMetaProperties[] = "/meta.properties";
// A guarded file has the id under this key, and the notice as the value of broker.id.
inline constexpr char kGuardedBrokerIdKey[] = "synod.broker.id";
inline constexpr char kDowngradeNotice[] = "this directory needs Synod 0.3 or later";

// A further line while the directory has a write-ahead log, which releases before 0.4 would not replay.
inline constexpr char kReplayNotice[] = "start and stop Synod 0.4 or later to replay the write-ahead log";

// A meta.properties with or without that line.
std::string WithReplayGuard(std::string_view properties, bool guarded);
// The same for the file of a log directory, if it has one. After a shortage the call can be repeated. It is durable
// after a sync of the directory.
absl::Status SetReplayGuard(storage::FileSystem* file_system, const std::string& log_dir, bool guarded);

// The guarded form of an unguarded meta.properties.
std::string WithDowngradeGuard(std::string_view properties);

// Loop thread only.
class DowngradeGuard {
 public:
  // Guards the meta.properties beside the partition directory, if there is one. Durable when it returns. After a
  // shortage the call can be repeated.
  absl::Status Raise(storage::FileSystem* file_system, const std::string& partition_directory);

 private:
  std::string guarded_;  // the log directory for which nothing is left to do
};

}  // namespace synod::broker::log
