// Both ends of log repair (D6): fetches this server's damaged entries from its peers, and answers their requests.
#pragma once

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/log_storage.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/peer_table.h"
#include "coordinator/raft/node/repairer.h"

namespace synod::node {

// Loop only. Answer and OnReply require that the core's output has been carried out: a truncation that only the core
// knows of would pair an entry with a term of another branch.
class RepairExchange {
 public:
  RepairExchange(interfaces::LogStorage* log, interfaces::Transport* transport, const PeerTable* peers)
      : log_(log), transport_(transport), peers_(peers) {}

  // Asks all peers for a damaged entry, if there is one and a request is due.
  void Tick(absl::Duration now, consensus::Core& core);
  // Sends the reply. Returns whether it contains the entry.
  bool Answer(const consensus::Core& core, ServerId from, const interfaces::RepairRequest& request,
              LogIndex snapshot_index);
  // Returns whether an entry was repaired. If only the peer's snapshot covers the entry, asks for that snapshot, unless
  // one is being received. An error is the log's, and fatal for the server.
  absl::StatusOr<bool> OnReply(consensus::Core& core, ServerId from, const interfaces::RepairReply& reply,
                               bool receiving_snapshot);
  void OnSnapshotInstalled() { repairer_.Mended(); }

 private:
  interfaces::LogStorage* const log_;
  interfaces::Transport* const transport_;
  const PeerTable* const peers_;
  Repairer repairer_;
  LogIndex last_logged_;  // the damaged entry that the latest warning named
};

}  // namespace synod::node
