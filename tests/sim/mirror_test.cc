// A live migration under every fault of the simulator: competing tools mirror a changing source and finish, and then
// the source's clients resume their sessions.
//
// The tools resend their batches and take the mirror over from each other. Whenever a server has a mirror position, its
// znodes and sessions must equal the source's at that zxid (Z2). Writes after the finish get higher zxids (Z3).
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/znode_path.h"
#include "tests/sim/bare_client.h"
#include "tests/sim/faults.h"
#include "tests/sim/scenario.h"
#include "tests/sim/zookeeper_link.h"

namespace synod::sim {
namespace {

using statemachine::MirrorBatchOp;

constexpr uint32_t kImportedTimeoutMs = 8000;
constexpr const char* kImportedPassword = "0123456789abcdef";

// What is mirrored, without the system znodes.
struct MirrorImage {
  std::map<std::string, std::pair<std::string, tree::ExactFields>> znodes;
  std::set<SessionId> sessions;
  bool operator==(const MirrorImage&) const = default;
};

MirrorImage MirrorImageOf(const statemachine::StateMachine& machine) {
  MirrorImage image;
  machine.tree().ForEachZnode([&](const tree::ZnodeView& znode) {
    if (!IsSystemPath(znode.path)) image.znodes[std::string(znode.path)] = {std::string(*znode.data), znode.fields};
  });
  machine.sessions().ForEach([&](const sessions::Session& session) { image.sessions.insert(session.id()); });
  return image;
}

// One commit of the source. Its containers and TTL znodes are overdue, so a leader that did not wait would remove them.
void ChangeSource(Zxid zxid, Random& random, MirrorImage* image) {
  constexpr int64_t kIds[] = {1, 2, 0x0100000400000000, 0x4100000400000000, -0x7effffff00000000, -2};
  const SessionId session(kIds[random.Below(std::size(kIds))]);
  if (random.OneIn(6)) {
    image->sessions.erase(session);
    std::erase_if(image->znodes, [&](const auto& znode) { return znode.second.second.ephemeral_owner == session; });
    return;
  }
  std::string path = absl::StrCat("/", random.Below(5));
  while (image->znodes.contains(path) && image->znodes[path].second.ephemeral_owner == SessionId(0) && !random.OneIn(4))
    absl::StrAppend(&path, "/", random.Below(3));
  std::erase_if(image->znodes, [&](const auto& znode) { return znode.first.starts_with(path); });
  if (random.OneIn(5)) return;
  tree::ExactFields fields{zxid, zxid, zxid, 1, 2, static_cast<int32_t>(random.Next()), 3};
  const uint64_t kind = random.Below(5);
  if (kind == 0) fields.ephemeral_owner = *image->sessions.insert(session).first;
  if (kind != 0) fields.children_created = random.Below(3);
  fields.container = kind == 1;
  fields.ttl_ms = kind == 2 ? 1 : 0;
  image->znodes[path] = {std::string(random.Below(100), 'x'), fields};
}

// The batches that turn `from` into `to`, cut at random places.
std::deque<MirrorBatchOp> MirrorUpdate(const MirrorImage& from, const MirrorImage& to, Zxid zxid, Random& random) {
  std::deque<MirrorBatchOp> batches(1);
  const auto batch = [&]() -> MirrorBatchOp& { return random.OneIn(3) ? batches.emplace_back() : batches.back(); };
  for (const SessionId id : to.sessions) {
    if (!from.sessions.contains(id)) batch().sessions.push_back({id, kImportedTimeoutMs, kImportedPassword});
  }
  for (auto znode = from.znodes.rbegin(); znode != from.znodes.rend(); ++znode) {
    if (!to.znodes.contains(znode->first)) batch().deleted_paths.push_back(znode->first);
  }
  for (const auto& [path, znode] : to.znodes) {
    const auto old = from.znodes.find(path);
    if (old == from.znodes.end() || old->second != znode)
      batch().znodes.push_back({path, znode.first, {}, znode.second});
  }
  for (const SessionId id : from.sessions) {
    if (!to.sessions.contains(id)) batch().deleted_sessions.push_back(id);
  }
  batches.back().position = {zxid};
  batches.back().finishing = random.OneIn(4);
  return batches;
}

// A ZooKeeper client of the source. It resumes its session wherever it can, and writes once.
class ResumingClient final : public LinkListener {
 public:
  ResumingClient(SessionId session, Zxid seen) : session_(session), seen_(seen) {}

  void Tick(World* world, const std::optional<Endpoint>& server) {
    if (std::exchange(heard_, false)) return link_->Ping(1);
    if (link_ != nullptr) link_->Leave(/*told=*/true);
    if (!server) return;
    link_ = MakeZookeeperLink(world, *server, absl::Milliseconds(1), this);
    link_->Open({session_, kImportedPassword, absl::Milliseconds(kImportedTimeoutMs), seen_});
  }
  bool wrote() const { return wrote_; }

 private:
  void OnConnected(const service::ConnectResult& result) override {
    EXPECT_EQ(result.session, session_);
    heard_ = true;
    link_->Submit({.operation = service::CreateOp{"/resumed-", "", service::CreateMode::kEphemeralSequential}}, {});
  }
  void OnReply(service::Reply reply) override {
    if (reply.error != service::ErrorCode::kOk) return;
    EXPECT_GT(reply.result.stat.czxid, seen_) << "Z3";
    EXPECT_EQ(reply.result.stat.ephemeral_owner, session_);
    wrote_ = true;
  }
  void OnPong(uint64_t) override { heard_ = wrote_; }
  void OnClose(service::CloseReason reason, const std::string&) override {
    EXPECT_NE(reason, service::CloseReason::kSessionExpired) << "session " << session_;
    heard_ = false;
  }
  void OnNotification(const service::Notification&) override {}
  void OnFlow(bool) override {}

  const SessionId session_;
  const Zxid seen_;
  std::shared_ptr<ClientLink> link_;
  bool heard_ = false;
  bool wrote_ = false;
};

class MirrorRun {
 public:
  MirrorRun(uint64_t seed, RunCounts* counts) : world_(seed), counts_(*counts), plan_(seed, {}, nullptr) {
    const Scenario scenario = DrawScenario(0, &random_);
    network_.distance_max = scenario.distance_max;
    cast_.voters = scenario.voters;
    cast_.changes_roster = scenario.changes_roster;
    for (const ServerOptions& options : scenario.servers) {
      cast_.servers.push_back(std::make_unique<SimServer>(
          &world_, &network_, &invariants_, &truth_, ServerId(cast_.servers.size() + 1), options,
          [this](SimServer* server, Moment moment) { faults_.OnMoment(server, moment); }));
    }
    // It never writes, but opens a session of the ensemble's own whenever it can.
    cast_.clients.push_back(std::make_unique<BareClient>(&world_, &truth_, 0, ClientOptions(),
                                                         [this](Random*) { return Any().endpoint(); }));
    source_[random_.OneIn(4) ? Zxid(1) : Zxid(int64_t{7} << 32)];
  }
  ~MirrorRun() {
    for (const auto& server : cast_.servers) cast_.Broken(server->incarnation());
    cast_.servers.clear();
  }

  void Run() {
    for (const auto& server : cast_.servers) server->Start();
    cast_.clients[0]->Reset();
    // A roster that lists a server which never starts would rightly keep the version from being raised.
    RunFor(absl::Seconds(5),
           [this] { return !cast_.changes_roster || Mirror(/*source_changes=*/true) || truth_.version_raised(); });
    faults_.Begin();
    RunFor(absl::Seconds(9), [this] { return Mirror(/*source_changes=*/true); });
    RunFor(absl::Seconds(3), [this] { return Mirror(/*source_changes=*/false); });
    counts_["finished under faults"] += finished_ ? 1 : 0;
    for (const auto& server : cast_.servers) {  // one that was paused has missed its upgrade
      if (server->up() && server->state_machine()->version_known() < statemachine::kMigrationVersion) server->Kill();
    }
    faults_.End();
    RunFor(absl::Seconds(90), [this] { return Mirror(/*source_changes=*/false); });
    ASSERT_TRUE(finished_);
    ResumeSessions();
  }

 private:
  // One process of `synod migrate`. It goes on after a takeover, until it is fenced.
  struct Tool {
    uint64_t caller = 0;
    uint64_t generation = 0;  // 0 until Begin is answered
    uint64_t sequence = 0;
    MirrorImage mirrored;  // once `update` is applied
    std::deque<MirrorBatchOp> update;
    Zxid zxid;          // of `mirrored`
    uint64_t step = 0;  // counts the answers that it acted on
    bool ended = false;
  };

  SimServer& Any() { return *cast_.servers[random_.Below(cast_.servers.size())]; }

  // Calls `tick` every 50 ms until it returns true.
  void RunFor(absl::Duration time, const std::function<bool()>& tick) {
    for (const absl::Duration end = world_.now() + time; world_.now() < end && !::testing::Test::HasFailure();) {
      if (tick()) return;
      bool due = false;
      world_.At(absl::Milliseconds(50), [&due] { due = true; });
      while (!due && world_.Step()) faults_.LookAfter();
      EXPECT_EQ(invariants_.violation().value_or(truth_.violation().value_or("")), "");
      for (const auto& server : cast_.servers) EXPECT_EQ(server->fatal().value_or(""), "");
    }
  }

  bool Mirror(bool source_changes) {
    for (const auto& server : cast_.servers) {
      if (!server->up()) continue;
      const statemachine::MirrorState& mirror = server->state_machine()->settings().mirror;
      finished_ |= mirror.phase == statemachine::MirrorPhase::kFinished;
      if (!mirror.active() || !mirror.position) continue;
      EXPECT_TRUE(MirrorImageOf(*server->state_machine()) == source_.at(mirror.position->zxid)) << "Z2";
      ++counts_["states compared"];
    }
    frozen_ = !source_changes;
    if (source_changes) {
      const auto& [zxid, image] = *source_.rbegin();
      ChangeSource(zxid + 1, random_, &source_.emplace(zxid + 1, image).first->second);
    }
    const bool none_runs = std::all_of(tools_.begin(), tools_.end(), [](const Tool& tool) { return tool.ended; });
    if (none_runs || (source_changes && random_.OneIn(40))) tools_.push_back({.caller = tools_.size() + 1});
    for (Tool& tool : tools_) {
      if (!tool.ended) Call(tool);
    }
    return finished_;
  }

  statemachine::Operation NextOperation(Tool& tool) {
    if (tool.generation == 0) return statemachine::BeginMirrorOp{"source", tool.caller};
    const auto& [zxid, image] = *source_.rbegin();
    if (tool.update.empty() && frozen_ && tool.zxid == zxid)
      return statemachine::FinishMirrorOp{tool.generation, {zxid}, zxid};
    if (tool.update.empty())
      tool.update = MirrorUpdate(std::exchange(tool.mirrored, image), image, tool.zxid = zxid, random_);
    tool.update.front().generation = tool.generation;
    tool.update.front().sequence = tool.sequence + 1;
    return tool.update.front();
  }

  // It does not wait for earlier calls, and some arrive late, so most commands are logged several times.
  void Call(Tool& tool) {
    SimServer& server = Any();
    const std::optional<Endpoint> endpoint = server.endpoint();
    if (!endpoint) return;
    auto done = [this, &tool, &server, step = tool.step](const absl::StatusOr<service::MirrorDescription>& reply) {
      if (tool.ended || tool.step != step) return void(counts_["late answers"] += reply.ok() ? 1 : 0);
      if (!reply.ok()) return OnFailure(tool, reply.status());
      ++tool.step;
      if (tool.generation == 0) {
        tool.generation = reply->migration.generation;
        tool.mirrored = MirrorImageOf(*server.state_machine());
        counts_["takeovers within an update"] += tool.generation > 1 && !reply->migration.zxid ? 1 : 0;
      } else if (!tool.update.empty()) {
        tool.update.pop_front();
        ++tool.sequence;
      }
    };
    const absl::Duration delay = absl::Milliseconds(random_.OneIn(8) ? random_.Below(1000) : 1);
    endpoint->loop->PostAfter(delay, [service = endpoint->service, operation = NextOperation(tool), done] {
      service->Mirror(operation, done);
    });
  }

  void OnFailure(Tool& tool, const absl::Status& status) {
    if (absl::IsUnavailable(status) || absl::IsResourceExhausted(status)) return;
    if (absl::StrContains(status.message(), "state-machine version")) return void(++counts_["version refused"]);
    EXPECT_TRUE(absl::IsAborted(status) || absl::StrContains(status.message(), "has finished")) << status;
    counts_["fenced"] += absl::IsAborted(status) ? 1 : 0;
    tool.ended = true;
  }

  // All clients but one return. Its session expires, and the others keep their ephemerals.
  void ResumeSessions() {
    const auto& [zxid, image] = *source_.rbegin();
    const SessionId absent = image.sessions.empty() ? SessionId(0) : *image.sessions.rbegin();
    for (const SessionId id : image.sessions) {
      if (id != absent) clients_.emplace_back(id, zxid);
    }
    int ticks = 0;
    RunFor(absl::Milliseconds(3 * kImportedTimeoutMs), [&] {
      if (ticks++ % 10 != 0) return false;
      for (ResumingClient& client : clients_) client.Tick(&world_, Any().endpoint());
      return false;
    });
    for (const ResumingClient& client : clients_) EXPECT_TRUE(client.wrote());
    counts_["sessions resumed"] += clients_.size();
    ASSERT_NE(cast_.Leader(), nullptr);
    const MirrorImage now = MirrorImageOf(*cast_.Leader()->state_machine());
    const sessions::Session* const left = cast_.Leader()->state_machine()->sessions().Find(absent);
    EXPECT_TRUE(left == nullptr || left->native()) << "the absent client's session lives";
    for (const auto& [path, znode] : image.znodes) {
      const SessionId owner = znode.second.ephemeral_owner;
      if (owner == SessionId(0)) continue;
      EXPECT_EQ(now.znodes.contains(path), owner != absent) << path;
    }
  }

  World world_;
  RunCounts& counts_;
  Random random_ = world_.random().Fork();
  SimNetwork network_{&world_};
  consensus::Invariants invariants_;
  EventTruth truth_{&world_, ServerOptions().watch_window_bytes};
  std::map<Zxid, MirrorImage> source_;  // its whole history
  std::list<Tool> tools_;
  std::list<ResumingClient> clients_;
  bool frozen_ = false;
  bool finished_ = false;
  Cast cast_;
  FaultPlan plan_;
  EnsembleFaults faults_{&world_, &network_, &cast_, &plan_, &counts_, [](const std::string&) {}};
};

TEST(SimulatedMirror, EqualsTheSourceUnderFaultsAndItsSessionsResume) {  // Z2, Z3
  spdlog::set_level(spdlog::level::off);
  const char* const wanted = std::getenv("SYNOD_SIM_SEEDS");
  const uint64_t seeds = std::max<uint64_t>((wanted == nullptr ? 2000 : std::strtoull(wanted, nullptr, 10)) / 40, 10);
  RunCounts counts;
  for (uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    MirrorRun(seed, &counts).Run();
  }
  for (const char* event : {"states compared", "late answers", "fenced", "takeovers within an update",
                            "version refused", "finished under faults", "sessions resumed"}) {
    EXPECT_GT(counts[event], 0u) << event << " in " << ToString(counts);
  }
}

}  // namespace
}  // namespace synod::sim
