#include "broker/replication/quarantine/tail_copy.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/model/disk_reserve.h"
#include "broker/replication/loss_reports.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr size_t kTailBytesAtOnce = 1 << 20;
// The syncs of producers wait behind this much at most.
constexpr size_t kTailUnsyncedBytesMax = 8 << 20;
constexpr absl::Duration kTailCopyRetry = absl::Seconds(1);
constexpr absl::Duration kLossReportPoll = absl::Milliseconds(150);

// A copy must not fill the disk, which would stop every partition on it.
absl::Status CheckRoomForTail(const log::DiskSpace& space, size_t bytes) {
  const int64_t room =
      RoomForMoves(static_cast<int64_t>(space.free_bytes()), static_cast<int64_t>(space.total_bytes()));
  if (!space.full() && (space.total_bytes() == 0 || static_cast<int64_t>(bytes) <= room)) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the disk has no room for ", bytes, " bytes; see \"Truncated records\" in docs/runbooks.md"));
}

}  // namespace

// Only the worker calls it.
struct TailCopy::Target {
  absl::Status Open(int64_t from) {
    SYNOD_ASSIGN_OR_RETURN(copy, log::PartitionLog::Open(files, absl::StrCat(entry.folder, "/", entry.name.ToString()),
                                                         entry.id, TopicSettings(), /*clean=*/false, entry.time_ms));
    return copy->StartAnewAt(from);
  }
  absl::Status Append(const std::string& batches) {
    SYNOD_RETURN_IF_ERROR(copy->AppendAsFollower(batches, entry.time_ms));
    unsynced_bytes += batches.size();
    if (unsynced_bytes < kTailUnsyncedBytesMax) return absl::OkStatus();
    unsynced_bytes = 0;
    return copy->CloseCleanly();
  }
  absl::Status Close() {
    SYNOD_RETURN_IF_ERROR(copy->CloseCleanly());
    summary = Quarantine::Summarize(*copy);
    copy.reset();
    return Quarantine::MarkTruncated(files, entry);
  }

  storage::FileSystem* files = nullptr;
  Quarantine::Truncated entry;
  std::unique_ptr<log::PartitionLog> copy;
  size_t unsynced_bytes = 0;
  Quarantine::Log summary;
};

TailCopy::TailCopy(Partition* partition, Surroundings* surroundings, const LogDamage* damage, int64_t from)
    : partition_(*partition),
      surroundings_(*surroundings),
      damage_(*damage),
      directory_(*partition->directory()),
      from_(from),
      end_(partition->log()->end_offset()),
      last_epoch_(partition->log()->last_epoch()) {
  // A repair fetches the records again, and a link's rewind is reported by its caller.
  const bool diverged = partition->role() == Partition::Role::kFollower && damage->from() < 0;
  diverged ? ReportLoss() : Begin();
}

// Two logs that end at the same offset in the same leader epoch have the same records.
bool TailCopy::Covers(int64_t offset) const {
  return from_ <= offset && end_ == partition_.log()->end_offset() && last_epoch_ == partition_.log()->last_epoch();
}

void TailCopy::ReportLoss() {
  if (!Covers(from_) || !directory_.is_open()) return;
  if (ReportTruncation(partition_, from_)) return Begin();
  directory_.loop()->PostAfter(kLossReportPoll, scope_.Bind([this] { ReportLoss(); }));
}

void TailCopy::Begin() {
  Discard();
  if (!directory_.responsive()) return RetryLater(absl::UnavailableError("the disk is busy"), &TailCopy::Begin);
  if (const absl::Status mounted = directory_.CheckMounted(); !mounted.ok())
    return RetryLater(mounted, &TailCopy::Begin);
  const absl::Status room =
      CheckRoomForTail(*directory_.log_files()->space(), partition_.log()->ReadableBytes(from_, end_));
  if (!room.ok()) return RetryLater(room, &TailCopy::Begin);
  target_ = std::make_shared<Target>();
  target_->files = directory_.volume().files;
  target_->entry = directory_.quarantine()->PlanTruncated(partition_.name());
  name_ = target_->entry.name;
  next_ = from_;
  Run([target = target_, from = from_] { return target->Open(from); }, &TailCopy::CopyNext, &TailCopy::Begin);
}

void TailCopy::CopyNext() {
  log::PartitionLog& source = *partition_.log();
  const absl::Status room = CheckRoomForTail(*directory_.log_files()->space(), source.ReadableBytes(next_, end_));
  if (!room.ok()) {
    Discard();
    return RetryLater(room, &TailCopy::Begin);
  }
  std::string batches;
  for (next_ = std::max(next_, source.start_offset()); next_ < end_;) {
    const absl::StatusOr<size_t> read = source.Read(next_, end_, kTailBytesAtOnce, /*at_least_one=*/true, &batches);
    if (absl::IsUnavailable(read.status())) {
      return Run(
          [load = source.LoadMissing(0)]() mutable {
            load();
            return absl::OkStatus();
          },
          &TailCopy::CopyNext, &TailCopy::CopyNext);
    }
    const bool given_up = log::IsReadError(read.status()) && damage_.gave_up_segment();
    if (!read.ok() && !absl::IsDataLoss(read.status()) && !given_up)
      return RetryLater(read.status(), &TailCopy::CopyNext);
    if (!batches.empty()) {
      next_ = source.last_read_end();
      return Run([target = target_, batches = std::move(batches)] { return target->Append(batches); },
                 &TailCopy::CopyNext, &TailCopy::Begin);
    }
    next_ = source.SkipUnreadable(next_);
  }
  Run([target = target_] { return target->Close(); }, &TailCopy::Publish, &TailCopy::Begin);
}

void TailCopy::Publish() {
  const absl::Status status = directory_.quarantine()->AddTruncated(target_->entry, target_->summary);
  if (!status.ok()) return RetryLater(status, &TailCopy::Begin);
  target_.reset();
  SyncName();
}

void TailCopy::SyncName() {
  Run([files = directory_.volume().files,
       root = directory_.quarantine()->root()] { return files->SyncDirectory(root); },
      &TailCopy::Finish, &TailCopy::SyncName);
}

void TailCopy::Finish() {
  done_ = true;
  surroundings_.events->Add({partition_.name().ToString(),
                             "set aside records that may be committed, because the log must be truncated",
                             absl::StrCat("offsets ", from_, " to ", end_ - 1, " are in quarantine as ", name_.topic,
                                          " for ", absl::FormatDuration(surroundings_.options->truncated_retention),
                                          "; see \"Truncated records\" in docs/runbooks.md"),
                             true});
  partition_.CheckInSync();  // may destroy this object
}

void TailCopy::Run(absl::AnyInvocable<absl::Status()> work, Step next, Step again) {
  auto done = scope_.Bind([this, next, again](const absl::Status& status) {
    // A failed sync cannot be repeated (D12). Anywhere else the copy begins anew.
    if (!status.ok() && again == &TailCopy::SyncName && !storage::IsOutOfDescriptors(status)) directory_.Fail(status);
    if (!directory_.is_open()) return;
    status.ok() ? (this->*next)() : RetryLater(status, again);
  });
  directory_.volume().worker->Post(
      [work = std::move(work), loop = directory_.loop(), done = std::move(done)]() mutable {
        loop->Post([status = work(), done = std::move(done)]() mutable { done(status); });
      });
}

void TailCopy::RetryLater(const absl::Status& why, Step step) {
  SLOG_WARN_LIMITED("{}: cannot set aside the records from offset {} on, so the log is not truncated yet: {}",
                    partition_.name().ToString(), from_, std::string(why.message()));
  directory_.loop()->PostAfter(kTailCopyRetry, scope_.Bind([this, step] {
    if (directory_.is_open()) (this->*step)();
  }));
}

// On the worker, so that it follows a step that is still running. What it leaves, the next start removes.
void TailCopy::Discard() {
  if (target_ == nullptr) return;
  directory_.volume().worker->Post([target = std::exchange(target_, nullptr)] {
    target->copy.reset();
    log::RemoveTree(target->files, target->entry.folder).IgnoreError();
  });
}

}  // namespace synod::broker::replication
