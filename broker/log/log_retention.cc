#include "broker/log/log_retention.h"

#include <algorithm>
#include <memory>

#include "broker/log/batch_scanner.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// How far after the largest timestamp of a segment the loop searches for batches without one.
constexpr uint64_t kUntimedSearchBytes = 16 << 20;

}  // namespace

absl::StatusOr<DeletedSegments> LogRetention::Apply(int64_t stable_offset, int64_t now_ms) {
  DeletedSegments deleted;
  if (segments_.empty()) return deleted;
  const Segment& active = segments_.active();
  const int64_t age_max = settings_.SegmentAgeMax(directory_.path(), active.base_offset);
  if (now_ms - active.created_ms >= age_max || IsExpired(segments_.size() - 1, now_ms)) segments_.SealActive();
  const size_t sealed = segments_.active_sealed() ? segments_.size() : segments_.size() - 1;
  int64_t excess =
      settings_.delete_old && settings_.retention_bytes >= 0 ? segments_.size_bytes() - settings_.retention_bytes : 0;
  size_t count = 0;
  for (; count < sealed && segments_.EndOf(count) <= stable_offset; ++count) {
    const auto bytes = static_cast<int64_t>(segments_[count].bytes);
    // A segment that compaction has emptied is kept: compaction never moves the start of the log.
    if (segments_.EndOf(count) <= segments_.state().start_offset) {
      deleted.cause = "log start offset";
    } else if (excess > 0 && excess >= bytes) {
      deleted.cause = "retention.bytes";
    } else if (IsExpired(count, now_ms)) {
      deleted.cause = "retention.ms";
    } else {
      break;
    }
    excess -= bytes;
  }
  if (count == 0) return deleted;
  deleted.count = segments_.size();
  deleted.bytes = segments_.size_bytes();
  SYNOD_RETURN_IF_ERROR(truncator_.DeleteOldest(count));
  deleted.count -= segments_.size();
  deleted.bytes -= segments_.size_bytes();
  return deleted;
}

bool LogRetention::IsExpired(size_t i, int64_t now_ms) {
  return settings_.delete_old && settings_.retention_ms >= 0 && IsOlderThan(i, settings_.retention_ms, now_ms);
}

bool LogRetention::IsOlderThan(size_t i, int64_t age_ms, int64_t now_ms) {
  const Segment& segment = segments_[i];
  const auto old = [&](int64_t time_ms) { return now_ms - time_ms > age_ms; };
  // No record is younger than the next segment, so a producer's clock that runs ahead cannot keep data forever.
  if (i + 1 < segments_.size() && old(segments_[i + 1].created_ms)) return true;
  if (segment.largest_timestamp >= 0 && !old(segment.largest_timestamp)) return false;
  if (segment.untimed_write_ms == Segment::kUnknown) {
    // An earlier process or compaction wrote the file. While it cannot be examined, it is kept.
    const absl::StatusOr<int64_t> modified_ms =
        directory_.file_system()->ModifiedMillis(directory_.PathOf(segment.LogName()));
    if (!modified_ms.ok()) return false;
    const int64_t written_ms = std::max(*modified_ms, segment.created_ms);
    if (old(written_ms)) return true;
    const absl::StatusOr<bool> untimed = EndsUntimed(i);
    if (!untimed.ok()) return false;
    segments_.SetUntimedWriteTime(i, *untimed ? written_ms : -1);
  }
  return segment.untimed_write_ms < 0 || old(segment.untimed_write_ms);
}

absl::StatusOr<bool> LogRetention::EndsUntimed(size_t i) {
  const Segment& segment = segments_[i];
  if (segment.largest_timestamp < 0) return true;
  SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(i));
  SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, segments_.Open(i));
  const uint64_t from = index.ForTime(segment.largest_timestamp).position;
  BatchScanner scanner(file.get(), from, std::min(segment.bytes, from + kUntimedSearchBytes),
                       BatchScanner::Depth::kHeaders);
  while (scanner.Next()) {
    if (scanner.header().max_timestamp < 0) return true;
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  return false;
}

}  // namespace synod::broker::log
