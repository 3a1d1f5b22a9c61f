// topic restore --groups-only: commits the offsets of a restore point in topics that exist.
#pragma once

#include "absl/status/status.h"
#include "broker/tools/cli/backup/restore_plan.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

absl::Status RestoreGroupOffsets(Environment& env, const TopicRestoreOptions& options, stores::ObjectStore* store,
                                 BrokerConnections& brokers);

}  // namespace synod::cli
