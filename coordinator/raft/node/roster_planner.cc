#include "coordinator/raft/node/roster_planner.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {
namespace {

using Change = consensus::MembershipChange;

constexpr absl::Duration kCaughtUpWithin = absl::Milliseconds(250);
// Writes wait during a transfer, so one that failed is not repeated at once.
constexpr absl::Duration kTransferInterval = absl::Seconds(2);

bool Votes(const consensus::Member& member) { return member.role == consensus::MemberRole::kVoter; }

bool ListedAsVoter(const std::vector<Seed>& servers, ServerId server) {
  const Seed* seed = FindServer(servers, server);
  return seed != nullptr && seed->role == consensus::MemberRole::kVoter;
}

// The voters that are to lose their vote.
std::vector<consensus::Member> Surplus(const RosterPlanner::Input& in) {
  std::vector<consensus::Member> surplus;
  for (const consensus::Member& member : in.configuration.members) {
    if (Votes(member) && !ListedAsVoter(in.roster.goal(), member.identity.server)) surplus.push_back(member);
  }
  return surplus;
}

// Whether the storage that is connected is a member, with a vote if it is to have one.
bool InPlace(const RosterPlanner::Input& in, const Seed& seed, const consensus::Identity& identity) {
  return seed.role == consensus::MemberRole::kVoter ? in.configuration.IsVoter(identity)
                                                    : in.configuration.IsMember(identity);
}

// Whether a vote was given or taken on behalf of the target.
bool VotesChanged(const RosterPlanner::Input& in) {
  return std::any_of(in.configuration.members.begin(), in.configuration.members.end(), [&](const auto& member) {
    const bool before = ListedAsVoter(in.roster.servers, member.identity.server);
    return Votes(member) ? !before : before && !ListedAsVoter(in.roster.target, member.identity.server);
  });
}

}  // namespace

RosterPlanner::Step RosterPlanner::Next(const Input& in) {
  if (!in.status.own_term_committed) return {};
  Observe(in);
  if (in.status.change_pending || in.status.transfer_target != ServerId(0)) return {};
  // The result is on its way into the log, and must still be true when it gets there.
  if (reported_ && *reported_ != interfaces::ChangeResult::kStalled) return {};
  if (std::optional<Change> change = NextChange(in)) {
    progress_at_ = in.now;
    return *std::move(change);
  }
  if (const std::optional<interfaces::ChangeResult> result = Result(in); result && result != reported_) {
    reported_ = result;
    return *result;
  }
  if (const std::optional<TransferTo> transfer = Successor(in)) return *transfer;
  return {};
}

void RosterPlanner::Observe(const Input& in) {
  const std::tuple subject(in.status.term, in.roster.state.version, in.roster.state.change);
  if (std::exchange(subject_, subject) != subject) {
    since_ = progress_at_ = needed_at_ = next_transfer_ = in.now;
    commit_since_ = needed_ = needed_next_ = in.status.commit;
    best_.clear();
    reported_.reset();
  }
  if (in.now - needed_at_ >= kCaughtUpWithin) {
    needed_ = std::exchange(needed_next_, in.status.commit);
    needed_at_ = in.now;
  }
  for (const Seed& seed : in.roster.goal()) {
    const consensus::PeerProgress* peer = ProgressOf(in, seed.server);
    if (peer == nullptr || CaughtUp(in, seed.server)) continue;
    // A server that takes entries more slowly than they are written makes no progress.
    const uint64_t lag = in.status.last - peer->match;
    const uint64_t chunks = in.connected.at(seed.server).snapshot_chunks;
    Best& best = best_[seed.server];
    if (lag < best.lag || chunks > best.snapshot_chunks) progress_at_ = in.now;
    best = {std::min(lag, best.lag), chunks};
  }
}

const consensus::PeerProgress* RosterPlanner::ProgressOf(const Input& in, ServerId server) {
  const auto connected = in.connected.find(server);
  if (connected == in.connected.end()) return nullptr;
  for (const consensus::PeerProgress& peer : in.status.peers) {
    if (peer.identity == consensus::Identity{server, connected->second.storage}) return &peer;
  }
  return nullptr;
}

bool RosterPlanner::CaughtUp(const Input& in, ServerId server) const {
  if (server == in.self.server) return true;
  const consensus::PeerProgress* peer = ProgressOf(in, server);
  return peer != nullptr && peer->recently_active && !peer->needs_snapshot && peer->match >= needed_;
}

bool RosterPlanner::Live(const Input& in, const consensus::Member& member) const {
  if (member.identity == in.self) return true;
  const consensus::PeerProgress* peer = ProgressOf(in, member.identity.server);
  return peer != nullptr && peer->identity == member.identity && CaughtUp(in, member.identity.server);
}

bool RosterPlanner::LeavesLiveMajority(const Input& in, const Change& change) const {
  const std::optional<consensus::Configuration> after = consensus::ApplyChange(in.configuration, change);
  if (!after) return false;
  size_t live = 0;
  for (const consensus::Member& member : after->members) live += Votes(member) && Live(in, member) ? 1 : 0;
  return live >= consensus::Majority(after->VoterCount());
}

bool RosterPlanner::TargetHasMajority(const Input& in) const {
  if (!in.roster.state.changing()) return true;
  size_t voters = 0;
  size_t caught_up = 0;
  for (const Seed& seed : in.roster.target) {
    if (seed.role != consensus::MemberRole::kVoter) continue;
    ++voters;
    caught_up += CaughtUp(in, seed.server) ? 1 : 0;
  }
  return caught_up >= consensus::Majority(voters);
}

// Whether a server of the target is expected to take its place soon. The others are pending.
bool RosterPlanner::AwaitsServer(const Input& in) const {
  if (Stalled(in)) return false;
  return std::any_of(in.roster.target.begin(), in.roster.target.end(), [&](const Seed& seed) {
    if (seed.server == in.self.server) return false;
    const auto peer = in.connected.find(seed.server);
    if (peer != in.connected.end()) return !InPlace(in, seed, {seed.server, peer->second.storage});
    return FindServer(in.roster.servers, seed.server) == nullptr && in.now - since_ < kConnectGrace;
  });
}

std::optional<Change> RosterPlanner::NextChange(const Input& in) const {
  if (std::optional<Change> change = Admit(in)) return change;
  if (TargetHasMajority(in)) {
    if (std::optional<Change> change = Promote(in)) return change;
    if (std::optional<Change> change = AwaitsServer(in) ? std::nullopt : Demote(in)) return change;
  }
  return Tidy(in);
}

std::optional<Change> RosterPlanner::Admit(const Input& in) const {
  for (const Seed& seed : in.roster.goal()) {
    const consensus::PeerProgress* peer = ProgressOf(in, seed.server);
    if (peer == nullptr || !peer->guest || !CaughtUp(in, seed.server)) continue;
    // D10: the old storage must be gone, by a committed entry, before the new one is added.
    const consensus::Member* old = in.configuration.Find(seed.server);
    Change change = old != nullptr ? Change{Change::Kind::kRemove, *old}
                                   : Change{Change::Kind::kAddLearner,
                                            {peer->identity, consensus::MemberRole::kLearner, seed.address}};
    if (LeavesLiveMajority(in, change)) return change;
  }
  return std::nullopt;
}

std::optional<Change> RosterPlanner::Promote(const Input& in) const {
  for (const consensus::Member& member : in.configuration.members) {
    if (Votes(member) || !ListedAsVoter(in.roster.goal(), member.identity.server) || !Live(in, member)) continue;
    Change change{Change::Kind::kAddVoter, member};
    if (LeavesLiveMajority(in, change)) return change;
  }
  return std::nullopt;
}

// Voters that are down go first. The leader is demoted by its successor.
std::optional<Change> RosterPlanner::Demote(const Input& in) const {
  for (const bool live : {false, true}) {
    for (const consensus::Member& member : Surplus(in)) {
      if (member.identity == in.self || Live(in, member) != live) continue;
      Change change{Change::Kind::kDemote, member};
      if (LeavesLiveMajority(in, change)) return change;
    }
  }
  return std::nullopt;
}

// A server that leaves stays a learner until it has the new roster, so that it can answer its clients.
std::optional<Change> RosterPlanner::Tidy(const Input& in) const {
  for (const consensus::Member& member : in.configuration.members) {
    const ServerId server = member.identity.server;
    if (const Seed* seed = FindServer(in.roster.servers, server); seed != nullptr && seed->address != member.address) {
      return Change{Change::Kind::kUpdateAddress, {member.identity, member.role, seed->address}};
    }
    if (Votes(member) || in.roster.Lists(server)) continue;
    const consensus::PeerProgress* peer = ProgressOf(in, server);
    const bool told = peer == nullptr || !peer->recently_active || peer->match >= commit_since_;
    if (told || in.now - since_ >= kConnectGrace) return Change{Change::Kind::kRemove, member};
  }
  return std::nullopt;
}

std::optional<RosterPlanner::TransferTo> RosterPlanner::Successor(const Input& in) {
  if (in.now < next_transfer_ || ListedAsVoter(in.roster.goal(), in.self.server)) return std::nullopt;
  if (!TargetHasMajority(in) || AwaitsServer(in)) return std::nullopt;
  std::vector<ServerId> able;
  for (const consensus::Member& member : in.configuration.members) {
    const ServerId server = member.identity.server;
    if (Votes(member) && ListedAsVoter(in.roster.goal(), server) && Live(in, member)) able.push_back(server);
  }
  if (able.empty()) return std::nullopt;
  next_transfer_ = in.now + kTransferInterval;
  return TransferTo{able[transfers_++ % able.size()]};
}

// REQUIRES that no change of the configuration is possible.
std::optional<interfaces::ChangeResult> RosterPlanner::Result(const Input& in) const {
  if (!in.roster.state.changing()) return std::nullopt;
  const bool placed = std::all_of(in.roster.target.begin(), in.roster.target.end(), [&](const Seed& seed) {
    const consensus::PeerProgress* peer = ProgressOf(in, seed.server);
    return peer == nullptr || !CaughtUp(in, seed.server) || InPlace(in, seed, peer->identity);
  });
  if (placed && TargetHasMajority(in) && !AwaitsServer(in) && Surplus(in).empty()) {
    return interfaces::ChangeResult::kCompleted;
  }
  if (!Stalled(in) || in.roster.state.stalled) return std::nullopt;
  return VotesChanged(in) ? interfaces::ChangeResult::kStalled : interfaces::ChangeResult::kWithdrawn;
}

}  // namespace synod::node
