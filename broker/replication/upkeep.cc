#include "broker/replication/upkeep.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/log/shortage.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {

void Upkeep::Start() {
  Every(absl::Seconds(1), &Upkeep::CheckDisk);
  Every(parts_.options->replica_lag_time_max / 2, &Upkeep::CheckInSync);
  Every(parts_.options->high_watermark_checkpoint_interval, &Upkeep::CheckpointHighWatermarks);
  Every(parts_.options->retention_check_interval, &Upkeep::Retain);
  Every(std::max(parts_.options->cleaner_backoff, absl::Milliseconds(10)), &Upkeep::Compact);
}

void Upkeep::Every(absl::Duration interval, void (Upkeep::*work)()) {
  parts_.loop->PostAfter(interval, scope_.Bind([this, interval, work] {
    (this->*work)();
    Every(interval, work);
  }));
}

void Upkeep::CheckInSync() {
  parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->CheckInSync(); });
}

void Upkeep::Stop() {
  scope_.Cancel();
  const LogDirectory& directory = *parts_.directory;
  const HighWatermarks marks = CollectHighWatermarks();
  if (directory.responsive() && !writing_ && marks != written_)
    WriteHighWatermarks(directory.volume().files, directory.path(), marks).IgnoreError();  // only a hint
}

HighWatermarks Upkeep::CollectHighWatermarks() const {
  HighWatermarks marks = parts_.directory->contents()->high_watermarks;  // of logs that are not open yet
  parts_.for_each([&marks](const std::shared_ptr<Partition>& partition) {
    marks[{partition->topic_id(), partition->name().partition}] = partition->high_watermark();
  });
  return marks;
}

void Upkeep::CheckpointHighWatermarks() {
  LogDirectory* const directory = parts_.directory;
  if (writing_ || !directory->is_open()) return;
  const HighWatermarks marks = CollectHighWatermarks();
  if (marks == written_) return;
  writing_ = true;
  directory->runner()->Run([files = directory->volume().files, path = directory->path(),
                            marks] { return WriteHighWatermarks(files, path, marks); },
                           scope_.Bind([this, marks](const absl::Status& status) {
                             writing_ = false;
                             if (status.ok()) written_ = marks;
                             // After a shortage the old ones stay valid.
                             if (!status.ok() && !log::IsShortage(status)) parts_.directory->Fail(status);
                           }));
}

void Upkeep::Retain() {
  parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Retain(); });
  Compact();
}

void Upkeep::CheckDisk() {
  if (!parts_.directory->responsive()) return;
  const bool was_full = parts_.directory->log_files()->space()->full();
  parts_.directory->log_files()->Poll();
  if (parts_.directory->log_files()->space()->full()) {
    // Whoever lowers retention to free the disk does not wait for the next regular check.
    parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Retain(); });
  } else if (was_full) {
    // Writes the checkpoints that did not fit.
    parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Sync(nullptr); });
  }
  parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->CheckpointIfDue(); });
  parts_.on_disk_checked();
}

void Upkeep::Compact() {
  if (running_.has_value() || !parts_.directory->responsive()) return;
  const bool followers_recopy = cluster::IsInForce(*parts_.image, cluster::kPurgedOffsetFeature);
  std::optional<log::PartitionLog::Compaction> compaction;
  parts_.for_each([&](const std::shared_ptr<Partition>& partition) {
    if (compaction.has_value()) return;
    compaction = partition->BeginCompaction(followers_recopy);
    if (compaction.has_value()) running_ = Running{partition, std::move(compaction->finish)};
  });
  if (!compaction.has_value()) return;
  parts_.directory->volume().worker->Post(
      [this, loop = parts_.loop, run = std::move(compaction->run), token = scope_.token()]() mutable {
        loop->Post([this, status = run(), token = std::move(token)]() mutable {
          if (!token.cancelled()) Compacted(std::move(status));
        });
      });
}

void Upkeep::Compacted(absl::Status status) {
  Running ran = *std::exchange(running_, std::nullopt);
  ran.partition->OnCompacted();
  if (!ran.partition->retired() && parts_.directory->is_open()) {
    status = ran.finish(std::move(status));
    if (!status.ok()) return parts_.directory->Fail(status);
  }
  Compact();
}

}  // namespace synod::broker::replication
