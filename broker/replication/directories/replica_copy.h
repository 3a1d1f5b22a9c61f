// The files of a replica on their way to another log directory (B25).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/replication/directories/log_directory.h"

namespace synod::broker::replication {

// Copies a log that is being appended to. Start again if it is truncated or compacted. One thread at a time.
class ReplicaCopy {
 public:
  ReplicaCopy(const TopicPartition& name, const LogDirectory& source, const LogDirectory& target);

  // Copies and syncs at most `budget` bytes of segments. Returns how many: fewer if it has reached the end of the log.
  absl::StatusOr<uint64_t> Advance(uint64_t budget);
  // Makes the copy complete and durable. REQUIRES: the log is synced, and has a current checkpoint.
  absl::Status Complete();
  // Of the segments.
  int64_t bytes() const;

 private:
  // Removes what retention has deleted from the source, which has `names`.
  absl::Status Prune(const std::vector<std::string>& names);
  // Continues one file. Returns the number of bytes.
  absl::StatusOr<uint64_t> Extend(const std::string& name, uint64_t budget);

  storage::FileSystem* const source_files_;
  storage::FileSystem* const target_files_;
  const std::string source_;
  const std::string target_;
  bool started_ = false;
  std::map<std::string, uint64_t> copied_;  // bytes, by file name
  std::set<std::string> finished_;          // of those, the files that no longer grow
};

// Makes the complete copy in `target` the replica, and deletes the original. False: a directory has failed, and
// LogDirectories::Reconcile finishes the work.
bool SwitchToCopy(const TopicPartition& name, LogDirectory* source, LogDirectory* target);

// The last of `holders` gets the replica, and the others' ready copies are deleted first. False: as above.
bool ActivateReadyCopy(const TopicPartition& name, const std::vector<LogDirectory*>& holders);

}  // namespace synod::broker::replication
