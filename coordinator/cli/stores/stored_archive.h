// The ensemble's archive in a store, whose objects cannot grow: each file is stored as parts
// (docs/internals/formats/archive.md). This lists and prunes them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/stores/agreed_time.h"
#include "coordinator/cli/stores/history.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {

inline constexpr char kArchiveFolder[] = "ensemble/";
// A part of a log is all that the file has gained, so it ends with a whole frame.
inline constexpr uint64_t kBackupPartBytes = 16 << 20;
// For all parts on their way at once. One part of a log can be as large.
inline constexpr uint64_t kArchiveBytesInFlight = 64 << 20;

// Counts objects. It is called on the caller's thread.
using ArchiveProgress = std::function<void(uint64_t done, uint64_t total)>;

struct StoredPart {
  uint64_t offset = 0;
  int64_t time_ms = 0;  // as corrected by the chain's marks
  bool ends = false;    // it is the last part of a backup
  std::string name;
};

struct StoredFile {
  bool is_backup = false;
  bool ended = false;             // a backup has its last part
  int64_t time_ms = 0;            // of the newest part
  std::vector<StoredPart> parts;  // by offset; a repeated upload overlaps the first
};

struct StoredChain {
  std::string id;                        // "ID-CHAIN"
  int64_t time_ms = 0;                   // of the newest part
  int64_t named_ms = 0;                  // the same without corrections, and without unfinished backups
  std::map<uint64_t, StoredFile> files;  // by number
  std::vector<std::string> marks;        // the objects that correct its times
};

// Ordered by their newest parts.
absl::StatusOr<std::vector<StoredChain>> ListChains(ObjectStore* store);
// From now on, the parts that `chain` has count as no newer than `time_ms`.
absl::Status RedateChain(ObjectStore* store, const StoredChain& chain, int64_t time_ms);

// Who writes to the store (P7). What is missing or damaged is nullopt.
struct StoredOwner {
  std::optional<std::string> lineage;  // all that release 0.4 stores
  std::optional<History> history;
  uint64_t takeovers = 0;
  int64_t stored_ms = 0;  // a part with this time has been stored

  static absl::StatusOr<StoredOwner> Read(ObjectStore* store);
  // Stores `history` and the numbers, and the history's lineage unless it is `lineage`.
  absl::Status Write(ObjectStore* store) const;
};

struct PrunedArchive {
  uint64_t objects = 0;
  int64_t first_ms = 0, last_ms = 0;  // the times of the oldest and the newest of them
  absl::Status status;                // an error: there was more to delete
};

// Deletes what no restore within `keep` needs. A dry run only counts it.
PrunedArchive PruneStoredArchive(ObjectStore* store, const AgreedTime& now, absl::Duration keep, bool dry_run,
                                 const ArchiveProgress& progress);

}  // namespace synod::stores
