// The replicated state, as the node drives it. Implemented by statemachine (and by a toy in node's tests).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/raft/interfaces/roster_state.h"
#include "coordinator/raft/interfaces/snapshot_store.h"

namespace synod::interfaces {

// A state being built from a snapshot's records; used off the loop by one thread (D9) or at start (D8).
class StateLoader : public RecordSink {
 public:
  // Verifies the digest and internal references. DataLoss if they disagree.
  virtual absl::Status Finish(const SnapshotMeta& meta) = 0;
};

// What there is too little of to take writes that grow (L11). kVersion: the command needs a state-machine version
// that not every server is known to support (L6).
enum class Shortage : uint8_t { kNone, kMemory, kDisk, kVersion };

// Loop thread only. Deterministic: the same entries give the same state, digest and outcomes on every server.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // Applies one batch, command by command (L3): after each command its observers have been told before the next runs.
  // An error is a command this code does not know or cannot decode (L6): the server must stop, nothing of the batch's
  // rest was applied.
  virtual absl::Status Apply(LogIndex index, Term term, const CommandBatch& batch) = 0;
  // An entry without commands (kNoop, kConfiguration) was reached; keeps the applied index in step.
  virtual void Skip(LogIndex index, Term term) = 0;
  virtual LogIndex applied_index() const = 0;
  virtual Term applied_term() const = 0;
  virtual uint64_t log_clock_us() const = 0;  // of the last applied batch (L5)

  // Order-independent digest of everything that must be equal on all servers (D13).
  virtual uint64_t digest() const = 0;
  virtual uint32_t digest_version() const = 0;
  // L6: the version in force (replicated), and the newest this code knows.
  virtual uint32_t version_in_force() const = 0;
  virtual uint32_t version_known() const = 0;
  // The version that must be in force before this encoded command is logged.
  virtual uint32_t VersionOf(std::string_view /*command*/) const { return 1; }

  // The encoded RosterState; empty before the first online membership change. Good until the next Apply or Install.
  virtual std::string_view EncodedRoster() const { return {}; }
  // The command by which a leader logs what became of a change.
  virtual std::string EncodeChangeResult(Zxid /*change*/, ChangeResult /*result*/) const { return {}; }
  // The servers that this encoded command removes from the roster or moves to another address.
  virtual std::vector<ServerId> ServersReplacedBy(std::string_view /*command*/) const { return {}; }

  // D7. Closes the set of records changed since the last close, as of applied_index(). Until all of it is written, the
  // first change of a closed record saves its old version. REQUIRES the last cut is written out or abandoned. Fills
  // everything of the meta but the configuration.
  virtual SnapshotMeta CloseSnapshot() = 0;
  // Writes closed records for at most `budget`, returning true when all are out. Order is free.
  virtual bool WriteClosed(absl::Duration budget, std::vector<SnapshotRecord>* out) = 0;
  // The cut's records could not be stored: they count as changed again.
  virtual void AbandonSnapshot() = 0;
  virtual size_t changed_records() const = 0;  // since the last close

  virtual std::unique_ptr<StateLoader> NewLoader() = 0;
  // Swaps the loaded state in. REQUIRES loader->Finish was OK. Watchers and sessions of this server are told (S10).
  virtual void Install(std::unique_ptr<StateLoader> loader, const SnapshotMeta& meta) = 0;
  // Frees the bulk of the state until the next Install (D9). Meanwhile nothing may be applied, and no snapshot closed.
  // The applied index, digest, versions and roster keep their values. REQUIRES that no cut is open.
  virtual void Unload() = 0;
  virtual bool loaded() const = 0;

  // Bytes of memory held by the state, near enough for limits (L11).
  virtual size_t memory_bytes() const = 0;

  // Before logging or forwarding (S2): a command that must not take effect comes back as the refusal to log in its
  // place under the same number; any other comes back unchanged. With a shortage (L11) writes that grow are refused.
  virtual std::string AdmitCommand(std::string command, Shortage shortage) = 0;
};

}  // namespace synod::interfaces
