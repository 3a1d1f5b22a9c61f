#include "coordinator/server/inspect/ensemble_view.h"

#include <algorithm>
#include <map>
#include <utility>

namespace synod::inspect {
namespace {

const v1::PeerState* StateOf(const Answers& answers, uint32_t server) {
  const auto found = answers.received.find(server);
  return found == answers.received.end() ? nullptr : &found->second.answer.state();
}

const v1::PeerState::Member* FindMember(const v1::PeerState& state, uint32_t server) {
  for (const v1::PeerState::Member& member : state.members()) {
    if (member.id() == server) return &member;
  }
  return nullptr;
}

bool TakesPart(const v1::PeerState& state) {
  return state.role() != "starting" && !state.superseded() && !state.diverged() && !state.removed();
}

bool HearsMajority(const v1::PeerState& leader) {
  int voters = 0;
  int heard = 0;
  for (const v1::PeerState::Member& member : leader.members()) {
    voters += member.voter() ? 1 : 0;
    heard += member.voter() && member.active() && member.connected() ? 1 : 0;
  }
  return heard > voters / 2;
}

// A follower is ready only while a quorum confirms its leader. One that refuses clients is never ready, so its
// connection to the leader has to do.
bool Vouches(const v1::PeerState& follower) {
  const v1::PeerState::Member* leader = FindMember(follower, follower.leader_id());
  return leader != nullptr && leader->connected() &&
         (follower.report().ready() || follower.writes_stopped() || follower.waiting_to_serve());
}

// Only reports of the newest term count, so a deposed leader that does not know it yet is not believed.
std::optional<uint32_t> ConfirmedLeader(const Answers& answers, uint64_t term) {
  for (const auto& [server, received] : answers.received) {
    const v1::PeerState& state = received.answer.state();
    if (state.term() != term || !state.has_leader_id()) continue;
    const v1::PeerState* leader = StateOf(answers, state.leader_id());
    if (leader == nullptr ? Vouches(state)
                          : leader->role() == "leader" && leader->term() == term && HearsMajority(*leader))
      return state.leader_id();
  }
  return std::nullopt;
}

uint64_t Excess(uint64_t a, uint64_t b) { return a > b ? a - b : 0; }

ServerView ViewOfServer(const v1::PeerState::Member& member, const Answers& answers, const EnsembleView& view) {
  ServerView server;
  server.id = member.id();
  server.address = member.address();
  server.voter = member.voter();
  server.pending = member.pending();
  server.state = StateOf(answers, server.id);
  if (server.state != nullptr && server.state->has_clock_ms()) {
    const absl::Duration clock = absl::Milliseconds(server.state->clock_ms());
    server.clock = {clock - answers.received.at(server.id).at, clock - answers.asked_at};
  }
  const auto missing = answers.missing.find(server.id);
  const Absence absence = missing == answers.missing.end() ? Absence::kDisconnected : missing->second;
  server.reachable = server.state != nullptr || absence == Absence::kUnsupported;
  const v1::PeerState::Member* from_here = FindMember(*view.own, server.id);
  server.slow = absence == Absence::kSilent && from_here != nullptr && from_here->connected();
  const bool leader_answered = view.leader && StateOf(answers, *view.leader) != nullptr;
  if (leader_answered) {
    // The leader takes an election timeout to notice a server that hangs.
    server.up = member.active() && member.connected() && absence != Absence::kSilent;
    // Each difference is taken within one report, because the reports are not from one instant.
    if (server.state != nullptr && TakesPart(*server.state)) {
      server.lag = Excess(view.best->commit_index(), member.match_index()) +
                   Excess(server.state->commit_index(), server.state->applied_index());
    }
  } else if (server.state != nullptr) {
    server.up = TakesPart(*server.state) && (!view.leader || server.state->has_leader_id());
  } else {
    server.up = server.reachable || (view.leader == server.id && absence == Absence::kDisconnected);
  }
  return server;
}

}  // namespace

EnsembleView ViewOf(uint32_t self, const Answers& answers) {
  EnsembleView view;
  view.self = self;
  view.own = view.best = StateOf(answers, self);
  for (const auto& [server, received] : answers.received) {
    const v1::PeerState& state = received.answer.state();
    if (TakesPart(state)) view.term = std::max(view.term, state.term());
  }
  view.leader = ConfirmedLeader(answers, view.term);
  if (view.leader && StateOf(answers, *view.leader) != nullptr) view.best = StateOf(answers, *view.leader);

  std::map<uint32_t, v1::PeerState::Member> members;
  for (const v1::PeerState::Member& member : view.best->members()) members.emplace(member.id(), member);
  members[self].set_id(self);  // also if it is not listed
  for (const auto& [id, member] : members) {
    ServerView server = ViewOfServer(member, answers, view);
    view.voters += server.voter ? 1 : 0;
    view.voters_up += server.voter && server.up ? 1 : 0;
    view.servers.push_back(std::move(server));
  }
  return view;
}

}  // namespace synod::inspect
