#include "coordinator/raft/node/snapshot_scheduler.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::node {
namespace {

constexpr absl::Duration kSnapshotRetryDelay = absl::Seconds(5);

}  // namespace

SnapshotScheduler::SnapshotScheduler(const Options& options, Dependencies dependencies, LogIndex durable_index)
    : options_(options),
      deps_(std::move(dependencies)),
      snapshotter_(deps_.loop, deps_.state_machine, deps_.store, options.slice),
      durable_index_(durable_index) {}

void SnapshotScheduler::Require(LogIndex index) { required_index_ = std::max(required_index_, index); }

void SnapshotScheduler::RequireFor(ServerId peer, LogIndex index) {
  SYNOD_CHECK_GT(index, durable_index_);
  Require(index);
  waiting_peers_.insert(peer);
}

std::set<ServerId> SnapshotScheduler::TakeWaitingPeers() { return std::exchange(waiting_peers_, {}); }

bool SnapshotScheduler::IsDue() const {
  if (running() || deps_.state_machine->applied_index() <= durable_index_) return false;
  if (deps_.clock->Monotonic() < not_before_) return false;
  if (retry_ || durable_index_ < required_index_) return true;
  return options_.interval.IsOver({.log_bytes = bytes_since_snapshot_,
                                   .commands = commands_since_snapshot_,
                                   .changed_records = deps_.state_machine->changed_records(),
                                   .state_bytes = deps_.state_machine->memory_bytes(),
                                   .disk_free_bytes = disk_free_bytes_,
                                   .squared_bytes = squared_bytes_since_snapshot_});
}

void SnapshotScheduler::RestartInterval() {
  bytes_since_snapshot_ = commands_since_snapshot_ = squared_bytes_since_snapshot_ = 0;
  retry_ = false;
}

void SnapshotScheduler::Start(const consensus::Configuration& configuration, Callback done) {
  RestartInterval();
  snapshotter_.Start(configuration,
                     [this, done = std::move(done)](const absl::StatusOr<Snapshotter::Done>& result) mutable {
                       done(Finish(result));
                     });
}

absl::StatusOr<uint64_t> SnapshotScheduler::Finish(const absl::StatusOr<Snapshotter::Done>& result) {
  const absl::Status& status = result.status();
  if (status.ok()) {
    SetDurable(result->meta.index);
    SLOG_INFO("wrote a snapshot at index {} ({} changed records)", durable_index_.value(), result->records);
    deps_.written(result->meta);
    return result->records;
  }
  if (!absl::IsResourceExhausted(status) && !absl::IsAborted(status)) {
    deps_.failed(status);
    return status;
  }
  // The store is unchanged and the log still has every entry, so the snapshot stays due.
  retry_ = true;
  if (absl::IsResourceExhausted(status)) {
    OnDiskFull();
    return status;
  }
  not_before_ = deps_.clock->Monotonic() + kSnapshotRetryDelay;
  SLOG_WARN_LIMITED("cannot write a snapshot, retrying in {}: {}", absl::FormatDuration(kSnapshotRetryDelay),
                    std::string(status.message()));
  return absl::UnavailableError(status.message());
}

// The log can be compacted only after a snapshot, so the reserve is released for one immediate retry.
void SnapshotScheduler::OnDiskFull() {
  const bool first = !std::exchange(lacks_room_, true);
  deps_.disk_full();
  if (first && deps_.release_reserve && deps_.release_reserve()) return;
  not_before_ = deps_.clock->Monotonic() + kSnapshotRetryDelay;
  SLOG_WARN_LIMITED("cannot write a snapshot because the disk is full, retrying in {}; free space in dataDir",
                    absl::FormatDuration(kSnapshotRetryDelay));
  if (!waiting_peers_.empty()) deps_.peers_blocked();
}

void SnapshotScheduler::OnInstalled(LogIndex index) {
  RestartInterval();
  SetDurable(index);
}

void SnapshotScheduler::SetDurable(LogIndex index) {
  SYNOD_CHECK(!running());
  SYNOD_CHECK_GE(index, durable_index_);
  durable_index_ = index;
  lacks_room_ = false;
}

}  // namespace synod::node
