// One server's loop: it drives consensus, log, snapshots, transport and state machine, and owns none of their rules.
//
// Everything here runs on the server's loop (an Executor); nothing blocks but hard-state and cut syncs, which are rare.
// It knows neither RocksDB, sockets nor the tree, so tests and the simulator give it toys or the real parts at will.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/log_storage.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/digest_exchange.h"
#include "coordinator/raft/node/ensemble_member.h"
#include "coordinator/raft/node/event_log.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/raft/node/leader_placement.h"
#include "coordinator/raft/node/log_retention.h"
#include "coordinator/raft/node/log_writer.h"
#include "coordinator/raft/node/peer_table.h"
#include "coordinator/raft/node/proposer.h"
#include "coordinator/raft/node/read_barriers.h"
#include "coordinator/raft/node/repair_exchange.h"
#include "coordinator/raft/node/roster_driver.h"
#include "coordinator/raft/node/snapshot_receiver.h"
#include "coordinator/raft/node/snapshot_scheduler.h"
#include "coordinator/raft/node/snapshot_sender.h"
#include "coordinator/raft/node/stale_copy_check.h"

namespace synod::node {

class HistoryCheck;
class StateUnloader;

struct NodeConfig {
  consensus::CoreConfig core;
  absl::Duration tick = absl::Milliseconds(10);
  std::vector<Seed> seeds;                  // the server.N lines (D11)
  std::string address;                      // own host:peerPort
  bool form_without_peers = false;          // the operator's explicit flag (D10): form although not all voters answered
  uint64_t entry_bytes_max = 1 << 20;       // a batch is cut here (L2, L3)
  uint64_t queue_bytes_max = 32 << 20;      // proposals waiting, on a leader or a follower (L11)
  uint64_t forward_credit_bytes = 4 << 20;  // forwarded and not yet logged, per follower (L11)
  uint64_t snapshot_every_bytes = 32 << 20;  // of log since the last snapshot
  uint64_t snapshot_every_records = 100000;  // changed records since the last snapshot
  bool snapshot_bytes_may_grow = false;      // see SnapshotInterval
  bool snapshot_records_may_grow = false;
  // Of the loop's time: keeps a turn of it well under 5 ms (D7).
  absl::Duration snapshot_slice = absl::Milliseconds(1);
  uint64_t digest_every = 4096;     // entries between compared digests (D13)
  uint64_t memory_limit_bytes = 0;  // of the state; 0: none (L11)
  size_t snapshot_chunk_bytes = 256 << 10;
  FormationGuards formation_guards;
  uint64_t unload_from_bytes = 64 << 20;  // a state of this size is unloaded before a snapshot is received (D9)
  LeaderPlacement::Options placement;
  uint64_t follower_log_bytes = 1 << 30;  // the log is kept for followers up to this plus the size of the state (D7)
};

// What the layers above hear from the node, on the loop.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  virtual void OnRoleChange(const consensus::RoleChange& change) = 0;
  // Commands submitted before may be lost: submit again every unanswered one, in order, as first encoded (S2). Called
  // when a leader is known and reachable again (this server included), never without one.
  virtual void OnResubmit() = 0;
  // A service of another server says something.
  virtual void OnServiceMessage(ServerId from, const std::string& bytes) = 0;
  virtual void OnPeerUp(ServerId peer) = 0;
  virtual void OnPeerDown(ServerId peer) = 0;
  // The queue of proposals has room again after Submit said kFull.
  virtual void OnQueueDrained() = 0;
  // The state machine was unloaded (D9). From now on no client may be answered, until NodeStatus::refusal is empty.
  virtual void OnStateUnloaded() = 0;
};

struct NodeDependencies {
  Executor* loop = nullptr;
  Executor* worker = nullptr;  // off the loop; tasks run one at a time, in order
  const Clock* clock = nullptr;
  Random random{0};
  interfaces::LogStorage* log = nullptr;
  interfaces::SnapshotStore* snapshots = nullptr;
  interfaces::Transport* transport = nullptr;
  interfaces::StateMachine* state_machine = nullptr;
  NodeObserver* observer = nullptr;
  // Makes ensemble id and first configuration durable (D10); an empty configuration: joined as a guest.
  std::function<absl::Status(EnsembleId, const consensus::Configuration&)> save_founding;
  // Makes the lineage durable (K4).
  std::function<absl::Status(const interfaces::Lineage&)> save_lineage;
  // Makes the next start treat the data directory as wiped (K8). May be empty.
  std::function<absl::Status()> mark_stale_copy;
  // Stores the marks of the history for NodeStart::history (D15). Runs on the worker. May be empty.
  std::function<absl::Status(const std::string&)> save_history;
  // Makes NodeStart::diverged_at durable (D15). May be empty.
  std::function<absl::Status(LogIndex)> mark_diverged;
  // The encoded command that raises the state-machine version (L6).
  std::function<std::string(uint32_t version)> make_raise_version;
  // Lets the disk reserve go (L11); false: there is none. May be empty.
  std::function<bool()> release_reserve;
  // Tests and the simulator: sees every Output when its hard state and cut are durable, before anybody else learns of
  // it. May be empty.
  std::function<void(const consensus::Core&, const consensus::Output&)> on_output;
  // Something durable failed, or the state diverged (D12, D13): the process must end. Called at most once; the node
  // does nothing after it.
  std::function<void(absl::Status)> fatal;
};

// What storage found at start.
struct NodeStart {
  EnsembleId ensemble;  // 0: none joined yet
  bool empty = true;
  bool wiped = false;  // empty because it was lost (D10)
  consensus::RecoveredLog recovered;
  interfaces::Lineage lineage;
  std::string history = {};   // as last given to save_history
  LogIndex diverged_at = {};  // not 0: the server is fenced, because its history is not its leader's (D15)
};

enum class SubmitResult : uint8_t { kQueued, kFull };

struct NodeStatus {
  bool started = false;  // an ensemble exists
  EnsembleId ensemble;
  interfaces::Lineage lineage;
  consensus::CoreStatus core;
  LogIndex applied;
  LogIndex snapshot_index;
  uint64_t log_bytes = 0;
  uint64_t snapshot_bytes = 0;
  bool snapshot_damaged = false;
  uint64_t queued_bytes = 0;     // of commands that wait to be logged
  bool writes_stopped = false;   // D13: no majority agrees on the state
  bool refusing_growth = false;  // L11
  uint32_t slow_sync_ms = 0;     // not 0: its log syncs take this long, far longer than its peers' (L18)
  consensus::Configuration configuration;
  std::vector<ServerId> connected;    // peers of this ensemble whose connection is up, ascending
  absl::Duration since_leader_heard;  // how old a local read may be (W1)
  RosterView roster;
  bool removed = false;                  // from the roster (M4)
  std::string refusal;                   // why this server serves no clients; empty: it does
  bool diverged = false;                 // fenced, because its history is not its leader's (D15)
  std::vector<ServerId> diverged_peers;  // connected ones with another history, or fenced for that; ascending
  std::vector<ServerId> outrun_peers;    // see LogRetention::Outrun
};

// Wires the parts together and fixes the order of their effects. Invariants: the core exists exactly when an ensemble
// is known and the server is not fenced (K4, D15); its Outputs are carried out one at a time; no entry is applied while
// a received snapshot is made durable, or the state is unloaded.
class Node final : public interfaces::TransportListener {
 public:
  Node(const NodeConfig& config, NodeDependencies dependencies, NodeStart start);
  ~Node() override;

  // Begins ticking, and forms or joins an ensemble if none is known. The state machine holds the own snapshot already
  // (D8).
  void Start();
  // Hands leadership over if leading, then calls `done`; for SIGTERM. At most one election timeout.
  void PrepareStop(absl::AnyInvocable<void()> done);
  // No callbacks of this object run any more after it; posted tasks find it stopped.
  void Stop();

  // Queues an encoded statemachine::Command to be logged: here if leading, else forwarded. Its outcome is seen by
  // applying it; it may be lost until OnResubmit asks for it again. kFull: the bound in bytes is reached and it was not
  // taken (L11).
  SubmitResult Submit(std::string command);
  // Calls `done(true)` once this server has applied everything that any server had acknowledged when this was called
  // (L9); false: no quorum answered, or leadership changed: nothing was promised.
  void ReadBarrier(absl::AnyInvocable<void(bool)> done);
  // To the service of another server; to itself it is delivered through OnServiceMessage too.
  void SendService(ServerId to, std::string bytes);

  // 0: the most up-to-date voter. kInvalid: the target is not a connected voter.
  consensus::ProposeResult TransferLeadership(ServerId target);
  // The same for an operator, whose choice no priority undoes (L18).
  consensus::ProposeResult TransferLeadershipOnRequest(ServerId target);
  // Writes a snapshot now; `done` when durable, with the number of records written.
  void TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done);
  // The disk reserve is reached, or free again (L11). Writes that grow are refused while a majority lacks room.
  void SetDiskLow(bool low);
  // Snapshot intervals grow only while there is plenty of free space.
  void SetDiskFree(uint64_t bytes) { scheduler_.SetDiskFree(bytes); }
  // A snapshot waits for room on the disk: whoever takes it now, for a reserve too, delays it.
  bool SnapshotLacksRoom() const { return scheduler_.lacks_room(); }

  bool leading() const { return core_ && core_->role() == consensus::Role::kLeader; }
  ServerId leader() const { return core_ ? core_->leader() : ServerId(0); }
  Term term() const { return core_ ? core_->term() : Term(0); }
  ServerId self() const { return config_.core.self.server; }
  // Leading, an entry of the own term is applied here (S6).
  bool LeadingAndCaughtUp() const { return leading() && proposer_.own_term_applied(); }
  // L5. What the next entry will carry. Means something only while LeadingAndCaughtUp().
  uint64_t LogClockUs() const { return proposer_.Times().log_clock_us; }
  NodeStatus Status() const;

  // TransportListener
  void OnPeerUp(const interfaces::PeerHello& hello) override;
  void OnPeerDown(ServerId peer) override;
  void OnPeerMessage(const consensus::Identity& from, interfaces::PeerMessage message) override;
  void OnLineage(EnsembleId ensemble, const interfaces::Lineage& lineage) override;
  interfaces::ProbeReply OnProbe() const override;

 private:
  // The ensemble.
  void TryForm();
  void MakeCore();
  void DropCore();
  // Fences this server if its history has diverged from its leader's (D15). Returns whether it did. Not within Drain.
  bool FenceIfDiverged();
  std::string DivergedRefusal() const;
  bool SaveHistory(bool retry);  // whether no save is in progress

  // The loop.
  void ScheduleTick();
  void OnTick();
  void KeepRoster(absl::Duration now);
  void ScheduleDrain();
  void Drain();
  void CarryOut(consensus::Output output);
  void OnRoleChange(const consensus::RoleChange& change);
  void OnSynced(const absl::StatusOr<interfaces::SyncDone>& done);
  void Apply(const consensus::Entry& entry);
  void ApplyHeld();
  void OnDigestChange(DigestExchange::Change change);
  void MaybeResubmit();
  interfaces::Shortage ShortOf() const;
  bool DiskLow() const { return disk_low_ || scheduler_.lacks_room(); }
  void TellDiskLow();
  void Fatal(absl::Status status);
  // Ends the process if a durable step failed (D12); whether to go on.
  bool Durable(const absl::Status& status);
  absl::Duration Now() const { return deps_.clock->Monotonic(); }

  // Snapshots.
  void SendSnapshot(ServerId peer);
  void OnSnapshotDurable();  // an own one, or one that was received
  void CompactLog(const interfaces::SnapshotMeta& snapshot);
  SnapshotReceiver::Dependencies::Go PrepareInstall(LogIndex index);
  void OnInstalled(const interfaces::SnapshotMeta& meta, std::unique_ptr<interfaces::StateLoader> state);

  // Messages.
  void Handle(const consensus::Identity& from, consensus::Message message);
  void Handle(const consensus::Identity& from, interfaces::Forward forward);
  void Handle(const consensus::Identity& from, interfaces::ForwardCredit credit);
  void Handle(const consensus::Identity& from, interfaces::Acknowledged notice);
  void Handle(const consensus::Identity& from, interfaces::ServiceMessage message);
  void Handle(const consensus::Identity& from, interfaces::RepairRequest request);
  void Handle(const consensus::Identity& from, interfaces::RepairReply reply);
  void Handle(const consensus::Identity& from, interfaces::SnapshotOffer offer);
  void Handle(const consensus::Identity& from, interfaces::SnapshotData data);
  void Handle(const consensus::Identity& from, interfaces::SnapshotProgress progress);
  void Handle(const consensus::Identity& from, interfaces::SnapshotRequest request);
  void Handle(const consensus::Identity& from, interfaces::DigestReport report);
  void Handle(const consensus::Identity& from, const interfaces::RosterNotice& notice);
  void Handle(const consensus::Identity& from, interfaces::HistoryReport report);
  void Handle(const consensus::Identity& from, const interfaces::Fitness& fitness);

  const NodeConfig config_;
  NodeDependencies deps_;
  NodeStart start_;
  TaskScope scope_;  // cancelled by Stop

  std::unique_ptr<consensus::Core> core_;  // null until an ensemble exists
  PeerTable peers_;
  StaleCopyCheck stale_copies_;
  const std::unique_ptr<HistoryCheck> history_;
  LogIndex diverged_at_;  // see NodeStart
  EventLog event_log_;
  EnsembleMember member_;
  LogWriter writer_;
  BatchDelay batch_delay_;
  Proposer proposer_;
  ReadBarriers barriers_;
  SnapshotScheduler scheduler_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  const std::unique_ptr<StateUnloader> unloader_;
  RepairExchange repairs_;
  DigestExchange digests_;
  RosterDriver roster_;
  LeaderPlacement placement_;
  LogRetention retention_;

  std::vector<consensus::Entry> held_;  // committed while a snapshot goes live, to be applied behind it
  bool was_leader_ = false;             // at the last role change
  bool drain_scheduled_ = false;
  bool draining_ = false;
  bool drain_again_ = false;  // asked for while draining
  bool fatal_ = false;
  bool disk_low_ = false;
  absl::Duration last_tick_;
  absl::Duration leader_heard_;
  absl::AnyInvocable<void()> stop_done_;
  absl::Duration stop_deadline_;
};

}  // namespace synod::node
