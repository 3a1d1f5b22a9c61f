// The meta.properties of one log directory (docs/internals/formats/log_directory.md).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::server {

// What all log directories of a broker share. kNoBroker and empty strings: not known.
struct StorageIdentity {
  BrokerId broker = kNoBroker;
  std::string cluster_id;
  std::string storage_id;  // the id of the broker's first directory ever
  bool operator==(const StorageIdentity&) const = default;
};

struct DirectoryMembership {
  static constexpr int64_t kJoining = 0;  // the directory has an id, but no replicas and no list of members
  static constexpr int64_t kSingle = 1;   // the broker never had another directory; the file has Kafka's keys only

  int64_t generation = kJoining;
  std::map<std::string, std::string> members;  // the last known path, by id; kSingle records no path
  std::set<std::string> removed;               // ids of former members
  bool operator==(const DirectoryMembership&) const = default;
};

struct MetaProperties {
  StorageIdentity identity;
  std::string directory_id;
  DirectoryMembership membership;
  bool guarded = false;       // against a downgrade (log/downgrade_guard.h)
  bool needs_replay = false;  // the same, for the write-ahead log

  bool joined() const { return membership.generation != DirectoryMembership::kJoining; }
  bool operator==(const MetaProperties&) const = default;
};

std::string EncodeMetaProperties(const MetaProperties& meta);
absl::StatusOr<MetaProperties> ParseMetaProperties(std::string_view text);
// A missing file or directory reads as an empty file. DataLoss: the file is invalid. Otherwise the file system's error.
absl::StatusOr<MetaProperties> ReadMetaProperties(storage::FileSystem* files, const std::string& directory);

}  // namespace synod::broker::server
