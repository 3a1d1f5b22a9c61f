// ZooKeeper's data directories as the source of `--import-zookeeper`. Nothing here writes to them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/directory.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

// Of one ZooKeeper server, as the operator gave them.
struct ZooKeeperPaths {
  std::string data_dir;
  std::string log_dir;  // empty: not given
};

// FailedPrecondition: a server of `config` would write among ZooKeeper's files, or a source is given twice.
absl::Status CheckImportPaths(const std::vector<ZooKeeperPaths>& sources, const ServerConfig& config);

struct ImportSource {
  std::string data_dir;
  zkdata::LoadedDirectory loaded;
  std::string in_use;  // why its server seems to be running; empty if it does not

  // The highest that a client can have seen: a new leader reports its epoch before its first write.
  int64_t zxid() const;
  // As ZooKeeper's election decides: by epoch, then by the last logged zxid.
  bool NewerThan(const ImportSource& other) const;
};

// FailedPrecondition: the two cannot be of one ensemble. Not every such pair is recognized.
absl::Status CheckSameHistory(const ImportSource& a, const ImportSource& b);

// Errors are those of zkdata::LoadDirectory.
absl::StatusOr<ImportSource> ReadImportSource(const ZooKeeperPaths& paths);

}  // namespace synod::server
