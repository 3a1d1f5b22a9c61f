#include "tests/sim/brokers/synod_below.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/synod_session.h"

namespace synod::sim {

using broker::cluster::Value;
using broker::cluster::WriteResult;
using broker::cluster::ZnodeChange;

namespace {

constexpr int kServers = 3;

std::optional<Value> Read(const tree::DataTree& tree, const std::string& path) {
  std::optional<std::string_view> data;
  tree::Stat stat;
  if (tree.GetData(access::Caller::Unrestricted(), path, &data, &stat) != tree::Error::kOk) return std::nullopt;
  return Value{std::string(data.value_or("")), stat.version, stat.czxid.value(), stat.mzxid.value(), stat.mtime_ms};
}

ZnodeChange ChangeOf(const std::string& path, const std::optional<Value>& value) {
  if (!value.has_value()) return {path};
  return {path, value->data, value->version, value->czxid, value->mzxid};
}

void Walk(const tree::DataTree& tree, const std::string& path, std::vector<ZnodeChange>* nodes) {
  if (std::ranges::count(broker::cluster::kUnwatchedPaths, path) > 0) return;
  nodes->push_back(ChangeOf(path, Read(tree, path)));
  std::vector<std::string> names;
  if (tree.GetChildren(access::Caller::Unrestricted(), path, &names, nullptr) != tree::Error::kOk) return;
  for (const std::string& name : names) Walk(tree, absl::StrCat(path == "/" ? "" : path, "/", name), nodes);
}

}  // namespace

SynodBelow::SynodBelow(World* world)
    : world_(world),
      random_(world->random().Fork()),
      network_(world),
      window_bytes_(random_.OneIn(3) ? random_.Between(10'000, 100'000) : 1 << 20),
      truth_(world, window_bytes_) {
  truth_.OnFirst([this](ServerId server, const std::vector<tree::Event>& events) { See(server, events); });
  truth_.OnExpired([this](SessionId expired) {
    for (const SynodSession* session : sessions_) {
      if (session->library().Holds(expired, world_->now()))
        truth_.Violated(
            absl::StrCat("session ", expired.value(), " ended while a broker could believe in it (S7, S8)"));
    }
  });
  ServerOptions options;
  for (int i = 1; i <= kServers; ++i) {
    addresses_.push_back(absl::StrCat("h", i, ":1"));
    options.node.seeds.push_back({ServerId(i), consensus::MemberRole::kVoter, addresses_.back()});
  }
  options.node.snapshot_every_records = random_.Between(50, 2000);
  options.watch_window_bytes = window_bytes_;
  for (int i = 1; i <= kServers; ++i)
    servers_.push_back(std::make_unique<SimServer>(world, &network_, &invariants_, &truth_, ServerId(i), options));
  for (const auto& server : servers_) server->Start();
}

SynodBelow::~SynodBelow() = default;

std::unique_ptr<EnsembleSession> SynodBelow::Connect(Executor* loop) {
  return std::make_unique<SynodSession>(world_, this, loop);
}

// ---- what happens ----

// Right after `server` applied them, which is the first to do so.
void SynodBelow::See(ServerId server, const std::vector<tree::Event>& events) {
  const tree::DataTree& tree = servers_[server.value() - 1]->state_machine()->tree();
  last_zxid_ = servers_[server.value() - 1]->state_machine()->last_zxid().value();
  std::set<std::string> paths;
  for (const tree::Event& event : events) paths.insert(event.path);
  std::vector<ZnodeChange> changes;
  for (const std::string& path : paths) {
    const std::optional<Value> value = Read(tree, path);
    changes.push_back(ChangeOf(path, value));
    if (value.has_value()) {
      tree_[path] = *value;
    } else {
      tree_.erase(path);
    }
  }
  for (const Observer& observer : observers_) observer(changes);
}

std::optional<Value> SynodBelow::Get(const std::string& path) const {
  const auto found = tree_.find(path);
  return found == tree_.end() ? std::nullopt : std::optional(found->second);
}

void SynodBelow::ReadTree(int64_t from, Tree done) { ReadTreeFrom(std::max(from, last_zxid_), std::move(done)); }

void SynodBelow::ReadTreeFrom(int64_t from, Tree done) {
  world_->At(Delay(), [this, from, done = std::move(done)]() mutable {
    SimServer& server = *servers_[random_.Below(servers_.size())];
    if (!server.up() || server.paused() || server.state_machine()->last_zxid().value() < from)
      return ReadTreeFrom(from, std::move(done));
    std::vector<ZnodeChange> nodes;
    Walk(server.state_machine()->tree(), "/", &nodes);
    const int64_t newest = server.state_machine()->last_zxid().value();
    world_->At(Delay(), [nodes = std::move(nodes), newest, done = std::move(done)]() mutable {
      done(std::move(nodes), newest);
    });
  });
}

// ---- faults ----

SimServer* SynodBelow::Leader() {
  for (const auto& server : servers_) {
    if (server->up() && server->node()->leading()) return server.get();
  }
  return nullptr;
}

void SynodBelow::Crash(SimServer& server) {
  if (!server.up()) return;
  ++crashes_;
  const std::weak_ptr<void> incarnation = server.incarnation();
  const std::vector<SynodSession*> sessions = sessions_;
  for (SynodSession* session : sessions) session->Broken(incarnation);
  server.SetPaused(false);
  server.Crash();
  world_->At(absl::Milliseconds(random_.Between(50, 2500)), [this, &server] { Start(server); });
}

void SynodBelow::Start(SimServer& server) {
  if (!powered_off_.contains(server.id())) server.Start();
}

void SynodBelow::SetPowered(size_t index, bool on) {
  SimServer& server = *servers_[index];
  if (on) {
    powered_off_.erase(server.id());
    return server.Start();
  }
  powered_off_.insert(server.id());
  Crash(server);
}

void SynodBelow::Disturb(Random* random) {
  SimServer* const leader = Leader();
  SimServer& server = leader != nullptr && random->OneIn(2) ? *leader : *servers_[random->Below(servers_.size())];
  switch (random->Below(6)) {
    case 0:
    case 1:
    case 2:
      return Crash(server);
    case 3:
      for (const auto& each : servers_) Crash(*each);
      return;
    case 4:
      if (!server.up() || server.paused()) return;
      ++pauses_;
      server.SetPaused(true);
      return world_->At(absl::Milliseconds(random->Between(10, 4000)), [&server] { server.SetPaused(false); });
    default:
      ++partitions_;
      for (const auto& other : servers_) {
        if (other->id() == server.id()) continue;
        network_.Block(server.id(), other->id());
        network_.Block(other->id(), server.id());
      }
      return world_->At(absl::Milliseconds(random->Between(50, 4000)), [this] { network_.HealAll(); });
  }
}

void SynodBelow::Heal() {
  network_.HealAll();
  for (const auto& server : servers_) {
    server->SetPaused(false);
    Start(*server);
  }
}

std::string SynodBelow::Violation() const {
  if (invariants_.violation()) return *invariants_.violation();
  if (truth_.violation()) return *truth_.violation();
  for (const auto& server : servers_) {
    if (server->fatal()) return *server->fatal();
  }
  return "";
}

void SynodBelow::AddCounts(RunCounts* counts) const {
  (*counts)["coordinators crashed"] += crashes_;
  (*counts)["coordinators paused"] += pauses_;
  (*counts)["coordinators cut off"] += partitions_;
  (*counts)["images read anew"] += events_lost_;
  for (const auto& [result, count] : outcomes_) {
    if (result == WriteResult::kConflict) (*counts)["writes in conflict"] += count;
    if (result == WriteResult::kMayBeDone) (*counts)["writes of unknown outcome"] += count;
  }
}

}  // namespace synod::sim
