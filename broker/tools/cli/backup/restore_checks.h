// Finds all that would stop a restore halfway, before anything is changed (P11). docs/topic_backup.md lists the rights.
#pragma once

#include <cstddef>

#include "absl/status/statusor.h"
#include "broker/tools/cli/backup/restore_groups.h"
#include "broker/tools/cli/backup/restore_plan.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/cluster_znodes.h"

namespace synod::cli {

// Both add to the plan's problems and warnings, and fail only if they cannot ask. `groups` are to be committed.
// The first returns how many bytes of batches a request may have.
absl::StatusOr<size_t> CheckTopicRestore(BrokerConnections& brokers, ClusterZnodes& znodes,
                                         const RestoredGroups& groups, bool records_loss, RestorePlan* plan);
absl::Status CheckGroupRestore(BrokerConnections& brokers, const RestoredGroups& groups, RestorePlan* plan);

}  // namespace synod::cli
