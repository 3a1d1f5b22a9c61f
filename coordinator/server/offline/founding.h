// Founds an ensemble in the data directory of a stopped server (M7, K3), or sets that directory aside (K4).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/raft/storage/directory_swap.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/offline/peer_probe.h"
#include "coordinator/server/service/leader/founding_state.h"

namespace synod::server {

// Keeps servers out of dataDir and dataLogDir, and completes a swap that a crash interrupted.
absl::StatusOr<storage::DirectoryLocks> LockDataDirectory(const ServerConfig& config);

struct FoundingOptions {
  EnsembleId lineage;         // 0: the ensemble begins a new one, and fences nobody
  Zxid floor;                 // K5. The ensemble supersedes those of its lineage that have a lower one.
  absl::Duration fence_wait;  // K6: how long it waits to serve once a majority has joined
  std::string loss = {};      // D16: its kind, a space, and what is given up; empty: nothing is
};

struct Founded {
  EnsembleId ensemble;
  EnsembleId lineage;
  size_t voters_needed = 0;            // before it serves
  std::vector<std::string> set_aside;  // where the previous data is now
};

// What FoundEnsemble refuses, with FailedPrecondition: this server is an observer, ensembleId names another lineage, or
// the directory knows an ensemble of the lineage whose floor is not lower. Changes nothing.
absl::Status CheckFounding(const ServerConfig& config, const FoundingOptions& options);

// For a command that begins a new lineage, named by its `option`. FailedPrecondition: this server has data, or a peer
// belongs to an ensemble.
absl::Status CheckEmptyDataDirectory(const ServerConfig& config, const char* option);
absl::Status CheckNoEnsembleAmong(const std::vector<PeerProbe>& peers, const char* option);

// Writes an ensemble with new ensemble and storage ids, whose only voter is this server and whose roster is the file's
// server lines, and swaps it in. Its state is the snapshot of `meta`, `records` and `bulk`, or a fresh one if there
// are no records. Nothing is deleted. DataLoss: the records do not match `meta`.
absl::StatusOr<Founded> FoundEnsemble(const ServerConfig& config, const storage::DirectoryLocks& locks,
                                      const FoundingOptions& options, const interfaces::SnapshotMeta& meta,
                                      std::map<std::string, std::string> records, service::RecordSource bulk = nullptr);

// What was done and what the operator does next, as lines of text.
std::string NextSteps(const ServerConfig& config, const FoundingOptions& options, const Founded& founded);

// `--bootstrap` and `--rejoin`. They return the text to print.
absl::StatusOr<std::string> Bootstrap(const ServerConfig& config);
absl::StatusOr<std::string> Rejoin(const ServerConfig& config);

}  // namespace synod::server
