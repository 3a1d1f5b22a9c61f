#include "broker/replication/upkeep.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/log/shortage.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kInstallPoll = absl::Milliseconds(100);
constexpr absl::Duration kCompactionPauseMax = absl::Seconds(1);
// Reads skip the checksums of new records, which come from memory. Older ones may have been read back from the disk.
constexpr absl::Duration kPageCacheTrust = absl::Minutes(1);

// A new topic or a failover gives many logs a new leader epoch at once. Their checkpoints would take the disk from
// producers, so they are spread over this many seconds, at no less than this many a second.
constexpr size_t kEpochCheckpointSeconds = 100;
constexpr size_t kEpochCheckpointsMin = 10;

}  // namespace

void Upkeep::Start() {
  Every(absl::Seconds(1), &Upkeep::CheckDisk);
  Every(parts_.options->replica_lag_time_max / 2, &Upkeep::CheckInSync);
  Every(parts_.options->high_watermark_checkpoint_interval, &Upkeep::CheckpointHighWatermarks);
  Every(parts_.options->retention_check_interval, &Upkeep::Retain);
  Every(StartInterval(), &Upkeep::MoveStarts);
  Every(std::max(parts_.options->cleaner_backoff, absl::Milliseconds(10)), &Upkeep::Compact);
  Every(kPageCacheTrust, &Upkeep::DistrustPageCache);
  scrubber_.Start();
}

std::vector<TopicPartition> Upkeep::Names() const {
  std::vector<TopicPartition> names;
  parts_.for_each([&names](const std::shared_ptr<Partition>& partition) { names.push_back(partition->name()); });
  return names;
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

void Upkeep::DistrustPageCache() {
  parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->log()->DistrustPageCache(); });
}

void Upkeep::Stop() {
  stopped_ = true;
  scope_.Cancel();
  scrubber_.Stop();
  retention_.Stop();
  erasures_.Stop();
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

void Upkeep::RetainWithin(absl::Duration span) {
  std::vector<std::shared_ptr<Partition>> replicas;
  parts_.for_each([&replicas](const std::shared_ptr<Partition>& partition) { replicas.push_back(partition); });
  retention_.Check(replicas, span);
}

// However many partitions expire a segment in one round of retention checks, they need about ten writes.
absl::Duration Upkeep::StartInterval() const {
  return std::max(parts_.options->retention_check_interval / 10, absl::Milliseconds(100));
}

void Upkeep::MoveStarts() {
  std::vector<std::shared_ptr<Partition>> pending;
  parts_.for_each([&pending](const std::shared_ptr<Partition>& partition) {
    partition->start().Propose();
    if (partition->role() != Partition::Role::kNone && partition->start().pending()) pending.push_back(partition);
  });
  if (!pending.empty()) erasures_.Check(pending, StartInterval());
}

void Upkeep::CheckDisk() {
  if (!parts_.directory->responsive()) return;
  const bool was_full = parts_.directory->log_files()->space()->full();
  parts_.directory->log_files()->Poll();
  if (parts_.directory->log_files()->space()->full()) {
    // Whoever lowers retention to free the disk does not wait for the next regular check.
    RetainWithin(absl::ZeroDuration());
  } else if (was_full) {
    // Writes the checkpoints that did not fit.
    parts_.for_each([](const std::shared_ptr<Partition>& partition) { partition->Sync(nullptr); });
  }
  size_t replicas = 0;
  parts_.for_each([&replicas](const std::shared_ptr<Partition>&) { ++replicas; });
  size_t checkpoints = std::max(kEpochCheckpointsMin, replicas / kEpochCheckpointSeconds);
  parts_.for_each([&](const std::shared_ptr<Partition>& partition) { partition->CheckpointIfDue(&checkpoints); });
  parts_.on_disk_checked();
}

void Upkeep::Compact() {
  if (stopped_ || running_.has_value() || pausing_ || !parts_.directory->responsive()) return;
  const bool followers_recopy = cluster::IsInForce(*parts_.image, cluster::kPurgedOffsetFeature);
  std::optional<log::PartitionLog::Compaction> compaction;
  // In rotation, so that a busy partition does not keep the others waiting.
  for (const bool after_last : {true, false}) {
    parts_.for_each([&](const std::shared_ptr<Partition>& partition) {
      if (compaction.has_value() || (last_compacted_ < partition->name()) != after_last) return;
      compaction = partition->BeginCompaction(followers_recopy);
      if (compaction.has_value())
        running_ = Running{partition, std::move(compaction->finish), parts_.clock->Monotonic()};
    });
  }
  if (!compaction.has_value()) return;
  last_compacted_ = running_->partition->name();
  parts_.directory->volume().worker->Post(
      [this, loop = parts_.loop, run = std::move(compaction->run), token = scope_.token()]() mutable {
        loop->Post([this, status = run(), token = std::move(token)]() mutable {
          if (!token.cancelled()) Compacted(std::move(status));
        });
      });
}

void Upkeep::Compacted(absl::Status status) {
  if (!running_->partition->retired() && !running_->partition->broken() && parts_.directory->is_open()) {
    // A pass cannot tell where the corruption is.
    if (absl::IsDataLoss(status)) scrubber_.Request(running_->partition->name());
    status = running_->finish(std::move(status));
    if (!status.ok()) parts_.directory->Fail(status);
  }
  // Producers catch up between two passes.
  AwaitInstall(std::min(parts_.clock->Monotonic() - running_->began, kCompactionPauseMax));
}

void Upkeep::AwaitInstall(absl::Duration pause) {
  const auto again = scope_.Bind([this, pause, poll = ++install_polls_] {
    if (poll == install_polls_) AwaitInstall(pause);
  });
  // Not inside the sync's callback: the last poll may release the partition.
  if (running_->partition->PollCompaction([loop = parts_.loop, again] { loop->Post(again); }))
    return parts_.loop->PostAfter(kInstallPoll, again);
  running_.reset();
  pausing_ = true;
  parts_.loop->PostAfter(pause, scope_.Bind([this] {
    pausing_ = false;
    Compact();
  }));
}

}  // namespace synod::broker::replication
