#include "coordinator/node/stale_copy_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/consensus/quorum.h"

namespace synod::node {
namespace {

// Servers that know an earlier state-machine version only would close the connection on the frame (M9).
constexpr uint32_t kVersionWithAcknowledged = 3;

}  // namespace

void StaleCopyCheck::OnPeerUp(const consensus::Core& core, ServerId peer) {
  const consensus::CoreStatus status = core.Status();
  own_end_[peer] = std::max(status.last, status.vote_end.index);
}

void StaleCopyCheck::OnPeerDown(const consensus::Core& core, ServerId peer) {
  const consensus::CoreStatus status = core.Status();
  for (const consensus::PeerProgress& progress : status.peers) {
    if (progress.identity.server != peer || !core.configuration().IsVoter(progress.identity)) continue;
    // A later leader may truncate what is not committed.
    acknowledged_[peer] = {progress.identity.storage, std::min(progress.match, status.commit)};
  }
}

std::optional<interfaces::Acknowledged> StaleCopyCheck::TakeNotice(const consensus::Core& core, const PeerTable& peers,
                                                                   const consensus::Identity& peer) {
  const auto noted = acknowledged_.extract(peer.server);
  if (noted.empty() || noted.mapped().first != peer.storage || core.role() != consensus::Role::kLeader ||
      peers.SupportedVersion(peer.server).value_or(0) < kVersionWithAcknowledged) {
    return std::nullopt;
  }
  size_t others = 1;
  for (const auto& [server, hello] : peers.connected()) {
    if (server != peer.server && core.configuration().IsVoter(hello.identity)) ++others;
  }
  if (others < consensus::Majority(core.configuration().VoterCount())) return std::nullopt;
  return interfaces::Acknowledged{noted.mapped().second};
}

absl::Status StaleCopyCheck::Check(ServerId from, const interfaces::Acknowledged& notice) const {
  const auto end = own_end_.find(from);
  if (end == own_end_.end() || end->second >= notice.index) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "this server runs on an old copy of its data directory: its log ended at index ", end->second.value(),
      ", but it had acknowledged index ", notice.index.value(), " to server ", ServerNumber(from),
      ". Start it again; it then sets the directory aside and copies the leader's data"));
}

}  // namespace synod::node
