// Applies retention.ms, retention.bytes and segment.ms to one partition's log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/log_truncator.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/segment_list.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// Loop thread only. Invariant: only the oldest segments are deleted, and only sealed ones below the last stable offset.
class LogRetention {
 public:
  // All must outlive it.
  LogRetention(const PartitionDirectory* directory, const TopicSettings* settings, SegmentList* segments,
               LogTruncator* truncator)
      : directory_(*directory), settings_(*settings), segments_(*segments), truncator_(*truncator) {}

  // See PartitionLog.
  Expiry FindExpired(int64_t stable_offset, int64_t now_ms);
  absl::StatusOr<DeletedSegments> DeleteBelow(int64_t offset);
  // Whether every record of segment i is more than `age_ms` old. One without a timestamp is as old as its write.
  bool IsOlderThan(size_t i, int64_t age_ms, int64_t now_ms);

 private:
  size_t sealed() const {
    return segments_.active_sealed() || segments_.empty() ? segments_.size() : segments_.size() - 1;
  }
  bool IsExpired(size_t i, int64_t now_ms);
  int64_t ProvablyExpiredOffset(int64_t stable_offset, int64_t now_ms) const;
  // Whether a batch without a timestamp follows the one with the largest timestamp in segment i.
  absl::StatusOr<bool> EndsUntimed(size_t i);

  const PartitionDirectory& directory_;
  const TopicSettings& settings_;
  SegmentList& segments_;
  LogTruncator& truncator_;
};

// The same judgement for segments[i], whose file is gone, by what a checkpoint says. REQUIRES: it is not the last.
bool WasPastRetention(const std::vector<Segment>& segments, size_t i, const TopicSettings& settings, int64_t now_ms);

}  // namespace synod::broker::log
