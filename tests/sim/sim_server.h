// One simulated server: disks that outlive it, and the parts of a real one put together anew at each start.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coordinator/raft/consensus/invariants.h"
#include "coordinator/raft/node/node.h"
#include "coordinator/raft/storage/data_directory.h"
#include "coordinator/raft/storage/log_files.h"
#include "coordinator/server/service/node_adapter.h"
#include "coordinator/server/service/service.h"
#include "coordinator/state/statemachine/state_machine.h"
#include "tests/sim/client_link.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/server_disks.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_run.h"
#include "tests/sim/world.h"
#include "tests/sim/zookeeper_door.h"

namespace synod::sim {

struct ServerOptions {
  // Limits so small that a short life meets them: entries are read back from the log, snapshots go in many chunks, and
  // a session's end takes several commands.
  ServerOptions();

  node::NodeConfig node;  // `core.self` is filled in
  service::ServiceConfig service;
  ZookeeperDoor::Options door;
  size_t grpc_unsent_bytes_max = 16 << 20;
  absl::Duration sync_delay_max = absl::Milliseconds(2);
  uint64_t segment_bytes = 64 << 10;
  uint64_t retain_bytes = 8 << 10;
  size_t watch_window_bytes = 1 << 20;
  size_t ephemerals_per_command = 3;
  // When its operator stops it, to start a program that knows the next version of the state machine (L6); zero: never.
  // Before that the new program is tried now and then, and left again, but not on the `last_to_upgrade`.
  absl::Duration upgrade_at;
  bool last_to_upgrade = false;
  size_t spares = 0;  // servers that the founders' lines lack
  // Old copies of disks may be put back. Otherwise a server that suspects one (K8, D15) fails the run.
  bool old_copies = false;
  // Of the machine, while nothing slows it down.
  uint32_t clock_per_mille = 1000;
  absl::Duration task_cost;
};

// Steps of a server after which a fault hurts most.
enum class Moment : uint8_t { kVote, kElection, kCut, kInstall, kMembership, kUnload };
std::string MomentName(Moment moment);

class SimServer {
 public:
  using OnMoment = std::function<void(SimServer*, Moment)>;
  // `invariants` sees every Output of every incarnation, `truth` all that is applied.
  SimServer(
      World* world, SimNetwork* network, consensus::Invariants* invariants, EventTruth* truth, ServerId id,
      ServerOptions options, OnMoment on_moment = [](SimServer*, Moment) {});
  ~SimServer();

  void Start();
  // Power off: what was not synced is torn or lost.
  void Crash(CrashKind kind = CrashKind::kAny);
  // The process dies and the machine stays: the next one reads what was written, synced or not.
  void Kill();
  // SIGTERM: it hands over, says goodbye to its clients, and is gone when vanished().
  void StopInOrder();
  // The process is gone at the n-th sync from now, in the middle of what it makes durable; down or up. Crash or Kill is
  // to follow when vanished().
  void VanishAtSync(uint64_t n);
  // That sync fails, and what it was to make durable is lost, though it reads well until the power goes. The process
  // ends itself for it (D12).
  void FailSync(uint64_t n);
  bool vanished() const { return vanished_; }
  // Of its disk so far.
  uint64_t syncs() { return disks_.files()->syncs(); }
  ServerDisks* disks() { return &disks_; }
  // The disks are replaced by empty ones. REQUIRES crashed.
  void Wipe() { disks_.Replace(); }
  // The disks return to an earlier state. REQUIRES crashed, and ServerOptions::old_copies.
  void PutBack(const ServerDisks::Image& image);
  // The machine never starts again. REQUIRES crashed.
  void Retire() { retired_ = true; }
  bool retired() const { return retired_; }
  // From now on a server that asks for an operator stays down.
  void LeaveUnattended() { unattended_ = true; }
  // REQUIRES crashed, but for records of the log. False: there is nothing of that kind.
  bool Spoil(Damage damage);
  bool SpoilRecords(LogIndex first, LogIndex last) { return disks_.SpoilRecords(first, last, log_, &random_); }
  // The read of this process after the next `skip` ones fails, once.
  void FailRead(uint64_t skip) { disks_.files()->FailRead(skip); }
  void SetPaused(bool paused) { pace_.paused = paused; }
  // Every task takes `task_cost`, every sync `syncs` times as long.
  void SetSlow(absl::Duration task_cost, uint32_t syncs);
  // The next sync of the log takes this much longer.
  void HangSync(absl::Duration time) { next_sync_hangs_ = time; }
  void SetWell() { SetSlow(options_.task_cost, 1); }
  // As an operator would (S11), and checks the answer. REQUIRES up, and a session that some server has applied.
  void ExpireSession(SessionId session);
  void JumpWallClock(int64_t ms);
  // Whether nothing more fits on its disks. A process that dies of it finds room when it starts again.
  void SetDiskFull(bool full);

  bool up() const { return parts_ != nullptr && parts_->node != nullptr; }
  // It found damage, and its log does not have all of it again.
  bool mending() const { return owed_.index != LogIndex(0); }
  bool paused() const { return pace_.paused; }
  ServerId id() const { return id_; }
  // With the storage it has now. REQUIRES up.
  consensus::Identity identity() const { return parts_->directory->identity(); }
  node::Node* node() { return parts_ ? parts_->node.get() : nullptr; }
  statemachine::StateMachine* state_machine() { return parts_ ? parts_->state_machine.get() : nullptr; }
  std::optional<Endpoint> endpoint();
  std::weak_ptr<void> incarnation() const {
    return parts_ ? std::weak_ptr<void>(parts_->token) : std::weak_ptr<void>();
  }
  // What it met in all its lives.
  RunCounts Counts() const;
  // What it holds of requests though every client has its answer; empty: nothing.
  std::string Leftovers() const;
  // L11, W3: what it holds beyond the bounds of its queue and of its window of events; empty: nothing. REQUIRES up.
  std::string BeyondBounds() const;
  // As the leader: for how long it has heard nothing of each session, in true time and up to its timeout. Empty if it
  // expires none. REQUIRES up.
  std::map<SessionId, absl::Duration> Silences() const;
  // A fatal stop (D12, D13) that no injected fault explains.
  const std::optional<std::string>& fatal() const { return fatal_; }

 private:
  class Syncs;
  // Torn down in the reverse order.
  struct Parts {
    std::shared_ptr<int> token = std::make_shared<int>(0);
    std::unique_ptr<SimExecutor> loop;
    std::unique_ptr<SimWorker> worker;
    std::unique_ptr<SimClock> clock;
    std::unique_ptr<storage::SyncRunner> syncs;
    std::unique_ptr<storage::DataDirectory> directory;
    std::unique_ptr<MemorySnapshotStore> snapshots;
    std::unique_ptr<storage::LogFiles> log;
    std::unique_ptr<statemachine::StateMachine> state_machine;
    std::unique_ptr<GrpcDoor> grpc_door;
    std::unique_ptr<service::Service> service;
    std::unique_ptr<TruthObserver> observer;
    std::unique_ptr<SimTransport> transport;
    std::unique_ptr<node::Node> node;
    std::unique_ptr<service::NodeAdapter> adapter;
    std::unique_ptr<ZookeeperDoor> zookeeper_door;
  };

  void Build();
  void End();
  void TellMoments(const consensus::Output& output);
  uint32_t VersionOfProgram();
  absl::Status OpenStorage(Parts& parts);
  absl::Status JudgeLog(const consensus::RecoveredLog& found, StorageId storage);
  absl::Status LoadSnapshot(Parts& parts);
  bool ReleaseReserve();
  void LookAtDisk();
  void OnStateReplaced();
  service::ServiceDependencies ServiceParts(Parts& parts);
  node::NodeDependencies NodeParts(Parts& parts);
  void Fail(const absl::Status& why);

  World* const world_;
  SimNetwork* const network_;
  consensus::Invariants* const invariants_;
  EventTruth* const truth_;
  const ServerId id_;
  const ServerOptions options_;
  const OnMoment on_moment_;
  Random random_;
  ServerDisks disks_;
  Pace pace_;
  uint32_t slow_syncs_ = 1;
  absl::Duration next_sync_hangs_;
  bool vanished_ = false;
  bool retired_ = false;
  bool unattended_ = false;
  bool sync_fails_ = false;    // is to fail, or did, since the last start
  bool lost_segment_ = false;  // of its log, since it last opened its disks
  std::unique_ptr<Parts> parts_;
  ServerDisks::Log log_;    // of the incarnation that ended last, or runs
  LogIndex synced_;         // when it last looked at its disk
  LogIndex last_written_;   // when its last life ended
  consensus::LogEnd owed_;  // what it voted by when it found damage, until its log has that much again
  bool installed_ = false;  // a snapshot went live since the last Output
  LogIndex unloaded_at_;    // while its tree is unloaded; else 0
  int64_t wall_jump_ms_ = 0;
  RunCounts counts_;  // of the lives that ended
  std::optional<std::string> fatal_;
};

}  // namespace synod::sim
