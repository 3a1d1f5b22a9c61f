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

bool WasPastRetention(const std::vector<Segment>& segments, size_t i, const TopicSettings& settings, int64_t now_ms) {
  if (!settings.delete_old) return false;
  int64_t later_bytes = 0;
  for (size_t later = i + 1; later < segments.size(); ++later)
    later_bytes += static_cast<int64_t>(segments[later].bytes);
  const int64_t newest_ms = segments[i].largest_timestamp >= 0 ? segments[i].largest_timestamp : INT64_MAX;
  const int64_t age_ms = now_ms - std::min(newest_ms, segments[i + 1].created_ms);
  return (settings.retention_bytes >= 0 && later_bytes >= settings.retention_bytes) ||
         (settings.retention_ms >= 0 && age_ms > settings.retention_ms);
}

Expiry LogRetention::FindExpired(int64_t stable_offset, int64_t now_ms) {
  Expiry expiry;
  if (segments_.empty()) return expiry;
  const Segment& active = segments_.active();
  const int64_t age_max = settings_.SegmentAgeMax(directory_.path(), active.base_offset);
  if (now_ms - active.created_ms >= age_max || IsExpired(segments_.size() - 1, now_ms)) segments_.SealActive();
  expiry.offset = expiry.provable_offset = ProvablyExpiredOffset(stable_offset, now_ms);
  int64_t excess =
      settings_.delete_old && settings_.retention_bytes >= 0 ? segments_.size_bytes() - settings_.retention_bytes : 0;
  for (size_t i = 0; i < sealed() && segments_.EndOf(i) <= stable_offset; ++i) {
    const auto bytes = static_cast<int64_t>(segments_[i].bytes);
    // A segment that compaction has emptied is kept: compaction never moves the start of the log.
    if (segments_.EndOf(i) > segments_.state().start_offset) {
      const bool too_large = excess > 0 && excess >= bytes;
      if (!too_large && !IsExpired(i, now_ms)) break;
      expiry.cause = too_large ? "retention.bytes" : "retention.ms";
      expiry.offset = std::max(expiry.offset, segments_.EndOf(i));
    }
    excess -= bytes;
  }
  return expiry;
}

// Everything before a segment is older than its first write, and is too much if the rest reaches retention.bytes.
int64_t LogRetention::ProvablyExpiredOffset(int64_t stable_offset, int64_t now_ms) const {
  int64_t offset = 0;
  int64_t bytes_left = segments_.size_bytes();
  for (size_t i = 0; settings_.delete_old && i < segments_.size() && segments_[i].base_offset <= stable_offset; ++i) {
    const bool enough = settings_.retention_bytes >= 0 && bytes_left > settings_.retention_bytes;
    if (!enough && (settings_.retention_ms < 0 || now_ms - segments_[i].created_ms <= settings_.retention_ms)) break;
    offset = segments_[i].base_offset;
    bytes_left -= static_cast<int64_t>(segments_[i].bytes);
  }
  return offset;
}

absl::StatusOr<DeletedSegments> LogRetention::DeleteBelow(int64_t offset) {
  DeletedSegments deleted{.cause = "log start offset"};
  offset = std::max(offset, segments_.state().start_offset);
  size_t count = 0;
  while (count < sealed() && segments_.EndOf(count) <= offset) ++count;
  if (count == 0) return DeletedSegments();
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
