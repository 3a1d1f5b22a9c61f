#include "broker/handlers/records/read_range.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "broker/handlers/records/load_missing.h"
#include "broker/model/record_batch.h"

namespace synod::broker::handlers {
namespace {

using protocol::ReadRangeRequest;
using protocol::ReadRangeResponse;

constexpr size_t kMaxRangeBytes = 1 << 20;  // unless one batch is larger
constexpr int kMaxRangeLoads = 10;

ReadRangeResponse RangeRefusal(ErrorCode error, int64_t lacks_to = 0) {
  return {.error_code = static_cast<int16_t>(error), .to_offset = lacks_to};
}

std::optional<ReadRangeResponse> RefuseRange(replication::Partition* partition, const ReadRangeRequest& request) {
  const log::PartitionLog& log = *partition->log();
  const int64_t from = request.from_offset;
  // After a link's rewind the same epochs and offsets may name other records.
  if (from >= log.end_offset() || request.rewound_in != log.rewind_state().rewound_in ||
      (request.cleaned_offset < 0 && from < log.compacted_offset())) {
    return RangeRefusal(ErrorCode::kOffsetOutOfRange, request.to_offset);
  }
  if (from < log.start_offset()) return RangeRefusal(ErrorCode::kOffsetOutOfRange, log.start_offset());
  if (const auto damage = log.NextDamage(from); damage.has_value() && damage->from == from)
    return RangeRefusal(ErrorCode::kKafkaStorageError, damage->to);
  const int64_t cleaned = std::max(log.cleaned_offset(), log.settings().compact ? 0 : log.purged_offset());
  if (cleaned >= request.cleaned_offset) return std::nullopt;
  return RangeRefusal(ErrorCode::kOffsetNotAvailable,
                      partition->CompactTo(request.cleaned_offset) ? 0 : request.to_offset);
}

// `records` were read from the range's beginning, and may go beyond its end.
ReadRangeResponse DescribeRange(const log::PartitionLog& log, const ReadRangeRequest& request,
                                std::string_view records) {
  const int64_t from = request.from_offset;
  const std::optional<log::OffsetRange> damage = log.NextDamage(from);
  int64_t to = std::min(request.to_offset, damage.has_value() ? damage->from : log.end_offset());
  size_t bytes = 0;
  for (int64_t next = from; bytes < records.size();) {
    const BatchHeader batch = BatchHeader::Decode(records.substr(bytes));
    if (batch.base_offset >= to) break;
    bytes += batch.size_bytes();
    next = batch.next_offset();
    if (bytes == records.size() || next > to) to = next;
  }
  log::EpochEnd common = log.EndOfEpoch(LeaderEpoch(request.last_epoch));
  if (common.end_offset < 0) common = {log.last_epoch(), log.end_offset()};
  ReadRangeResponse response{.records = records.substr(0, bytes),
                             .to_offset = to,
                             .intact_from = log.start_offset(),
                             .epoch = common.epoch.value(),
                             .epoch_end_offset = common.end_offset,
                             .end_offset = log.end_offset(),
                             .cleaned_offset = log.cleaned_offset(),
                             .purged_offset = log.purged_offset(),
                             .compacted_offset = log.compacted_offset()};
  for (const log::OffsetRange& earlier : log.damage()) {
    if (earlier.to <= from) response.intact_from = std::max(response.intact_from, earlier.to);
  }
  for (const log::AbortedTransaction& aborted : log.AbortedTransactions(from, to))
    response.uncommitted.push_back({aborted.producer_id, aborted.first_offset, aborted.marker_offset});
  for (const auto& [id, open] : log.open_transactions()) {
    if (open.first_offset < to) response.uncommitted.push_back({id, open.first_offset, INT64_MAX});
  }
  return response;
}

}  // namespace

void ReadRange::Read(const ReadRangeRequest& request, int round, Respond<ReadRangeResponse> respond) {
  replication::Partition* const partition = parts_.replicas->Find(request.topic_id, request.partition);
  if (partition == nullptr) return respond(RangeRefusal(ErrorCode::kUnknownTopicOrPartition));
  if (partition->retired() || partition->broken() || !partition->directory()->responsive())
    return respond(RangeRefusal(ErrorCode::kKafkaStorageError));
  log::PartitionLog& log = *partition->log();
  log.DistrustPageCache();
  if (request.from_offset >= request.to_offset) return respond(RangeRefusal(ErrorCode::kNone));
  if (const std::optional<ReadRangeResponse> refusal = RefuseRange(partition, request)) return respond(*refusal);
  std::string records;
  const absl::Status read =
      log.Read(request.from_offset, log.end_offset(), kMaxRangeBytes, /*at_least_one=*/true, &records).status();
  if (absl::IsUnavailable(read) && round < kMaxRangeLoads) {
    return LoadMissing(parts_, *partition, /*round=*/0,
                       scope_.Bind([this, request, round, respond = std::move(respond)]() mutable {
                         Read(request, round + 1, std::move(respond));
                       }));
  }
  if (read.ok()) return respond(DescribeRange(log, request, records));
  // The read may have found damage there, or after offsets that compaction has emptied.
  const std::optional<log::OffsetRange> damage = log.NextDamage(request.from_offset);
  if (!absl::IsDataLoss(read) || !damage.has_value()) {
    respond(RangeRefusal(ErrorCode::kKafkaStorageError));
  } else {
    respond(damage->from == request.from_offset ? RangeRefusal(ErrorCode::kKafkaStorageError, damage->to)
                                                : DescribeRange(log, request, ""));
  }
  partition->CheckInSync();
}

}  // namespace synod::broker::handlers
