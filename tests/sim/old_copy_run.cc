#include "tests/sim/old_copy_run.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/raft/consensus/invariants.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/world.h"

namespace synod::sim {
namespace {

// The Raft invariants and the event history describe one history, so the violations that they find here are ignored.
class OldCopyRun {
 public:
  explicit OldCopyRun(const RunOptions& options) : world_(options.seed), verbose_(options.verbose) {
    ServerOptions server;
    server.old_copies = true;
    server.node.digest_every = 4096;  // as in production: too seldom to protect anything here
    server.node.snapshot_every_records = random_.Between(10, 100);
    if (random_.OneIn(2)) server.node.unload_from_bytes = 0;
    server.segment_bytes = 8 << 10;
    server.retain_bytes = random_.OneIn(2) ? 0 : 1 << 20;
    const uint32_t size = random_.OneIn(3) ? 5 : 3;
    for (uint32_t id = 1; id <= size; ++id)
      server.node.seeds.push_back({ServerId(id), consensus::MemberRole::kVoter, absl::StrCat("h", id, ":1")});
    for (const node::Seed& seed : server.node.seeds) {
      servers_.push_back(std::make_unique<SimServer>(&world_, &network_, &invariants_, &truth_, seed.server, server));
      all_.push_back(servers_.back().get());
    }
    for (size_t i = 1; i < size; ++i) std::swap(all_[i], all_[random_.Below(i + 1)]);
    copied_ = all_[0];
    lagging_.assign(all_.begin() + 1, all_.begin() + 1 + size / 2);
    holders_.assign(all_.begin() + 1 + size / 2, all_.end());
  }

  RunResult Run() {
    PutBackOldCopy();
    const bool second_history = !random_.OneIn(4);
    if (second_history) {
      Say("the second history begins");
      Work(With(lagging_, copied_));
    } else {
      Pass(absl::Milliseconds(random_.Below(400)));
    }
    Say("the holders return");
    network_.HealAll();
    for (SimServer* server : holders_) server->Start();
    checking_ = true;
    Pass(absl::ZeroDuration());  // they apply their own logs
    CheckHistories();
    Await("the servers neither serve nor are fenced", [this] { return Settled(); });
    if (failure_.empty()) CheckOutcome(second_history);
    if (failure_.empty()) Rejoin();
    return {failure_, counts_, world_.events(), world_.trace(), {}, {}};
  }

 private:
  using Servers = std::vector<SimServer*>;
  using Names = std::set<std::string>;

  static Servers With(Servers servers, SimServer* one) {
    servers.push_back(one);
    return servers;
  }
  static bool Ready(SimServer* server) { return server->endpoint() && server->endpoint()->service->Status().ready; }
  static bool Fenced(SimServer* server) { return server->up() && server->node()->Status().diverged; }
  static Names NamesOf(SimServer* server) {
    std::vector<std::string> names;
    (void)server->state_machine()->tree().GetChildren(access::Caller::Unrestricted(), "/", &names, nullptr);
    return {names.begin(), names.end()};
  }
  SimServer* Leader() const {
    const auto leads = [](SimServer* server) { return Ready(server) && server->node()->leading(); };
    const auto found = std::ranges::find_if(all_, leads);
    return found == all_.end() ? nullptr : *found;
  }

  void Say(const std::string& what) const {
    if (verbose_) std::fprintf(stderr, "%10.6f old copy: %s\n", absl::ToDoubleSeconds(world_.now()), what.c_str());
  }
  void Fail(const std::string& why) {
    if (failure_.empty())
      failure_ = absl::StrCat("with an old copy, at ", absl::FormatDuration(world_.now()), ": ", why);
  }

  void PutBackOldCopy() {
    for (SimServer* server : all_) server->Start();
    Work(all_);
    const bool image_first = random_.OneIn(2);
    ServerDisks::Image image = copied_->disks()->TakeImage();
    if (image_first) Work(all_);
    for (SimServer* server : lagging_) Stop(server);
    if (!image_first) image = copied_->disks()->TakeImage();
    Work(With(holders_, copied_));
    Say(absl::StrCat("server ", copied_->id().value(), " is put back"));
    Stop(copied_);
    for (SimServer* holder : holders_) {
      if (random_.OneIn(2)) Stop(holder);
      for (SimServer* other : With(lagging_, copied_)) {
        network_.Block(holder->id(), other->id());
        network_.Block(other->id(), holder->id());
      }
    }
    Await("a minority stays ready", [this] { return std::ranges::none_of(holders_, Ready); });
    copied_->PutBack(image);
    acknowledged_.clear();
    for (SimServer* server : With(lagging_, copied_)) server->Start();
  }

  void Stop(SimServer* server) {
    random_.OneIn(2) ? server->Kill() : server->Crash();
    applied_.erase(server->id());
  }

  // Writes, with a few changes of leader.
  void Work(const Servers& servers) {
    const auto all_ready = [&] { return std::ranges::all_of(servers, Ready) && Leader() != nullptr; };
    for (uint64_t terms = random_.OneIn(2) ? 1 : random_.Between(2, 4); failure_.empty(); --terms) {
      Await("a majority does not serve", all_ready);
      for (uint64_t writes = random_.Between(1, random_.OneIn(3) ? 150 : 10); writes > 0; --writes) {
        Write(servers[random_.Below(servers.size())]);
        Pass(absl::Milliseconds(4));
      }
      Pass(absl::Milliseconds(random_.Below(60)));
      SimServer* const leader = Leader();
      if (terms == 1) return;
      if (leader == nullptr) continue;
      Stop(leader);
      leader->Start();
    }
  }

  void Write(SimServer* server) {
    if (!server->endpoint()) return;
    const std::string name = absl::StrCat("w", ++writes_);
    service::CreateOp create;
    create.path = "/" + name;
    service::CallRequest call;
    call.request.operation = std::move(create);
    server->endpoint()->service->Call(std::move(call), [this, name](const service::Reply& reply) {
      if (reply.error == service::ErrorCode::kOk) acknowledged_.insert(name);
    });
  }

  void Pass(absl::Duration time) {
    auto due = std::make_shared<bool>(false);
    world_.At(time, [due] { *due = true; });
    while (!*due && failure_.empty()) {
      world_.Step();
      for (SimServer* server : all_) {
        if (server->fatal()) Fail(*server->fatal());
        if (!server->vanished()) continue;
        Stop(server);  // K8
        server->Start();
      }
    }
  }

  void Await(const std::string& problem, const std::function<bool()>& done) {
    const absl::Duration deadline = world_.now() + absl::Seconds(30);
    while (failure_.empty() && !done()) {
      if (world_.now() > deadline) return Fail(problem);
      Pass(absl::Milliseconds(20));
      if (checking_) CheckHistories();
    }
  }

  void CheckHistories() {
    for (SimServer* server : all_) {
      // An unloaded tree is compared when it is back (D9).
      if (!server->up() || !server->state_machine()->loaded()) continue;
      Names names = NamesOf(server);
      if (!std::ranges::includes(names, applied_[server->id()]))
        Fail(absl::StrCat("server ", server->id().value(), " has discarded writes that it had applied (D15)"));
      applied_[server->id()] = std::move(names);
    }
    for (SimServer* a : all_) {
      for (SimServer* b : all_) {
        if (a->id() >= b->id() || !Ready(a) || !Ready(b)) continue;
        const Names &left = applied_[a->id()], &right = applied_[b->id()];
        if (std::ranges::includes(left, right) || std::ranges::includes(right, left)) continue;
        Fail(absl::StrCat("servers ", a->id().value(), " and ", b->id().value(), " serve different histories (D15)"));
      }
    }
  }

  bool Settled() const {
    SimServer* const leader = Leader();
    if (leader == nullptr) return false;
    const node::NodeStatus status = leader->node()->Status();
    return std::ranges::all_of(all_, [&](SimServer* server) {
      if (Fenced(server)) return std::ranges::count(status.diverged_peers, server->id()) == 1;
      return Ready(server) && server->state_machine()->applied_index() == status.core.last &&
             server->state_machine()->digest() == leader->state_machine()->digest();
    });
  }

  void CheckOutcome(bool second_history) {
    CheckHistories();
    if (!std::ranges::includes(NamesOf(Leader()), acknowledged_))
      Fail("the returning servers have displaced acknowledged writes (D15)");
    const bool fenced = std::ranges::any_of(all_, Fenced);
    ++counts_[fenced ? "old copies that split the history" : "old copies that lost nothing"];
    if (!second_history) return;
    if (std::ranges::any_of(With(lagging_, copied_), Fenced)) Fail("a server of the serving majority was fenced (D15)");
  }

  void Rejoin() {
    for (SimServer* server : all_) {
      if (!Fenced(server)) continue;
      Stop(server);
      server->Start();
      if (!Fenced(server)) Fail("a restart has lifted the fence (D15)");
      Await("the leader does not report a fenced server that has restarted", [this] { return Settled(); });
      Stop(server);
      server->Wipe();
      server->Start();
      Await("a fenced server cannot rejoin", [this] { return Settled(); });
    }
  }

  World world_;
  const bool verbose_;
  Random random_ = world_.random().Fork();
  SimNetwork network_{&world_};
  consensus::Invariants invariants_;
  EventTruth truth_{&world_, ServerOptions().watch_window_bytes};
  SimServer* copied_ = nullptr;
  Servers all_, lagging_, holders_;
  uint64_t writes_ = 0;
  bool checking_ = false;              // since the holders returned
  Names acknowledged_;                 // since the old copy was put back
  std::map<ServerId, Names> applied_;  // by the present incarnation
  RunCounts counts_;
  std::string failure_;
  std::vector<std::unique_ptr<SimServer>> servers_;  // last: their callbacks use the members above
};

}  // namespace

RunResult RunOldCopy(const RunOptions& options) { return OldCopyRun(options).Run(); }

}  // namespace synod::sim
