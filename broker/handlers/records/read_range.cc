#include "broker/handlers/records/read_range.h"

#include <string>

#include "broker/handlers/records/load_missing.h"

namespace synod::broker::handlers {
namespace {

constexpr size_t kMaxRangeBytes = 1 << 20;  // unless one batch is larger
constexpr int kMaxRangeLoads = 10;

}  // namespace

void ReadRange::Read(const protocol::ReadRangeRequest& request, int round,
                     Respond<protocol::ReadRangeResponse> respond) {
  const auto refuse = [&respond](ErrorCode error) { respond({.error_code = static_cast<int16_t>(error)}); };
  replication::Partition* const partition = parts_.replicas->Find(request.topic_id, request.partition);
  if (partition == nullptr) return refuse(ErrorCode::kUnknownTopicOrPartition);
  if (partition->retired() || partition->broken() || !partition->directory()->responsive())
    return refuse(ErrorCode::kKafkaStorageError);
  log::PartitionLog& log = *partition->log();
  log.DistrustPageCache();
  const int64_t from = request.from_offset;
  if (from >= request.to_offset) return refuse(ErrorCode::kNone);
  if (from >= log.end_offset() && from < log.damaged_end()) return refuse(ErrorCode::kKafkaStorageError);
  // After a link's rewind the same epochs and offsets may name other records.
  if (from < log.start_offset() || from >= log.end_offset() || from < log.compacted_offset() ||
      request.rewound_in != log.rewind_state().rewound_in) {
    return refuse(ErrorCode::kOffsetOutOfRange);
  }
  std::string records;
  absl::StatusOr<size_t> read = log.Read(from, request.to_offset, kMaxRangeBytes, /*at_least_one=*/true, &records);
  // The range may end within its first batch.
  if (read.ok() && *read == 0) read = log.Read(from, log.end_offset(), 0, /*at_least_one=*/true, &records);
  if (absl::IsUnavailable(read.status()) && round < kMaxRangeLoads) {
    return LoadMissing(parts_, *partition, /*round=*/0,
                       scope_.Bind([this, request, round, respond = std::move(respond)]() mutable {
                         Read(request, round + 1, std::move(respond));
                       }));
  }
  if (read.ok()) return respond({.records = records});
  partition->CheckInSync();
  refuse(ErrorCode::kKafkaStorageError);
}

}  // namespace synod::broker::handlers
