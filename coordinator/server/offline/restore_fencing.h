// K4: what must hold of the other servers before a restore or a recovery founds a new ensemble.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/raft/node/formation.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/offline/peer_probe.h"
#include "coordinator/server/offline/restore_options.h"
#include "coordinator/server/offline/restore_source.h"

namespace synod::server {

// Asks the servers of the file and, except for a clone, the source's voters that the file does not list. Of the latter
// only those that still belong to the source's lineage are returned.
absl::StatusOr<std::vector<PeerProbe>> ProbeOldAndNewServers(const ServerConfig& config, const RestoreOptions& options,
                                                             const RestoreSource& source);

// FailedPrecondition, with what to do: a server has a quorum or a newer history, or the old voters could still form a
// majority and the operator has not confirmed that they are stopped.
absl::Status CheckOldEnsemble(const ServerConfig& config, const RestoreOptions& options, const RestoreSource& source,
                              const std::vector<PeerProbe>& probes);

}  // namespace synod::server
