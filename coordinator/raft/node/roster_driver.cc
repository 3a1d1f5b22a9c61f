#include "coordinator/raft/node/roster_driver.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::node {
namespace {

constexpr absl::Duration kIdleStepInterval = absl::Milliseconds(50);
// Without a leader for so long, a server also dials those that only its file lists: its roster may be out of date.
constexpr absl::Duration kSearchAfter = absl::Seconds(1);
// The state-machine version from which servers understand a RosterNotice (M9).
constexpr uint32_t kNoticeVersion = 3;

std::string DescribeServers(const std::vector<Seed>& servers) {
  return absl::StrJoin(servers, ", ", [](std::string* out, const Seed& seed) {
    absl::StrAppend(out, ServerNumber(seed.server), seed.role == consensus::MemberRole::kVoter ? "" : " (observer)");
  });
}

std::string_view DescribeStep(consensus::MembershipChange::Kind kind) {
  using Kind = consensus::MembershipChange::Kind;
  switch (kind) {
    case Kind::kAddVoter:
      return "give a vote to";
    case Kind::kAddLearner:
      return "add, without a vote,";
    case Kind::kDemote:
      return "take the vote from";
    case Kind::kRemove:
      return "remove";
    case Kind::kUpdateAddress:
      return "update the address of";
  }
  return "change";
}

void ProposeStep(consensus::Core& core, const consensus::MembershipChange& change) {
  if (core.ProposeMembership(change) != consensus::ProposeResult::kAccepted) return;
  SLOG_INFO("proposing to {} server {} (storage {:016x})", DescribeStep(change.kind),
            ServerNumber(change.member.identity.server), change.member.identity.storage.value());
}

}  // namespace

RosterDriver::RosterDriver(const consensus::Identity& self, std::vector<Seed> seeds, const Dependencies& dependencies)
    : self_(self),
      seeds_(std::move(seeds)),
      deps_(dependencies),
      keeper_(seeds_),
      roster_(RosterView::Of({}, seeds_)) {}

void RosterDriver::Start() {
  ReadApplied();
  SetPeers({}, /*search=*/true);
}

void RosterDriver::Introduce(consensus::Core& core, const interfaces::PeerHello& hello) const {
  if (hello.ensemble != deps_.member->ensemble()) return;
  core.PeerConnected(hello.identity);
  if (core.role() == consensus::Role::kLeader) UpdateGuest(core, hello.identity);
}

void RosterDriver::IntroduceAll(consensus::Core& core) const {
  for (const auto& [peer, hello] : deps_.peers->connected()) Introduce(core, hello);
}

void RosterDriver::UpdateGuest(consensus::Core& core, const consensus::Identity& peer) const {
  if (!roster_.Lists(peer.server)) {
    core.RemoveGuest(peer);
  } else if (!core.configuration().IsMember(peer)) {
    core.AddGuest(peer);
  }
}

void RosterDriver::Tick(const consensus::Core& core, absl::Duration now) {
  // A server that is joining replays rosters from before it was listed. The leader tells it the current one.
  const bool joining =
      core.role() == consensus::Role::kLearner && core.leader() != ServerId(0) && !core.configuration().IsMember(self_);
  if (!joining) ReadApplied();
  if (!roster_.state.online()) return;
  if (core.leader() != ServerId(0)) leader_known_at_ = now;
  SetPeers(core.configuration(), now - leader_known_at_ >= kSearchAfter);
  TellPeers();
}

void RosterDriver::ReadApplied() {
  const std::string_view applied = deps_.state_machine->EncodedRoster();
  if (applied == applied_) return;
  applied_ = applied;
  applied_revision_ = interfaces::RosterState::Decode(applied_).revision;
  Learn(applied_);
}

void RosterDriver::Learn(const std::string& encoded) {
  RosterView view = RosterView::Of(encoded, seeds_);
  if (view.state.revision <= roster_.state.revision) return;
  const bool was_removed = removed();
  roster_ = std::move(view);
  if (roster_.state.changing()) {
    SLOG_INFO("the roster is changing from servers {} to servers {}{}", DescribeServers(roster_.servers),
              DescribeServers(roster_.target), roster_.state.stalled ? "; the change has stalled" : "");
  } else {
    SLOG_INFO("the roster has servers {} (version {:x})", DescribeServers(roster_.servers),
              roster_.state.version.value());
  }
  if (removed() && !was_removed) {
    SLOG_WARN("this server is not in the roster and serves no clients; stop it, or add it with 'synod ensemble add'");
  }
}

// The file's address is dialled besides the logged one, so that the servers meet again if all addresses change (M6).
void RosterDriver::SetPeers(const consensus::Configuration& configuration, bool search) {
  std::vector<std::pair<ServerId, std::string>> addresses;
  const auto add = [&](ServerId server, const std::string& address) {
    std::pair entry(server, address);
    if (server == self_.server || address.empty()) return;
    if (std::find(addresses.begin(), addresses.end(), entry) == addresses.end()) addresses.push_back(std::move(entry));
  };
  for (const Seed& seed : roster_.target) add(seed.server, seed.address);
  for (const Seed& seed : roster_.servers) add(seed.server, seed.address);
  for (const consensus::Member& member : configuration.members) {
    if (!roster_.Lists(member.identity.server)) add(member.identity.server, member.address);
  }
  for (const Seed& seed : seeds_) {
    if (search || roster_.Lists(seed.server)) add(seed.server, seed.address);
  }
  if (addresses_ == addresses) return;
  addresses_ = addresses;
  deps_.transport->SetPeers(addresses);
}

void RosterDriver::TellPeers() {
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    if (hello.ensemble != deps_.member->ensemble()) continue;
    if (deps_.peers->SupportedVersion(peer).value_or(0) < kNoticeVersion) continue;
    const std::pair told(deps_.peers->ConnectionNumber(peer), roster_.state.revision);
    if (std::exchange(told_[peer], told) == told) continue;
    deps_.transport->Send(peer, interfaces::RosterNotice{roster_.state.Encode()});
  }
}

std::map<ServerId, RosterPlanner::Peer> RosterDriver::UsablePeers() const {
  std::map<ServerId, RosterPlanner::Peer> usable;
  const uint32_t version = deps_.state_machine->version_in_force();
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    // An older release acknowledges entries, and exits when it applies them (L6).
    if (hello.ensemble != deps_.member->ensemble() || deps_.peers->SupportedVersion(peer).value_or(version) < version) {
      continue;
    }
    usable[peer] = {hello.identity.storage, deps_.snapshots->ChunksAcknowledged(peer)};
  }
  return usable;
}

std::optional<std::string> RosterDriver::Lead(consensus::Core& core, absl::Duration now) {
  // A peer that knows a later roster has heard from a later leader.
  if (applied_revision_ != roster_.state.revision) return std::nullopt;
  if (now < next_step_ && !roster_.state.changing()) return std::nullopt;
  next_step_ = now + kIdleStepInterval;
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    if (hello.ensemble == deps_.member->ensemble()) UpdateGuest(core, hello.identity);
  }
  const consensus::CoreStatus status = core.Status();
  if (!roster_.state.online()) {
    if (const auto change = keeper_.Next(status, core.configuration())) ProposeStep(core, *change);
    return std::nullopt;
  }
  const RosterPlanner::Step step = planner_.Next({self_, status, core.configuration(), roster_, UsablePeers(), now});
  if (const auto* change = std::get_if<consensus::MembershipChange>(&step)) {
    ProposeStep(core, *change);
  } else if (const auto* transfer = std::get_if<RosterPlanner::TransferTo>(&step)) {
    SLOG_INFO("this server is to lose its vote: transferring leadership to server {}", ServerNumber(transfer->server));
    core.TransferLeadership(transfer->server);
  } else if (const auto* result = std::get_if<interfaces::ChangeResult>(&step)) {
    if (*result != interfaces::ChangeResult::kCompleted) {
      SLOG_WARN("the change to servers {} made no progress for {} s and {}; check that they run and can be reached",
                DescribeServers(roster_.target), absl::ToInt64Seconds(RosterPlanner::kStallTimeout),
                *result == interfaces::ChangeResult::kWithdrawn ? "is withdrawn" : "may now be superseded");
    }
    return deps_.state_machine->EncodeChangeResult(roster_.state.change, *result);
  }
  return std::nullopt;
}

}  // namespace synod::node
