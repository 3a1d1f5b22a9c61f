#include "broker/handlers/records/read_failure.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/replication/log_damage.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::handlers {

ErrorCode ErrorOfRead(const replication::Partition& partition, const absl::Status& status, int64_t offset) {
  const replication::ReplicaRepair& repair = partition.damage().repair();
  const std::optional<replication::Gap> gap = absl::IsDataLoss(status) ? repair.GapAt(offset) : std::nullopt;
  return gap.has_value() && repair.IsLost(*gap) ? ErrorCode::kCorruptMessage : ErrorCode::kKafkaStorageError;
}

absl::StatusOr<log::TimeMatch> FindTimeUnlessDamaged(const replication::Partition& partition, int64_t timestamp_ms,
                                                     int64_t limit_offset) {
  SYNOD_ASSIGN_OR_RETURN(const log::TimeMatch match, partition.log()->FindTime(timestamp_ms, limit_offset));
  if (!std::ranges::contains(partition.log()->damage(), match.offset, &log::OffsetRange::to)) return match;
  return absl::DataLossError(absl::StrCat("the records before offset ", match.offset, " are damaged"));
}

ErrorCode OnSearchFailed(const DataParts& parts, const replication::Partition& partition, const absl::Status& status) {
  SLOG_ERROR_LIMITED("{}: cannot look up an offset by timestamp: {}", partition.name().ToString(),
                     std::string(status.message()));
  if (absl::IsDataLoss(status) && partition.log()->damage().empty())
    parts.replicas->ScrubberOf(partition.directory()).Request(partition.name());
  return ErrorOfRead(partition, status, partition.log()->start_offset());
}

}  // namespace synod::broker::handlers
