// Decides when and what to compact in one partition's log, and installs the result. compaction.h does the rewriting.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/compaction.h"
#include "broker/log/log_retention.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/segment_list.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// Loop thread only. Invariants:
// - Only synced, committed and undamaged segments are compacted.
// - A result replaces its source segments only if they have not changed since it was planned.
class LogCompactor {
 public:
  // All must outlive it.
  LogCompactor(const PartitionDirectory* directory, const TopicSettings* settings, SegmentList* segments,
               LogSyncer* syncer, LogRetention* retention)
      : directory_(*directory), settings_(*settings), segments_(*segments), syncer_(*syncer), retention_(*retention) {}
  LogCompactor(const LogCompactor&) = delete;

  // See PartitionLog::BeginCompaction.
  std::optional<PartitionLog::Compaction> Begin(int64_t high_watermark, int64_t now_ms);

 private:
  // How many segments, from the first one, may be compacted.
  size_t CountCompactable(int64_t high_watermark, int64_t now_ms);
  absl::Status Finish(const CompactionPlan& plan, const absl::Status& ran);
  // Checks that there are space and descriptors for Install, which cannot stop halfway.
  absl::Status CheckCanInstall();
  absl::Status Install(const CompactionPlan& plan);
  // Replaces the group's segments by its result, named FROM-TO.swap. Returns false if they have changed.
  absl::StatusOr<bool> Swap(const CompactionGroup& group);
  std::string PathOf(const CompactionGroup& group, std::string_view suffix) const;

  const PartitionDirectory& directory_;
  const TopicSettings& settings_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  LogRetention& retention_;
  int64_t retry_after_ms_ = 0;  // set when a pass fails
  // From then on a pass is due even without new records, to remove tombstones; -1: never. Not kept across restarts.
  int64_t tombstones_expire_ms_ = -1;
};

}  // namespace synod::broker::log
