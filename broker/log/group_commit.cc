#include "broker/log/group_commit.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/log/downgrade_guard.h"
#include "broker/log/wal/write_ahead_log.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Each retention check asks all logs for a checkpoint. They take turns, which leaves the disk to producers.
constexpr absl::Duration kCheckpointPause = absl::Milliseconds(10);
// The write-ahead log takes at most this part of its disk.
constexpr uint64_t kDiskPerWal = 32;

}  // namespace

GroupCommit::GroupCommit(storage::SyncRunner* runner, LogFiles* files, Executor* loop,
                         std::function<void(const absl::Status&)> on_fatal)
    : log_files_(files),
      loop_(loop),
      on_fatal_(std::move(on_fatal)),
      latch_(runner),
      own_syncs_(&latch_, files, loop, [this](const absl::Status& why) { Fail(why); }) {}

GroupCommit::~GroupCommit() { log_files_->set_wal(nullptr); }

absl::Status GroupCommit::StartWal(const std::string& log_dir, WalOptions options) {
  SYNOD_CHECK(wal_ == nullptr);
  if (const uint64_t disk = log_files_->space()->total_bytes(); disk > 0)
    options.max_bytes = std::min(options.max_bytes, disk / kDiskPerWal);
  const bool used = options.max_bytes >= 2 * options.file_bytes;
  SYNOD_RETURN_IF_ERROR(SetReplayGuard(log_files_->loop_file_system(), log_dir, used));
  if (!used) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(log_files_->loop_file_system()->CreateDirectory(log_dir + kWalFolder));
  SYNOD_RETURN_IF_ERROR(log_files_->loop_file_system()->SyncDirectory(log_dir));
  options.seed += log_files_->NewId() << 32;  // a directory that is opened again repeats no file id
  wal_ = std::make_unique<WriteAheadLog>(
      WalRing::Parts{log_dir, options, log_files_, &latch_, loop_, [this] { CommitSoon(); },
                     [this](const absl::Status& why) { Fail(why); }},
      &latch_);
  log_files_->set_wal(wal_.get());
  sharing_ = true;
  return absl::OkStatus();
}

absl::Status GroupCommit::CloseWal(const std::string& log_dir, bool stays_guarded) {
  if (wal_ != nullptr) SYNOD_RETURN_IF_ERROR(wal_->Close());
  return SetReplayGuard(log_files_->loop_file_system(), log_dir, stays_guarded);
}

bool GroupCommit::CanShare(const PartitionLog& log) const {
  return sharing_ && log.shareable_bytes().value_or(UINT64_MAX) <= wal_->max_batch_bytes();
}

void GroupCommit::Sync(PartitionLog* log, absl::AnyInvocable<void()> done) {
  if (!CanShare(*log)) return own_syncs_.Sync(log, std::move(done));
  const auto [callbacks, fresh] = callbacks_.try_emplace(log);
  if (fresh) waiting_.push_back(log);
  if (done) callbacks->second.push_back(std::move(done));
  CommitSoon();
}

void GroupCommit::SyncAlone(PartitionLog* log, Callbacks done) {
  if (done.empty()) own_syncs_.Sync(log, nullptr);
  for (absl::AnyInvocable<void()>& tell : done) own_syncs_.Sync(log, std::move(tell));
}

// After the other partitions of the same request.
void GroupCommit::CommitSoon() {
  const bool has_work = !waiting_.empty() || (sharing_ && wal_->wants_release());
  if (!has_work || !frame_.empty() || std::exchange(commit_posted_, true)) return;
  loop_->Post(scope_.Bind([this] {
    commit_posted_ = false;
    Commit();
  }));
}

void GroupCommit::Commit() {
  bool added = !failed_ && sharing_ && wal_->AddRelease();
  if (added) frame_.push_back({nullptr, {}, {}});
  for (; !failed_ && !waiting_.empty(); waiting_.pop_front()) {
    PartitionLog* const log = waiting_.front();
    const uint64_t bytes = log->shareable_bytes().value_or(0);
    std::optional<PartitionLog::SyncPoint> point;
    if (CanShare(*log)) {
      if (bytes == 0 || wal_->HasRoom(bytes)) {
        point = log->BeginSharedSync();
      } else if (added || !wal_->stuck()) {
        break;
      }
    }
    Callbacks done = std::move(callbacks_.extract(log).mapped());
    point ? frame_.push_back({log, std::move(done), *point}) : SyncAlone(log, std::move(done));
    added = added || (point && bytes > 0);
  }
  if (failed_ || frame_.empty()) return;
  if (added) ++frames_;
  wal_->Commit([this](bool durable) { OnCommitted(durable); });
}

void GroupCommit::OnCommitted(bool durable) {
  for (Member& member : frame_) {
    if (member.log == nullptr) continue;
    if (!durable) {
      SyncAlone(member.log, std::exchange(member.done, {}));
      continue;
    }
    member.log->FinishSharedSync(member.point);
    if (member.log->checkpoint_due() && wants_checkpoint_.insert(member.log).second)
      checkpoints_due_.push_back(member.log);
  }
  // Whoever is told may call Sync and Forget, also for logs that are told after it.
  for (Member& member : frame_) {
    for (absl::AnyInvocable<void()>& tell : member.done) {
      if (member.log != nullptr) tell();
    }
  }
  frame_.clear();
  CommitSoon();
  BeginCheckpoint();
}

void GroupCommit::BeginCheckpoint() {
  if (checkpoints_due_.empty() || checkpointing_.has_value()) return;
  PartitionLog* const log = checkpointing_.emplace(checkpoints_due_.front());
  checkpoints_due_.pop_front();
  own_syncs_.Sync(log, [this, log] {
    wants_checkpoint_.erase(log);
    EndCheckpoint();
  });
}

void GroupCommit::EndCheckpoint() {
  checkpointing_ = nullptr;
  loop_->PostAfter(kCheckpointPause, scope_.Bind([this] {
    checkpointing_.reset();
    BeginCheckpoint();
  }));
}

void GroupCommit::Forget(PartitionLog* log) {
  own_syncs_.Forget(log);
  if (callbacks_.erase(log) > 0) std::erase(waiting_, log);
  for (Member& member : frame_) {
    if (member.log == log) member.log = nullptr;
  }
  if (wants_checkpoint_.erase(log) == 0) return;
  std::erase(checkpoints_due_, log);
  if (checkpointing_ == log) EndCheckpoint();
}

void GroupCommit::Fail(const absl::Status& why) {
  if (failed_) return;
  Suspend();
  on_fatal_(why);
}

void GroupCommit::Suspend() {
  failed_ = true;
  own_syncs_.Suspend();
  if (wal_ != nullptr) wal_->Abandon();
}

void GroupCommit::Resume() {
  if (wal_ != nullptr) flushed_segments_ += wal_->flushed_segments();
  log_files_->set_wal(nullptr);
  wal_.reset();
  frame_.clear();
  failed_ = sharing_ = false;
  latch_.Reset();
  own_syncs_.Resume();
}

uint64_t GroupCommit::files() const {
  return own_syncs_.files() + frames_ + flushed_segments_ + (wal_ == nullptr ? 0 : wal_->flushed_segments());
}

void GroupCommit::CheckInvariants() const {
  own_syncs_.CheckInvariants();
  SYNOD_CHECK_EQ(waiting_.size(), callbacks_.size());
  SYNOD_CHECK_EQ(checkpoints_due_.size() + (checkpointing_.value_or(nullptr) == nullptr ? 0 : 1),
                 wants_checkpoint_.size());
  SYNOD_CHECK(!commit_posted_ || frame_.empty());
  if (wal_ != nullptr && !failed_) wal_->CheckInvariants();
}

}  // namespace synod::broker::log
