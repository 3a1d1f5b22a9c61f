// Reads the state of one ZooKeeper server from its snapshots and transaction logs. It never writes or locks there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/image.h"

namespace synod::zkdata {

struct LoadedDirectory {
  Image image;                           // settled, with the whole log applied
  std::optional<int64_t> current_epoch;  // a standalone server has none
  std::string snapshot;                  // the file that was used; empty if there was none
  uint64_t replayed = 0;                 // transactions
  bool digest_verified = false;          // the image equals the last digest that ZooKeeper recorded
  std::vector<std::string> notes;        // a torn tail, a snapshot that was skipped
};

// Each directory is ZooKeeper's dataDir or dataLogDir, or the version-2 in it. `log_dir` may be empty. NotFound: no
// ZooKeeper data. DataLoss, with file and offset: damage other than a torn tail, missing transactions, a wrong digest.
// FailedPrecondition: the logs seem to be elsewhere. To read a snapshot that has no logs, pass `data_dir` twice.
absl::StatusOr<LoadedDirectory> LoadDirectory(const std::string& data_dir, const std::string& log_dir);

}  // namespace synod::zkdata
