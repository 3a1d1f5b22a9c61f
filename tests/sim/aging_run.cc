#include "tests/sim/aging_run.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/raft/consensus/invariants.h"
#include "coordinator/server/service/leader/idle_clock.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/world.h"

namespace synod::sim {
namespace {

constexpr size_t kAgingSegmentBytes = 8 << 10;
constexpr absl::Duration kAgingStep = absl::Milliseconds(50);
// What a term may lose: the time after its last entry, and the steps in which this run sees it begin and end.
const absl::Duration kAgingLossPerTerm = service::IdleClock::kLogInterval + absl::Milliseconds(300);

class AgingRun {
 public:
  explicit AgingRun(const RunOptions& options) : world_(options.seed) {
    ServerOptions server;
    server.segment_bytes = kAgingSegmentBytes;
    server.retain_bytes = 0;
    server.service.container_idle = SomeLifetime();
    server.service.container_unused = SomeLifetime();
    for (uint32_t id = 1; id <= 3; ++id)
      server.node.seeds.push_back({ServerId(id), consensus::MemberRole::kVoter, absl::StrCat("h", id, ":1")});
    for (const node::Seed& seed : server.node.seeds)
      servers_.push_back(std::make_unique<SimServer>(&world_, &network_, &invariants_, &truth_, seed.server, server));
    lifetimes_ = {{"/emptied", server.service.container_idle},
                  {"/unused", server.service.container_unused},
                  {"/ttl", SomeLifetime()}};
  }

  RunResult Run() {
    for (const auto& server : servers_) server->Start();
    Pass(absl::Seconds(random_.Between(2, 6)));  // an age that counts from the clock's start is too high by this
    Create();
    while (failure_.empty() && !lifetimes_.empty()) {
      Pass(absl::Milliseconds(random_.Between(4000, 7000)));
      Disturb();
    }
    CheckSilence();
    return {failure_, counts_, world_.events(), world_.trace(), {}, {}};
  }

 private:
  absl::Duration SomeLifetime() { return absl::Milliseconds(random_.Between(6000, 14000)); }

  SimServer* Leader() const {
    for (const auto& server : servers_) {
      if (server->up() && server->node()->LeadingAndCaughtUp()) return server.get();
    }
    return nullptr;
  }

  // Null after a failure.
  SimServer* AwaitLeader() {
    const absl::Duration deadline = world_.now() + absl::Seconds(30);
    while (failure_.empty() && (Leader() == nullptr || !Leader()->endpoint()->service->Status().ready)) {
      if (world_.now() > deadline) Fail("no leader is elected");
      Pass(kAgingStep);
    }
    return failure_.empty() ? Leader() : nullptr;
  }

  void Fail(const std::string& why) {
    if (failure_.empty()) failure_ = absl::StrCat("while aging, at ", absl::FormatDuration(world_.now()), ": ", why);
  }

  void Create() {
    SimServer* leader = AwaitLeader();
    if (leader == nullptr) return;
    using service::CreateMode;
    using service::CreateOp;
    const auto ttl_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(lifetimes_["/ttl"]));
    service::CallRequest call;
    call.request.operation = service::MultiOp{
        {CreateOp{.path = "/emptied", .mode = CreateMode::kContainer}, CreateOp{"/emptied/child"},
         service::DeleteOp{"/emptied/child"}, CreateOp{.path = "/unused", .mode = CreateMode::kContainer},
         CreateOp{.path = "/ttl", .mode = CreateMode::kPersistentTtl, .ttl_ms = ttl_ms}}};
    asked_at_ = world_.now();
    leader->endpoint()->service->Call(std::move(call), [this](const service::Reply& reply) {
      created_ = true;
      if (reply.error != service::ErrorCode::kOk) Fail("the znodes were not created");
    });
  }

  void Disturb() {
    SimServer* leader = AwaitLeader();
    if (leader == nullptr) return;
    SimServer& other = *servers_[(leader->id().value() + random_.Below(2)) % servers_.size()];
    constexpr int64_t kYearMs = int64_t{365} * 24 * 3600 * 1000;
    for (const auto& server : servers_) {
      server->JumpWallClock(static_cast<int64_t>(random_.Below(2 * kYearMs)) - kYearMs);
      if (random_.OneIn(2)) server->node()->TakeSnapshot([](const auto&) {});
    }
    Pass(absl::Milliseconds(200));
    const uint64_t dice = random_.Below(4);
    if (dice == 0) {
      ++counts_["restarts while znodes age"];
      for (const auto& server : servers_) server->Crash();
      Pass(absl::Milliseconds(random_.Below(3000)));
    } else if (dice == 1) {
      leader->Kill();
    } else {
      if (dice == 2) Replace(leader, &other);
      (void)leader->node()->TransferLeadership(other.id());
    }
    for (const auto& server : servers_) server->Start();
  }

  // The server loses its disks, and gets the leader's snapshot.
  void Replace(SimServer* leader, SimServer* server) {
    for (int segment = 0; segment < 3; ++segment) {  // so that the snapshot frees the beginning of the log
      service::CallRequest call;
      call.request.operation = service::SetDataOp{"/missing", std::string(kAgingSegmentBytes * 3 / 4, 'x')};
      leader->endpoint()->service->Call(std::move(call), [](const service::Reply&) {});
      Pass(kAgingStep);
    }
    server->Crash();
    server->Wipe();
    leader->node()->TakeSnapshot([](const auto&) {});
    Pass(absl::Milliseconds(200));
    server->Start();
    const absl::Duration deadline = world_.now() + absl::Seconds(30);
    const auto votes = [server] {
      const node::NodeStatus status = server->node()->Status();
      return status.configuration.IsVoter(server->identity()) && status.core.commit == status.core.last;
    };
    while (failure_.empty() && !votes()) {
      if (world_.now() > deadline) Fail("an emptied server does not rejoin");
      Pass(kAgingStep);
    }
    counts_["snapshots sent while znodes age"] += server->Counts()["installs"] > 0 ? 1 : 0;
  }

  void CheckSilence() {
    Pass(absl::Seconds(1));
    SimServer* leader = AwaitLeader();
    if (leader == nullptr) return;
    const Zxid before = leader->state_machine()->last_zxid();
    Pass(service::IdleClock::kLogInterval * 1.5);
    if (leader->state_machine()->last_zxid() != before) Fail("an ensemble without aging znodes logs commands (L5)");
  }

  void Pass(absl::Duration time) {
    for (const absl::Duration end = world_.now() + time; failure_.empty() && world_.now() < end;) {
      bool due = false;
      world_.At(kAgingStep, [&due] { due = true; });
      while (!due) world_.Step();
      if (invariants_.violation()) Fail(*invariants_.violation());
      for (const auto& server : servers_) {
        if (server->fatal()) Fail(*server->fatal());
      }
      if (SimServer* leader = Leader(); leader != nullptr && created_) CheckAges(leader);
    }
  }

  void CheckAges(SimServer* leader) {
    surely_counted_ += kAgingStep;
    if (std::exchange(term_, leader->node()->term()) != leader->node()->term()) surely_counted_ -= kAgingLossPerTerm;
    for (auto znode = lifetimes_.begin(); znode != lifetimes_.end();) {
      const auto& [path, lifetime] = *znode;
      if (leader->state_machine()->tree().Has(path)) {
        if (surely_counted_ > lifetime) Fail(absl::StrCat(path, " outlives ", absl::FormatDuration(lifetime), " (L5)"));
        ++znode;
        continue;
      }
      if (world_.now() - asked_at_ < lifetime)
        Fail(absl::StrCat(path, " lived for less than ", absl::FormatDuration(lifetime), " (L5)"));
      znode = lifetimes_.erase(znode);
    }
  }

  World world_;
  Random random_ = world_.random().Fork();
  SimNetwork network_{&world_};
  consensus::Invariants invariants_;
  EventTruth truth_{&world_, ServerOptions().watch_window_bytes};
  std::map<std::string, absl::Duration> lifetimes_;  // of the znodes that are left
  absl::Duration asked_at_;
  bool created_ = false;
  absl::Duration surely_counted_;  // of the time since they were created
  Term term_;
  RunCounts counts_;
  std::string failure_;
  std::vector<std::unique_ptr<SimServer>> servers_;  // last: their callbacks use the members above
};

}  // namespace

RunResult RunAging(const RunOptions& options) { return AgingRun(options).Run(); }

}  // namespace synod::sim
