// Finds a voter that was restarted on an old copy of its data directory (K8).
//
// When a voter disconnects, its leader notes how much of the committed log it had acknowledged, and tells it when it is
// back. A server whose log was shorter than that when it connected has forgotten acknowledgements, and perhaps votes.
// A copy is missed if that leader has restarted meanwhile, or if another one repaired the log first.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/peer_table.h"

namespace synod::node {

// Loop only.
class StaleCopyCheck {
 public:
  // Call both before the core is told.
  void OnPeerUp(const consensus::Core& core, ServerId peer);
  void OnPeerDown(const consensus::Core& core, ServerId peer);

  // What to send to a peer that has reported its version. Nothing if the other voters that are connected could not
  // replace it: replication then repairs its log, and the ensemble keeps its quorum.
  std::optional<interfaces::Acknowledged> TakeNotice(const consensus::Core& core, const PeerTable& peers,
                                                     const consensus::Identity& peer);
  // DataLoss if this server has lost entries that `from` knows it to have acknowledged.
  absl::Status Check(ServerId from, const interfaces::Acknowledged& notice) const;

 private:
  std::map<ServerId, std::pair<StorageId, LogIndex>> acknowledged_;  // by the voters that have disconnected
  std::map<ServerId, LogIndex> own_end_;                             // when each peer last connected
};

}  // namespace synod::node
