// Replays a server's transaction logs over its snapshot, and decides whether the result is its true state (Z1).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/directory.h"
#include "coordinator/migration/zkdata/snapshot.h"
#include "coordinator/migration/zkdata/txn_log.h"

namespace synod::zkdata {

// Used once, by one thread. All errors are DataLoss.
class Replay {
 public:
  // `file` is the snapshot's name and `zxid` the number in it. `skipped` has the numbers of newer, damaged snapshots:
  // the logs must provably reach them.
  Replay(SnapshotFile snapshot, std::string file, int64_t zxid, std::set<int64_t> skipped);
  // From the tree of a new ZooKeeper 3.4, which writes no snapshot at first.
  Replay();

  // The records of all logs, in order. `file` is for messages.
  absl::Status Add(const std::string& file, const LogRecord& record);
  absl::StatusOr<LoadedDirectory> Finish() &&;

 private:
  struct Place {
    std::string file;
    uint64_t offset = 0;
    int64_t zxid = 0;
    std::string Text() const;
  };

  absl::Status CheckRepeat(const Txn& txn, uint32_t checksum);
  absl::Status CheckReach() const;
  absl::Status CheckDigest();
  void DropOrphans();

  LoadedDirectory result_;
  int64_t start_ = 0;
  int64_t fuzzy_until_ = 0;
  std::optional<uint64_t> snapshot_digest_;
  int64_t snapshot_digest_zxid_ = 0;
  std::set<int64_t> unreached_;
  std::vector<uint32_t> checksums_;  // of the latest epoch's records, up to the image's zxid
  uint64_t repeats_ = 0;
  std::optional<Place> wrong_since_;  // the first of the wrong digests at the end
  std::optional<Place> first_wrong_;  // after the fuzzy stretch
  std::optional<Place> first_misfit_;
};

}  // namespace synod::zkdata
