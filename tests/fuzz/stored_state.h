// The replicated state beside what a snapshot store would hold of it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::fuzz {

using SnapshotRecords = std::map<std::string, std::string>;

// Installs the records into `machine`; what its loader says if they are none.
inline absl::Status LoadSnapshot(const SnapshotRecords& records, const interfaces::SnapshotMeta& meta,
                                 statemachine::StateMachine* machine) {
  std::unique_ptr<interfaces::StateLoader> loader = machine->NewLoader();
  for (const auto& [key, value] : records) {
    if (absl::Status added = loader->Add(key, value); !added.ok()) return added;
  }
  if (absl::Status finished = loader->Finish(meta); !finished.ok()) return finished;
  machine->Install(std::move(loader), meta);
  return absl::OkStatus();
}

// Brings `records` up to date with the machine, as a cut does.
inline interfaces::SnapshotMeta WriteSnapshot(statemachine::StateMachine* machine, SnapshotRecords* records) {
  const interfaces::SnapshotMeta meta = machine->CloseSnapshot();
  std::vector<interfaces::SnapshotRecord> cut;
  while (!machine->WriteClosed(absl::Milliseconds(1), &cut)) {
  }
  for (interfaces::SnapshotRecord& record : cut) {
    if (record.value) {
      (*records)[record.key] = *std::move(record.value);
    } else {
      records->erase(record.key);
    }
  }
  return meta;
}

// Whatever the state has become, its digest is that of what it holds, and a snapshot of it loads again. It goes on as
// that snapshot.
inline void CheckState(statemachine::StateMachine* machine, SnapshotRecords* records) {
  SYNOD_CHECK_EQ(machine->digest(), machine->ComputeDigest());
  const interfaces::SnapshotMeta meta = WriteSnapshot(machine, records);
  const absl::Status loaded = LoadSnapshot(*records, meta, machine);
  SYNOD_CHECK(loaded.ok()) << loaded.ToString();
  SYNOD_CHECK_EQ(machine->digest(), meta.digest);
}

inline absl::Status ApplyCommands(const std::vector<std::string>& commands, statemachine::StateMachine* machine) {
  const std::string payload = interfaces::EncodeBatch({machine->log_clock_us() + 1, 1}, commands);
  const absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(payload);
  SYNOD_CHECK(batch.ok());
  return machine->Apply(machine->applied_index() + 1, Term(1), *batch);
}

// One of every operation, on one tree with sessions, ACLs, quotas and ephemerals.
std::vector<std::string> ExampleCommands();

}  // namespace synod::fuzz
