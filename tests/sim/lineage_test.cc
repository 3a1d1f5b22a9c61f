// Backups, restores and forced recoveries on the same hosts, while old members keep running or return later.
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/server/service/leader/founding_state.h"
#include "coordinator/state/statemachine/clock_floor.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/restore.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {
namespace {

// Longer than a server stays ready without a quorum, as maxSessionTimeout is.
constexpr absl::Duration kSimFenceWait = absl::Seconds(3);

struct UnusedSyncRunner final : storage::SyncRunner {
  void Run(absl::AnyInvocable<absl::Status()>, absl::AnyInvocable<void(absl::Status)>) override {}
};

// The Raft invariants and the event history describe one ensemble, so the violations that they find here are ignored.
class LineageRun {
 public:
  LineageRun(uint64_t seed, RunCounts* counts) : world_(seed), counts_(*counts) {
    ServerOptions options;
    const uint32_t size = random_.OneIn(3) ? 5 : 3;
    for (uint32_t id = 1; id <= size; ++id)
      options.node.seeds.push_back({ServerId(id), consensus::MemberRole::kVoter, absl::StrCat("h", id, ":1")});
    for (const node::Seed& seed : options.node.seeds)
      servers_.push_back(std::make_unique<SimServer>(&world_, &network_, &invariants_, &truth_, seed.server, options));
  }

  void Run() {
    for (int round = 0; round < 4 && !::testing::Test::HasFailure(); ++round) {
      for (const auto& server : servers_) server->Start();  // the one that was absent, too
      Pass(absl::Seconds(1));
      Settle();
      if (!backup_ || random_.OneIn(3)) TakeBackup();
      Pass(absl::Milliseconds(random_.Below(2000)));
      Disaster();
      Settle();
    }
    for (const auto& server : servers_) EXPECT_EQ(server->fatal().value_or(""), "");
  }

 private:
  struct Source {
    MemorySnapshotDisk snapshot;
    std::vector<consensus::Entry> entries;
    int64_t founded_ms = 0;  // when its ensemble was
  };

  SimServer& Any() { return *servers_[random_.Below(servers_.size())]; }
  int64_t WallMs() const { return statemachine::kFloorEpochMs + absl::ToInt64Milliseconds(world_.now()); }
  static EnsembleId EnsembleOf(SimServer& server) { return server.node()->Status().ensemble; }
  static bool Ready(SimServer& server) { return server.endpoint() && server.endpoint()->service->Status().ready; }

  void Pass(absl::Duration time) {
    for (const absl::Duration end = world_.now() + time; world_.now() < end;) {
      bool due = false;
      world_.At(absl::Milliseconds(50), [&due] { due = true; });
      while (!due) world_.Step();
      Write(Any());
      CheckServing();
    }
  }

  void Write(SimServer& server) {
    if (!server.endpoint()) return;
    service::CreateOp create;
    create.path = "/s-";
    create.mode = service::CreateMode::kPersistentSequential;
    service::CallRequest call;
    call.request.operation = std::move(create);
    server.endpoint()->service->Call(std::move(call), [this, &server](const service::Reply& reply) {
      if (reply.error != service::ErrorCode::kOk) return;
      EXPECT_TRUE(zxids_.insert(reply.zxid).second) << "K5: zxid " << reply.zxid.value() << " repeats";
      EXPECT_TRUE(names_.emplace(reply.result.path, WallMs()).second) << "K7: " << reply.result.path << " repeats";
      const Zxid floor = server.node()->Status().lineage.floor;
      EXPECT_GE(floor, serving_floor_) << "K4: an ensemble acknowledged a write after its successor had";
      serving_floor_ = floor;
      counts_["writes of an ensemble that has a successor"] += floor < newest_floor_ ? 1 : 0;
    });
    if (!Ready(server) || !random_.OneIn(8)) return;
    statemachine::Command command;
    command.operation = statemachine::CreateSessionOp{4000, 0, std::string(16, 'p'), random_.Next() | 1, true, {}};
    (void)server.node()->Submit(statemachine::EncodeCommand(command));
  }

  void CheckServing() {
    std::set<EnsembleId> serving;
    for (const auto& server : servers_) {
      if (!Ready(*server)) continue;
      const EnsembleId ensemble = *serving.insert(EnsembleOf(*server)).first;
      server->state_machine()->sessions().ForEach([&](const sessions::Session& session) {
        EXPECT_EQ(sessions_.emplace(session.id(), ensemble).first->second, ensemble) << "K5: a session id repeats";
      });
    }
    EXPECT_LE(serving.size(), 1u) << "K4: two ensembles serve at " << world_.now();
  }

  // The operator empties the servers of old ensembles, one now and then, until all that run serve the newest.
  void Settle() {
    const auto settled = [this](const auto& server) {
      return !server->up() || (Ready(*server) && server->node()->Status().lineage.floor == newest_floor_);
    };
    const absl::Duration deadline = world_.now() + absl::Seconds(120);
    while (!std::all_of(servers_.begin(), servers_.end(), settled) && !::testing::Test::HasFailure()) {
      ASSERT_LT(world_.now(), deadline) << "the newest ensemble does not come to serve";
      Pass(absl::Milliseconds(300));
      if (random_.OneIn(6)) network_.HealAll();
      SimServer& server = Any();
      if (!server.up()) continue;
      const node::NodeStatus status = server.node()->Status();
      const bool old = status.ensemble != EnsembleId(0) && status.lineage.floor < newest_floor_;
      if (!random_.OneIn(old ? 2 : 12)) continue;
      server.Crash();
      if (old && !random_.OneIn(3)) server.Wipe();
      server.Start();
      if (!status.lineage.superseded()) continue;
      ++counts_["superseded members"];
      EXPECT_TRUE(EnsembleOf(server) == EnsembleId(0) || server.node()->Status().lineage.superseded());
    }
    network_.HealAll();
  }

  void TakeBackup() {
    SimServer& server = Any();
    server.node()->TakeSnapshot([](const auto&) {});
    Pass(absl::Milliseconds(300));
    ASSERT_TRUE(server.disks()->snapshots()->meta.has_value());
    backup_ = Source{*server.disks()->snapshots(), {}, founded_ms_};
    backup_restored_ = false;
  }

  // The founder is cut off, so its probes find nobody, and the old ensemble may still have its quorum.
  void Disaster() {
    if (::testing::Test::HasFailure()) return;
    SimServer& founder = Any();
    const EnsembleId lineage = founder.node()->Status().lineage.IdOr(EnsembleOf(founder));
    for (const auto& server : servers_) {
      network_.Block(founder.id(), server->id());
      network_.Block(server->id(), founder.id());
    }
    if (random_.OneIn(2)) Any().Crash();
    founder.Crash();
    const bool recover = random_.OneIn(3);
    ++counts_[recover ? "recoveries" : std::exchange(backup_restored_, true) ? "repeated restores" : "restores"];
    const absl::StatusOr<Source> source = recover ? ReadSurvivor(founder) : *backup_;
    ASSERT_TRUE(source.ok()) << source.status();
    newest_floor_ = statemachine::ClockFloor(WallMs());
    founded_ms_ = WallMs();
    const absl::Status founded = Found(founder, lineage, *source);
    ASSERT_TRUE(founded.ok()) << founded;
    founder.Start();
  }

  absl::StatusOr<std::unique_ptr<storage::DataDirectory>> OpenDirectory(SimServer& server, const std::string& path) {
    return storage::DataDirectory::Open(server.disks()->files(), {path, path, server.id(), 0}, &random_);
  }

  absl::StatusOr<Source> ReadSurvivor(SimServer& server) {
    Source source{*server.disks()->snapshots(), {}, founded_ms_};
    SYNOD_ASSIGN_OR_RETURN(const auto directory, OpenDirectory(server, ServerDisks::kDirectory));
    const interfaces::SnapshotMeta meta = source.snapshot.meta.value_or(interfaces::SnapshotMeta());
    storage::LogOptions options;
    options.directory = directory->log_directory();
    options.segment_bytes = ServerOptions().segment_bytes;
    UnusedSyncRunner syncs;
    SYNOD_ASSIGN_OR_RETURN(const auto log,
                           storage::LogFiles::Open(server.disks()->files(), options, directory->hard_state(), &syncs,
                                                   {meta.index, meta.term, meta.configuration}));
    for (LogIndex next = meta.index + 1; next <= log->last_index(); next = next + 1) {
      SYNOD_ASSIGN_OR_RETURN(const auto entries, log->ReadEntries(next, next + 1, 1));
      source.entries.push_back(entries.front());
    }
    return source;
  }

  absl::StatusOr<service::FoundingState> Restore(const Source& source) const {
    statemachine::StateMachine machine;
    service::FoundingState state{source.snapshot.meta.value_or(interfaces::SnapshotMeta()), *source.snapshot.records};
    if (source.snapshot.meta) SYNOD_RETURN_IF_ERROR(service::LoadFoundingState(state, &machine));
    for (const consensus::Entry& entry : source.entries) {
      interfaces::CommandBatch batch;
      if (entry.type == consensus::EntryType::kCommands) batch = interfaces::DecodeBatch(*entry.payload).value();
      SYNOD_RETURN_IF_ERROR(machine.Apply(entry.index, entry.term, batch));
    }
    int64_t state_ms = source.founded_ms;
    const access::IdentitySet nobody;
    for (const auto& [path, written_ms] : names_) {
      tree::Stat stat;
      if (machine.tree().Exists(machine.CallerOf(nobody), path, &stat) == tree::Error::kOk)
        state_ms = std::max(state_ms, written_ms);
    }
    SYNOD_RETURN_IF_ERROR(machine.Restore({newest_floor_, statemachine::DefaultCounterGap(state_ms, WallMs())}));
    service::UpdateFoundingState(&machine, &state);
    return service::MakeFoundingState(std::move(state), {"", servers_.size() / 2 + 1, kSimFenceWait, WallMs()});
  }

  // As server::FoundEnsemble, whose snapshot store is RocksDB.
  absl::Status Found(SimServer& server, EnsembleId lineage, const Source& source) {
    SYNOD_ASSIGN_OR_RETURN(service::FoundingState state, Restore(source));
    const storage::DataPaths paths{ServerDisks::kDirectory, ServerDisks::kDirectory};
    SYNOD_ASSIGN_OR_RETURN(const storage::DataPaths staged, storage::BeginSwap(server.disks()->files(), paths));
    {
      SYNOD_ASSIGN_OR_RETURN(const auto directory, OpenDirectory(server, staged.data_dir));
      state.meta.configuration.members = {
          {directory->identity(), consensus::MemberRole::kVoter, absl::StrCat("h", server.id().value(), ":1")}};
      SYNOD_RETURN_IF_ERROR(directory->SaveLineage({lineage, newest_floor_, {}, {}}));
      SYNOD_RETURN_IF_ERROR(directory->SaveFounding(EnsembleId(random_.Next()), state.meta.configuration));
    }
    server.disks()->snapshots()->meta = state.meta;
    server.disks()->snapshots()->records = std::make_shared<MemorySnapshotDisk::Records>(std::move(state.records));
    return storage::CommitSwap(server.disks()->files(), paths).status();
  }

  World world_;
  RunCounts& counts_;
  Random random_ = world_.random().Fork();
  SimNetwork network_{&world_};
  consensus::Invariants invariants_;
  EventTruth truth_{&world_, ServerOptions().watch_window_bytes};
  std::optional<Source> backup_;
  bool backup_restored_ = false;
  Zxid newest_floor_;
  Zxid serving_floor_;  // of the ensemble that acknowledged the last write
  int64_t founded_ms_ = WallMs();
  std::set<Zxid> zxids_;
  std::map<std::string, int64_t> names_;  // and when each was acknowledged
  std::map<SessionId, EnsembleId> sessions_;
  std::vector<std::unique_ptr<SimServer>> servers_;
};

TEST(SimulatedLineage, TwoEnsemblesNeverServeAtOnceAndNoNumberRepeats) {  // M7, K3, K4, K5, K7
  spdlog::set_level(spdlog::level::off);
  const char* const wanted = std::getenv("SYNOD_SIM_SEEDS");
  const uint64_t seeds = std::max<uint64_t>((wanted == nullptr ? 2000 : std::strtoull(wanted, nullptr, 10)) / 50, 6);
  RunCounts counts;
  for (uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    LineageRun(seed, &counts).Run();
  }
  for (const char* event : {"recoveries", "restores", "repeated restores", "superseded members",
                            "writes of an ensemble that has a successor"}) {
    EXPECT_GT(counts[event], 0u) << event;
  }
}

}  // namespace
}  // namespace synod::sim
