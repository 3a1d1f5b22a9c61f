#include "broker/replication/directories/directory_moves.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/invariant.h"
#include "broker/log/shortage.h"
#include "broker/model/disk_reserve.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr uint64_t kCopiedAtOnce = 512 << 10;
constexpr absl::Duration kMovePause = absl::Milliseconds(200);
constexpr absl::Duration kRemovalRetry = absl::Seconds(2);

bool HasRoom(LogDirectory* target, uint64_t free_bytes, int64_t wanted) {
  const log::DiskSpace& space = *target->log_files()->space();
  if (space.full()) return false;
  return space.total_bytes() == 0 ||
         wanted <= RoomForMoves(static_cast<int64_t>(free_bytes), static_cast<int64_t>(space.total_bytes()));
}

}  // namespace

DirectoryMoves::DirectoryMoves(Parts parts)
    : parts_(std::move(parts)), throttle_(Throttle::Side::kLogDirs, parts_.options, parts_.image, parts_.clock) {}

ErrorCode DirectoryMoves::Start(Partition* partition, LogDirectory* target) {
  const TopicPartition& name = partition->name();
  if (target == partition->directory()) {
    Cancel(name);
    return ErrorCode::kNone;
  }
  if (moves_.contains(name) && moves_.at(name).target == target) return ErrorCode::kNone;
  if (target->cordoned()) return ErrorCode::kInvalidReplicaAssignment;
  if (!target->CheckMounted().ok()) return ErrorCode::kKafkaStorageError;
  int64_t wanted = partition->log()->size_bytes();
  for (const auto& [other, move] : moves_) {
    if (move.target == target) wanted += parts_.find(other)->log()->size_bytes() - move.copied_bytes;
  }
  // Measured anew, because the last measurement lacks what was copied since.
  const uint64_t free_bytes =
      target->volume().files->FreeSpace(target->path()).value_or(target->log_files()->space()->free_bytes());
  if (!HasRoom(target, free_bytes, wanted)) {
    SLOG_WARN_LIMITED("{}: cannot move to {}, which has no room for {} bytes; choose another directory",
                      name.ToString(), target->path(), wanted);
    return ErrorCode::kKafkaStorageError;
  }
  if (!parts_.directories->Admit(target)) return ErrorCode::kUnsupportedVersion;
  Cancel(name);
  moves_[name] = {target};
  SLOG_INFO("{}: moving from {} to {}", name.ToString(), partition->directory()->path(), target->path());
  // The empty folder lets the next start resume a move that was still waiting.
  target->volume().worker->Post([files = target->volume().files, path = target->PathOf(name, kCopyFolder)] {
    files->CreateDirectories(path).IgnoreError();
  });
  if (stepping_.insert(target).second) StepAfter(absl::ZeroDuration(), target);
  return ErrorCode::kNone;
}

void DirectoryMoves::Cancel(const TopicPartition& name) {
  const auto move = moves_.extract(name);
  if (move.empty()) return;
  SLOG_INFO("{}: cancelled the move to {}", name.ToString(), move.mapped().target->path());
  parts_.find(name)->HoldCompaction(false);
  RemoveUnusedCopy(name, move.mapped().target);
}

// On the worker, so that it follows a step of the copy that is still running, and precedes the next copy.
void DirectoryMoves::RemoveUnusedCopy(const TopicPartition& name, const LogDirectory* target, bool is_retry) {
  if (!target->is_open() || (moves_.contains(name) && moves_.at(name).target == target)) return;
  auto retry = scope_.Bind([this, name, target, is_retry](const absl::Status& why) {
    if (!is_retry) {
      SLOG_WARN_LIMITED("{}: cannot delete its unfinished copy in {}, retrying: {}", name.ToString(), target->path(),
                        std::string(why.message()));
    }
    parts_.loop->PostAfter(kRemovalRetry,
                           scope_.Bind([this, name, target] { RemoveUnusedCopy(name, target, /*is_retry=*/true); }));
  });
  target->volume().worker->Post(
      [files = target->volume().files, path = target->PathOf(name, kCopyFolder), loop = parts_.loop, retry] {
        const absl::Status status = log::RemoveTree(files, path);
        if (!status.ok()) loop->Post(std::bind_front(retry, status));
      });
}

void DirectoryMoves::Resume() {
  for (const auto& target : *parts_.directories) {
    if (!target->is_open()) continue;
    for (const TopicPartition& name : std::exchange(target->contents()->copies, {})) {
      Partition* const partition = parts_.find(name);
      if (partition != nullptr && !moves_.contains(name)) Start(partition, target.get());
      RemoveUnusedCopy(name, target.get());
    }
  }
}

void DirectoryMoves::StepAfter(absl::Duration delay, LogDirectory* target) {
  parts_.loop->PostAfter(delay, scope_.Bind([this, target] { Step(target); }));
}

void DirectoryMoves::Step(LogDirectory* target) {
  const auto next =
      std::find_if(moves_.begin(), moves_.end(), [target](const auto& entry) { return entry.second.target == target; });
  if (next == moves_.end()) {
    stepping_.erase(target);
    return;
  }
  auto& [name, move] = *next;
  Partition* const partition = parts_.find(name);
  const int64_t left = partition->log()->size_bytes() - move.copied_bytes;
  if (!target->is_open() || !HasRoom(target, target->log_files()->space()->free_bytes(), left)) {
    SLOG_ERROR("{}: cannot move to {}, which is offline or has no room; choose another directory", name.ToString(),
               target->path());
    Cancel(partition->name());
    return StepAfter(absl::ZeroDuration(), target);
  }
  partition->HoldCompaction(true);
  if (partition->compacting() || !partition->directory()->responsive()) return StepAfter(kMovePause, target);
  const uint64_t budget =
      throttle_.HasRate() ? std::min<uint64_t>(throttle_.Allowance(), kCopiedAtOnce) : kCopiedAtOnce;
  if (budget == 0) return StepAfter(throttle_.Delay(), target);
  if (move.copy == nullptr || move.rewrites != partition->rewrites() + target->failures()) {
    move = {target, 0, std::make_shared<ReplicaCopy>(name, *partition->directory(), *target),
            partition->rewrites() + target->failures()};
  }
  Copy(name, move, budget);
}

void DirectoryMoves::Copy(const TopicPartition& name, const Move& move, uint64_t budget) {
  auto done = scope_.Bind([this, name, move, budget](const absl::StatusOr<uint64_t>& bytes) {
    throttle_.Charge(static_cast<int64_t>(bytes.value_or(0)));
    if (moves_.contains(name) && moves_.at(name).copy == move.copy)
      OnCopied(name, bytes.status(), bytes.value_or(0) < budget);
    const bool waits = moves_.contains(name) && bytes.value_or(0) < budget;
    StepAfter(waits ? kMovePause : absl::ZeroDuration(), move.target);
  });
  move.target->volume().worker->Post([copy = move.copy, budget, loop = parts_.loop, done = std::move(done)]() mutable {
    loop->Post([bytes = copy->Advance(budget), done = std::move(done)]() mutable { done(bytes); });
  });
}

void DirectoryMoves::OnCopied(const TopicPartition& name, const absl::Status& status, bool caught_up) {
  Move& move = moves_.at(name);
  Partition* const partition = parts_.find(name);
  move.copied_bytes = move.copy->bytes();
  if (move.rewrites != partition->rewrites() + move.target->failures()) return;
  if (status.ok() && !(caught_up && move.target->responsive() && partition->directory()->responsive())) return;
  // The loop waits for the syncs of a switch, so switches need quick disks and get a tenth of its time at most.
  const absl::Duration began = parts_.clock->Monotonic();
  if (status.ok() && (move.target->slow() || partition->directory()->slow() || began < next_switch_at_)) return;
  const absl::Status prepared = status.ok() ? Prepare(partition, move) : status;
  if (prepared.ok()) Switch(partition, move.target);
  next_switch_at_ = began + std::min(10 * (parts_.clock->Monotonic() - began), absl::Seconds(30));
  if (prepared.ok()) return;
  if (storage::IsOutOfDescriptors(prepared)) return move.copy.reset();
  SLOG_ERROR("{}: cannot move to {}: {}. The replica stays in {}", name.ToString(), move.target->path(),
             std::string(prepared.message()), partition->directory()->path());
  Cancel(name);
}

// From here to the end of Switch the loop appends nothing.
absl::Status DirectoryMoves::Prepare(Partition* partition, const Move& move) {
  LogDirectory* const source = partition->directory();
  const std::string path = move.target->PathOf(partition->name());
  if (move.target->files()->IsDirectory(path)) return absl::AlreadyExistsError(path + " exists");
  for (LogDirectory* const directory : {source, move.target}) {
    SYNOD_RETURN_IF_ERROR(directory->log_files()->ReleaseFromWal(directory->PathOf(partition->name())));
    SYNOD_RETURN_IF_ERROR(directory->files()->CreateDirectories(directory->path() + kReadyFolder));
    SYNOD_RETURN_IF_ERROR(directory->files()->SyncDirectory(storage::DirectoryOf(directory->path() + kReadyFolder)));
  }
  const absl::Status synced = partition->log()->CloseCleanly();
  if (!synced.ok() && !log::IsShortage(synced) && !log::IsBrokenInvariant(synced)) source->Fail(synced);
  SYNOD_RETURN_IF_ERROR(synced);
  SYNOD_RETURN_IF_ERROR(move.copy->Complete());
  SYNOD_RETURN_IF_ERROR(move.target->CheckMounted());
  if (move.copy->bytes() == partition->log()->size_bytes()) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the copy has ", move.copy->bytes(), " of ", partition->log()->size_bytes(), " bytes"));
}

void DirectoryMoves::Switch(Partition* partition, LogDirectory* target) {
  const TopicPartition& name = partition->name();
  moves_.erase(name);
  partition->HoldCompaction(false);
  partition->directory()->syncs()->Forget(partition->log());
  if (!SwitchToCopy(name, partition->directory(), target)) {
    target->contents()->copies.insert(name);  // for Resume
    return parts_.on_switched(partition, true);
  }
  SLOG_INFO("{}: moved to {}", name.ToString(), target->path());
  auto log = log::PartitionLog::Open(target->log_files(), target->PathOf(name), partition->topic_id(),
                                     partition->log()->settings(), /*clean=*/true, parts_.clock->WallMillis());
  const bool whole = log.ok() && (*log)->end_offset() == partition->log()->end_offset();
  if (whole) partition->ReplaceLog(target, *std::move(log));
  parts_.on_switched(partition, !whole);
}

void DirectoryMoves::CheckInvariants() const {
  for (const auto& [name, move] : moves_) {
    const Partition* const partition = parts_.find(name);
    SYNOD_CHECK(partition != nullptr && partition->directory() != move.target) << name.ToString();
    SYNOD_CHECK(stepping_.contains(move.target)) << "nothing advances the move of " << name.ToString();
  }
}

}  // namespace synod::broker::replication
