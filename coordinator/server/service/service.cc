// Composes the parts of the service and passes each call and event to them, in the order that matters.
#include "coordinator/server/service/service.h"

#include <optional>
#include <string>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/admin/admin_operations.h"
#include "coordinator/server/service/admin/auditor.h"
#include "coordinator/server/service/admin/inspector.h"
#include "coordinator/server/service/admin/mirror_calls.h"
#include "coordinator/server/service/admin/roster_changes.h"
#include "coordinator/server/service/admin/roster_status.h"
#include "coordinator/server/service/admin/status_reporter.h"
#include "coordinator/server/service/apply_dispatcher.h"
#include "coordinator/server/service/leader/liveness_exchange.h"
#include "coordinator/server/service/random_number.h"
#include "coordinator/server/service/tenants/limit_changes.h"
#include "coordinator/server/service/tenants/rate_gate.h"

namespace synod::service {
namespace {

constexpr absl::Duration kSweepInterval = absl::Milliseconds(50);
// How long a removed server keeps its idle ZooKeeper clients.
constexpr absl::Duration kRemovalGrace = absl::Milliseconds(250);

Liveness::Options LivenessOptions(const ServiceConfig& config, uint64_t incarnation) {
  Liveness::Options options;
  options.incarnation = incarnation;
  options.report_interval = config.report_interval;
  options.ping_report_interval = config.ping_report_interval;
  options.report_lost_after = 3 * config.report_interval;
  return options;
}

}  // namespace

// A part depends only on parts declared before it, and none knows Impl. The one call in the other direction is the
// callback by which ReadTurns announces a turn.
struct Service::Impl {
  Impl(ServiceConfig service_config, ServiceDependencies dependencies)
      : config(std::move(service_config)), host(std::move(dependencies)) {
    tenants.CountEphemeralsWith([this](std::string_view tenant) { return state.EphemeralsOfTenant(tenant); });
  }

  void ScheduleTick(absl::Duration last_expiry, absl::Duration last_sweep);
  void Sweep(absl::Duration now);
  void DisconnectAfterRemoval(absl::Duration now);
  void UpdateRefusal(const node::NodeStatus& status);
  void FollowMigration();
  void FollowLimits();
  void AnnounceRoster(const node::NodeStatus& status);
  void OnLeaderLost(absl::Duration now);
  void OnReadTurn(const ReadScheduler::Reader& reader);

  const ServiceConfig config;
  const ServiceDependencies host;
  const Clock& clock = *host.clock;
  const statemachine::StateMachine& state = *host.state_machine;
  const uint64_t incarnation = SecureRandomNumber(host);
  TaskScope scope;  // of the timers and read barriers of all parts; cancelled by Stop

  ServiceMetrics metrics{config.slow_operation, host.on_slow_operation};
  LoadMeter load{config.load_accounting, clock.Monotonic()};
  MigrationGate migration{{config, state}};
  MigrationPhase migration_phase = MigrationPhase::kNone;  // as FollowMigration last saw it
  TenantTable tenants{config.policy, clock};
  ServerResources resources{config, &clock};
  std::function<std::vector<ResourceStatus>()> other_resources;
  const std::shared_ptr<ClientBuffers> buffers =
      std::make_shared<ClientBuffers>(&clock, config.client_buffer_bytes, "clientBufferMb");
  DetachedSessions detached{state, resources.detached_sessions};
  ConnectionTable connections;
  Liveness liveness{LivenessOptions(config, incarnation)};
  FlowControl flow{{config, metrics, connections, liveness, resources.request_bytes}};
  LeaderChannel leader{{incarnation, scope, metrics, liveness, flow}};
  Auditor auditor{{host, state, leader}};
  QuorumMonitor quorum{{config, state, leader}};
  WatchStreams streams{{}, host.loop, &clock, &state, &metrics.counters(), &load, &resources, &tenants};
  SessionWatches watches{{config, clock, state, metrics, load, connections, resources.watch_bytes}};
  ConnectionLifecycle lifecycle{
      {config, host, metrics, connections, liveness, flow, leader, watches, auditor, migration, resources, detached}};
  WriteEncoder encoder{{config, clock, state, metrics}};
  ReadTurns turns{{config, host, scope, *buffers}, [this](const ReadScheduler::Reader& reader) { OnReadTurn(reader); }};
  SessionResponder responder{{config, state, metrics, load, quorum, watches, lifecycle, turns, auditor}};
  SessionWriter writer{{config, clock, state, metrics, load, flow, leader, lifecycle, encoder, auditor}};
  SessionPipeline pipeline{
      {config, clock, state, metrics, connections, liveness, flow, leader, lifecycle, turns, responder, writer}};
  WatchRestorer restorer{{*host.loop, state, scope, metrics, connections, watches, lifecycle, turns, pipeline}};
  Handshake handshake{{config, host, state, metrics, connections, liveness, flow, leader, quorum, lifecycle, restorer,
                       auditor, migration, tenants}};
  UnaryCalls calls{
      {config, clock, state, metrics, load, flow, leader, quorum, encoder, turns, auditor, migration, resources}};
  RateGate rates{{config, host, scope, connections, tenants, flow, lifecycle, responder, pipeline, calls}};
  LeaderTasks leader_tasks{{config, clock, state, metrics, leader, migration}};
  LivenessExchange exchange{{clock, connections, liveness, leader, lifecycle, pipeline, leader_tasks}};
  ConnectionDispatcher all_connections{{connections, leader, pipeline, handshake}};
  ApplyDispatcher applied{{clock, state, metrics, connections, liveness, leader, streams, watches, lifecycle, pipeline,
                           handshake, calls, leader_tasks, all_connections}};
  FoundingGate founding;
  AdminOperations admin{{clock, scope, leader}};
  RosterChanges roster_changes{{config, clock, state, connections, leader, host, scope}};
  MirrorCalls mirror_calls{{config, clock, state, leader, migration}};
  ForcedExpiries expiries{{config, clock, state, leader, migration}};
  LimitChanges limit_changes{{config, clock, leader, tenants, state}};
  TreeScans scans{{*host.loop, state, scope}};
  InspectionLink link{leader};
  Inspector inspector{{clock, state, load, connections, streams, watches, expiries, scans, link}};
  Zxid roster_announced;  // its revision
  std::optional<absl::Duration> removal_grace_end;
  StatusReporter reporter{{clock, state, metrics, connections, liveness, flow, leader, quorum, streams, watches,
                           leader_tasks, founding, migration}};
};

void Service::Impl::ScheduleTick(absl::Duration last_expiry, absl::Duration last_sweep) {
  const auto tick = [this, last_expiry, last_sweep] {
    connections.FreeClosed();
    const absl::Duration now = clock.Monotonic();
    leader_tasks.Update(now);
    leader.ReportLiveness(now);
    const bool expiry_due = now - last_expiry >= config.expiry_tick;
    if (expiry_due) leader_tasks.Run(now);
    const bool sweep_due = now - last_sweep >= kSweepInterval;
    if (sweep_due) Sweep(now);
    if (removal_grace_end) DisconnectAfterRemoval(now);
    ScheduleTick(expiry_due ? now : last_expiry, sweep_due ? now : last_sweep);
  };
  host.loop->PostAfter(config.tick, scope.Bind(tick));
}

void Service::Impl::Sweep(absl::Duration now) {
  const node::NodeStatus status = leader.node().Status();
  quorum.Update(status, now);
  UpdateRefusal(status);
  AnnounceRoster(status);
  streams.Sweep(now, quorum.StateAge(now));
  exchange.CloseUnacknowledged(now);
  all_connections.CheckTimeouts(now);
  handshake.ResumeCatchingUp(now);
  handshake.ResumeHeld(now);
  handshake.ResumeDelayed(now);
  detached.Sweep(now);
  calls.ResumeCatchingUp(now);
  calls.CheckTimeouts(now);
  quorum.Probe(now);
  admin.CheckTimeouts(now);
  roster_changes.Sweep(now);
  mirror_calls.Sweep(now);
  expiries.Advance();
  limit_changes.Sweep(now);
  tenants.Sweep(now);
  rates.ReconnectRefusedLatches(now);
  load.Advance(now);
  if (!leader.node().LeadingAndCaughtUp()) return;
  if (std::optional<std::string> command = founding.TakeCommand(now)) leader.Submit(*std::move(command));
}

// Clients are disconnected as at a shutdown, so they move to another server and keep their sessions (M4).
void Service::Impl::UpdateRefusal(const node::NodeStatus& status) {
  const absl::Duration now = clock.Monotonic();
  const std::string_view gate = status.lineage.superseded() ? "" : state.Setting(FoundingGate::kSetting).value_or("");
  founding.Update(gate, status.configuration.VoterCount(), now);
  const bool served = leader.refusal().empty();
  leader.set_refusal(status.refusal.empty() ? founding.Reason(now) : status.refusal);
  if (leader.refusal().empty()) removal_grace_end.reset();
  if (!served || leader.refusal().empty()) return;
  if (status.removed && !status.lineage.superseded()) {
    removal_grace_end = now + kRemovalGrace;
    DisconnectAfterRemoval(now);
  } else {
    lifecycle.CloseAll(CloseReason::kShutdown);
  }
  streams.EndAll(WatchEnd::kShutdown);
  // A call that waited for this server to join must not reach an ensemble that does not serve yet (M7).
  if (!status.removed) calls.FailAllForShutdown();
}

// A ZooKeeper client that was just notified of the new /zookeeper/config must still read it, or it may know no other
// server. A client that waits for the leader would get no answer here, so it is disconnected at once.
void Service::Impl::DisconnectAfterRemoval(absl::Duration now) {
  const bool over = now >= *removal_grace_end;
  connections.ForEach([&](ClientConnection& connection) {
    const ActiveSession* session = connection.if_session();
    const bool zookeeper = !connection.options().numbers_own_writes;
    if (over || !zookeeper || session == nullptr || !session->queue.empty())
      lifecycle.Close(connection, CloseReason::kShutdown);
  });
  if (over) removal_grace_end.reset();
}

// Z4. Called after every change of the state, before any client hears of it.
void Service::Impl::FollowMigration() {
  const MigrationPhase phase = migration.phase();
  if (phase == migration_phase || !leader.running()) return;
  const MigrationPhase before = std::exchange(migration_phase, phase);
  const absl::Duration now = clock.Monotonic();
  leader_tasks.StartOver(now);
  if (migration.closed()) SLOG_INFO("not serving clients: {}", migration.Reason());
  if (phase == MigrationPhase::kFinished && before != MigrationPhase::kNone)
    SLOG_INFO("the migration from ZooKeeper has finished; serving clients");
  // A snapshot may cover the whole migration, which has replaced all that the clients of this server know.
  if (before == MigrationPhase::kNone) {
    const std::string reason = migration.closed() ? migration.Reason() : "the ensemble was migrated; connect again";
    lifecycle.CloseAll(CloseReason::kNoQuorum, reason);
    streams.EndAll(WatchEnd::kNoQuorum);
    calls.FailAll(reason);
  }
  host.loop->Post(scope.Bind([this] { handshake.ResumeHeld(clock.Monotonic()); }));
}

void Service::Impl::FollowLimits() {
  if (!tenants.Has(state.settings().tenant_limits)) rates.SetLimits(state.settings().tenant_limits);
}

void Service::Impl::AnnounceRoster(const node::NodeStatus& status) {
  const Zxid revision = status.roster.state.revision;
  if (std::exchange(roster_announced, revision) == revision || !host.on_roster) return;
  host.on_roster(RosterStatusOf(leader.node().self(), status, state));
}

void Service::Impl::OnLeaderLost(absl::Duration now) {
  leader.MarkUnavailable(now);
  calls.OnLeaderChanged(now);
  mirror_calls.FailSubmitted("the leader changed");
  limit_changes.FailSubmitted();
}

void Service::Impl::OnReadTurn(const ReadScheduler::Reader& reader) {
  if (reader.call != 0) {
    calls.OnReadTurn(reader.call);
  } else {
    pipeline.OnReadTurn(reader.connection);
  }
}

Service::Service(const ServiceConfig& config, ServiceDependencies dependencies)
    : impl_(std::make_unique<Impl>(config, std::move(dependencies))) {}
Service::~Service() { Stop(); }

void Service::Start(NodePort* node) {
  const absl::Duration now = impl_->clock.Monotonic();
  impl_->leader.Start(node, now);
  impl_->UpdateRefusal(node->Status());
  impl_->FollowMigration();
  impl_->FollowLimits();
  impl_->ScheduleTick(now, now);
}

void Service::Stop() {
  if (impl_->leader.stopped()) return;
  impl_->leader.Stop();
  impl_->lifecycle.CloseAll(CloseReason::kShutdown);
  impl_->calls.FailAllForShutdown();
  impl_->streams.EndAll(WatchEnd::kShutdown);
  impl_->admin.FailAllForShutdown();
  impl_->roster_changes.FailAllForShutdown();
  impl_->mirror_calls.FailAllForShutdown();
  impl_->expiries.FailAllForShutdown();
  impl_->limit_changes.FailAllForShutdown();
  impl_->rates.Stop();
  impl_->scans.Stop();
  impl_->scope.Cancel();
}

void Service::CheckInvariants() const {
  impl_->connections.CheckInvariants();
  impl_->flow.CheckInvariants(impl_->calls.SumBytes());
  impl_->quorum.CheckInvariants();
  impl_->tenants.CheckInvariants();
  impl_->rates.CheckInvariants();
  impl_->buffers->CheckInvariants();
  impl_->detached.CheckInvariants();
  impl_->watches.CheckInvariants();
  impl_->state.CheckInvariants();
  for (const SharedResource* resource : impl_->resources.All()) resource->CheckInvariants();
}

// ---- listeners ----

audit::Sink* Service::audit() const { return impl_->host.audit; }
const std::shared_ptr<ClientBuffers>& Service::buffers() const { return impl_->buffers; }
const statemachine::StateMachine& Service::state() const { return *impl_->host.state_machine; }
ConnectionId Service::Open(Connection* connection, const ConnectionOptions& options) {
  return impl_->lifecycle.Open(connection, options);
}
void Service::Connect(ConnectionId id, ConnectRequest request) { impl_->handshake.Connect(id, std::move(request)); }
void Service::Submit(ConnectionId id, absl::Span<Request> requests, Sequence confirmed_below) {
  impl_->rates.Submit(id, requests, confirmed_below);
}
void Service::Ping(ConnectionId id, uint64_t ping) { impl_->pipeline.Ping(id, ping); }
void Service::ConnectionClosed(ConnectionId id, bool by_peer) { impl_->lifecycle.OnDisconnected(id, by_peer); }
void Service::ContinueReplay(ConnectionId id) { impl_->restorer.Continue(id); }
void Service::Call(CallRequest call, CallDone done) { impl_->rates.Call(std::move(call), std::move(done)); }

WatchStreamId Service::OpenWatch(WatchStream* stream, WatchStreamRequest request) {
  const bool running = impl_->leader.running();
  if (running && impl_->leader.refusal().empty() && !impl_->migration.closed())
    return impl_->streams.Open(stream, std::move(request));
  stream->OnEnd(running ? WatchEnd::kNoQuorum : WatchEnd::kShutdown, {});
  return WatchStreamId(0);
}
void Service::ResumeWatch(WatchStreamId id) { impl_->streams.Resume(id); }
void Service::CloseWatch(WatchStreamId id) { impl_->streams.Close(id); }

// ---- operators ----

ServiceStats Service::Stats() const { return impl_->reporter.Stats(); }
ServerStatus Service::Status() const { return impl_->reporter.Status(); }
std::vector<MemberStatus> Service::Members() const { return impl_->reporter.Members(); }
RosterStatus Service::Roster() const {
  if (!impl_->leader.started()) return {};
  return RosterStatusOf(impl_->leader.node().self(), impl_->leader.node().Status(), impl_->state);
}
void Service::Reconfigure(ReconfigureRequest request, absl::AnyInvocable<void(ReconfigureResult)> done) {
  impl_->roster_changes.Start(std::move(request), std::move(done));
}
void Service::Mirror(std::optional<statemachine::Operation> operation,
                     absl::AnyInvocable<void(absl::StatusOr<MirrorDescription>)> done) {
  impl_->mirror_calls.Start(std::move(operation), std::move(done));
}
DigestStatus Service::Digest() const { return impl_->reporter.Digest(); }
std::vector<SessionStatus> Service::Sessions() const { return impl_->reporter.Sessions(); }
std::vector<EphemeralsOfSession> Service::Ephemerals() const { return impl_->reporter.Ephemerals(); }
std::vector<WatchesOfSession> Service::Watches() const { return impl_->watches.List(); }
std::vector<ResourceStatus> Service::SharedResources() const {
  std::vector<ResourceStatus> all;
  for (const SharedResource* resource : impl_->resources.All()) {
    ResourceStatus& status = all.emplace_back(resource->Status());
    if (status.scarce && resource == &impl_->resources.watch_bytes)
      status.largest_session = impl_->watches.LargestOf(status.largest_address);
  }
  const ClientBuffers& buffers = *impl_->buffers;
  ClientBuffers::Largest largest = buffers.LargestIfShort();
  const bool scarce = largest.bytes != 0;
  all.push_back({"buffer_bytes", buffers.used(), buffers.capacity(), scarce, buffers.dropped_connections(),
                 std::move(largest.address), largest.bytes, SessionId(0)});
  if (impl_->other_resources != nullptr) std::ranges::move(impl_->other_resources(), std::back_inserter(all));
  return all;
}
void Service::ReportAlso(std::function<std::vector<ResourceStatus>()> resources) {
  impl_->other_resources = std::move(resources);
}
void Service::ResetStats() { impl_->metrics.Reset(); }
void Service::TransferLeadership(ServerId target, absl::AnyInvocable<void(absl::StatusOr<ServerId>)> done) {
  impl_->admin.TransferLeadership(target, std::move(done));
}
void Service::TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<SnapshotDone>)> done) {
  impl_->admin.TakeSnapshot(std::move(done));
}
Inspection& Service::inspection() { return impl_->inspector; }
const TenantTable& Service::tenants() const { return impl_->tenants; }
void Service::ChangeLimits(const access::LimitChange& change, absl::AnyInvocable<void(absl::Status)> done) {
  impl_->limit_changes.Start(change, std::move(done));
}

// ---- node::NodeObserver ----

void Service::OnRoleChange(const consensus::RoleChange& change) {
  const absl::Duration now = impl_->clock.Monotonic();
  const bool leader_changed = impl_->leader.OnRoleChange(change, now);
  impl_->inspector.OnRoleChange(change);
  if (!impl_->leader.running()) return;
  impl_->leader_tasks.Update(now);
  if (leader_changed) {
    impl_->OnLeaderLost(now);
    // Nothing was dropped on the way to a leader that is found again, so the node does not call OnResubmit for it.
    if (impl_->leader.SameLeaderAsBefore()) OnResubmit();
  }
  impl_->admin.OnLeader(change.leader);
}

void Service::OnResubmit() {
  if (!impl_->leader.running()) return;
  const absl::Duration now = impl_->clock.Monotonic();
  impl_->UpdateRefusal(impl_->leader.node().Status());
  impl_->leader.MarkAvailable();
  if (impl_->quorum.OnLeaderAvailable()) impl_->lifecycle.CloseReadOnlySessions();
  if (impl_->flow.node_queue_full()) {
    impl_->flow.OnNodeQueueDrained();
    impl_->flow.UpdateAll();
  }
  impl_->leader_tasks.Restart(now);
  impl_->calls.OnLeaderChanged(now);
  impl_->all_connections.OnLeaderAvailable(now);
  impl_->calls.OnLeaderAvailable();
  impl_->roster_changes.OnLeaderAvailable();
  impl_->mirror_calls.FailSubmitted("the connection to the leader changed");
  impl_->mirror_calls.Sweep(now);
  impl_->limit_changes.FailSubmitted();
  impl_->expiries.OnLeaderAvailable();
  impl_->calls.CheckTimeouts(now);  // retries the failed read barriers
  impl_->leader.ReportLiveness(now);
  impl_->quorum.Probe(now);
}

void Service::OnServiceMessage(ServerId from, const std::string& bytes) {
  if (!impl_->link.OnMessage(from, bytes)) impl_->exchange.OnMessage(from, bytes);
}
void Service::OnPeerUp(ServerId peer) { impl_->link.OnPeerUp(peer); }  // OnResubmit follows if it is the leader
void Service::OnPeerDown(ServerId peer) {
  impl_->link.OnPeerDown(peer);
  if (impl_->leader.running() && impl_->leader.OnPeerDown(peer)) impl_->OnLeaderLost(impl_->clock.Monotonic());
}

void Service::OnQueueDrained() {
  if (!impl_->leader.running()) return;
  impl_->flow.OnNodeQueueDrained();
  impl_->all_connections.SendHeldBack();
  if (!impl_->flow.node_queue_full()) impl_->flow.UpdateAll();
}

// D9. Clients are disconnected as at a shutdown, and so are those that an earlier refusal has spared.
void Service::OnStateUnloaded() {
  if (!impl_->leader.running()) return;
  const node::NodeStatus status = impl_->leader.node().Status();
  impl_->leader.set_refusal(status.refusal);
  impl_->lifecycle.CloseAll(CloseReason::kShutdown);
  impl_->streams.EndAll(WatchEnd::kShutdown);
  impl_->calls.FailAll(status.refusal);
}

// ---- statemachine::ApplyObserver ----

void Service::OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                        const std::vector<tree::Event>& events) {
  impl_->FollowMigration();
  impl_->limit_changes.OnCommand(command, outcome);
  impl_->FollowLimits();
  impl_->auditor.OnCommand(command, outcome, events);
  impl_->applied.OnCommand(command, outcome, events);
  impl_->roster_changes.OnCommand(command, outcome);
  impl_->mirror_calls.OnCommand(command, outcome);
  impl_->expiries.Advance();
}
void Service::OnSessionGranted(const statemachine::SessionGrant& grant, uint64_t connection) {
  impl_->applied.OnSessionGranted(grant, ConnectionId(connection));
  impl_->detached.OnGranted(grant, ConnectionId(connection));
}
void Service::OnSessionClosing(SessionId session, bool expired) { impl_->applied.OnSessionClosing(session, expired); }
void Service::OnQuotaExceeded(const tree::QuotaExcess& excess) { impl_->applied.OnQuotaExceeded(excess); }
void Service::OnSessionEnded(SessionId session, bool expired) {
  impl_->auditor.OnSessionEnded(session, expired);
  impl_->applied.OnSessionEnded(session, expired);
  impl_->detached.OnEnded(session);
}
void Service::OnInstalled() {
  impl_->FollowMigration();
  impl_->limit_changes.FailSubmitted();
  impl_->FollowLimits();
  impl_->auditor.OnInstalled();
  impl_->applied.OnInstalled();
  impl_->detached.OnSnapshotInstalled();
  impl_->roster_changes.OnSnapshotInstalled();
  impl_->mirror_calls.FailSubmitted("this server caught up from a snapshot");
  impl_->scans.OnInstalled();
  impl_->expiries.Advance();
}

}  // namespace synod::service
