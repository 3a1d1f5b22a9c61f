// What a backup says about itself (K1).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/base/ids.h"
#include "coordinator/raft/interfaces/snapshot_store.h"

namespace synod::backup {

struct Header {
  EnsembleId ensemble;
  EnsembleId lineage;
  Zxid zxid;            // of the last command in the backup
  int64_t time_ms = 0;  // since 1970, by the server's clock, when the cut was taken
  // Taken without a quorum: writes that were acknowledged before time_ms may be missing.
  bool local = false;
  uint64_t znodes = 0;
  std::string server_version;
  interfaces::SnapshotMeta meta;  // index, term, configuration, digest and versions

  std::string Encode() const;
  // DataLoss if malformed. Unimplemented: written in a newer format.
  static absl::StatusOr<Header> Decode(std::string_view bytes);
};

}  // namespace synod::backup
