// A new file for a segment whose repair changes its size (B44).
//
// The fetched batches are written to the file as they arrive. The directory's worker then copies the rest of the old
// segment around them, and the file is installed like the result of a compaction. Until then the log is unchanged.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/log/compaction.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/range_copy.h"
#include "broker/log/segment_list.h"
#include "broker/log/segment_splice.h"

namespace synod::broker::log {

// Loop thread only. A log has at most one draft at a time.
class SegmentDraft {
 public:
  enum class State : uint8_t {
    kNone,
    kOpen,       // it takes batches
    kComplete,   // it waits for BeginInstall
    kInstalling  // it waits for OnInstallEnded
  };
  struct Work {
    std::shared_ptr<CompactionPlan> plan;
    absl::AnyInvocable<absl::Status()> run;  // any thread
  };

  // All must outlive it.
  SegmentDraft(PartitionDirectory* directory, SegmentList* segments, LogSyncer* syncer)
      : directory_(*directory), segments_(*segments), syncer_(*syncer) {}
  SegmentDraft(const SegmentDraft&) = delete;

  State state() const { return state_; }
  // Whether the last draft has taken the place of its segment.
  bool installed() const { return installed_; }

  // For the offsets from `from` on. REQUIRES: kNone.
  absl::Status Open(SegmentSplice splice, int64_t from);
  // The next three require kOpen.
  const SegmentSplice& splice() const { return *splice_; }
  int64_t end_offset() const { return range_.to; }
  // The log's purged offset will be at least `purged_offset`.
  absl::Status Add(const Patch& patch, int64_t purged_offset);
  // The index of its segment; nullopt if that was truncated, compacted or deleted since.
  std::optional<size_t> FindSegment() const;
  // As SegmentSplice::Resume.
  void Complete(uint64_t position, int64_t offset);
  // Unless it is being installed.
  void Drop();

  // nullopt: there is no complete draft, or it waits for a checkpoint.
  std::optional<Work> BeginInstall();
  void OnInstallEnded(const absl::Status& status);

 private:
  std::string path() const;

  PartitionDirectory& directory_;
  SegmentList& segments_;
  LogSyncer& syncer_;
  State state_ = State::kNone;
  bool installed_ = false;
  std::unique_ptr<SegmentSplice> splice_;
  std::weak_ptr<const void> contents_;  // from SegmentList::WatchContents
  OffsetRange range_;
  bool adds_gaps_ = false;
  int64_t purged_offset_ = 0;
  uint64_t old_resumes_at_ = 0;
};

}  // namespace synod::broker::log
