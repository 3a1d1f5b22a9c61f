#include "coordinator/raft/node/node.h"

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/node/history_check.h"
#include "coordinator/raft/node/state_unloader.h"

namespace synod::node {
namespace {

// Ticks made up for after the loop slept: more would let a server that was stopped run through its timeouts before it
// has read what its peers said meanwhile.
constexpr int kTicksAtOnce = 3;
// So many election timeouts a leader's sync may take before it hands over.
constexpr int kTimeoutsOfHungSync = 10;

}  // namespace

Node::Node(const NodeConfig& config, NodeDependencies dependencies, NodeStart start)
    : config_(config),
      deps_(std::move(dependencies)),
      start_(std::move(start)),
      history_(std::make_unique<HistoryCheck>(config.core.self, start_.history, deps_.log, deps_.transport)),
      diverged_at_(start_.diverged_at),
      member_({config.core.self, config.address, config.seeds, config.form_without_peers, start_.ensemble, start_.empty,
               start_.wiped, start_.lineage, config.formation_guards},
              {deps_.transport, &peers_, &event_log_, deps_.save_founding, deps_.save_lineage}),
      writer_(deps_.log, deps_.clock, config.tick * config.core.election_ticks_min,
              [this](const absl::StatusOr<interfaces::SyncDone>& done) { OnSynced(done); }),
      batch_delay_(deps_.loop, deps_.clock, [this] { ScheduleDrain(); }),
      proposer_({self(), config.seeds, config.entry_bytes_max, config.queue_bytes_max, config.forward_credit_bytes},
                {deps_.clock, deps_.log, deps_.state_machine, deps_.transport, &peers_, deps_.make_raise_version,
                 &batch_delay_}),
      scheduler_({{config.snapshot_every_bytes, config.snapshot_every_records, config.snapshot_bytes_may_grow,
                   config.snapshot_records_may_grow},
                  config.snapshot_slice},
                 {deps_.loop, deps_.clock, deps_.state_machine, deps_.snapshots, deps_.release_reserve,
                  [this](const interfaces::SnapshotMeta& meta) {
                    OnSnapshotDurable();
                    CompactLog(meta);
                  },
                  [this] { TellDiskLow(); },
                  [this] { TransferLeadership(ServerId(0)); },  // another server may have the entry, or the room
                  [this](absl::Status status) { Fatal(std::move(status)); }},
                 start_.recovered.snapshot_index),
      sender_({deps_.loop, deps_.worker, deps_.snapshots, deps_.transport, config.snapshot_chunk_bytes,
               config.core.self.storage, [this] { return term(); },
               [this](ServerId peer, bool ok) {
                 if (core_) core_->SnapshotSendEnded(peer, ok);
                 ScheduleDrain();
               },
               [this](absl::Status status) { Fatal(std::move(status)); }}),
      receiver_({deps_.loop, deps_.worker, deps_.snapshots, deps_.state_machine, deps_.transport,
                 [this](LogIndex index) { return PrepareInstall(index); },
                 [this](const interfaces::SnapshotMeta& meta, std::unique_ptr<interfaces::StateLoader> state) {
                   OnInstalled(meta, std::move(state));
                 },
                 [this](absl::Status status) { Fatal(std::move(status)); }}),
      unloader_(std::make_unique<StateUnloader>(
          StateUnloader::Options{config.unload_from_bytes, config.snapshot_chunk_bytes},
          StateUnloader::Dependencies{deps_.loop, deps_.worker, deps_.snapshots, deps_.state_machine, &scheduler_,
                                      &receiver_, &peers_, [this] { deps_.observer->OnStateUnloaded(); },
                                      [this](absl::Status status) { Fatal(std::move(status)); }})),
      repairs_(deps_.log, deps_.transport, &peers_),
      digests_(config.core.self, config.digest_every, deps_.state_machine, deps_.transport, &peers_),
      roster_(config.core.self, config.seeds, {deps_.transport, deps_.state_machine, &peers_, &member_, &sender_}),
      placement_(self(), config.placement, deps_.transport, &peers_) {}

Node::~Node() { Stop(); }

void Node::Start() {
  last_tick_ = leader_heard_ = Now();
  SetLogPrefix(absl::StrCat(ServerNumber(self()), "- t0"));
  if (member_.lineage().superseded()) SLOG_ERROR("not voting or serving: {}", member_.Refusal());
  history_->OnSnapshotLoaded({start_.recovered.snapshot_term, start_.recovered.snapshot_index}, ServerId(0));
  if (diverged_at_ != LogIndex(0)) {
    SLOG_ERROR("not voting or serving: {}", DivergedRefusal());
    history_->OnFenced();
  }
  if (member_.ensemble().value() != 0 && !member_.lineage().superseded() && diverged_at_ == LogIndex(0)) {
    MakeCore();
  } else {
    member_.UpdateHello({});
  }
  roster_.Start();
  TryForm();
  ScheduleTick();
  ScheduleDrain();
}

void Node::Stop() {
  scope_.Cancel();
  writer_.Stop();
  scheduler_.Stop();
  sender_.Stop();
  receiver_.Stop();
  unloader_->Stop();
}

void Node::PrepareStop(absl::AnyInvocable<void()> done) {
  if (!leading() || fatal_) return deps_.loop->Post(std::move(done));
  stop_done_ = std::move(done);
  stop_deadline_ = Now() + config_.tick * config_.core.election_ticks_max;
  if (TransferLeadership(ServerId(0)) == consensus::ProposeResult::kAccepted)
    SLOG_INFO("giving up leadership before shutting down");
}

void Node::TryForm() {
  if (member_.ensemble().value() != 0 || fatal_) return;
  absl::StatusOr<std::optional<consensus::Configuration>> founding = member_.TryJoin();
  if (!Durable(founding.status()) || !founding->has_value()) return;
  start_.recovered.snapshot_configuration = **std::move(founding);
  MakeCore();
  ScheduleDrain();
}

void Node::MakeCore() {
  SYNOD_CHECK(!core_ && member_.ensemble().value() != 0);
  core_ = std::make_unique<consensus::Core>(config_.core, start_.recovered, deps_.log, deps_.random.Fork());
  last_tick_ = Now();
  history_->Tick(*core_, Now());
  roster_.IntroduceAll(*core_);
  member_.UpdateHello(core_->configuration());
}

void Node::OnPeerUp(const interfaces::PeerHello& hello) {
  const ServerId peer = hello.identity.server;
  peers_.OnConnected(hello);
  member_.OnPeerUp(hello);
  if (hello.ensemble == member_.ensemble() && hello.ensemble != EnsembleId(0)) history_->OnPeerUp(hello.identity);
  if (core_) stale_copies_.OnPeerUp(*core_, peer);
  if (!core_) return TryForm();
  if (hello.ensemble != member_.ensemble()) return;
  roster_.Introduce(*core_, hello);
  digests_.ReportTo(peer);
  placement_.OnPeerUp(peer);
  if (LeadingAndCaughtUp()) proposer_.GrantInitialCredit(peer, core_->term());
  deps_.observer->OnPeerUp(peer);
  MaybeResubmit();
  ScheduleDrain();
}

void Node::OnPeerDown(ServerId peer) {
  if (!peers_.OnDisconnected(peer)) return;
  member_.OnPeerDown(peer);
  history_->OnPeerDown(peer);
  placement_.OnPeerDown(peer);
  if (!core_) return;
  if (peer == leader()) proposer_.OnLeaderDisconnected();
  sender_.OnPeerDown(peer);
  stale_copies_.OnPeerDown(*core_, peer);
  core_->PeerDisconnected(peer);
  deps_.observer->OnPeerDown(peer);
  ScheduleDrain();
}

void Node::ScheduleTick() {
  deps_.loop->PostAfter(config_.tick, scope_.Bind([this] {
    if (fatal_) return;
    OnTick();
    ScheduleTick();
  }));
}

void Node::OnTick() {
  absl::Duration now = Now();
  if (!core_) {
    last_tick_ = now;
    member_.OnListened(config_.tick);  // not the clock: a process that was stopped has not listened
    return TryForm();
  }
  if (FenceIfDiverged()) return;
  history_->Tick(*core_, now);
  const bool disk_stalled = writer_.CheckStalled(now);
  core_->SetDiskStalled(disk_stalled);
  int ticks = 0;
  for (; last_tick_ + config_.tick <= now && ticks < kTicksAtOnce; ++ticks) {
    core_->Tick();
    last_tick_ += config_.tick;
  }
  if (ticks == kTicksAtOnce) last_tick_ = now;

  // L8: the followers commit without a leader whose disk hangs, so a brief stall is worth no election.
  const bool lasts =
      now - writer_.sync_started() > config_.tick * config_.core.election_ticks_min * kTimeoutsOfHungSync;
  if (disk_stalled && (lasts || writer_.unsynced_bytes() >= config_.queue_bytes_max)) core_->OwnDiskStalled();
  if (!Durable(writer_.MaybeWriteMark(now, core_->commit()))) return;
  repairs_.Tick(Now(), *core_);
  sender_.Tick(now);
  unloader_->Tick(*core_, now);
  KeepRoster(now);
  // A membership change may have moved the leadership away from this server on purpose.
  const bool settled = !roster_.removed() && !roster_.roster().state.changing();
  placement_.Tick(*core_, /*able=*/settled && deps_.state_machine->loaded() && !DiskLow(), now);
  // After a snapshot, a restart no longer replays the entries that the marks came from (D15).
  if (!receiver_.finishing() && scheduler_.IsDue() && SaveHistory(/*retry=*/false))
    scheduler_.Start(core_->ConfigurationAt(deps_.state_machine->applied_index()), [](const auto&) {});
  const bool may_stop = !leading() || now >= stop_deadline_;
  // The first choice may have disconnected, or there may have been none.
  if ((stop_done_ || digests_.diverged()) && !may_stop) core_->TransferLeadership(ServerId(0));
  if (digests_.writes_stopped()) core_->HoldReads(false);  // the settings cannot be logged
  if (stop_done_ && may_stop) deps_.loop->Post(std::exchange(stop_done_, nullptr));
  if (digests_.diverged() && may_stop)
    return Fatal(absl::DataLossError("this server's state differs from the majority's"));
  Drain();
}

void Node::KeepRoster(absl::Duration now) {
  roster_.Tick(*core_, now);
  if (!LeadingAndCaughtUp()) return;
  if (std::optional<std::string> command = roster_.Lead(*core_, now)) {
    proposer_.Admit(*core_, ServerId(0), *std::move(command), interfaces::Shortage::kNone);
  }
}

void Node::ScheduleDrain() {
  if (draining_) drain_again_ = true;
  if (drain_scheduled_ || draining_) return;
  drain_scheduled_ = true;
  deps_.loop->Post(scope_.Bind([this] {
    drain_scheduled_ = false;
    Drain();
  }));
}

void Node::Drain() {
  if (draining_ || fatal_ || !core_) return;
  draining_ = true;
  if (!receiver_.finishing()) ApplyHeld();  // the snapshot found no room
  while (!fatal_) {
    if (LeadingAndCaughtUp() && !digests_.writes_stopped()) proposer_.MaybePropose(*core_, writer_.unsynced_bytes());
    if (!core_->HasOutput()) break;
    CarryOut(core_->TakeOutput());
  }
  // A leader that was lost and heard again since the last drain, over a new connection, causes no role change.
  if (!fatal_) MaybeResubmit();
  if (!fatal_) {
    proposer_.Flush(*core_);
    if (deps_.state_machine->loaded()) barriers_.OnApplied(deps_.state_machine->applied_index());
    if (!fatal_) writer_.MaybeSync();
    if (proposer_.TakeDrained()) deps_.observer->OnQueueDrained();
  }
  draining_ = false;
  // An observer may have submitted while this ran: a write held back behind a linearizable read must not wait for the
  // next tick.
  if (std::exchange(drain_again_, false) || core_->HasOutput()) ScheduleDrain();
}

// The order is the Output's contract (consensus/output.h).
void Node::CarryOut(consensus::Output output) {
  SYNOD_CHECK(draining_);
  if (output.hard_state && !Durable(deps_.log->SaveHardState(*output.hard_state))) return;
  if (output.cut_from && !Durable(deps_.log->CutSuffix(*output.cut_from))) return;
  if (deps_.on_output) deps_.on_output(*core_, output);
  for (consensus::Message& message : output.messages) {
    ServerId to = message.to;
    deps_.transport->Send(to, std::move(message));
  }
  // The peers write and apply while this server does (L8).
  if (!output.append.empty() || !output.committed.empty()) deps_.transport->Flush();
  if (!output.append.empty() && !Durable(writer_.Append(output.append, core_->commit()))) return;
  for (const consensus::Event& event : output.events) event_log_.OnEvent(event, Now());
  if (output.configuration) {
    event_log_.OnConfiguration(*output.configuration);
    member_.UpdateHello(core_->configuration());
  }
  if (output.role_change) OnRoleChange(*output.role_change);
  // A snapshot that is being made durable takes the state's place: what is applied meanwhile would be lost, or missing
  // from the records that the next own snapshot changes.
  const bool hold = receiver_.finishing();
  for (const consensus::Entry& entry : output.committed) {
    if (hold) {
      held_.push_back(entry);
    } else {
      Apply(entry);
    }
    if (fatal_) return;
  }
  for (const consensus::ReadReady& ready : output.reads) barriers_.OnReadIndex(ready);
  for (ServerId peer : output.need_snapshot) SendSnapshot(peer);
}

void Node::OnRoleChange(const consensus::RoleChange& change) {
  SetLogPrefix(LogPrefix(self(), change));
  event_log_.OnRoleChange(change);
  const bool is_leader = change.role == consensus::Role::kLeader;
  const bool was_leader = std::exchange(was_leader_, is_leader);
  proposer_.OnRoleChange(was_leader, is_leader);
  if (is_leader) {
    core_->HoldReads(true);  // until Apply
    roster_.IntroduceAll(*core_);
  } else if (was_leader) {
    scheduler_.ForgetWaitingPeers();
    barriers_.FailUnconfirmed();
  }
  if (change.leader.value() != 0 && change.leader != self()) leader_heard_ = Now();
  deps_.observer->OnRoleChange(change);
  MaybeResubmit();
}

void Node::OnSynced(const absl::StatusOr<interfaces::SyncDone>& done) {
  if (fatal_ || !Durable(done.status())) return;
  placement_.OnSynced(Now() - writer_.sync_started(), Now());
  core_->SetDiskStalled(false);
  core_->LogSynced(done->through, done->cut_counter);
  writer_.MaybeSync();
  Drain();
}

void Node::Apply(const consensus::Entry& entry) {
  history_->OnApplied(entry);
  scheduler_.CountApplied(entry.payload->size());
  if (entry.type == consensus::EntryType::kCommands) {
    absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(*entry.payload);
    if (batch.ok()) batch_delay_.OnEntryApplied(batch->commands.size());
    // L6: what cannot be read is never skipped.
    absl::Status status = batch.ok() ? deps_.state_machine->Apply(entry.index, entry.term, *batch) : batch.status();
    if (!status.ok()) return Fatal(std::move(status));
    for (const std::string_view command : batch->commands) scheduler_.CountCommand(command.size());
  } else {
    deps_.state_machine->Skip(entry.index, entry.term);
  }
  if (leading() && !proposer_.own_term_applied() && entry.term == core_->term()) {
    proposer_.OnOwnTermApplied(entry.term);
    MaybeResubmit();
    // L9: the service has just queued the settings that differ, ahead of all else. Every read must see them.
    core_->HoldReads(proposer_.queued_bytes() > 0);
  } else if (entry.type == consensus::EntryType::kCommands && entry.term == core_->term()) {
    core_->HoldReads(false);
  }
  OnDigestChange(digests_.OnApplied(entry.index, core_->configuration()));
}

void Node::ApplyHeld() {
  for (const consensus::Entry& entry : std::exchange(held_, {})) {
    if (!fatal_ && entry.index > scheduler_.durable_index()) Apply(entry);
  }
}

void Node::OnDigestChange(DigestExchange::Change change) {
  if (change == DigestExchange::Change::kWritesResumed) ScheduleDrain();
  if (change != DigestExchange::Change::kDiverged) return;
  // A leader steps down first, so that clients hardly feel it; then the process ends (OnTick).
  stop_deadline_ = Now() + config_.tick * config_.core.election_ticks_max;
  if (leading()) core_->TransferLeadership(ServerId(0));
}

SubmitResult Node::Submit(std::string command) {
  if (fatal_ || !proposer_.CheckRoom(command.size())) return SubmitResult::kFull;
  if (LeadingAndCaughtUp()) {
    proposer_.Admit(*core_, ServerId(0), std::move(command), ShortOf());
  } else {
    proposer_.Enqueue(std::move(command));
  }
  ScheduleDrain();
  return SubmitResult::kQueued;
}

void Node::MaybeResubmit() {
  if (!proposer_.TakeResubmit(*core_)) return;
  deps_.observer->OnResubmit();
  ScheduleDrain();
}

interfaces::Shortage Node::ShortOf() const {
  // The disk comes first, because it admits less.
  const bool room = core_ ? peers_.MajorityHasRoom(core_->configuration(), self(), DiskLow()) : !DiskLow();
  if (!room) return interfaces::Shortage::kDisk;
  const size_t limit = config_.memory_limit_bytes;
  return limit != 0 && deps_.state_machine->memory_bytes() > limit ? interfaces::Shortage::kMemory
                                                                   : interfaces::Shortage::kNone;
}

void Node::ReadBarrier(absl::AnyInvocable<void(bool)> done) {
  if (!core_ || fatal_) return deps_.loop->Post([done = std::move(done)]() mutable { done(false); });
  barriers_.Add(core_->RequestRead(), std::move(done));
  ScheduleDrain();
}

void Node::SendService(ServerId to, std::string bytes) {
  if (to != self()) return deps_.transport->Send(to, interfaces::ServiceMessage{std::move(bytes)});
  deps_.loop->Post(scope_.Bind([this, bytes = std::move(bytes)] { deps_.observer->OnServiceMessage(self(), bytes); }));
}

consensus::ProposeResult Node::TransferLeadership(ServerId target) {
  if (!core_) return consensus::ProposeResult::kNotLeader;
  if (leading() && target != ServerId(0) && !peers_.connected().contains(target))
    return consensus::ProposeResult::kInvalid;
  consensus::ProposeResult result = core_->TransferLeadership(target);
  ScheduleDrain();
  return result;
}

consensus::ProposeResult Node::TransferLeadershipOnRequest(ServerId target) {
  const consensus::ProposeResult result = TransferLeadership(target);
  if (result == consensus::ProposeResult::kAccepted) placement_.OnTransferRequested(term());
  return result;
}

void Node::SetDiskLow(bool low) {
  disk_low_ = low;
  TellDiskLow();
}

void Node::TellDiskLow() {
  if (digests_.SetDiskLow(DiskLow()) && core_) digests_.ReportToAll();
}

bool Node::Durable(const absl::Status& status) {
  if (!status.ok()) Fatal(status);
  return status.ok();
}

void Node::Fatal(absl::Status status) {
  if (std::exchange(fatal_, true)) return;
  SLOG_ERROR("stopping after a fatal error: {}", status.ToString());
  deps_.fatal(std::move(status));
}

NodeStatus Node::Status() const {
  NodeStatus status;
  status.started = core_ != nullptr;
  status.ensemble = member_.ensemble();
  status.lineage = member_.lineage();
  status.applied = deps_.state_machine->applied_index();
  status.snapshot_index = scheduler_.durable_index();
  status.log_bytes = deps_.log->bytes_on_disk();
  status.queued_bytes = proposer_.queued_bytes();
  status.snapshot_damaged = deps_.snapshots->scrub_found_damage();
  status.snapshot_bytes = deps_.snapshots->bytes_on_disk();
  status.writes_stopped = digests_.writes_stopped();
  status.refusing_growth = ShortOf() != interfaces::Shortage::kNone;
  status.slow_sync_ms = placement_.SlowSyncMs(Now());
  status.since_leader_heard = leading() ? absl::ZeroDuration() : Now() - leader_heard_;
  status.roster = roster_.roster();
  status.removed = roster_.removed();
  if (status.lineage.superseded()) {
    status.refusal = member_.Refusal();
  } else if (diverged_at_ != LogIndex(0)) {
    status.diverged = true;
    status.refusal = DivergedRefusal();
  } else if (status.removed) {
    status.refusal = "this server is not in the ensemble's roster; connect to another server";
  } else if (core_ && !core_->configuration().IsMember(config_.core.self)) {
    status.refusal = "this server is catching up and is not a member of the ensemble yet; connect to another server";
  } else if (!deps_.state_machine->loaded()) {
    status.refusal = "this server is catching up from a snapshot and has no tree in memory; connect to another server";
  } else if (core_ && core_->left_behind()) {
    status.refusal = "this server cannot follow the new leader while its log sync hangs; check its disk";
  }
  if (!core_) return status;
  status.core = core_->Status();
  status.configuration = core_->configuration();
  status.connected = member_.ConnectedPeers();
  status.diverged_peers = history_->DivergedPeers();
  status.outrun_peers = retention_.Outrun(status.core);
  return status;
}

}  // namespace synod::node
