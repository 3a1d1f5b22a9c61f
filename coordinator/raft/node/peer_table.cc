#include "coordinator/raft/node/peer_table.h"

#include "coordinator/base/check.h"
#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {

void PeerTable::OnConnected(const interfaces::PeerHello& hello) {
  connected_[hello.identity.server] = hello;
  ++connection_counts_[hello.identity.server];
}

bool PeerTable::OnDisconnected(ServerId peer) {
  if (connected_.erase(peer) == 0) return false;
  low_disks_.erase(peer);
  supported_versions_.erase(peer);
  return true;
}

void PeerTable::OnReport(ServerId peer, const interfaces::DigestReport& report) {
  supported_versions_[peer] = report.state_machine_version_known;
  if (report.disk_low) {
    low_disks_.insert(peer);
  } else {
    low_disks_.erase(peer);
  }
}

uint64_t PeerTable::ConnectionNumber(ServerId peer) const {
  SYNOD_CHECK(connected_.contains(peer));
  return connection_counts_.at(peer);
}

std::optional<uint32_t> PeerTable::SupportedVersion(ServerId peer) const {
  const auto it = supported_versions_.find(peer);
  if (it == supported_versions_.end()) return std::nullopt;
  return it->second;
}

bool PeerTable::MajorityHasRoom(const consensus::Configuration& configuration, ServerId self, bool own_disk_low) const {
  if (!own_disk_low && low_disks_.empty()) return true;
  size_t with_room = 0;
  for (const consensus::Member& member : configuration.members) {
    const ServerId server = member.identity.server;
    const bool has_room = server == self ? !own_disk_low : connected_.contains(server) && !low_disks_.contains(server);
    if (member.role == consensus::MemberRole::kVoter && has_room) ++with_room;
  }
  return with_room >= consensus::Majority(configuration.VoterCount());
}

}  // namespace synod::node
