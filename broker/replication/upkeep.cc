#include "broker/replication/upkeep.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/features.h"
#include "broker/log/shortage.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {

void Upkeep::Start() {
  parts_.log_files->space()->Watch(parts_.options->log_dir);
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

void Upkeep::CheckpointHighWatermarks() {
  HighWatermarks marks;
  parts_.for_each([&marks](const std::shared_ptr<Partition>& partition) {
    marks[{partition->topic_id(), partition->name().partition}] = partition->high_watermark();
  });
  if (marks == written_) return;
  absl::Status status = WriteHighWatermarks(parts_.files, parts_.options->log_dir, marks);
  if (log::IsShortage(status)) return;  // the old ones stay valid
  if (!status.ok()) return parts_.on_fatal(std::move(status));
  written_ = std::move(marks);
}

void Upkeep::Retain() {
  parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Retain(); });
  Compact();
}

void Upkeep::CheckDisk() {
  const bool was_full = parts_.log_files->space()->full();
  parts_.log_files->Poll();
  if (parts_.log_files->space()->full()) {
    // Whoever lowers retention to free the disk does not wait for the next regular check.
    parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Retain(); });
  } else if (was_full) {
    // Writes the checkpoints that did not fit.
    parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Sync(nullptr); });
  }
  parts_.open_postponed();
}

void Upkeep::Compact() {
  if (running_.has_value()) return;
  const bool followers_recopy = cluster::IsInForce(*parts_.image, cluster::kPurgedOffsetFeature);
  std::optional<log::PartitionLog::Compaction> compaction;
  parts_.for_each([&](const std::shared_ptr<Partition>& partition) {
    if (compaction.has_value()) return;
    compaction = partition->BeginCompaction(followers_recopy);
    if (compaction.has_value()) running_ = Running{partition, std::move(compaction->finish)};
  });
  if (!compaction.has_value()) return;
  parts_.worker->Post([this, loop = parts_.loop, run = std::move(compaction->run), token = scope_.token()]() mutable {
    loop->Post([this, status = run(), token = std::move(token)]() mutable {
      if (!token.cancelled()) Compacted(std::move(status));
    });
  });
}

void Upkeep::Compacted(absl::Status status) {
  Running ran = *std::exchange(running_, std::nullopt);
  if (!ran.partition->retired()) {
    status = ran.finish(std::move(status));
    if (!status.ok()) return parts_.on_fatal(std::move(status));
  }
  Compact();
}

}  // namespace synod::broker::replication
