// Random ensembles: loss, duplication, reordering, partitions, crashes that lose what was not synced, damaged records,
// wiped disks, snapshots, transfers, changes of membership, reads. The invariants are checked after every event; in the
// end, with faults over, everything must work again.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/search_share.h"
#include "tests/unit/coordinator/raft/consensus/test_server.h"

namespace synod::consensus {
namespace {

class RandomEnsemble {
 public:
  RandomEnsemble(uint64_t seed, uint32_t count) : random_(seed) {
    for (uint64_t& weight : mix_) weight = Varied(weight);
    for (uint64_t& weight : fault_mix_) weight = Varied(weight);
    const uint64_t message_bytes = random_.OneIn(2) ? 200 : 1;  // 1: an entry each
    lonely_leaders_ = random_.OneIn(3);
    const auto election_ticks = static_cast<uint32_t>(random_.Between(3, 10));
    std::vector<uint32_t> ids;
    for (uint32_t id = 1; id <= count; ++id) ids.push_back(id);
    for (uint32_t id : ids) {
      CoreConfig config;
      config.self = MakeIdentity(id);
      config.election_ticks_min = election_ticks;
      config.election_ticks_max = 2 * election_ticks;
      config.heartbeat_ticks = election_ticks / 3;
      config.append_message_bytes = message_bytes;
      config.append_window_bytes = 600;
      config.log_cache_bytes = 300;
      config.apply_batch_bytes = message_bytes;
      servers_[id] = std::make_unique<TestServer>(config, &invariants_, random_.Next());
      servers_[id]->Found(MakeConfiguration(ids));
      servers_[id]->Start();
    }
  }

  // One random event.
  void Step() {
    TestServer& server = Any();
    switch (static_cast<Event>(Draw(mix_))) {
      case Event::kDeliver:
        DeliverOne();
        break;
      case Event::kTick:
        if (server.running()) Tick(server);
        break;
      case Event::kSync:
        SyncStep(server);
        break;
      case Event::kPropose:
        Propose(server);
        break;
      case Event::kRead:
        Read(server);
        break;
      case Event::kFault:
        // Who just voted, was elected or cut its log has most to lose.
        Fault(lately_ != nullptr && random_.OneIn(2) ? *lately_ : server);
        break;
    }
    Settle();
  }

  // Faults are over: everybody runs, everything arrives, damage is repaired, the wiped come back. Returns what is
  // wrong, or nothing.
  std::string Recover() {
    cut_.clear();
    calm_ = true;
    for (int round = 0; round < 600; ++round) {
      for (auto& [id, server] : servers_) {
        if (!server->running()) server->Start();
        Tick(*server);
        Repair(*server);
        SyncStep(*server);
        Settle();
      }
      for (size_t n = network_.size() * 3; n > 0 && !network_.empty(); --n) DeliverOne(true);
      Replace();
      if (round % 20 == 19 && Whole()) return "";
    }
    return "the ensemble did not recover: " + Describe();
  }

  const Invariants& invariants() const { return invariants_; }
  // What the invariants can't see, as they don't know the disks. Empty: nothing is wrong.
  const std::string& broken() const { return broken_; }
  size_t reads_served() const { return reads_served_; }
  size_t elections() const { return elections_; }

 private:
  enum class Event { kDeliver, kTick, kSync, kPropose, kRead, kFault };
  enum class FaultKind {
    kCrashOrStart,
    kStart,
    kCutOff,
    kHeal,
    kTransfer,
    kSnapshot,
    kDisconnect,
    kStall,
    kLoseData,
    kRepair,
    kRemove,
  };

  // Each seed has a mix of its own, so that what is rare in one is common in another.
  uint64_t Varied(uint64_t weight) {
    const uint64_t dice = random_.Below(4);
    return dice == 0 ? weight * 4 : (dice == 1 ? std::max<uint64_t>(weight / 4, 1) : weight);
  }

  template <size_t kCount>
  size_t Draw(const std::array<uint64_t, kCount>& weights) {
    uint64_t dice = random_.Below(std::accumulate(weights.begin(), weights.end(), uint64_t{0}));
    size_t which = 0;
    while (dice >= weights[which]) dice -= weights[which++];
    return which;
  }

  TestServer& Any() { return *servers_[1 + static_cast<uint32_t>(random_.Below(servers_.size()))]; }

  void Settle() {
    for (auto& [id, server] : servers_) {
      while (server->running() && server->core().HasOutput()) Take(*server);
      if (server->running()) invariants_.Observe(server->identity(), server->core());
    }
    // Whoever was removed comes back as somebody else (D10).
    while (!removed_.empty()) {
      TestServer& server = *removed_.back();
      removed_.pop_back();
      CrashServer(server);
      server.Wipe(StorageId(next_storage_++));
      server.Start();
    }
  }

  void Take(TestServer& server) {
    Output output = server.Drain();
    if (output.role_change && output.role_change->role == Role::kLeader) {
      ++elections_;
      if (lonely_leaders_ && !calm_ && random_.OneIn(2)) cut_.insert(server.identity().server);
    }
    if (output.role_change || output.cut_from || (output.hard_state && output.hard_state->voted_for != ServerId(0))) {
      lately_ = &server;
    }
    // A snapshot that ends in an older term than what a lonely leader has written since (D9).
    const bool older = !output.committed.empty() && output.committed.back().term < server.core().term();
    if (lonely_leaders_ && older && random_.OneIn(2)) server.TakeSnapshot(0);
    if (output.removed) removed_.push_back(&server);
    for (Message& message : output.messages) {
      if (message.type == MessageType::kAppendReply && !message.reject && !Durable(server, message.match)) {
        broken_ = "server " + std::to_string(server.identity().server.value()) + " acknowledges " +
                  std::to_string(message.match.value()) + ", which it does not have on disk (L8, D4, D5)";
      }
      network_.push_back(std::move(message));
    }
    for (const ReadReady& read : output.reads) {
      auto asked = reads_.find({server.identity(), read.id});
      if (asked == reads_.end()) {
        broken_ = "a read was answered that nobody asked";
        continue;
      }
      // L9: at least everything anybody had applied when the read came.
      if (!read.failed && read.index < asked->second) broken_ = "stale read";
      if (!read.failed) ++reads_served_;
      reads_.erase(asked);
    }
    for (ServerId peer : output.need_snapshot) wants_snapshot_.push_back({server.identity().server, peer});
  }

  static bool Durable(const TestServer& server, LogIndex through) {
    if (through <= server.snapshot().index) return true;
    return through <= server.synced() && (server.damaged().empty() || through < *server.damaged().begin());
  }

  void DeliverOne(bool reliable = false) {
    if (!wants_snapshot_.empty() && random_.OneIn(3)) return SendSnapshot();
    if (network_.empty()) return;
    size_t pick = random_.OneIn(2) ? 0 : random_.Below(std::min<size_t>(network_.size(), 20));
    Message message = network_[pick];
    bool again = !reliable && random_.OneIn(20);
    if (!again) network_.erase(network_.begin() + static_cast<ptrdiff_t>(pick));
    if (network_.size() > 400) network_.erase(network_.begin(), network_.begin() + 200);
    bool lost = !reliable && random_.OneIn(20);
    if (lost || cut_.contains(message.from.server) || cut_.contains(message.to)) return;
    TestServer& to = *servers_[message.to.value()];
    if (!to.running()) return;
    Deliver(message, to.core());
    Settle();
  }

  void Deliver(const Message& message, Core& to) {
    const ServerId leader = to.leader();
    const bool sticks =
        to.role() == Role::kFollower && leader != ServerId(0) && just_heard_leader_.contains(message.to);
    const Term term = to.term();
    const bool stranger = !to.configuration().IsMember(message.from) && !guests_.contains({message.to, message.from});
    const LogIndex commit = to.commit();
    to.Step(message);
    if (to.role() == Role::kLeader && to.commit() > commit && to.TermAt(to.commit()) != to.term())
      broken_ = "a leader committed an entry of an older term by counting its replicas (R05)";
    if (stranger && message.reject && to.term() != term) broken_ = "the answer of a stranger was believed (D10, R16)";
    if (sticks && message.type == MessageType::kVote && !message.transfer && to.leader() != leader)
      broken_ = "a candidate disturbed a server that hears its leader (L1)";
    if (message.type == MessageType::kAppend && message.term == to.term() && message.from.server == to.leader())
      just_heard_leader_.insert(message.to);
  }

  void Tick(TestServer& server) {
    just_heard_leader_.erase(server.identity().server);
    server.core().Tick();
  }

  void SendSnapshot() {
    auto [from, to] = wants_snapshot_.front();
    wants_snapshot_.erase(wants_snapshot_.begin());
    TestServer& sender = *servers_[from.value()];
    TestServer& receiver = *servers_[to.value()];
    bool ok = sender.running() && receiver.running() && !cut_.contains(from) && !cut_.contains(to) &&
              !random_.OneIn(5) && sender.snapshot().index > LogIndex(0);
    if (ok) Install(receiver, sender);
    if (sender.running()) sender.core().SnapshotSendEnded(to, ok);
    if (sender.running() && sender.snapshot().index == LogIndex(0)) sender.TakeSnapshot(5);
  }

  void Install(TestServer& receiver, const TestServer& sender) {
    const LogEnd before = receiver.core().Status().vote_end;
    receiver.Install(sender.snapshot());
    if (receiver.core().Status().vote_end < before) broken_ = "an install lowered the end that a server votes by (D9)";
  }

  void SyncStep(TestServer& server) {
    if (!server.running()) return;
    if (server.SyncInFlight()) {
      server.FinishSync();
    } else if (server.NeedsSync()) {
      server.StartSync();
    }
  }

  void Propose(TestServer& server) {
    if (server.running()) server.core().Propose(EntryType::kCommands, Payload("c" + std::to_string(++proposals_)));
  }

  void Read(TestServer& server) {
    if (server.running()) reads_[{server.identity(), server.core().RequestRead()}] = invariants_.committed();
  }

  void Fault(TestServer& server) {
    const bool running = server.running();
    switch (static_cast<FaultKind>(Draw(fault_mix_))) {
      case FaultKind::kCrashOrStart:
        return running ? CrashServer(server) : server.Start();
      case FaultKind::kStart:
        return running ? void() : server.Start();
      case FaultKind::kCutOff:
        cut_.insert(server.identity().server);
        return;
      case FaultKind::kHeal:
        return cut_.clear();
      case FaultKind::kTransfer:
        if (running) server.core().TransferLeadership(ServerId(random_.Below(servers_.size() + 1)));
        return;
      case FaultKind::kSnapshot:
        return running ? server.TakeSnapshot(random_.Below(10)) : void();
      case FaultKind::kDisconnect:
        return DisconnectFrom(server.identity().server);
      case FaultKind::kStall:
        return running ? server.core().OwnDiskStalled() : void();
      case FaultKind::kLoseData:
        return LoseData(server);
      case FaultKind::kRepair:
        Repair(server);
        return Replace();
      case FaultKind::kRemove:
        return RemoveSome();
    }
  }

  void CrashServer(TestServer& server) {
    server.Crash(random_.Below(4));
    for (auto it = reads_.begin(); it != reads_.end();)
      it = it->first.first == server.identity() ? reads_.erase(it) : std::next(it);
    if (random_.OneIn(2)) DisconnectFrom(server.identity().server);
  }

  void DisconnectFrom(ServerId gone) {
    for (auto& [id, other] : servers_) {
      if (ServerId(id) == gone || !other->running()) continue;
      const ServerId leader = other->core().leader();
      other->core().PeerDisconnected(gone);
      if (leader != gone && other->core().leader() != leader)
        broken_ = "a leader was given up for another's connection (L10)";
      Settle();
    }
  }

  // Everybody runs, is a voter in everybody's eyes, and has all it promised to keep.
  bool AllIsWell() const {
    return std::all_of(servers_.begin(), servers_.end(), [this](const auto& item) {
      TestServer& server = *item.second;
      if (!server.running()) return false;
      const CoreStatus status = server.core().Status();
      const Configuration& configuration = server.core().configuration();
      return status.damaged.empty() && !server.Owes() &&
             status.vote_end == LogEnd{*server.core().TermAt(status.last), status.last} &&
             configuration.IsVoter(server.identity()) && configuration.VoterCount() == servers_.size();
    });
  }

  // One change of membership at a time, whatever the operator asks for.
  void RemoveSome() {
    if (servers_.size() < 3 || !AllIsWell()) return;
    for (auto& [id, server] : servers_) {
      if (server->core().role() != Role::kLeader) continue;
      for (int i = 0; i < 2; ++i) {
        const Member* member = server->core().configuration().Find(Any().identity().server);
        if (member != nullptr)
          server->core().ProposeMembership({.kind = MembershipChange::Kind::kRemove, .member = *member});
      }
    }
  }

  // At most one server has lost something it promised to keep: more than the ensemble is built for is not its fault.
  void LoseData(TestServer& server) {
    if (servers_.size() < 3 || !AllIsWell()) return;
    CrashServer(server);
    if (random_.OneIn(3)) {
      server.Wipe(StorageId(next_storage_++));
      DisconnectFrom(server.identity().server);
    } else if (server.last() > server.snapshot().index) {
      uint64_t span = server.last() - server.snapshot().index;
      const LogIndex from = server.snapshot().index + 1 + random_.Below(span);
      server.DamageRun(from, random_.OneIn(3) ? from : from + random_.Below(server.last() + 1 - from));
    }
    server.Start();
  }

  void Repair(TestServer& server) {
    if (!server.running() || server.damaged().empty()) return;
    LogIndex index = *server.damaged().rbegin();  // its term is known
    for (auto& [id, peer] : servers_) {
      if (peer.get() == &server) continue;
      if (server.RepairFrom(*peer, index)) return;
      if (peer->snapshot().index >= index) return Install(server, *peer);
    }
  }

  // What the node does for a wiped server (D10): guest, then the old identity out, then the new one in.
  void Replace() {
    for (auto& [id, server] : servers_) {
      if (!server->running() || server->core().role() != Role::kLeader) continue;
      Core& leader = server->core();
      for (auto& [other_id, other] : servers_) {
        if (!other->running() || leader.configuration().IsMember(other->identity())) continue;
        leader.AddGuest(other->identity());
        guests_.insert({ServerId(id), other->identity()});
      }
      for (const PeerProgress& peer : leader.Status().peers) {
        if (!peer.guest || peer.match + 3 < leader.commit() || peer.match == LogIndex(0)) continue;
        const Member* old = leader.configuration().Find(peer.identity.server);
        MembershipChange change{.kind = MembershipChange::Kind::kAddVoter, .member = {.identity = peer.identity}};
        if (old != nullptr) change = {.kind = MembershipChange::Kind::kRemove, .member = *old};
        leader.ProposeMembership(change);
      }
    }
    Settle();
  }

  bool Whole() {
    TestServer* leader = nullptr;
    for (auto& [id, server] : servers_) {
      if (server->core().role() == Role::kLeader) leader = server.get();
    }
    if (leader == nullptr || !leader->core().OwnTermCommitted()) return false;
    if (!proposed_last_) {
      proposed_last_ = leader->core().Propose(EntryType::kCommands, Payload("last")) == ProposeResult::kAccepted;
      return false;
    }
    for (auto& [id, server] : servers_) {
      bool same = server->core().commit() == leader->core().last_index() && server->applied() == leader->applied() &&
                  server->core().configuration().IsVoter(server->identity()) && server->damaged().empty();
      if (!same) return false;
    }
    return leader->core().Status().peers.size() + 1 == servers_.size();  // nothing is left of who was removed (R24)
  }

  std::string Describe() {
    std::string text;
    for (auto& [id, server] : servers_) {
      CoreStatus s = server->core().Status();
      text += "\n  " + std::to_string(id) + ": role " + std::to_string(static_cast<int>(s.role)) + " term " +
              std::to_string(s.term.value()) + " leader " + std::to_string(s.leader.value()) + " first " +
              std::to_string(s.first.value()) + " last " + std::to_string(s.last.value()) + " synced " +
              std::to_string(s.synced.value()) + " commit " + std::to_string(s.commit.value()) + " damaged " +
              std::to_string(s.damaged.size()) + " vote end " + std::to_string(s.vote_end.term.value()) + "/" +
              std::to_string(s.vote_end.index.value()) + " member " +
              std::to_string(server->core().configuration().IsMember(server->identity()));
      for (const PeerProgress& p : s.peers) {
        text += "\n     peer " + std::to_string(p.identity.server.value()) + "." +
                std::to_string(p.identity.storage.value()) + " guest " + std::to_string(p.guest) + " match " +
                std::to_string(p.match.value()) + " next " + std::to_string(p.next.value()) + " snapshot " +
                std::to_string(p.needs_snapshot);
      }
    }
    return text;
  }

  Random random_;
  std::array<uint64_t, 6> mix_ = {450, 250, 150, 70, 30, 50};                   // by Event
  std::array<uint64_t, 11> fault_mix_ = {20, 25, 10, 20, 5, 5, 5, 2, 4, 4, 2};  // by FaultKind
  Invariants invariants_;
  std::map<uint32_t, std::unique_ptr<TestServer>> servers_;
  std::vector<Message> network_;
  std::vector<std::pair<ServerId, ServerId>> wants_snapshot_;
  std::set<std::pair<ServerId, Identity>> guests_;  // whom each server was ever told of
  std::set<ServerId> cut_;
  std::set<ServerId> just_heard_leader_;  // since their last tick
  bool lonely_leaders_ = false;  // half of them are cut off as soon as they are elected (figure 8 of the Raft paper)
  bool calm_ = false;            // faults are over
  std::vector<TestServer*> removed_;
  TestServer* lately_ = nullptr;
  std::map<std::pair<Identity, uint64_t>, LogIndex> reads_;
  std::string broken_;
  size_t reads_served_ = 0;
  size_t elections_ = 0;
  uint64_t proposals_ = 0;
  uint64_t next_storage_ = 1000;
  bool proposed_last_ = false;
};

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

// A failed CHECK ends the process: it prints the seed all the same.
char running_seed[64];
extern "C" void PrintSeed(int) {
  if (write(STDERR_FILENO, running_seed, sizeof running_seed) < 0) _exit(1);
  std::signal(SIGABRT, SIG_DFL);
}

// SYNOD_SEED replays one seed, SYNOD_SEEDS runs so many.
TEST(RandomEnsemble, InvariantsHoldUnderFaultsAndItRecovers) {
  uint64_t first = FromEnvironment("SYNOD_SEED", 1);
  uint64_t last = std::getenv("SYNOD_SEED") ? first : FromEnvironment("SYNOD_SEEDS", SearchShare(2000));
  std::signal(SIGABRT, PrintSeed);
  size_t elections = 0;
  size_t reads = 0;
  uint64_t committed = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    std::snprintf(running_seed, sizeof running_seed, "replay: SYNOD_SEED=%llu\n",
                  static_cast<unsigned long long>(seed));
    RandomEnsemble ensemble(seed, seed % 4 == 0 ? 5 : (seed % 7 == 0 ? 1 : 3));
    for (int step = 0; step < 3000; ++step) {
      ensemble.Step();
      ASSERT_FALSE(ensemble.invariants().violation())
          << *ensemble.invariants().violation() << "\n  at step " << step << "; replay: SYNOD_SEED=" << seed;
      ASSERT_EQ(ensemble.broken(), "") << "at step " << step << "; replay: SYNOD_SEED=" << seed;
    }
    ASSERT_EQ(ensemble.Recover(), "") << "replay: SYNOD_SEED=" << seed;
    ASSERT_FALSE(ensemble.invariants().violation())
        << *ensemble.invariants().violation() << "; replay: SYNOD_SEED=" << seed;
    elections += ensemble.elections();
    reads += ensemble.reads_served();
    committed += ensemble.invariants().committed().value();
  }
  // The run must have met what it is for.
  if (last - first > 50) {
    EXPECT_GT(elections, (last - first) * 3);
    EXPECT_GT(reads, (last - first) * 5);
    EXPECT_GT(committed, (last - first) * 20);
  }
  std::printf("elections %zu, reads served %zu, committed %llu\n", elections, reads,
              static_cast<unsigned long long>(committed));
}

}  // namespace
}  // namespace synod::consensus
