#include "broker/log/segment_draft.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr size_t kCopiedAtOnce = 1 << 20;

struct CopiedBytes {
  uint64_t from = 0, to = 0;  // in the old file
  uint64_t target = 0;
};

// What the old file lacks becomes zeros, which a read finds as corruption.
absl::Status CopyBytes(storage::FileSystem* files, const std::string& path, const CopiedBytes& part,
                       storage::File* to) {
  if (part.from == part.to) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> from, files->Open(path, storage::OpenMode::kRead));
  std::string bytes;
  for (uint64_t at = part.from; at < part.to; at += bytes.size()) {
    bytes.assign(std::min<uint64_t>(part.to - at, kCopiedAtOnce), '\0');
    SYNOD_RETURN_IF_ERROR(AsReadError(from->Read(at, bytes.size(), bytes.data()).status()));
    SYNOD_RETURN_IF_ERROR(to->WriteAt(part.target + at - part.from, bytes));
  }
  return absl::OkStatus();
}

absl::Status FinishFile(CompactionPlan* plan, const std::string& draft, const std::vector<CopiedBytes>& parts) {
  storage::FileSystem* const files = plan->file_system;
  const CompactionGroup& group = plan->groups.front();
  {
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, files->Open(draft, storage::OpenMode::kWrite));
    const std::string old = absl::StrCat(plan->path, "/", group.segments.front().LogName());
    for (const CopiedBytes& part : parts) SYNOD_RETURN_IF_ERROR(CopyBytes(files, old, part, file.get()));
    SYNOD_RETURN_IF_ERROR(file->Sync());
  }
  SYNOD_RETURN_IF_ERROR(
      files->Rename(draft, absl::StrCat(plan->path, "/", CleanedName(group.from(), group.to), Sv(kCleanedSuffix))));
  absl::Status synced = AsDirectorySyncResult(files->SyncDirectory(plan->path));
  plan->directory_sync_failed = !synced.ok() && !IsShortage(synced);
  return synced;
}

}  // namespace

std::string SegmentDraft::path() const { return directory_.PathOf(absl::StrCat("repair", Sv(kCleanedSuffix))); }

absl::Status SegmentDraft::Open(SegmentSplice splice, int64_t from) {
  SYNOD_CHECK(state_ == State::kNone);
  SYNOD_RETURN_IF_ERROR(WriteFile(directory_.file_system(), path(), ""));
  if (splice.old().file_id == segments_.active().file_id) segments_.SealActive();
  splice_ = std::make_unique<SegmentSplice>(std::move(splice));
  contents_ = segments_.WatchContents();
  range_ = {from, from};
  adds_gaps_ = false;
  purged_offset_ = 0;
  installed_ = false;
  state_ = State::kOpen;
  return absl::OkStatus();
}

absl::Status SegmentDraft::Add(const Patch& patch, int64_t purged_offset) {
  SYNOD_CHECK(state_ == State::kOpen);
  if (!patch.bytes.empty()) {
    SYNOD_RETURN_IF_ERROR(directory_.files()->space()->Admit(patch.bytes.size()));
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                           directory_.file_system()->Open(path(), storage::OpenMode::kWrite));
    SYNOD_RETURN_IF_ERROR(file->WriteAt(splice_->position(), patch.bytes));
  }
  splice_->Add(patch);
  range_.to = patch.range.to;
  adds_gaps_ |= !patch.IsDense();
  purged_offset_ = std::max(purged_offset_, purged_offset);
  return absl::OkStatus();
}

std::optional<size_t> SegmentDraft::FindSegment() const {
  if (contents_.expired() || segments_.empty()) return std::nullopt;
  const size_t i = segments_.Locate(splice_->old().base_offset);
  return segments_[i].file_id == splice_->old().file_id ? std::optional(i) : std::nullopt;
}

void SegmentDraft::Complete(uint64_t position, int64_t offset) {
  SYNOD_CHECK(state_ == State::kOpen);
  splice_->Resume(position, offset);
  old_resumes_at_ = position;
  state_ = State::kComplete;
  syncer_.RequireCheckpoint();
}

void SegmentDraft::Drop() {
  if (state_ == State::kNone || state_ == State::kInstalling) return;
  directory_.file_system()->Remove(path()).IgnoreError();  // the next start removes it too
  state_ = State::kNone;
}

std::optional<SegmentDraft::Work> SegmentDraft::BeginInstall() {
  if (state_ != State::kComplete) return std::nullopt;
  const std::optional<size_t> i = FindSegment();
  if (!i.has_value()) {
    Drop();
    return std::nullopt;
  }
  // Recovery must not have to continue after the checkpoint in a file that was replaced.
  const int64_t end = segments_.EndOf(*i);
  const bool last = *i + 1 == segments_.size();
  if (last ? end != syncer_.checkpoint_offset() : end > syncer_.checkpoint_tail()) return std::nullopt;
  auto plan = std::make_shared<CompactionPlan>();
  plan->file_system = directory_.files()->file_system();
  plan->path = directory_.path();
  plan->cleaned_offset = segments_.state().cleaned_offset;
  plan->draft = contents_;
  plan->groups.push_back({.segments = {segments_[*i]},
                          .to = end,
                          .keeps_last_batch = last,
                          .merged = splice_->segment(),
                          .index = splice_->index(),
                          .purged_offset = purged_offset_,
                          .changed = true,
                          .repaired = range_,
                          .adds_gaps = adds_gaps_});
  const uint64_t rest = splice_->old().bytes - old_resumes_at_;
  std::vector<CopiedBytes> parts = {{0, splice_->kept_bytes(), 0},
                                    {old_resumes_at_, splice_->old().bytes, splice_->segment().bytes - rest}};
  state_ = State::kInstalling;
  return Work{plan, [plan, draft = path(), parts = std::move(parts)] { return FinishFile(plan.get(), draft, parts); }};
}

void SegmentDraft::OnInstallEnded(const absl::Status& status) {
  installed_ = status.ok();
  state_ = installed_ ? State::kNone : State::kComplete;
  if (!installed_)
    SLOG_WARN_LIMITED("{}: cannot install a repaired segment yet: {}", directory_.path(),
                      std::string(status.message()));
  Drop();
}

}  // namespace synod::broker::log
