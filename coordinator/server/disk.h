// What a server has on disk, opened and checked in the order in which each part needs the one before (D8).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "coordinator/raft/storage/data_directory.h"
#include "coordinator/raft/storage/log_files.h"
#include "coordinator/raft/storage/rocksdb_snapshot.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/runtime/files/sync_runner.h"
#include "coordinator/server/config/config.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::server {

struct Disk {
  std::unique_ptr<storage::DataDirectory> directory;
  std::unique_ptr<storage::RocksDbSnapshotStore> snapshots;
  std::unique_ptr<statemachine::StateMachine> state_machine;  // holds the snapshot
  std::unique_ptr<storage::LogFiles> log;
  std::string history;          // D15
  std::string accepted_losses;  // D16
  bool has_peers = false;       // by the log, whatever the server lines say
  // Not empty: the server lines cannot be trusted yet, and these seeds replace them (M6).
  std::vector<node::Seed> held_seeds;
};

// Outlive the Disk.
struct DiskDependencies {
  storage::FileSystem* fs = nullptr;
  Executor* loop = nullptr;
  storage::SyncRunner* syncs = nullptr;
  Random* random = nullptr;
  // Where a replaced state goes to be freed.
  std::function<void(statemachine::DiscardedState)> dispose;
  // See LogOptions::close_segment.
  std::function<void(std::shared_ptr<storage::File>)> close_segment;
};

// Data that was lost (hard state, log or snapshot missing, or of another storage) or a snapshot that is damaged, by its
// checksums or its digest, makes the server start over with an empty storage and a new storage id (D10): the ensemble
// gives it everything again and replaces the old id. What was there is moved aside. A damaged snapshot could be fetched
// again while the log stays (D6), but the log alone cannot tell what the server acknowledged below it, and starting
// over needs no second way through recovery.
//
// An error of the environment ends the start and leaves the data where it is (D14).
//
// Errors, each with a text for people: those of DataDirectory::Open and LogFiles::Open; FailedPrecondition: lost or
// damaged, and there is no other voter to get it from; or the server lines name others than the ensemble does (D11);
// Unimplemented: written by a newer version.
absl::StatusOr<Disk> OpenDisk(const ServerConfig& config, const DiskDependencies& dependencies);

// The server forms or joins an ensemble. If it forms one after it lost its data, which only formWithoutPeers permits,
// that is recorded as a loss first (D16).
absl::Status SaveFounding(const ServerConfig& config, storage::FileSystem* fs, EnsembleId ensemble,
                          const consensus::Configuration& configuration, Disk* disk);

// About how many bytes the records of this state take in the snapshot database.
uint64_t EstimateSnapshotBytes(const statemachine::StateMachine& machine);

}  // namespace synod::server
