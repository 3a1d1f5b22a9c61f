// Unloads a large state before a snapshot is received, so that the server never holds two, and loads it from the
// server's own snapshot again if no transfer completes (D9).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/peer_table.h"
#include "coordinator/raft/node/snapshot_receiver.h"
#include "coordinator/raft/node/snapshot_scheduler.h"

namespace synod::node {

// Loop only. Invariants: while the state is unloaded, the store's snapshot is at the applied index, and the core
// neither hands out entries nor campaigns. A reload and a transfer never run together.
class StateUnloader {
 public:
  struct Options {
    uint64_t unload_from_bytes = 0;  // of the state's memory
    size_t chunk_bytes = 0;
  };
  struct Dependencies {
    Executor* loop = nullptr;
    Executor* worker = nullptr;
    interfaces::SnapshotStore* store = nullptr;
    interfaces::StateMachine* state_machine = nullptr;
    SnapshotScheduler* scheduler = nullptr;
    SnapshotReceiver* receiver = nullptr;
    const PeerTable* peers = nullptr;
    // Called in the turn of the loop that unloads the state.
    std::function<void()> unloaded;
    // The server's own snapshot cannot be loaded (D6, D12).
    std::function<void(absl::Status)> failed;
  };

  StateUnloader(const Options& options, Dependencies dependencies)
      : options_(options), deps_(std::move(dependencies)) {}

  // Passes the offer to the receiver, or ignores it until the sender repeats it. REQUIRES that the entries that the
  // core has handed out are applied, unless the receiver is finishing.
  void OnOffer(consensus::Core& core, const consensus::Identity& from, const interfaces::SnapshotOffer& offer,
               absl::Duration now);
  // Begins and completes reloads.
  void Tick(consensus::Core& core, absl::Duration now);
  void Stop() { scope_.Cancel(); }

 private:
  // The worker uses the reader and the loader, and the loop takes the loader when the worker has finished.
  struct Reload {
    std::unique_ptr<interfaces::SnapshotReader> reader;
    std::unique_ptr<interfaces::StateLoader> loader;
    uint64_t next_chunk = 0;
    bool read_all = false;

    absl::Status Advance(size_t chunk_bytes);
  };

  // Whether the state can be unloaded now. If not, asks for the snapshot that it lacks.
  bool PrepareUnload(const consensus::Core& core);
  void Unload(consensus::Core& core, const consensus::Identity& sender);
  bool ExpectsSnapshot(const consensus::Core& core) const;
  void BeginReload();
  void ContinueReload();
  void CompleteReload(consensus::Core& core);
  void FailReload(const absl::Status& why);
  void DropReload();
  void CheckInvariants(const consensus::Core& core) const;

  const Options options_;
  const Dependencies deps_;
  TaskScope scope_;
  consensus::LogEnd offered_;  // the end of the last snapshot that was accepted, unless one was ignored since
  std::shared_ptr<Reload> reload_;
  bool reload_ready_ = false;  // the worker has finished it
  absl::Duration last_busy_;   // when a transfer or a reload last ran
};

}  // namespace synod::node
