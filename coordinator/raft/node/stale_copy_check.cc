#include "coordinator/raft/node/stale_copy_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {
namespace {

// Servers that know an earlier state-machine version only would close the connection on the frame (M9).
constexpr uint32_t kVersionWithAcknowledged = 3;

// Stands for the storage id in the note of a voter that was sent its notice. The index is then the end of the leader's
// log at that time: a voter that acknowledges a later entry has read the notice and is still running.
constexpr StorageId kNoticeSent(0);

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
  const auto found = acknowledged_.find(peer.server);
  if (found == acknowledged_.end() || found->second.first == kNoticeSent) return std::nullopt;
  const auto [storage, index] = found->second;
  acknowledged_.erase(found);
  if (storage != peer.storage || core.role() != consensus::Role::kLeader ||
      peers.SupportedVersion(peer.server).value_or(0) < kVersionWithAcknowledged) {
    return std::nullopt;
  }
  const consensus::CoreStatus status = core.Status();
  // The leader, unless it is losing its vote, and the voters that answer and are not about to start over themselves.
  size_t remaining = core.configuration().VoterCount();
  for (const consensus::PeerProgress& progress : status.peers) {
    if (!core.configuration().IsVoter(progress.identity)) continue;
    const ServerId server = progress.identity.server;
    const auto other = acknowledged_.find(server);
    const bool in_doubt =
        other != acknowledged_.end() && (other->second.first != kNoticeSent || progress.match <= other->second.second);
    if (server == peer.server || in_doubt || !progress.recently_active || !peers.connected().contains(server))
      --remaining;
  }
  if (remaining < consensus::Majority(core.configuration().VoterCount())) return std::nullopt;
  acknowledged_[peer.server] = {kNoticeSent, status.last};
  return interfaces::Acknowledged{index};
}

absl::Status StaleCopyCheck::Check(ServerId from, const interfaces::Acknowledged& notice) const {
  const auto end = own_end_.find(from);
  if (end == own_end_.end() || end->second >= notice.index) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "this server runs on an old copy of its data directory, or its disk lost synced writes: its log ended at index ",
      end->second.value(), ", but it had acknowledged index ", notice.index.value(), " to server ", ServerNumber(from),
      ". Start it again; it then sets the directory aside and copies the leader's data"));
}

}  // namespace synod::node
