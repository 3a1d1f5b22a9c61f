// Decides when and what to compact in one partition's log. compaction.h does the rewriting, and
// compaction_install.h installs the result.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "broker/log/compaction.h"
#include "broker/log/compaction_install.h"
#include "broker/log/log_retention.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/partition_log.h"
#include "broker/log/purged_offset.h"
#include "broker/log/segment_draft.h"
#include "broker/log/segment_list.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// Loop thread only. Only synced and undamaged segments below the last stable offset are compacted.
class LogCompactor {
 public:
  // All must outlive it.
  LogCompactor(const PartitionDirectory* directory, const TopicSettings* settings, SegmentList* segments,
               LogSyncer* syncer, LogRetention* retention, PurgedOffset* purged, RewindStateFile* rewind,
               SegmentDraft* draft)
      : directory_(*directory),
        settings_(*settings),
        segments_(*segments),
        syncer_(*syncer),
        retention_(*retention),
        purged_(*purged),
        rewind_(*rewind),
        draft_(*draft) {}
  LogCompactor(const LogCompactor&) = delete;

  // See PartitionLog::BeginCompaction, CompactTo and PollCompaction.
  std::optional<PartitionLog::Compaction> Begin(int64_t stable_offset, int64_t now_ms);
  bool CompactTo(int64_t offset);
  bool Poll();
  void KeepTombstonesFrom(int64_t offset) { keep_tombstones_from_ = offset; }

 private:
  // How many segments, from the first one, may be compacted.
  size_t CountCompactable(int64_t stable_offset, int64_t now_ms);
  bool demanded() const { return demanded_offset_ > segments_.state().cleaned_offset; }
  absl::Status Finish(std::shared_ptr<const CompactionPlan> plan, const absl::Status& ran);
  // Checks that there are space and descriptors for the checkpoint.
  absl::Status CheckCanInstall();

  const PartitionDirectory& directory_;
  const TopicSettings& settings_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  LogRetention& retention_;
  PurgedOffset& purged_;
  RewindStateFile& rewind_;
  SegmentDraft& draft_;
  std::unique_ptr<CompactionInstall> install_;  // from Finish until Poll sees its outcome
  int64_t keep_tombstones_from_ = INT64_MAX;
  int64_t last_held_tombstone_ = -1;  // a pass is due once this offset may be removed; -1: none
  int64_t retry_after_ms_ = 0;        // set when a pass fails
  int64_t demanded_offset_ = 0;       // by CompactTo; each demand is good for one pass
  int64_t failed_at_ms_ = 0;
  uint64_t damage_found_ = 0;  // SegmentList::damage_found() at the last Begin
  // From then on a pass is due even without new records, to remove tombstones; -1: never. Not kept across restarts.
  int64_t tombstones_expire_ms_ = -1;
};

}  // namespace synod::broker::log
