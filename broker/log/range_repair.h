// Puts another replica's batches in place of damaged ones, and leaves everything else as it is (B44).
//
// Batches that fit into the damaged bytes overwrite them, and those of a lost file are appended. If the process ends
// before they are synced, the range is still listed as damaged, or is found again by its checksums. In every other case
// the segment gets a new file (segment_draft.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/gap_filler.h"
#include "broker/log/intact_batches.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/purged_offset.h"
#include "broker/log/range_copy.h"
#include "broker/log/rewind_state.h"
#include "broker/log/segment_draft.h"
#include "broker/log/segment_list.h"
#include "broker/log/segment_splice.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

// Loop thread only.
//
// Replicas compact independently, so two rules keep a deleted key from returning (B19):
// 1. The other replica has compacted at least as far as this one. Otherwise it may have a value whose tombstone is gone
//    here.
// 2. If it has removed tombstones or markers of the range, this log may still have the records that they belong to.
//    Then everything before the range is replaced as well, from the start on.
class RangeRepair {
 public:
  // All outlive the object.
  struct Parts {
    PartitionDirectory& directory;
    const TopicSettings& settings;
    SegmentList& segments;
    LogSyncer& syncer;
    PurgedOffset& purged;
    RewindStateFile& rewind;
    SegmentDraft& draft;
  };
  explicit RangeRepair(const Parts& parts) : parts_(parts) {}

  // Rule 1: the cleaned offset that a replica needs to supply the offsets from `from` on.
  int64_t RequiredCleanedOffset(int64_t from) const;
  // Rule 2, for a replica with this purged offset.
  bool NeedsEarlierRecords(const OffsetRange& range, int64_t their_purged_offset) const;

  // Takes the beginning of `copy`, and returns the offset after that. The caller wants the offsets up to `goal`.
  // If draft() is then kOpen, go on at that offset, or call CompleteDraft or DropDraft. If it is kComplete, have the
  // log compacted until it is kNone. Otherwise the next sync makes the repair durable. Besides read errors and those of
  // AdmitCopy, Aborted is not fatal: the log or its damage has changed, so begin again.
  absl::StatusOr<int64_t> Write(const RangeCopy& copy, int64_t goal);
  SegmentDraft::State draft() const { return parts_.draft.state(); }
  bool draft_installed() const { return parts_.draft.installed(); }
  // The rest of the damage in which the draft ends stays damage. Errors as of Write.
  absl::Status CompleteDraft();
  void DropDraft() { parts_.draft.Drop(); }

  // If the file that holds `offset` is gone, an empty one takes its place, and all its records become damage.
  absl::Status OnFileMissing(int64_t offset);
  // Closes the file that holds `offset`, so that the next read sees the one that has its name now.
  void Reopen(int64_t offset);
  // What a follower stores in place of a gap of this log.
  std::string PlaceholderFor(const OffsetRange& gap) const;
  // For damage that an operator gives up. Errors as of Write.
  absl::StatusOr<GapFiller> PlanFiller(const OffsetRange& gap);

 private:
  const LogState& state() const { return parts_.segments.state(); }
  absl::StatusOr<int64_t> WritePatch(size_t i, const RangeCopy& copy, int64_t goal);
  // Adds to the log's state what it may have missed about the batches.
  absl::Status Learn(const Patch& patch, int64_t their_compacted_offset);
  // The bytes of segment `i` that precede `offset`, which is the beginning or the end of damage, or is intact.
  absl::StatusOr<IntactPrefix> FindPlace(size_t i, const SegmentIndex& index, int64_t offset);
  // Where the batches of segment `i` resume that follow `offset` and any damage around it.
  absl::StatusOr<BatchBoundary> FindRest(size_t i, const SegmentIndex& index, int64_t offset);
  absl::Status CheckEndOfDamage(size_t i, const SegmentIndex& index, const Damage& known, const Patch& patch);
  // False: it needs a draft.
  absl::StatusOr<bool> WriteInPlace(size_t i, SegmentSplice splice, const IntactPrefix& place, const Patch& patch);
  absl::Status Overwrite(size_t i, SegmentSplice splice, const Patch& patch);
  // It follows segment `i`, or takes its place if that is the empty file that stands for a lost first one.
  absl::Status AddSegment(size_t i, const Patch& patch);
  absl::Status WriteIndex(const SegmentSplice& splice);
  bool IsFull(const SegmentSplice& splice, const Patch& patch) const;
  int64_t PurgedOffsetAfter(const Patch& patch, int64_t theirs) const;
  void AddDamage(const Damage& damage);
  void OnChanged();

  const Parts parts_;
};

}  // namespace synod::broker::log
