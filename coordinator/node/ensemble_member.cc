#include "coordinator/node/ensemble_member.h"

#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"

namespace synod::node {
namespace {

constexpr absl::Duration kMembershipInterval = absl::Milliseconds(50);

}  // namespace

EnsembleMember::EnsembleMember(Options options, Dependencies dependencies)
    : options_(std::move(options)),
      deps_(std::move(dependencies)),
      ensemble_(options_.ensemble),
      formation_(options_.self, options_.address, options_.seeds, options_.form_without_peers, options_.wiped),
      keeper_(options_.seeds) {}

std::vector<ServerId> EnsembleMember::ConnectedPeers() const {
  std::vector<ServerId> connected;
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    if (hello.ensemble == ensemble_) connected.push_back(peer);
  }
  return connected;
}

void EnsembleMember::ConnectToSeeds() {
  std::vector<std::pair<ServerId, std::string>> addresses;
  for (const Seed& seed : options_.seeds) {
    if (seed.server != options_.self.server) addresses.emplace_back(seed.server, seed.address);
  }
  deps_.transport->SetPeers(addresses);
}

void EnsembleMember::UpdateHello(const consensus::Configuration& configuration) {
  interfaces::PeerHello hello;
  hello.identity = options_.self;
  hello.ensemble = ensemble_;
  hello.empty = ensemble_ == EnsembleId(0) && options_.empty && !options_.wiped && !forming_alone_;
  hello.seed_hash = SeedHash(options_.seeds);
  hello.address = options_.address;
  hello.configuration = configuration;
  deps_.transport->SetHello(hello);
}

absl::StatusOr<std::optional<consensus::Configuration>> EnsembleMember::TryJoin() {
  SYNOD_CHECK_EQ(ensemble_, EnsembleId(0));
  FormationDecision decision = formation_.Decide();
  deps_.event_log->OnFormation(decision);
  if (decision.kind == FormationDecision::Kind::kWait) {
    const bool alone = formation_.AboutToFormAlone();
    if (std::exchange(forming_alone_, alone) != alone) UpdateHello({});
    return std::optional<consensus::Configuration>();
  }
  if (decision.kind == FormationDecision::Kind::kForm && options_.form_without_peers) {
    SLOG_WARN("remove formWithoutPeers from the configuration: after a lost disk it can form a second ensemble");
  }
  SYNOD_RETURN_IF_ERROR(deps_.save_founding(decision.ensemble, decision.configuration));
  ensemble_ = decision.ensemble;
  return std::optional(std::move(decision.configuration));
}

void EnsembleMember::Introduce(consensus::Core& core, const interfaces::PeerHello& hello) const {
  if (hello.ensemble != ensemble_) return;
  core.PeerConnected(hello.identity);
  if (core.role() == consensus::Role::kLeader && !core.configuration().IsMember(hello.identity)) {
    core.AddGuest(hello.identity);
  }
}

void EnsembleMember::IntroduceAll(consensus::Core& core) const {
  for (const auto& [peer, hello] : deps_.peers->connected()) Introduce(core, hello);
}

void EnsembleMember::KeepMembership(consensus::Core& core, absl::Duration now) {
  if (now < next_membership_check_) return;
  next_membership_check_ = now + kMembershipInterval;
  // A configuration change may have turned a connected peer into a guest.
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    if (hello.ensemble == ensemble_ && !core.configuration().IsMember(hello.identity)) core.AddGuest(hello.identity);
  }
  const std::optional<consensus::MembershipChange> change = keeper_.Next(core.Status(), core.configuration());
  if (!change || core.ProposeMembership(*change) != consensus::ProposeResult::kAccepted) return;
  SLOG_INFO("server {} has caught up: proposing to {}", ServerNumber(change->member.identity.server),
            change->kind == consensus::MembershipChange::Kind::kRemove ? "remove its previous storage" : "add it");
}

}  // namespace synod::node
