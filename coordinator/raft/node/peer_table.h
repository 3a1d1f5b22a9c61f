// What a server knows about the peers that are connected to it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/transport.h"

namespace synod::node {

// Loop only. What a peer reported is forgotten when it disconnects: it may come back with another binary or disk.
class PeerTable {
 public:
  void OnConnected(const interfaces::PeerHello& hello);
  // Returns false if the peer was not connected.
  bool OnDisconnected(ServerId peer);
  void OnReport(ServerId peer, const interfaces::DigestReport& report);

  // Includes peers of no ensemble or of another one.
  const std::map<ServerId, interfaces::PeerHello>& connected() const { return connected_; }
  // Distinguishes the connections to one peer. REQUIRES that the peer is connected.
  uint64_t ConnectionNumber(ServerId peer) const;
  // The highest state machine version that the peer supports; nullopt until it has reported one.
  std::optional<uint32_t> SupportedVersion(ServerId peer) const;
  // True if no disk is known to be low, or a majority of the voters is connected and has free space. One full disk does
  // not stop writes that grow the state.
  bool MajorityHasRoom(const consensus::Configuration& configuration, ServerId self, bool own_disk_low) const;

 private:
  std::map<ServerId, interfaces::PeerHello> connected_;
  std::map<ServerId, uint64_t> connection_counts_;
  std::map<ServerId, uint32_t> supported_versions_;
  std::set<ServerId> low_disks_;
};

}  // namespace synod::node
