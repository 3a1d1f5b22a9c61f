// What the other servers of a configuration file say about themselves, for the commands that found an ensemble (K4).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/interfaces/lineage.h"
#include "coordinator/server/config/config.h"

namespace synod::server {

struct PeerProbe {
  ServerId server;
  std::string address;  // host:peerPort
  bool reachable = false;
  bool refused = false;  // it is reachable, but TLS keeps it from answering
  std::string error;     // why it has not answered
  EnsembleId ensemble;   // 0: none, or not known
  interfaces::Lineage lineage;
  // Empty if the server cannot tell. One that is superseded or of an earlier release does not tell its log end. The
  // latter tells whether it has a quorum only if its client port can be reached.
  std::optional<bool> has_quorum;
  std::optional<consensus::LogEnd> last;
};

// Asks all servers but this one, in parallel, and returns their answers in the order of config.seeds. The servers'
// connections, terms and logs are not affected. An error means that the stores for TLS cannot be read.
absl::StatusOr<std::vector<PeerProbe>> ProbePeers(const ServerConfig& config);

// The client addresses, this server's included, at which something answers `srvr` although it is not among the
// reachable `peers`. Before an import, that is ZooKeeper.
std::vector<std::string> FindOtherServersOnClientPorts(const ServerConfig& config, const std::vector<PeerProbe>& peers);

}  // namespace synod::server
