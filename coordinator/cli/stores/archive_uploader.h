// Copies a growing archive into a store, if the store belongs to its history (P7).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "coordinator/cli/stores/stored_archive.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/server/backup/archive.h"

namespace synod::stores {

// One thread. Call Survey and Admit before each new chain.
class ArchiveUploader {
 public:
  struct Options {
    std::string directory;                                         // a new archive
    uint32_t id = 0;                                               // random
    bool take_over = false;                                        // it applies until the store is claimed
    std::function<int64_t()> read_recorded_ms = [] { return 0; };  // for History::recorded_ms
    ArchiveProgress progress = [](uint64_t, uint64_t) {};          // of a backup's parts
    uint64_t part_bytes = kBackupPartBytes;
  };

  // The pointers outlive the object.
  ArchiveUploader(storage::FileSystem* fs, ObjectStore* store, Options options)
      : fs_(fs), store_(store), options_(std::move(options)) {}

  // Reads who has written to the store, and when.
  absl::Status Survey();
  int64_t newest_ms() const { return newest_ms_; }
  // Decides whether `own`, whose seen_ms is the present, may continue what Survey found. It writes nothing.
  // FailedPrecondition: the store belongs to another history.
  absl::Status Admit(const History& own);

  // Stores what the directory has gained, and deletes the files that will not grow. Call it between two appends, and
  // again after an error. The ensemble last answered at `seen_ms`, which dates the parts. Aborted: the chain cannot be
  // continued, because objects of it are gone or another history has the store.
  absl::Status Upload(int64_t seen_ms, const AgreedTime& now);
  // Deletes what has not been uploaded. The next file must start a chain.
  absl::Status Discard();

 private:
  std::string WhyRefused(const StoredOwner& owner, const History& own) const;
  // Checks the owner. It writes it if it is not yet `own_`, or with `renew`.
  absl::Status Claim(bool renew, int64_t now_ms);
  absl::Status RedateFutureChains(int64_t now_ms);
  absl::Status PutFile(const backup::ArchiveFile& file);
  absl::Status CheckNothingVanished();

  storage::FileSystem* const fs_;
  ObjectStore* const store_;
  Options options_;

  StoredOwner surveyed_;
  std::string newest_backup_;    // its first part
  int64_t newest_chain_ms_ = 0;  // of the chain that has it
  int64_t newest_ms_ = 0;        // new parts are dated after it

  History own_;
  std::optional<uint64_t> takeovers_;  // when the store was last found to be ours
  bool overrules_ = false;             // the next claim is a take-over
  int64_t claimed_ms_ = 0;             // the seen_ms in the store; 0: renew it
  int64_t stored_ms_ = 0;              // of the last part that has made more restorable

  std::map<std::string, uint64_t> uploaded_;  // bytes, by path
  std::string chain_folder_, backup_folder_;  // of the newest stored backup
  std::set<std::string> needed_;              // its parts, and those after them
  int64_t checked_ms_ = 0;                    // when all of them were last listed
};

}  // namespace synod::stores
