// Puts the result of a compaction in place of its source segments, together with the log's next checkpoint (B38).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/log/compaction.h"
#include "broker/log/log_syncer.h"
#include "broker/log/partition_directory.h"
#include "broker/log/purged_offset.h"
#include "broker/log/rewind_state.h"
#include "broker/log/segment_list.h"

namespace synod::broker::log {

// Loop thread only. All new files are synced under temporary names by other threads. The loop then only renames them,
// in an order of which recovery accepts every prefix:
// 1. The purged offset, which covers the removed tombstones and markers, and the compacted offset, which covers the
//    records in whose favour others were removed.
// 2. Each new segment becomes FROM-TO.swap, and its source segments are deleted.
// 3. The checkpoint, which has the new sizes and no longer lists the aborted transactions that were removed.
// 4. Each .swap becomes a segment.
class CompactionInstall final : public StagedChange {
 public:
  // All outlive the object.
  struct Parts {
    const PartitionDirectory& directory;
    SegmentList& segments;
    const LogSyncer& syncer;
    PurgedOffset& purged;
    RewindStateFile& rewind;
  };
  CompactionInstall(const Parts& parts, std::shared_ptr<const CompactionPlan> plan)
      : parts_(parts), plan_(std::move(plan)) {}

  const CompactionPlan& plan() const { return *plan_; }
  // nullopt: it is still pending. After an error the segments are unchanged.
  const std::optional<absl::Status>& outcome() const { return outcome_; }
  // Asks the write-ahead log to void its entries for the source segments, if it has any. Call until there is an
  // outcome.
  void RequestRelease();

  bool Ready() const override { return !outcome_.has_value() && !AwaitsRelease(); }
  absl::StatusOr<LogState> Stage(std::vector<std::string>* unsynced) override;
  absl::StatusOr<bool> Apply(absl::FunctionRef<absl::Status()> rename_checkpoint) override;
  void Abandon(const absl::Status& why) override;

 private:
  // What the plan does to the log as it is now.
  struct Effect {
    std::vector<const CompactionGroup*> swapped;
    int64_t cleaned_offset = 0;
    int64_t purged_offset = 0;
    RewindState rewind_state;
    bool operator==(const Effect&) const = default;
  };

  bool AwaitsRelease() const;
  absl::StatusOr<Effect> ComputeEffect() const;
  bool IsUnchanged(const CompactionGroup& group) const;
  absl::Status RenameOffsets();
  absl::Status Swap(absl::FunctionRef<absl::Status()> rename_checkpoint);
  std::string PathOf(const CompactionGroup& group, std::string_view suffix) const;
  std::string StagedPathOf(std::string_view name) const;

  const Parts parts_;
  const std::shared_ptr<const CompactionPlan> plan_;
  Effect staged_;
  int release_requests_ = 0;
  std::optional<absl::Status> outcome_;
};

}  // namespace synod::broker::log
