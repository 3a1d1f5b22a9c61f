#include "coordinator/raft/node/log_writer.h"

#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::node {
namespace {

constexpr absl::Duration kIdleBeforeMark = absl::Milliseconds(10);

}  // namespace

LogWriter::LogWriter(interfaces::LogStorage* log, const Clock* clock, absl::Duration stall_after, SyncCallback synced)
    : log_(log),
      clock_(clock),
      stall_after_(stall_after),
      synced_(std::move(synced)),
      last_append_(clock->Monotonic()) {}

absl::Status LogWriter::Append(absl::Span<const consensus::Entry> entries, LogIndex commit) {
  SYNOD_RETURN_IF_ERROR(log_->Append(entries, commit));
  for (const consensus::Entry& entry : entries) waiting_bytes_ += entry.payload->size();
  last_append_ = clock_->Monotonic();
  mark_written_ = false;
  MaybeSync();
  return absl::OkStatus();
}

void LogWriter::MaybeSync() {
  if (log_->SyncInFlight() || !log_->NeedsSync()) return;
  sync_started_ = clock_->Monotonic();
  stall_logged_ = false;
  syncing_bytes_ = std::exchange(waiting_bytes_, 0);
  log_->StartSync(scope_.Bind([this](const absl::StatusOr<interfaces::SyncDone>& done) {
    syncing_bytes_ = 0;
    synced_(done);
  }));
}

absl::Status LogWriter::MaybeWriteMark(absl::Duration now, LogIndex commit) {
  if (log_->SyncInFlight() || mark_written_ || now - last_append_ < kIdleBeforeMark) return absl::OkStatus();
  mark_written_ = true;
  return log_->WriteMark(commit);
}

bool LogWriter::CheckStalled(absl::Duration now) {
  if (!log_->SyncInFlight() || now - sync_started_ <= stall_after_) return false;
  if (!std::exchange(stall_logged_, true)) {
    SLOG_WARN_LIMITED("a log sync has not finished after {} ms; check the disk that holds the log",
                      absl::ToInt64Milliseconds(now - sync_started_));
  }
  return true;
}

}  // namespace synod::node
