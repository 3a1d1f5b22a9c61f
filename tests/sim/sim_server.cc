#include "tests/sim/sim_server.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/side_file.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "tests/sim/grpc_door.h"

namespace synod::sim {
namespace {

class LoaderSink : public interfaces::RecordSink {
 public:
  explicit LoaderSink(interfaces::StateLoader* loader) : loader_(loader) {}
  absl::Status Add(std::string_view key, std::string_view value) override { return loader_->Add(key, value); }

 private:
  interfaces::StateLoader* loader_;
};

storage::SideFile HistoryFile(SimDisk* disk, const storage::DataDirectory& directory) {
  return storage::SideFile::History(disk, ServerDisks::kDirectory, directory.identity().storage);
}

bool Reaches(const consensus::Core& core, consensus::LogEnd end) {
  return core.Status().damaged.empty() && consensus::LogEnd{*core.TermAt(core.last_index()), core.last_index()} >= end;
}

}  // namespace

std::string MomentName(Moment moment) {
  switch (moment) {
    case Moment::kVote:
      return "a vote";
    case Moment::kElection:
      return "an election";
    case Moment::kCut:
      return "a cut";
    case Moment::kInstall:
      return "a snapshot";
    case Moment::kMembership:
      return "a change of membership";
    case Moment::kUnload:
      return "an unload";
  }
  return "a moment";
}

// A sync takes a while, and covers what was written when it began; the crash may come before, between or after.
class SimServer::Syncs final : public storage::SyncRunner {
 public:
  // `times`: how much longer than usual it takes.
  Syncs(Executor* loop, Random random, absl::Duration max, const uint32_t* times, absl::Duration* hang)
      : loop_(loop), random_(random), max_(max), times_(times), hang_(hang) {}
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    const absl::Duration before = Delay() + std::exchange(*hang_, absl::ZeroDuration()), after = Delay();
    loop_->PostAfter(before, [this, after, work = std::move(work), done = std::move(done)]() mutable {
      loop_->PostAfter(after, [status = work(), done = std::move(done)]() mutable { done(status); });
    });
  }

 private:
  absl::Duration Delay() {
    const absl::Duration delay = absl::Nanoseconds(random_.Below(absl::ToInt64Nanoseconds(max_ / 2)) + 1) * *times_;
    // Mostly fast, sometimes a stall.
    return random_.OneIn(400) ? std::min(200 * delay, kStallMax) : delay;
  }
  static constexpr absl::Duration kStallMax = absl::Seconds(5);

  Executor* const loop_;
  Random random_;
  const absl::Duration max_;
  const uint32_t* const times_;
  absl::Duration* const hang_;
};

ServerOptions::ServerOptions() {
  node.core.log_cache_bytes = 4 << 10;
  node.core.append_window_bytes = 8 << 10;
  node.core.append_message_bytes = 2 << 10;
  node.snapshot_every_records = 60;
  node.snapshot_every_bytes = 32 << 10;
  node.snapshot_chunk_bytes = 512;
  node.digest_every = 16;
  service.container_idle = absl::Milliseconds(500);
  door.unsent_bytes_pause = 20 << 10;
}

SimServer::SimServer(World* world, SimNetwork* network, consensus::Invariants* invariants, EventTruth* truth,
                     ServerId id, ServerOptions options, OnMoment on_moment)
    : world_(world),
      network_(network),
      invariants_(invariants),
      truth_(truth),
      id_(id),
      options_(std::move(options)),
      on_moment_(std::move(on_moment)),
      random_(world->random().Fork()) {
  pace_.clock_per_mille = options_.clock_per_mille;
  SetWell();
}

SimServer::~SimServer() { parts_.reset(); }

// ---- its disks ----

// As coordinator/server/disk.cc, whose snapshot store is RocksDB.
absl::Status SimServer::OpenStorage(Parts& parts) {
  storage::DataDirectoryOptions options;
  options.data_dir = options.data_log_dir = ServerDisks::kDirectory;
  options.server = id_;
  options.reserve_bytes = 2 * options_.segment_bytes;
  SYNOD_ASSIGN_OR_RETURN(parts.directory, storage::DataDirectory::Open(disks_.files(), options, &random_));
  parts.snapshots = std::make_unique<MemorySnapshotStore>(disks_.snapshots(), parts.loop.get(), random_.Fork(),
                                                          absl::Milliseconds(20));
  const bool wiped = parts.directory->state() == storage::DataState::kWiped;
  const absl::Status loaded = wiped ? absl::OkStatus() : LoadSnapshot(parts);
  if (!loaded.ok() && !absl::IsDataLoss(loaded)) return loaded;
  if (wiped || !loaded.ok()) {
    if (!disks_.spoiled())
      return absl::InternalError(absl::StrCat("gave up data that nothing had touched: ", loaded.ToString(), " (D10)"));
    ++counts_["started over"];
    *disks_.snapshots() = MemorySnapshotDisk();
    SYNOD_RETURN_IF_ERROR(parts.directory->StartOver(&random_));
  }
  storage::SnapshotPoint point;
  point.configuration = parts.directory->founding();
  if (const std::optional<interfaces::SnapshotMeta> meta = parts.snapshots->meta())
    point = {meta->index, meta->term, meta->configuration};
  storage::LogOptions log;
  log.directory = parts.directory->log_directory();
  log.segment_bytes = options_.segment_bytes;
  log.retain_bytes = options_.retain_bytes;
  log.on_disk_full = [this] { return ReleaseReserve(); };
  SYNOD_ASSIGN_OR_RETURN(
      parts.log, storage::LogFiles::Open(disks_.files(), log, parts.directory->hard_state(), parts.syncs.get(), point));
  return JudgeLog(parts.log->recovered(), parts.directory->identity().storage);
}

absl::Status SimServer::JudgeLog(const consensus::RecoveredLog& found, StorageId storage) {
  if (!found.damaged.empty() && !disks_.spoiled())
    return absl::InternalError("calls records damaged that nothing had touched (D3, D5)");
  if (storage != log_.storage) owed_ = {};
  if (found.last > std::max(last_written_, found.snapshot_index))
    return absl::InternalError("finds entries in its log that it had given up (D4, D5)");
  if (found.vote_end < owed_) return absl::InternalError("has forgotten the end that it votes by (D5, D9)");
  if (!found.damaged.empty()) owed_ = found.vote_end;
  return absl::OkStatus();
}

absl::Status SimServer::LoadSnapshot(Parts& parts) {
  if (disks_.snapshots()->damaged) return absl::DataLossError("the snapshot is damaged");
  const std::optional<interfaces::SnapshotMeta> meta = parts.snapshots->meta();
  if (!meta) return absl::OkStatus();
  std::unique_ptr<interfaces::StateLoader> loader = parts.state_machine->NewLoader();
  LoaderSink sink(loader.get());
  SYNOD_RETURN_IF_ERROR(parts.snapshots->Load(&sink));
  SYNOD_RETURN_IF_ERROR(loader->Finish(*meta));
  parts.state_machine->Install(std::move(loader), *meta);
  truth_->ObservePast(id_, *parts.state_machine);
  return absl::OkStatus();
}

bool SimServer::Spoil(Damage damage) {
  const bool spoiled = disks_.Spoil(damage, log_, &random_);
  lost_segment_ |= spoiled && damage == Damage::kLogSegment;
  return spoiled;
}

void SimServer::PutBack(const ServerDisks::Image& image) {
  disks_.PutBack(image);
  last_written_ = LogIndex(UINT64_MAX);  // the image may have entries that were truncated since
  owed_ = {};
}

void SimServer::SetDiskFull(bool full) { disks_.SetFull(full); }

bool SimServer::ReleaseReserve() {
  if (!parts_->directory->reserve()->Release()) return false;
  ++counts_["reserves let go"];
  disks_.snapshots()->full = false;  // there is room for one
  return true;
}

// As Server::CheckDisk.
void SimServer::LookAtDisk() {
  storage::DiskReserve* const reserve = parts_->directory->reserve();
  if (!parts_->node->SnapshotLacksRoom()) (void)reserve->Restore();
  parts_->node->SetDiskLow(reserve->Low());
  // The note of a sync is written some ms behind it, and not while the next one runs.
  log_.noted = synced_;
  if (!parts_->log->SyncInFlight()) synced_ = parts_->log->synced_index();
  parts_->loop->PostAfter(absl::Milliseconds(100), [this] { LookAtDisk(); });
}

// ---- its lives ----

void SimServer::Start() {
  if (!up() && !fatal_ && !retired_) Build();
}

void SimServer::Build() {
  parts_ = std::make_unique<Parts>();
  unloaded_at_ = LogIndex(0);
  Parts& parts = *parts_;
  parts.loop = std::make_unique<SimExecutor>(world_, &pace_);
  parts.worker = std::make_unique<SimWorker>(world_, &pace_, random_.Fork());
  disks_.snapshots()->full_for_next_install = random_.OneIn(3);
  parts.clock = std::make_unique<SimClock>(world_, absl::Seconds(1000 * ServerNumber(id_)), &pace_);
  parts.clock->wall_jump_ms = wall_jump_ms_;
  parts.syncs = std::make_unique<Syncs>(parts.loop.get(), random_.Fork(), options_.sync_delay_max, &slow_syncs_,
                                        &next_sync_hangs_);
  statemachine::StateMachineOptions state_machine;
  state_machine.watch_window_bytes = options_.watch_window_bytes;
  state_machine.ephemerals_per_command = options_.ephemerals_per_command;
  state_machine.version_known = VersionOfProgram();
  state_machine.dispose = [this](statemachine::DiscardedState) { OnStateReplaced(); };
  parts.state_machine = std::make_unique<statemachine::StateMachine>(std::move(state_machine));
  const absl::Status opened = OpenStorage(parts);
  if (!opened.ok() && absl::IsDataLoss(opened) && std::exchange(lost_segment_, false)) {
    parts_.reset();
    if (unattended_) return Retire();
    // Nothing tells what it acknowledged there: the operator moves the rest away, as the message says.
    ++counts_["operators called"];
    disks_.Replace();
    return Build();
  }
  if (!opened.ok()) {
    Fail(opened);
    if (!std::exchange(vanished_, false)) return;
    ++counts_["crashes"];
    parts_.reset();
    disks_.files()->Crash(&random_);
    return Build();
  }
  lost_segment_ = installed_ = false;
  log_ = {parts.directory->identity().storage, LogIndex(0)};
  synced_ = LogIndex(0);

  parts.service = std::make_unique<service::Service>(options_.service, ServiceParts(parts));
  parts.observer = std::make_unique<TruthObserver>(id_, truth_, parts.state_machine.get(), parts.service.get());
  parts.state_machine->SetObserver(parts.observer.get());
  parts.transport = std::make_unique<SimTransport>(network_, parts.loop.get());
  node::NodeConfig config = options_.node;
  config.core.self = parts.directory->identity();
  config.follower_log_bytes = 16 * options_.retain_bytes;
  node::NodeStart start;
  start.ensemble = parts.directory->ensemble();
  start.empty = start.ensemble.value() == 0;
  start.wiped = parts.directory->was_wiped();
  start.lineage = parts.directory->lineage();
  start.recovered = parts.log->recovered();
  start.history = HistoryFile(disks_.files(), *parts.directory).Read().value_or("");
  start.diverged_at = parts.directory->diverged_at();
  counts_["records to repair"] += start.recovered.damaged.size();
  invariants_->Restarted(config.core.self, parts.state_machine->applied_index());
  parts.node = std::make_unique<node::Node>(config, NodeParts(parts), std::move(start));
  parts.adapter = std::make_unique<service::NodeAdapter>(parts.node.get());
  parts.service->Start(parts.adapter.get());
  const size_t unsent = options_.grpc_unsent_bytes_max;
  parts.grpc_door = std::make_unique<GrpcDoor>(parts.loop.get(), parts.service.get(), unsent, unsent / 64);
  parts.zookeeper_door = std::make_unique<ZookeeperDoor>(options_.door, parts.loop.get(), parts.clock.get(),
                                                         parts.service.get(), random_.Fork());
  parts.node->Start();
  parts.transport->Start(parts.node.get());
  LookAtDisk();
}

uint32_t SimServer::VersionOfProgram() {
  constexpr uint32_t kOld = 1, kNew = statemachine::kVersionKnown;
  if (options_.upgrade_at == absl::ZeroDuration()) return kNew;
  if (world_->now() >= options_.upgrade_at) return kNew;
  world_->At(options_.upgrade_at - world_->now(), [this, life = incarnation()] {
    if (!life.expired() && !paused()) StopInOrder();
  });
  // Once the ensemble has left the old one behind there is no way back.
  const bool back = !truth_->version_raised() && random_.OneIn(2);
  return options_.last_to_upgrade || back ? kOld : kNew;
}

service::ServiceDependencies SimServer::ServiceParts(Parts& parts) {
  service::ServiceDependencies deps;
  deps.loop = parts.loop.get();
  deps.clock = parts.clock.get();
  deps.state_machine = parts.state_machine.get();
  deps.secure_bytes = [this](size_t n) {
    std::string bytes;
    while (bytes.size() < n) bytes.push_back(static_cast<char>(random_.Next()));
    return bytes;
  };
  return deps;
}

node::NodeDependencies SimServer::NodeParts(Parts& parts) {
  node::NodeDependencies deps;
  deps.loop = parts.loop.get();
  deps.worker = parts.worker.get();
  deps.clock = parts.clock.get();
  deps.random = random_.Fork();
  deps.log = parts.log.get();
  deps.snapshots = parts.snapshots.get();
  deps.transport = parts.transport.get();
  deps.state_machine = parts.state_machine.get();
  deps.observer = parts.service.get();
  deps.release_reserve = [this] { return ReleaseReserve(); };
  deps.save_founding = [directory = parts.directory.get()](EnsembleId ensemble,
                                                           const consensus::Configuration& configuration) {
    return directory->SaveFounding(ensemble, configuration);
  };
  deps.save_lineage = [directory = parts.directory.get()](const interfaces::Lineage& lineage) {
    return directory->SaveLineage(lineage);
  };
  deps.mark_stale_copy = [this] {
    return options_.old_copies ? parts_->directory->MarkStaleCopy()
                               : absl::InternalError("takes its directory for an old copy (K8)");
  };
  deps.mark_diverged = [this](LogIndex index) {
    return options_.old_copies ? parts_->directory->MarkDiverged(index)
                               : absl::InternalError("takes its history for another one than its leader's (D15)");
  };
  deps.save_history = [file = HistoryFile(disks_.files(), *parts.directory)](const std::string& marks) {
    return file.Write(marks);
  };
  deps.make_raise_version = [](uint32_t version) {
    statemachine::Command command;
    command.operation = statemachine::RaiseVersionOp{version};
    return statemachine::EncodeCommand(command);
  };
  deps.on_output = [this, identity = parts.directory->identity()](const consensus::Core& core,
                                                                  const consensus::Output& output) {
    if (std::exchange(installed_, false)) {
      ++counts_["installs"];
      log_.noted = std::min(log_.noted, parts_->log->synced_index());
      synced_ = std::min(synced_, parts_->log->synced_index());
      on_moment_(this, Moment::kInstall);
      invariants_->Installed(identity, parts_->state_machine->applied_index());
    }
    invariants_->Observe(identity, core, output);
    if (mending() && Reaches(core, owed_)) owed_ = {};
    // What it is and knows: runs of one seed must agree on it.
    world_->MixIntoTrace(core.term().value() ^ (parts_->state_machine->digest() << 1));
    TellMoments(output);
  };
  deps.fatal = [this](const absl::Status& status) { Fail(status); };
  return deps;
}

void SimServer::TellMoments(const consensus::Output& output) {
  if (output.hard_state && output.hard_state->voted_for != ServerId(0)) on_moment_(this, Moment::kVote);
  if (output.role_change && output.role_change->role == consensus::Role::kLeader) on_moment_(this, Moment::kElection);
  if (output.cut_from) {
    log_.noted = std::min(log_.noted, *output.cut_from - 1);
    synced_ = std::min(synced_, *output.cut_from - 1);
    on_moment_(this, Moment::kCut);
  }
  if (output.configuration) on_moment_(this, Moment::kMembership);
}

void SimServer::End() {
  SetDiskFull(false);
  last_written_ = std::max(parts_->log->last_index(), parts_->node->Status().core.last);
  counts_ = Counts();
  parts_.reset();
  vanished_ = sync_fails_ = false;
}

void SimServer::Crash(CrashKind kind) {
  if (!up()) return;
  End();
  disks_.files()->Crash(&random_, kind);
}

void SimServer::Kill() {
  if (!up()) return;
  End();
  disks_.files()->KillProcess();
}

void SimServer::StopInOrder() {
  if (!up()) return;
  parts_->node->PrepareStop([this, alive = incarnation()] {
    if (alive.expired()) return;
    parts_->service->Stop();
    vanished_ = true;
  });
}

void SimServer::VanishAtSync(uint64_t n) { disks_.files()->StopAfterSyncs(n); }

void SimServer::FailSync(uint64_t n) {
  sync_fails_ = true;
  disks_.files()->FailSync(Fault::kIo, n);
}

void SimServer::Fail(const absl::Status& why) {
  // Faults of ours that end a process; it is started again.
  const bool no_room = absl::StrContains(why.message(), "No space left on device");
  if (no_room && parts_->directory != nullptr && parts_->directory->reserve()->held()) {
    fatal_ =
        absl::StrCat("server ", id_.value(), " died of a full disk with its reserve in hand (L11): ", why.ToString());
    return;
  }
  if (no_room) ++counts_["died of a full disk"];
  if (absl::StrContains(why.message(), "the process is gone") || no_room ||
      absl::StrContains(why.message(), "runs on an old copy") ||
      (sync_fails_ && absl::StrContains(why.message(), "Input/output error"))) {
    vanished_ = true;
    return;
  }
  if (!fatal_) fatal_ = absl::StrCat("server ", id_.value(), ": ", why.ToString());
}

void SimServer::SetSlow(absl::Duration task_cost, uint32_t syncs) {
  pace_.task_cost = task_cost;
  slow_syncs_ = syncs;
}

void SimServer::JumpWallClock(int64_t ms) {
  wall_jump_ms_ += ms;
  if (up()) parts_->clock->wall_jump_ms = wall_jump_ms_;
}

std::optional<Endpoint> SimServer::endpoint() {
  if (!up() || fatal_) return std::nullopt;
  return Endpoint{parts_->service.get(), parts_->zookeeper_door.get(), parts_->grpc_door.get(), parts_->loop.get(),
                  parts_->token};
}

// ---- what it met ----

RunCounts SimServer::Counts() const {
  RunCounts counts = counts_;
  if (parts_ == nullptr || parts_->service == nullptr) return counts;
  if (parts_->state_machine->version_in_force() > 1) ++counts["lives on a raised version"];
  const service::ServiceStats stats = parts_->service->Stats();
  counts["commands sent again"] += stats.resubmitted;
  counts["readers paused"] += stats.flow_pauses;
  counts["sessions closed in steps"] += stats.close_steps;
  counts["idle znodes removed"] += stats.idle_removed;
  counts["sessions expired"] += stats.sessions_expired;
  counts["protocol errors"] += stats.connections_closed[static_cast<size_t>(service::CloseReason::kProtocolError)];
  return counts;
}

std::string SimServer::BeyondBounds() const {
  parts_->service->CheckInvariants();
  if (const size_t past = parts_->state_machine->window().bytes(); past > options_.watch_window_bytes)
    return absl::StrCat("server ", id_.value(), " keeps ", past, " bytes of past events (W3)");
  // Clients are refused at the bound; each follower may send what it has credit for, and one command beyond.
  constexpr uint64_t kCommandBytes = 24'000;  // a large multi
  const node::NodeConfig& config = options_.node;
  const uint64_t most =
      config.queue_bytes_max + (config.seeds.size() + options_.spares) * (config.forward_credit_bytes + kCommandBytes);
  const uint64_t queued = parts_->node->Status().queued_bytes;
  if (queued <= most) return "";
  return absl::StrCat("server ", id_.value(), " queues ", queued, " bytes of commands, of ", most, " (L11)");
}

std::map<SessionId, absl::Duration> SimServer::Silences() const {
  std::map<SessionId, absl::Duration> silences;
  for (const service::SessionStatus& status : parts_->service->Sessions()) {
    if (status.expires_in == absl::InfiniteDuration()) continue;
    silences[status.session] = (status.timeout - status.expires_in) * 1000 / pace_.clock_per_mille;
  }
  return silences;
}

std::string SimServer::Leftovers() const {
  const service::ServiceStats stats = parts_->service->Stats();
  if (stats.outstanding + stats.outstanding_bytes + stats.pending_syncs + stats.paused_connections == 0) return "";
  return absl::StrCat("server ", id_.value(), " holds ", stats.outstanding, " requests of ", stats.outstanding_bytes,
                      " bytes, ", stats.pending_syncs, " barriers and ", stats.paused_connections,
                      " paused connections that nobody waits for");
}

}  // namespace synod::sim
