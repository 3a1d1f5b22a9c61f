#include "broker/log/compaction_install.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/write_ahead_log.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// A full disk may refuse every release, and then it needs the space of the new segments.
constexpr int kReleaseRequestsMax = 1000;

}  // namespace

bool CompactionInstall::AwaitsRelease() const {
  const WriteAheadLog* const wal = parts_.directory.files()->wal();
  return wal != nullptr && !plan_->groups.empty() && wal->MayReplayBelow(plan_->path, plan_->groups.back().to);
}

void CompactionInstall::RequestRelease() {
  if (outcome_.has_value() || !AwaitsRelease()) return;
  // After a truncation new entries are below the plan's end, and no release would be the last.
  if (parts_.syncer.checkpoint_offset() < plan_->groups.back().to)
    return Abandon(absl::AbortedError("the log was truncated during the pass"));
  if (++release_requests_ > kReleaseRequestsMax)
    return Abandon(absl::AbortedError("the write-ahead log still has entries for its segments"));
  parts_.directory.files()->wal()->ReleaseSoon(plan_->path);
}

bool CompactionInstall::IsUnchanged(const CompactionGroup& group) const {
  const std::vector<Segment>& all = parts_.segments.state().segments;
  const auto found = std::ranges::find(all, group.segments[0].file_id, &Segment::file_id);
  const size_t end = static_cast<size_t>(found - all.begin()) + group.segments.size();
  return end <= all.size() && parts_.segments.EndOf(end - 1) == group.to &&
         (end < all.size() || (group.keeps_last_batch && parts_.segments.active_sealed() &&
                               parts_.syncer.checkpoint_offset() == group.to)) &&
         std::equal(group.segments.begin(), group.segments.end(), found,
                    [](const Segment& a, const Segment& b) { return a.file_id == b.file_id && a.bytes == b.bytes; });
}

absl::StatusOr<CompactionInstall::Effect> CompactionInstall::ComputeEffect() const {
  if (plan_->removed_markers && plan_->purged_offset != parts_.purged.value())
    return absl::AbortedError("the purged offset changed during the pass");
  const bool repairs = plan_->draft.has_value();
  // The pass may have copied a field that no checksum covers before it was repaired.
  if (!repairs && plan_->damage_found != parts_.segments.damage_found())
    return absl::AbortedError("corrupt records were found during the pass");
  if (repairs && (plan_->draft->expired() || !IsUnchanged(plan_->groups.front())))
    return absl::AbortedError("the segment changed during its repair");
  Effect effect{{}, plan_->cleaned_offset, parts_.purged.value(), parts_.rewind.value()};
  // The cleaned offset is not enough: recovery may finish a swap whose checkpoint was never renamed.
  effect.rewind_state.compacted_offset = std::max(effect.rewind_state.compacted_offset, plan_->cleaned_offset);
  for (const CompactionGroup& group : plan_->groups) {
    // The next start tells from the cleaned offset that the last segment was replaced.
    if (group.keeps_last_batch && effect.cleaned_offset <= group.from() && !repairs) break;
    if (IsUnchanged(group)) {
      effect.purged_offset = std::max(effect.purged_offset, group.purged_offset);
      if (group.changed) effect.swapped.push_back(&group);
    } else if (group.to > parts_.segments.state().start_offset) {
      // Records that were fetched again after a truncation have not been compacted.
      effect.cleaned_offset = std::min(effect.cleaned_offset, group.from());
    }
  }
  return effect;
}

absl::StatusOr<LogState> CompactionInstall::Stage(std::vector<std::string>* unsynced) {
  SYNOD_ASSIGN_OR_RETURN(staged_, ComputeEffect());
  const auto write = [&](std::string_view name, const std::string& bytes) {
    return WriteFile(parts_.directory.file_system(), unsynced->emplace_back(StagedPathOf(name)), bytes);
  };
  // Stored even if it does not rise: without the file, the next start would assume the cleaned offset.
  SYNOD_RETURN_IF_ERROR(write(kPurgedOffsetName, EncodePurgedOffset(staged_.purged_offset)));
  SYNOD_RETURN_IF_ERROR(write(kRewindStateName, EncodeRewindState(staged_.rewind_state)));
  LogState next = parts_.segments.state();
  for (const CompactionGroup* group : staged_.swapped) group->ReplaceIn(&next);
  next.RaiseCleanedOffset(staged_.cleaned_offset);
  SYNOD_RETURN_IF_ERROR(next.Verify());
  return next;
}

absl::StatusOr<bool> CompactionInstall::Apply(absl::FunctionRef<absl::Status()> rename_checkpoint) {
  const absl::StatusOr<Effect> effect = ComputeEffect();
  if (!Ready() || !effect.ok() || *effect != staged_) return false;
  const absl::Status renamed = RenameOffsets();
  if (IsShortage(renamed)) {
    Abandon(renamed);
    return false;
  }
  SYNOD_RETURN_IF_ERROR(renamed);
  SYNOD_RETURN_IF_ERROR(AsFatal(Swap(rename_checkpoint)));
  outcome_ = absl::OkStatus();
  return true;
}

absl::Status CompactionInstall::RenameOffsets() {
  const auto install = [this](std::string_view name) {
    return parts_.directory.file_system()->Rename(StagedPathOf(name), parts_.directory.PathOf(name));
  };
  SYNOD_RETURN_IF_ERROR(install(kPurgedOffsetName));
  parts_.purged.OnReplaced(staged_.purged_offset);
  SYNOD_RETURN_IF_ERROR(install(kRewindStateName));
  parts_.rewind.OnReplaced(staged_.rewind_state);
  return absl::OkStatus();
}

absl::Status CompactionInstall::Swap(absl::FunctionRef<absl::Status()> rename_checkpoint) {
  storage::FileSystem* const files = parts_.directory.file_system();
  for (const CompactionGroup& group : plan_->groups) {
    if (std::ranges::find(staged_.swapped, &group) != staged_.swapped.end()) {
      SYNOD_RETURN_IF_ERROR(files->Rename(PathOf(group, kCleanedSuffix), PathOf(group, kSwapSuffix)));
      parts_.segments.ReplaceWithCompacted(group);
    } else if (group.changed) {
      SYNOD_RETURN_IF_ERROR(files->Remove(PathOf(group, kCleanedSuffix)));
    }
  }
  parts_.segments.RaiseCleanedOffset(staged_.cleaned_offset);
  SYNOD_RETURN_IF_ERROR(rename_checkpoint());
  for (const CompactionGroup* group : staged_.swapped) {
    const Segment& merged = group->merged;
    SYNOD_RETURN_IF_ERROR(files->Rename(PathOf(*group, kSwapSuffix), parts_.directory.PathOf(merged.LogName())));
    const absl::Status indexed =
        WriteFile(files, parts_.directory.PathOf(merged.IndexName()), group->index.Encode(merged.bytes));
    if (!IsShortage(indexed)) SYNOD_RETURN_IF_ERROR(indexed);
  }
  // Nothing else would tell the next start that the last segment has a new file, whose name may not be durable.
  if (!plan_->draft.has_value() || !plan_->groups.front().keeps_last_batch) return absl::OkStatus();
  return files->SyncDirectory(parts_.directory.path());
}

void CompactionInstall::Abandon(const absl::Status& why) {
  storage::FileSystem* const files = parts_.directory.file_system();
  for (const CompactionGroup& group : plan_->groups) files->Remove(PathOf(group, kCleanedSuffix)).IgnoreError();
  for (const std::string_view name : {kPurgedOffsetName, kRewindStateName})
    files->Remove(StagedPathOf(name)).IgnoreError();
  outcome_ = why;
}

std::string CompactionInstall::PathOf(const CompactionGroup& group, std::string_view suffix) const {
  return absl::StrCat(parts_.directory.PathOf(CleanedName(group.from(), group.to)), Sv(suffix));
}

std::string CompactionInstall::StagedPathOf(std::string_view name) const {
  return absl::StrCat(parts_.directory.PathOf(name), Sv(kCleanedSuffix));
}

}  // namespace synod::broker::log
