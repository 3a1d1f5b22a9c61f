// Loads the state that a restore or a recovery starts from. Nothing here changes a file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/lineage.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/offline/restore_options.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::server {

struct RestoreSource {
  std::unique_ptr<statemachine::StateMachine> machine = std::make_unique<statemachine::StateMachine>();
  // Reads again the records that `machine` was loaded from; empty if there were none.
  std::function<absl::Status(interfaces::RecordSink*)> base;
  EnsembleId ensemble;
  interfaces::Lineage lineage;
  consensus::Configuration configuration;  // as of `last`
  consensus::LogEnd last;                  // the last log entry in the state
  int64_t time_ms = 0;                     // of the state, since 1970
  std::string origin;                      // the files, for the report
  std::vector<std::string> notes;          // what the operator should know
  std::vector<std::string> damage;         // why writes that the source once held are missing
};

// K3: a verified backup, and from an archive the entries up to the target of `options`. OutOfRange: the target cannot
// be reached. Otherwise the errors of coordinator/server/backup. `fs` outlives the result.
absl::StatusOr<RestoreSource> ReadBackupSource(storage::FileSystem* fs, const RestoreOptions& options);

// K3: the snapshot and the whole log of a stopped server, committed or not, up to the first damage. NotFound: the
// directory holds no state. DataLoss: it holds none that can be read. The caller holds its locks.
absl::StatusOr<RestoreSource> ReadSurvivorSource(storage::FileSystem* fs, const ServerConfig& config);

// Applies the commands of the entry after source->last, but none beyond the zxid `limit`.
absl::Status ReplayEntry(const consensus::Entry& entry, Zxid limit, RestoreSource* source);

struct RestoredSnapshot {
  interfaces::SnapshotMeta meta;
  std::map<std::string, std::string> records;
};
// All records of the state. Requires that source.machine->Restore succeeded.
absl::StatusOr<RestoredSnapshot> TakeRestoredSnapshot(RestoreSource source);

// In RFC 3339, UTC.
std::string RestoreTimeText(int64_t time_ms);

}  // namespace synod::server
