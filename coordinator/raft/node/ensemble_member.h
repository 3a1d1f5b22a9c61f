// A server's place in its ensemble (D10): forming or joining one, and what it says of itself in the handshake.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/raft/consensus/core.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/node/event_log.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/raft/node/peer_table.h"

namespace synod::node {

// Loop only. Invariant: the ensemble id is set at most once, and only after it is durable.
class EnsembleMember {
 public:
  struct Options {
    consensus::Identity self;
    std::string address;
    std::vector<Seed> seeds;
    bool form_without_peers = false;
    // What was found on disk.
    EnsembleId ensemble;
    bool empty = true;
    bool wiped = false;
    interfaces::Lineage lineage;
    FormationGuards guards;
  };
  struct Dependencies {
    interfaces::Transport* transport = nullptr;
    const PeerTable* peers = nullptr;
    EventLog* event_log = nullptr;
    // Makes the ensemble id and the first configuration durable.
    std::function<absl::Status(EnsembleId, const consensus::Configuration&)> save_founding;
    std::function<absl::Status(const interfaces::Lineage&)> save_lineage;
  };

  EnsembleMember(Options options, Dependencies dependencies);

  // 0 until an ensemble is formed or joined.
  EnsembleId ensemble() const { return ensemble_; }
  const interfaces::Lineage& lineage() const { return lineage_; }
  // Why a superseded server serves no clients; empty for any other.
  std::string Refusal() const;
  // The connected peers of this ensemble, in ascending order.
  std::vector<ServerId> ConnectedPeers() const;

  // Sets what later handshakes say. The configuration is empty while no ensemble exists.
  void UpdateHello(const consensus::Configuration& configuration);

  void OnPeerUp(const interfaces::PeerHello& hello) { formation_.Heard(hello); }
  void OnPeerDown(ServerId peer) { formation_.Lost(peer); }
  // Records a successor, durably (K4). An error is that of save_lineage.
  absl::Status OnLineage(EnsembleId ensemble, const interfaces::Lineage& lineage);
  void OnListened(absl::Duration time) { formation_.Advance(time); }
  // Forms or joins an ensemble if enough is known, and returns the configuration to start from. An error is that of
  // save_founding. REQUIRES that there is no ensemble yet.
  absl::StatusOr<std::optional<consensus::Configuration>> TryJoin();

 private:
  const Options options_;
  const Dependencies deps_;
  EnsembleId ensemble_;
  interfaces::Lineage lineage_;
  Formation formation_;
  bool forming_alone_ = false;  // as the hello says
};

}  // namespace synod::node
