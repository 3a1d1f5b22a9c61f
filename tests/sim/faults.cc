#include "tests/sim/faults.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::sim {
namespace {

// Interruptions are numbered apart from faults that come by themselves.
constexpr int kFirstInterruption = 10'000;

}  // namespace

EnsembleFaults::EnsembleFaults(World* world, SimNetwork* network, const Cast* cast, FaultPlan* plan, RunCounts* counts,
                               Say say)
    : world_(world),
      network_(network),
      cast_(cast),
      plan_(plan),
      counts_(counts),
      say_(std::move(say)),
      dice_(plan->Dice(0)) {
  one_moment_in_ = dice_.OneIn(3) ? dice_.Between(2, 20) : 0;
  DrawKinds();
}

void EnsembleFaults::DrawKinds() {
  using F = EnsembleFaults;
  slow_pace_ = dice_.OneIn(3);
  const uint64_t disks = slow_pace_ ? 8 : 1;
  const Kind all[] = {
      {&F::CrashAny, 4},         {&F::CrashLeader, 2},
      {&F::CutPower, 2},         {&F::VanishAny, 2},
      {&F::StopAnyInOrder, 1},   {&F::PauseAny, 2},
      {&F::SlowDown, 1},         {&F::TransferAway, 1},
      {&F::TakeSnapshot, 1},     {&F::SendClientAway, 2},
      {&F::ResetClient, 2},      {&F::LoseClients, 2},
      {&F::Partition, 4},        {&F::Flap, 1},
      {&F::ResetPeers, 2},       {&F::ChangeWeather, 2},
      {&F::WipeAny, disks},      {&F::SpoilAny, 3 * disks},
      {&F::FailSync, 1},         {&F::FillDisk, 2},
      {&F::JumpClock, 1},        {&F::SpoilAll, disks},
      {&F::SpoilRunning, disks}, {&F::ReturnLate, 1},
      {&F::FailRead, 2},         {&F::RaceSnapshot, 2},
      {&F::ExpireSession, 2},
  };
  for (const Kind& kind : all) {
    if (dice_.OneIn(4)) continue;
    kinds_.push_back({kind.strike, kind.weight * (dice_.OneIn(4) ? 4 : 1)});
  }
}

void EnsembleFaults::Begin() {
  if (cast_->changes_roster) kinds_.push_back({&EnsembleFaults::ChangeRoster, dice_.Between(10, 150)});
  Next(1);
}

void EnsembleFaults::Next(int number) {
  Random dice = plan_->Dice(number);
  const uint64_t wait_ms = slow_pace_ ? dice.Between(200, 2500) : dice.Between(30, 900);
  world_->At(absl::Milliseconds(wait_ms), [this, number, dice] {
    if (ended_) return;
    Next(number + 1);
    if (!plan_->Strikes(number)) return;
    dice_ = dice;
    if (!WipeLastOlderServer()) StrikeAny();
  });
}

void EnsembleFaults::StrikeAny() {
  uint64_t all = 0;
  for (const Kind& kind : kinds_) all += kind.weight;
  if (all == 0) return;
  uint64_t drawn = dice_.Below(all);
  for (const Kind& kind : kinds_) {
    if (drawn < kind.weight) return (this->*kind.strike)();
    drawn -= kind.weight;
  }
}

// ---- at the moments that hurt ----

void EnsembleFaults::OnMoment(SimServer* server, Moment moment) {
  // A damaged log is seldom cut or covered by a snapshot, and has much to get wrong then.
  const bool rare = server->mending() && (moment == Moment::kCut || moment == Moment::kInstall);
  const uint64_t one_in = rare || moment == Moment::kUnload ? 2 : one_moment_in_;
  if (one_in == 0 || ended_) return;
  const int number = kFirstInterruption + moments_++;
  Random dice = plan_->Dice(number);
  if (!dice.OneIn(one_in) || !plan_->Strikes(number)) return;
  // Not inside of what it does; before, while or after others hear of it.
  uint64_t within_us = 300;  // the transfer that follows an unload is short
  if (moment != Moment::kUnload) within_us = dice.OneIn(2) ? 1'000 : 10'000;
  world_->At(absl::Microseconds(dice.Below(within_us)), [this, server, moment, dice] {
    if (ended_ || !server->up() || server->paused()) return;
    ++Count(absl::StrCat("interrupted at ", MomentName(moment)));
    say_(absl::StrCat("interrupt server ", server->id().value(), " at ", MomentName(moment)));
    dice_ = dice;
    Interrupt(*server, moment);
  });
}

void EnsembleFaults::Interrupt(SimServer& server, Moment moment) {
  if (moment == Moment::kVote && dice_.OneIn(2)) {
    // It has to know its vote from the other copy, and is back before the election is over (D1).
    Stop(server, 1, Death::kKill);
    if (server.Spoil(Damage::kHardStateCopy)) ++Count("damaged: a copy of a new vote");
    return;
  }
  // The sender is lost, and the server has to get a tree from elsewhere (D9).
  if (SimServer* leader = cast_->Leader(); moment == Moment::kUnload && leader != nullptr && !dice_.OneIn(4)) {
    if (dice_.OneIn(3)) return Stop(*leader, dice_.Between(50, 5000));
    const uint64_t alone_ms = dice_.Between(2500, 5000);
    for (const auto& other : cast_->servers) {
      if (other.get() != leader && other.get() != &server) network_->Block(other->id(), server.id());
    }
    world_->At(absl::Milliseconds(alone_ms), [this] { network_->HealAll(); });
    return Stop(*leader, alone_ms, Death::kKill);
  }
  switch (dice_.Below(4)) {
    case 0:
      return Stop(server, dice_.Between(50, 1500));
    case 1:
      return Pause(server, 1500);
    default:
      return Stop(server, dice_.Between(1, 20));
  }
}

// ---- processes ----

void EnsembleFaults::Stop(SimServer& server, uint64_t down_ms, Death death) {
  if (!server.up()) return;
  if (death == Death::kAny) death = dice_.OneIn(3) ? Death::kKill : Death::kPower;
  say_(absl::StrCat(death == Death::kKill ? "kill server " : "crash server ", server.id().value(), " for ", down_ms,
                    " ms"));
  ++Count(death == Death::kKill ? "kills" : "crashes");
  // The clients hear nothing of what the dying process does.
  cast_->Broken(server.incarnation());
  server.SetPaused(false);
  death == Death::kKill ? server.Kill() : server.Crash();
  world_->At(absl::Milliseconds(down_ms), [this, &server] {
    if (!server.up()) say_(absl::StrCat("start server ", server.id().value()));
    server.Start();
  });
}

void EnsembleFaults::CrashLeader() {
  if (SimServer* leader = cast_->Leader()) Stop(*leader, dice_.Between(50, 2000));
}

void EnsembleFaults::CutPower() {
  say_("power cut");
  ++Count("power cuts");
  for (const auto& server : cast_->servers) Stop(*server, dice_.Between(50, 1500), Death::kPower);
}

// Between the steps of a vote, a cut, a reset or a start, not only between two turns of the loop.
void EnsembleFaults::VanishAny() {
  SimServer& server = Any();
  ++Count("vanishings");
  say_(absl::StrCat("server ", server.id().value(), " will vanish"));
  if (dice_.OneIn(2)) Stop(server, dice_.Between(50, 1000));  // then it vanishes while it starts
  server.VanishAtSync(dice_.Below(dice_.OneIn(2) ? 4 : 40));
}

void EnsembleFaults::StopAnyInOrder() {
  SimServer& server = Any();
  if (!server.up() || server.paused()) return;
  ++Count("orderly stops");
  say_(absl::StrCat("server ", server.id().value(), " is asked to stop"));
  server.StopInOrder();
}

void EnsembleFaults::LookAfter() {
  for (const auto& server : cast_->servers) {
    if (server->vanished()) Stop(*server, dice_.Between(20, 800));
  }
}

void EnsembleFaults::Pause(SimServer& server, uint64_t most_ms) {
  if (!server.up() || server.paused()) return;
  ++Count("pauses");
  say_(absl::StrCat("pause server ", server.id().value()));
  server.SetPaused(true);
  const absl::Duration length = absl::Milliseconds(dice_.Between(10, most_ms));
  world_->At(length, [this, &server] {
    if (server.paused()) say_(absl::StrCat("server ", server.id().value(), " goes on"));
    server.SetPaused(false);
  });
  if (!dice_.OneIn(3)) return;
  // Peers close a silent connection. The server then finds the loss, the new connection and its messages in one turn.
  world_->At(length / 2, [this, &server] {
    if (!server.paused()) return;
    ++Count("pauses with new connections");
    for (const auto& peer : cast_->servers) network_->Reset(server.id(), peer->id());
  });
}

void EnsembleFaults::PauseAny() {
  SimServer* const leader = cast_->Leader();
  Pause(leader != nullptr && dice_.OneIn(2) ? *leader : Any(), dice_.OneIn(4) ? 9000 : 4000);
}

// A processor that others use up, or a disk that answers late: it is there, and of little use.
void EnsembleFaults::SlowDown() {
  SimServer* const leader = cast_->Leader();
  SimServer& server = leader != nullptr && dice_.OneIn(2) ? *leader : Any();
  ++Count("slow machines");
  say_(absl::StrCat("server ", server.id().value(), " becomes slow"));
  if (dice_.OneIn(2)) {
    server.SetSlow(absl::Microseconds(dice_.Between(100, 3000)), 1);
  } else {
    server.SetSlow(absl::ZeroDuration(), static_cast<uint32_t>(dice_.Between(10, 500)));
  }
  world_->At(absl::Milliseconds(dice_.Between(100, 5000)), [this, &server] {
    say_(absl::StrCat("server ", server.id().value(), " is as fast as ever"));
    server.SetWell();
  });
}

void EnsembleFaults::TransferAway() {
  SimServer* const leader = cast_->Leader();
  if (leader == nullptr || leader->paused()) return;
  const ServerId target = dice_.OneIn(2) ? ServerId(0) : Any().id();
  say_(absl::StrCat("transfer the leadership to ", target.value()));
  ++Count("transfers");
  leader->node()->TransferLeadership(target);
}

void EnsembleFaults::TakeSnapshot() {
  SimServer& server = Any();
  if (!server.up() || server.paused()) return;
  ++Count("snapshots asked for");
  server.node()->TakeSnapshot([](const absl::StatusOr<uint64_t>&) {});
}

// ---- clients ----

// It comes back at any time, or just when its session expires.
void EnsembleFaults::SendClientAway() {
  ++Count("clients away");
  const uint64_t number = dice_.Below(cast_->clients.size());
  SimClient& client = *cast_->clients[number];
  const absl::Duration any = absl::Milliseconds(dice_.Between(100, 9000));
  const absl::Duration late = client.timeout() - absl::Milliseconds(100) + absl::Milliseconds(dice_.Below(400));
  say_(absl::StrCat("client ", number, " goes away"));
  client.GoAway(dice_.OneIn(3) ? any : late);
}

// S5: its attach is in the log but not committed when the leader finds that its time is up.
void EnsembleFaults::ReturnLate() {
  ++Count("clients back at the last moment");
  const uint64_t number = dice_.Below(cast_->clients.size());
  SimClient& client = *cast_->clients[number];
  const absl::Duration away = client.timeout() - absl::Milliseconds(dice_.Below(100));
  say_(absl::StrCat("client ", number, " goes away, and all disks will be slow when it comes back"));
  client.GoAway(away);
  for (const auto& server : cast_->servers) {
    world_->At(away, [this, &server] {
      if (!ended_) server->SetSlow(absl::ZeroDuration(), 200);
    });
    world_->At(away + absl::Milliseconds(200), [&server] { server->SetWell(); });
  }
}

// The server that is asked may not know the session yet.
void EnsembleFaults::ExpireSession() {
  SimServer& source = Any();
  SimServer& asked = Any();
  if (!source.up() || !asked.up() || asked.paused()) return;
  // Mirrored sessions must survive the migration, so their expiry is asked for only where it has to be refused.
  const bool mirrored = source.state_machine()->settings().mirror.generation != 0;
  if (mirrored && !asked.state_machine()->settings().mirror.active()) return;
  std::vector<SessionId> ids;
  source.state_machine()->sessions().ForEach([&](const sessions::Session& session) { ids.push_back(session.id()); });
  if (ids.empty()) return;
  const SessionId session = ids[dice_.Below(ids.size())];
  say_(absl::StrCat("ask server ", asked.id().value(), " to expire session ", session.value()));
  asked.ExpireSession(session);
}

void EnsembleFaults::ResetClient() {
  ++Count("clients reset");
  const uint64_t number = dice_.Below(cast_->clients.size());
  say_(absl::StrCat("the connection of client ", number, " is reset"));
  cast_->clients[number]->Reset();
}

// What they believe of their sessions has to be right however it ends (S6, S7): they hear late, or from a leader
// that nobody follows any more; then they still hear, though nobody hears them; then nothing, until their sessions are
// over.
void EnsembleFaults::LoseClients() {
  ++Count("all clients away");
  const SimServer* const leader = cast_->Leader();
  const bool alone = leader != nullptr && dice_.OneIn(2);
  if (alone) CutOff(leader->id());
  if (!alone || dice_.OneIn(4)) world_->late_to_clients = absl::Milliseconds(dice_.Between(500, 4000));
  say_(absl::StrCat("clients hear late by ", absl::FormatDuration(world_->late_to_clients),
                    alone ? ", some of them from a leader that is cut off" : ""));
  const absl::Duration unheard = absl::Milliseconds(dice_.Between(200, 3500));
  world_->At(unheard, [this] {
    if (ended_) return;
    say_("nobody hears the clients");
    world_->late_to_servers = absl::Hours(1);
  });
  // Until the last answer came.
  world_->At(unheard + world_->late_to_clients, [this, dice = dice_.Fork()]() mutable {
    say_("the clients are cut off");
    world_->late_to_servers = world_->late_to_clients = absl::ZeroDuration();
    network_->HealAll();
    if (ended_) return;
    for (const auto& client : cast_->clients) client->GoAway(client->timeout() + absl::Milliseconds(dice.Below(2000)));
  });
}

// ---- the network ----

void EnsembleFaults::CutOff(ServerId server) {
  if (ended_) return;
  for (const auto& other : cast_->servers) {
    if (other->id() == server) continue;
    network_->Block(server, other->id());
    network_->Block(other->id(), server);
  }
}

void EnsembleFaults::Partition() {
  ++Count("partitions");
  const auto shape = dice_.Below(7);
  const SimServer* const leads = cast_->Leader();
  const ServerId leader = leads != nullptr ? leads->id() : ServerId(1);
  const ServerId one = Any().id(), other = Any().id();
  std::string told;
  for (const auto& from : cast_->servers) {
    for (const auto& to : cast_->servers) {
      const ServerId a = from->id(), b = to->id();
      if (a == b) continue;
      bool block = false;
      if (shape == 0) block = (a.value() % 2) != (b.value() % 2);                    // halves
      if (shape == 1) block = a.value() == 1 + dice_.Below(cast_->servers.size());   // one-way, drawn
      if (shape == 2) block = (a == one) != (b == one);                              // one alone
      if (shape == 3) block = dice_.OneIn(4);                                        // any mask
      if (shape == 4) block = (a == one && b == other) || (a == other && b == one);  // two that don't hear each other
      if (shape >= 5) block = (a == leader) != (b == leader);                        // the leader alone
      if (!block) continue;
      network_->Block(a, b);
      absl::StrAppend(&told, " ", a.value(), ">", b.value());
    }
  }
  say_(absl::StrCat("partition", told));
  world_->At(absl::Milliseconds(dice_.Between(50, 3000)), [this] {
    say_("the network is whole");
    network_->HealAll();
  });
}

// One link comes and goes, in one direction or both.
void EnsembleFaults::Flap() {
  const ServerId a = Any().id(), b = Any().id();
  if (a == b) return;
  ++Count("flapping links");
  say_(absl::StrCat("the link from ", a.value(), " to ", b.value(), " flaps"));
  Toggle(a, b, dice_.OneIn(2), static_cast<int>(dice_.Between(4, 40)), dice_.Fork());
}

void EnsembleFaults::Toggle(ServerId a, ServerId b, bool both, int times, Random dice) {
  if (ended_) return;
  if (times % 2 == 0 && times > 0) {
    network_->Block(a, b);
    if (both) network_->Block(b, a);
  } else {
    network_->Heal(a, b);
    network_->Heal(b, a);
  }
  if (times == 0) return;
  const absl::Duration wait = absl::Milliseconds(dice.Between(10, dice.OneIn(10) ? 3000 : 200));
  world_->At(wait, [this, a, b, both, times, dice] { Toggle(a, b, both, times - 1, dice); });
}

void EnsembleFaults::ResetPeers() {
  ++Count("resets");
  network_->Reset(Any().id(), Any().id());
}

void EnsembleFaults::ChangeWeather() {
  say_("the weather changes");
  ++Count("changes of weather");
  NetworkFaults& faults = network_->faults;
  faults.loss_per_mille = dice_.OneIn(2) ? 0 : static_cast<uint32_t>(dice_.Below(200));
  faults.duplicate_per_mille = dice_.OneIn(2) ? 0 : static_cast<uint32_t>(dice_.Below(200));
  faults.reorder_per_mille = dice_.OneIn(2) ? 0 : static_cast<uint32_t>(dice_.Below(300));
  faults.reorder_max = absl::Milliseconds(dice_.OneIn(3) ? 1500 : 50);
  faults.late_per_mille = dice_.OneIn(2) ? 0 : static_cast<uint32_t>(dice_.Below(100));
  world_->held_up_one_in = dice_.OneIn(2) ? 0 : dice_.Between(200, 5000);
}

// D9: a server that is behind gets a peer's snapshot, as if an old request for one had come late, and the leader's
// entries while that goes live.
void EnsembleFaults::RaceSnapshot() {
  const SimServer* const leader = cast_->Leader();
  if (leader == nullptr || cast_->servers.size() < 3) return;
  // The two that come behind the leader, whose id is its place plus one.
  SimServer& behind = *cast_->servers[leader->id().value() % cast_->servers.size()];
  SimServer& peer = *cast_->servers[behind.id().value() % cast_->servers.size()];
  if (!behind.up()) return;
  ++Count("snapshots that race the log");
  say_(absl::StrCat("server ", behind.id().value(), " falls behind and gets the snapshot of ", peer.id().value()));
  network_->Block(leader->id(), behind.id());
  world_->At(absl::Milliseconds(50), [&peer] {
    if (peer.up() && !peer.paused()) peer.node()->TakeSnapshot([](const absl::StatusOr<uint64_t>&) {});
  });
  world_->At(absl::Milliseconds(100), [&peer, from = behind.identity()] {
    if (peer.up() && !peer.paused()) peer.node()->OnPeerMessage(from, interfaces::SnapshotRequest{LogIndex(1)});
  });
  world_->At(absl::Milliseconds(dice_.Between(80, 180)),
             [this, from = leader->id(), to = behind.id()] { network_->Heal(from, to); });
}

// ---- clocks ----

void EnsembleFaults::JumpClock() {
  ++Count("clock jumps");
  Any().JumpWallClock(static_cast<int64_t>(dice_.Below(7200000)) - 3600000);
}

void EnsembleFaults::End() {
  say_("the faults end");
  ended_ = true;
  network_->HealAll();
  network_->faults = NetworkFaults();
  world_->held_up_one_in = 0;
  world_->late_to_clients = absl::ZeroDuration();
  if (std::exchange(world_->late_to_servers, absl::ZeroDuration()) > absl::ZeroDuration()) {
    for (const auto& client : cast_->clients) client->Reset();  // nothing gets through on those connections any more
  }
  for (const auto& server : cast_->servers) {
    server->SetPaused(false);
    server->SetDiskFull(false);
    server->SetWell();
    server->Start();
  }
  if (!cast_->changes_roster) return;
  if (!departed_) SupersedeStalledChange();
  // A removed server reports its version once per connection, and only this network can lose that report.
  for (const auto& a : cast_->servers) {
    for (const auto& b : cast_->servers) {
      if (a->id() < b->id()) network_->Reset(a->id(), b->id());
    }
  }
}

}  // namespace synod::sim
