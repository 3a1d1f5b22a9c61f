#include "coordinator/raft/storage/rocksdb_scrubber.h"

#include <algorithm>

#include "coordinator/base/log.h"
#include "coordinator/raft/storage/rocksdb_database.h"

namespace synod::storage {

void SnapshotScrubber::Step(const Database* database) {
  // The log's syncs share the disk. A file has about 64 MB.
  constexpr std::chrono::milliseconds kPauseBetweenFiles = std::chrono::seconds(5);
  if (database == nullptr) {
    unverified_.clear();
  } else if (unverified_.empty()) {
    unverified_ = database->TableFiles();
    pass_found_damage_ = false;
  }
  if (!unverified_.empty()) {
    if (const absl::Status status = database->VerifyTable(unverified_.back()); absl::IsDataLoss(status)) {
      SLOG_ERROR("the snapshot on the disk is corrupt: {}. See docs/runbooks.md#damaged-records",
                 std::string(status.message()));
      found_damage_ = pass_found_damage_ = true;
    }
    unverified_.pop_back();
  }
  if (unverified_.empty()) found_damage_ = pass_found_damage_;
  next_step_ = Clock::now() + (unverified_.empty() ? interval_ : std::min(kPauseBetweenFiles, interval_));
}

}  // namespace synod::storage
