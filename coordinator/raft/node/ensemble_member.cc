#include "coordinator/raft/node/ensemble_member.h"

#include <utility>

#include "absl/strings/str_format.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::node {

EnsembleMember::EnsembleMember(Options options, Dependencies dependencies)
    : options_(std::move(options)),
      deps_(std::move(dependencies)),
      ensemble_(options_.ensemble),
      lineage_(ensemble_ == EnsembleId(0) ? interfaces::Lineage() : options_.lineage),
      formation_(options_.self, options_.address, options_.seeds, options_.form_without_peers, options_.wiped,
                 options_.guards) {}

std::string EnsembleMember::Refusal() const {
  if (!lineage_.superseded()) return "";
  return absl::StrFormat(
      "ensemble %016x was superseded by the restored or recovered ensemble %016x; stop this server, run "
      "`synod-coordinator --rejoin FILE` and start it again",
      ensemble_.value(), lineage_.successor.value());
}

absl::Status EnsembleMember::OnLineage(EnsembleId ensemble, const interfaces::Lineage& lineage) {
  formation_.HeardOf(ensemble, lineage);
  const interfaces::Lineage after = lineage_.AfterMeeting(ensemble_, ensemble, lineage);
  if (after == lineage_) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(deps_.save_lineage(after));
  lineage_ = after;
  SLOG_ERROR("no longer voting or serving: {}", Refusal());
  UpdateHello({});
  return absl::OkStatus();
}

std::vector<ServerId> EnsembleMember::ConnectedPeers() const {
  std::vector<ServerId> connected;
  for (const auto& [peer, hello] : deps_.peers->connected()) {
    if (hello.ensemble == ensemble_) connected.push_back(peer);
  }
  return connected;
}

void EnsembleMember::UpdateHello(const consensus::Configuration& configuration) {
  interfaces::PeerHello hello;
  hello.identity = options_.self;
  hello.ensemble = ensemble_;
  hello.empty = ensemble_ == EnsembleId(0) && options_.empty && !options_.wiped && !forming_alone_ &&
                options_.guards.lineage == EnsembleId(0);
  hello.seed_hash = SeedHash(options_.seeds);
  hello.address = options_.address;
  hello.configuration = configuration;
  hello.lineage = lineage_;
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
  // First, because a lineage without an ensemble means nothing after a crash, but an ensemble without one does.
  if (decision.lineage != options_.lineage) SYNOD_RETURN_IF_ERROR(deps_.save_lineage(decision.lineage));
  SYNOD_RETURN_IF_ERROR(deps_.save_founding(decision.ensemble, decision.configuration));
  ensemble_ = decision.ensemble;
  lineage_ = decision.lineage;
  return std::optional(std::move(decision.configuration));
}

}  // namespace synod::node
