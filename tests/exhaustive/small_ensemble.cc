#include "tests/exhaustive/small_ensemble.h"

#include <utility>
#include <vector>

namespace synod::exhaustive {

using consensus::Core;
using consensus::Message;
using consensus::Role;
using consensus::TestServer;

namespace {

constexpr uint64_t kRepairTicks = 10;  // as often as the node asks when nobody had the record

}  // namespace

consensus::CoreConfig SmallEnsemble::Config(size_t server) {
  consensus::CoreConfig config;
  config.self = consensus::MakeIdentity(static_cast<uint32_t>(server + 1));
  config.election_ticks_min = 10;
  config.election_ticks_max = 20;
  config.prevote_retry_ticks = 2;
  config.heartbeat_ticks = 2;
  return config;
}

SmallEnsemble::SmallEnsemble(uint64_t seed) : repair_after_(seed % 2 * 20) {
  static const consensus::Configuration kMembers = consensus::MakeConfiguration({1, 2, 3});
  for (size_t i = 0; i < kServers; ++i) {
    consensus::CoreConfig config = Config(i);
    if (seed % 5 < 2) config.append_message_bytes = 1;
    servers_[i] = std::make_unique<TestServer>(config, &invariants_, seed * kServers + i);
    servers_[i]->Found(kMembers);
    up_[i].fill(true);
  }
}

void SmallEnsemble::Kill(size_t server) {
  servers_[server]->Crash(0);
  for (size_t i = 0; i < kServers; ++i) {
    if (servers_[i]->running()) servers_[i]->core().PeerDisconnected(servers_[server]->identity().server);
  }
}

void SmallEnsemble::Tick() {
  ++ticks_;
  for (size_t i = 0; i < kServers; ++i) {
    if (!servers_[i]->running()) continue;
    servers_[i]->core().Tick();
    while (ticks_ > repair_after_ && ticks_ % kRepairTicks == 0 && Repair(i)) continue;
    if (servers_[i]->core().HasOutput()) Settle();
  }
}

void SmallEnsemble::Settle() {
  std::vector<Message> messages;
  for (bool any = true; any;) {
    any = false;
    messages.clear();
    std::vector<std::pair<TestServer*, ServerId>> snapshots;
    for (auto& server : servers_) {
      if (!server->running()) continue;
      while (server->core().HasOutput()) {
        consensus::Output out = server->Drain();
        any = true;
        if (out.role_change && out.role_change->role == Role::kLeader) ++elections_;
        for (Message& message : out.messages) messages.push_back(std::move(message));
        for (ServerId peer : out.need_snapshot) snapshots.emplace_back(server.get(), peer);
      }
      if (server->NeedsSync()) server->StartSync(), server->FinishSync(), any = true;
    }
    for (const auto& [leader, peer] : snapshots) SendSnapshot(*leader, peer);
    for (Message& message : messages) {
      size_t to = message.to.value() - 1;
      if (!up_[message.from.server.value() - 1][to] || !servers_[to]->running()) continue;
      servers_[to]->core().Step(std::move(message));
    }
  }
}

void SmallEnsemble::SendSnapshot(TestServer& leader, ServerId peer) {
  TestServer& to = *servers_[peer.value() - 1];
  const bool arrives = to.running() && up_[leader.identity().server.value() - 1][peer.value() - 1];
  if (arrives) to.Install(leader.snapshot());
  leader.core().SnapshotSendEnded(peer, arrives);
}

// What the node does (D6): asks everybody for the record it misses, and takes it if it is the one.
bool SmallEnsemble::Repair(size_t server) {
  TestServer& self = *servers_[server];
  if (self.damaged().empty()) return false;
  auto request = repairers_[server].Tick(absl::Milliseconds(10 * ticks_), self.core(), self.core().Status());
  if (!request) return false;
  for (size_t i = 0; i < kServers; ++i) {
    if (i == server || !servers_[i]->running() || !up_[server][i] || !up_[i][server]) continue;
    if (repairers_[server].CoveredBySnapshot({.snapshot_index = servers_[i]->snapshot().index})) {
      self.Install(servers_[i]->snapshot());
      repairers_[server].Mended();
      return true;
    }
    const consensus::Entry* entry = servers_[i]->Record(request->index);
    if (entry == nullptr || entry->term != request->term) continue;
    interfaces::RepairReply reply{.index = request->index, .found = true, .entry = *entry};
    if (!repairers_[server].Wanted(reply) || !self.RepairFrom(*servers_[i], request->index)) continue;
    repairers_[server].Mended();
    return true;
  }
  return false;
}

TestServer* SmallEnsemble::Leader() {
  TestServer* leader = nullptr;
  for (auto& server : servers_) {
    if (!server->running() || server->core().role() != Role::kLeader) continue;
    if (leader == nullptr || leader->core().term() < server->core().term()) leader = server.get();
  }
  return leader;
}

}  // namespace synod::exhaustive
