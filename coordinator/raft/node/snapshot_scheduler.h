// Decides when a server takes a snapshot, and what happens when that fails (D7, D14).
#pragma once

#include <cstdint>
#include <functional>
#include <set>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/raft/node/snapshot_interval.h"
#include "coordinator/raft/node/snapshotter.h"

namespace synod::node {

// Loop only. Invariants: at most one snapshot is being written, none while a received one is installed, and
// durable_index() never decreases.
class SnapshotScheduler {
 public:
  struct Options {
    SnapshotInterval interval;
    absl::Duration slice;  // see Snapshotter
  };
  struct Dependencies {
    Executor* loop = nullptr;
    const Clock* clock = nullptr;
    interfaces::StateMachine* state_machine = nullptr;
    interfaces::SnapshotStore* store = nullptr;
    // Deletes the disk reserve; returns false if there is none. May be empty.
    std::function<bool()> release_reserve;
    // A snapshot of this server is durable.
    std::function<void(const interfaces::SnapshotMeta&)> written;
    // A snapshot found the disk full, and lacks_room() is true.
    std::function<void()> disk_full;
    // Peers wait for a snapshot that does not fit on the disk.
    std::function<void()> peers_blocked;
    // The store failed permanently.
    std::function<void(absl::Status)> failed;
  };
  // Receives the number of records written.
  using Callback = absl::AnyInvocable<void(absl::StatusOr<uint64_t>)>;

  SnapshotScheduler(const Options& options, Dependencies dependencies, LogIndex durable_index);

  LogIndex durable_index() const { return durable_index_; }
  bool running() const { return snapshotter_.running(); }
  // From the moment a snapshot finds the disk full until one is durable.
  bool lacks_room() const { return lacks_room_; }

  void CountApplied(uint64_t bytes) { bytes_since_snapshot_ += bytes; }
  void CountCommand(uint64_t bytes) {
    ++commands_since_snapshot_;
    squared_bytes_since_snapshot_ += bytes * bytes;
  }
  void SetDiskFree(uint64_t bytes) { disk_free_bytes_ = bytes; }
  // Makes snapshots due until one covers `index`.
  void Require(LogIndex index);
  // The same, on behalf of a peer that is to be sent that snapshot.
  void RequireFor(ServerId peer, LogIndex index);
  // Returns those peers and forgets them.
  std::set<ServerId> TakeWaitingPeers();
  void ForgetWaitingPeers() { waiting_peers_.clear(); }

  bool IsDue() const;
  // `configuration` is the one at the applied index. REQUIRES !running().
  void Start(const consensus::Configuration& configuration, Callback done);
  // A snapshot from a peer is durable. REQUIRES !running().
  void OnInstalled(LogIndex index);
  // No callback runs afterwards.
  void Stop() { snapshotter_.Stop(); }

 private:
  absl::StatusOr<uint64_t> Finish(const absl::StatusOr<Snapshotter::Done>& result);
  void RestartInterval();
  void SetDurable(LogIndex index);
  void OnDiskFull();

  const Options options_;
  const Dependencies deps_;
  Snapshotter snapshotter_;
  LogIndex durable_index_;
  LogIndex required_index_;
  std::set<ServerId> waiting_peers_;
  uint64_t bytes_since_snapshot_ = 0;
  uint64_t commands_since_snapshot_ = 0;
  uint64_t squared_bytes_since_snapshot_ = 0;
  uint64_t disk_free_bytes_ = 0;
  bool retry_ = false;  // the last snapshot failed
  absl::Duration not_before_ = -absl::InfiniteDuration();
  bool lacks_room_ = false;
};

}  // namespace synod::node
