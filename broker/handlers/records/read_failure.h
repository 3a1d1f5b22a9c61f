// What a client is told when the leader cannot read its log (B45).
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/log/partition_log.h"

namespace synod::broker::handlers {

// The error code for a read from `offset` that ended in `status`. Clients retry kKafkaStorageError in silence, so a
// gap that every replica has lost gives kCorruptMessage, which they pass on to the application.
ErrorCode ErrorOfRead(const replication::Partition& partition, const absl::Status& status, int64_t offset);

// As PartitionLog::FindTime, but also DataLoss if the match directly follows damage, which may hide an earlier one.
absl::StatusOr<log::TimeMatch> FindTimeUnlessDamaged(const replication::Partition& partition, int64_t timestamp_ms,
                                                     int64_t limit_offset);

// The error code for a search by time that ended in `status`. A search does not record where it met corruption, so
// this has the replica verified if no damage is known.
ErrorCode OnSearchFailed(const DataParts& parts, const replication::Partition& partition, const absl::Status& status);

}  // namespace synod::broker::handlers
