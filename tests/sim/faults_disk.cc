// The faults that strike disks.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/faults.h"

namespace synod::sim {

void EnsembleFaults::WipeAny() {
  if (MayWipe()) Wipe(Any());
}

// While it rejoins, every member supports the next version (L6).
bool EnsembleFaults::WipeLastOlderServer() {
  const auto is_older = [](const auto& server) {
    return server->up() && server->state_machine()->version_known() < statemachine::kVersionKnown;
  };
  if (std::ranges::count_if(cast_->servers, is_older) != 1 || !MayWipe() || dice_.OneIn(2)) return false;
  Wipe(**std::ranges::find_if(cast_->servers, is_older));
  return true;
}

// One server at a time loses its disk, and only while all members are voters and up: a minority, as the design promises
// to survive.
bool EnsembleFaults::MayWipe() const { return cast_->Voters() >= 3 && !RotIsPending() && cast_->Healthy(); }

void EnsembleFaults::Wipe(SimServer& server) {
  if (!cast_->Listed(server)) return;
  ++Count("wipes");
  fragile_ = &server;
  Stop(server, dice_.Between(50, 500));
  say_(absl::StrCat("wipe server ", server.id().value()));
  server.Wipe();
}

// Rot on one server at a time, while no other one has lost anything: what it acknowledged stands in another log,
// whoever is up (D5, D6). What makes it start over needs more, as a lost disk does.
void EnsembleFaults::SpoilAny() {
  const bool healthy = cast_->Healthy();
  if (healthy) fragile_ = nullptr;
  if (cast_->Voters() < 3 || RotIsPending() || fragile_ != nullptr) return;
  SimServer& server = Any();
  if (!server.up() || !cast_->Listed(server)) return;
  const auto damage = dice_.OneIn(4) || !healthy ? Damage::kLogRecord : static_cast<Damage>(dice_.Below(kDamages));
  const uint64_t down_ms = dice_.Between(20, 300);
  Stop(server, down_ms, Death::kKill);
  if (!server.Spoil(damage)) return;
  say_(absl::StrCat("damage ", DamageName(damage), " of server ", server.id().value()));
  ++Count("damaged: " + DamageName(damage));
  fragile_ = &server;
  // Does it help somebody to lead who lacks what it had?
  if (dice_.OneIn(2)) world_->At(absl::Milliseconds(down_ms + dice_.Below(20)), [this] { CrashLeader(); });
}

// Rot under a server that runs, in records that another one has missed: it shows when they are read.
void EnsembleFaults::SpoilRunning() {
  if (cast_->Voters() < 3 || RotIsPending() || !cast_->Healthy()) return;
  SimServer& server = dice_.OneIn(4) ? Any() : *cast_->Leader();
  if (!cast_->Listed(server)) return;
  rotting_ = server.incarnation();
  Stop(Any(), dice_.Between(300, 400));
  world_->At(absl::Milliseconds(300), [this, &server, life = rotting_] {
    if (ended_ || life.expired() || !server.Spoil(Damage::kLogRecord)) return;
    say_(absl::StrCat("damage the log of server ", server.id().value(), " while it runs"));
    ++Count("damaged: the log of a running server");
    fragile_ = &server;
  });
}

// Rot in every log at once, such that each entry is left somewhere (counterexample 7): one server takes a snapshot and
// falls behind, and the others lose records that it has. Nobody may lead until they have mended each other.
void EnsembleFaults::SpoilAll() {
  if (cast_->Voters() < 2 || RotIsPending() || !cast_->Healthy()) return;
  SimServer* const keeper = cast_->servers[dice_.Below(cast_->voters)].get();
  if (!cast_->Listed(*keeper)) return;
  spoiling_all_ = true;
  if (dice_.OneIn(2)) TransferAway();  // where a term begins among the lost records, their terms are guessed wrong
  absl::Duration when = absl::Milliseconds(dice_.Between(1, 80));
  world_->At(when, [keeper] {
    if (keeper->up() && !keeper->paused()) keeper->node()->TakeSnapshot([](const absl::StatusOr<uint64_t>&) {});
  });
  world_->At(when += absl::Milliseconds(dice_.Between(1, 300)), [this, keeper] { CutOff(keeper->id()); });
  when += absl::Milliseconds(dice_.Between(1, 40));
  for (const auto& server : cast_->servers) world_->At(when, [this, id = server->id()] { CutOff(id); });
  // By then the logs say how far they were synced.
  world_->At(when + absl::Milliseconds(250), [this, keeper, dice = dice_.Fork()] {
    spoiling_all_ = false;
    network_->HealAll();
    dice_ = dice;
    if (!ended_ && keeper->up()) SpoilWhatIsKeptBy(*keeper);
  });
}

void EnsembleFaults::SpoilWhatIsKeptBy(SimServer& keeper) {
  const node::NodeStatus status = keeper.node()->Status();
  const LogIndex snapshot = status.snapshot_index, kept = std::min(status.core.commit, status.core.synced);
  fragile_ = &keeper;
  ++Count("damaged: every log");
  for (const auto& server : cast_->servers) {
    Stop(*server, dice_.Between(20, dice_.OneIn(3) ? 1200 : 100), Death::kKill);  // who comes late may find a leader
    const LogIndex first = snapshot - std::min(snapshot.value(), dice_.Below(200));
    const LogIndex last = server.get() == &keeper ? snapshot : std::min(snapshot + dice_.Below(200), kept);
    if (!dice_.OneIn(8) && server->SpoilRecords(first, last))
      say_(absl::StrCat("damage records ", first.value(), " to ", last.value(), " of server ", server->id().value()));
  }
}

// Nothing is lost, but the server can't know that.
void EnsembleFaults::FailRead() {
  SimServer& server = Any();
  if (dice_.OneIn(2)) {  // it reads most when it applies its log again
    Stop(server, 1, Death::kKill);
    server.Start();
  }
  if (!server.up()) return;
  ++Count("failed reads");
  say_(absl::StrCat("a read of server ", server.id().value(), " will fail"));
  server.FailRead(dice_.Below(2));
}

void EnsembleFaults::FailSync() {
  SimServer& server = Any();
  if (!server.up()) return;
  ++Count("failed syncs");
  say_(absl::StrCat("a sync of server ", server.id().value(), " will fail"));
  server.FailSync(dice_.Below(10));
}

void EnsembleFaults::FillDisk() {
  SimServer& server = Any();
  if (!server.up()) return;
  say_(absl::StrCat("the disk of server ", server.id().value(), " is full"));
  ++Count("full disks");
  server.SetDiskFull(true);
  world_->At(absl::Milliseconds(dice_.Between(100, 6000)), [&server] { server.SetDiskFull(false); });
}

}  // namespace synod::sim
