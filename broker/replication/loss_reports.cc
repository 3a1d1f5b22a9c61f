#include "broker/replication/loss_reports.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_image.h"
#include "broker/replication/directories/log_directory.h"
#include "broker/replication/follower.h"
#include "broker/replication/partition.h"
#include "broker/replication/replica_rewind.h"

namespace synod::broker::replication {
namespace {

// `event` tells this loss from others of the same kind, broker and partition.
cluster::Loss LossAt(const char* kind, BrokerId broker, const TopicId& id, const cluster::LostRange& range,
                     const std::string& event) {
  return {.id = cluster::LossId(
              kind, absl::StrCat(broker.value(), "/", id.ToString(), "/", range.partition.partition, "/", event)),
          .kind = kind,
          .broker = broker,
          .ranges = {range}};
}

cluster::Loss LossOfReplica(const char* kind, const Partition& partition, int64_t from, int64_t end,
                            LeaderEpoch epoch) {
  return LossAt(kind, partition.directory()->broker(), partition.topic_id(), {partition.name(), from, end},
                absl::StrCat(epoch.value(), "/", from, "/", end));
}

// Whether an operator asked for an unclean election of the partition after `epoch`.
bool ElectionAcceptedSince(const Partition& partition, LeaderEpoch epoch) {
  const cluster::PartitionInfo* const info = partition.directory()->image().partition(partition.name());
  return info != nullptr && info->state.has_value() && info->state->unclean_accepted &&
         epoch < info->state->unclean_epoch;
}

bool RewindPermitted(const Partition& partition) {
  if (partition.rewind().following()) return true;
  const cluster::LinkedTopic* const topic = partition.directory()->image().links().Following(partition.topic_id());
  if (topic == nullptr) return false;
  const cluster::LinkedPartition permit = topic->partition(partition.name().partition);
  return permit.rewind_offset >= 0 && partition.log()->last_epoch() <= permit.rewind_epoch;
}

}  // namespace

bool ReportTruncation(const Partition& partition, int64_t offset) {
  const log::PartitionLog& log = *partition.log();
  if (offset >= log.end_offset() || partition.follower().diverged_by_compaction()) return true;
  if (partition.unacknowledged_from() >= 0 && offset >= partition.unacknowledged_from()) return true;
  cluster::Loss loss = LossOfReplica(cluster::kTruncatedLoss, partition, offset, log.end_offset(), log.last_epoch());
  const char* const uncommitted = partition.AcknowledgedInIsolation(offset)
                                      ? "were acknowledged with acks=1 or 0 while no follower could reach this broker"
                                      : "may have been committed";
  loss.reason = absl::StrCat("the leader lacks these records, which ",
                             offset < partition.high_watermark() ? "include committed ones" : uncommitted,
                             "; the broker moves them to quarantine: see `synod topic quarantine`");
  loss.possible = offset >= partition.high_watermark();
  loss.acknowledged = ElectionAcceptedSince(partition, log.last_epoch()) || RewindPermitted(partition);
  return partition.directory()->losses()->Report(std::move(loss));
}

void ReportRewind(const Partition& partition, int64_t from, const cluster::LogPosition& end) {
  cluster::Loss loss = LossOfReplica(cluster::kTruncatedLoss, partition, from, end.offset, end.epoch);
  loss.reason = "`synod link rewind` moved these records to quarantine: see `synod topic quarantine`";
  loss.acknowledged = true;
  partition.directory()->losses()->Report(std::move(loss));
}

void ReportShortLog(const Partition& partition, const cluster::LogPosition& known) {
  cluster::Loss loss =
      LossOfReplica(cluster::kShortLogLoss, partition, partition.log()->end_offset(), known.offset, known.epoch);
  loss.reason =
      "the log had lost its last committed records when it was opened, and no other replica supplied them; check the "
      "disk, and whether synod.log.sync is false";
  loss.acknowledged = ElectionAcceptedSince(partition, known.epoch);
  partition.directory()->losses()->Report(std::move(loss));
}

void ReportCorruptWal(const Partition& partition) {
  cluster::Loss loss =
      LossOfReplica(cluster::kShortLogLoss, partition, partition.log()->end_offset(), -1, partition.epoch());
  loss.reason = absl::StrCat("the write-ahead log in ", partition.directory()->path(),
                             " was corrupt, so these logs may lack their last acknowledged records, and no other "
                             "in-sync replica could be compared; check the disk");
  loss.possible = true;
  partition.directory()->losses()->Report(std::move(loss));
}

void ReportOutdatedDisk(const Partition& partition, const std::string& event) {
  cluster::Loss loss = LossAt(cluster::kOutdatedDiskLoss, partition.directory()->broker(), partition.topic_id(),
                              {partition.name(), partition.log()->end_offset()}, event);
  loss.reason = absl::StrCat("the log directory ", partition.directory()->path(),
                             " is an earlier copy, and no current replica could lead. Later records are missing, and "
                             "their offsets are used again: set groups that are beyond these offsets back to them");
  loss.possible = true;
  partition.directory()->losses()->Report(std::move(loss));
}

bool ReportCorruptRecords(const Partition& partition, int64_t from, int64_t end, bool accepted) {
  // Retention may raise `from`.
  const cluster::LostRange gap{partition.name(), from, end, partition.topic_id()};
  cluster::Loss loss = LossAt(cluster::kCorruptRecordsLoss, kNoBroker, gap.topic_id, gap,
                              absl::StrCat(partition.log()->EpochAt(end - 1).value(), "/", end));
  loss.broker = partition.directory()->broker();
  // The reason names no topic, so that the gaps of one disk share an entry of the list.
  loss.reason = absl::StrCat("synced records in ", partition.directory()->path(),
                             " are corrupt or missing, and no other replica has them. Consumers stop there: check the "
                             "disks, and see `synod topic accept-gaps`");
  if (accepted) loss.reason = "these records were corrupt or missing, and `synod topic accept-gaps` gave them up";
  loss.acknowledged = accepted;
  return partition.directory()->losses()->Report(std::move(loss));
}

void ReportDoubtfulEnd(const Partition& partition, int64_t end, const cluster::LogPosition& known) {
  cluster::Loss loss =
      LossOfReplica(cluster::kShortLogLoss, partition, end, known.offset > end ? known.offset : -1, known.epoch);
  loss.reason = absl::StrCat("the end of the log in ", partition.directory()->path(),
                             " was corrupt or missing, and no other replica could lead instead; check the disk");
  loss.possible = known.offset <= end;
  partition.directory()->losses()->Report(std::move(loss));
}

void ReportReplicasLost(const TopicPartition& name, const TopicId& id, LeaderEpoch epoch, int64_t committed,
                        cluster::LossSink* sink) {
  cluster::Loss loss = LossAt(cluster::kReplicasLostLoss, kNoBroker, id, {name, committed > 0 ? 0 : -1, committed},
                              absl::StrCat(epoch.value()));
  loss.reason = "the directory of every replica is missing or empty, so the partition starts again at offset 0";
  loss.possible = committed <= 0;
  sink->Report(std::move(loss));
}

void ReportLeftOut(const LogDirectory& directory, const TopicPartition& name, const TopicId& id) {
  const LeaderEpoch recovered = directory.image().partition(name)->state->recovered.epoch;
  cluster::Loss loss = LossAt(cluster::kLeftOutLoss, directory.broker(), id, {name}, absl::StrCat(recovered.value()));
  loss.reason =
      "the partition was recovered without this broker, whose log may hold records that the leader lacks: see `synod "
      "topic quarantine`";
  // A recovery leaves out a log that may have the only copy of a record only at an operator's command.
  loss.acknowledged = loss.possible = true;
  directory.losses()->Report(std::move(loss));
}

void ReportVanished(const LogDirectory& directory, const TopicPartition& name, const TopicId& id,
                    const cluster::LogPosition& last) {
  cluster::Loss loss = LossAt(cluster::kTopicVanishedLoss, directory.broker(), id, {name, -1, last.offset},
                              absl::StrCat(last.epoch.value(), "/", last.offset));
  // A topic that existed after a restore has epochs above the floor (K13). A rollback has an entry of its own.
  const int32_t floor = directory.image().history().CounterFloor();
  loss.acknowledged = floor > 0 && last.epoch != kNoEpoch && last.epoch.value() < floor;
  loss.reason = absl::StrCat(loss.acknowledged ? "the restored cluster metadata lacks the topic"
                                               : "the topic left the cluster metadata without being deleted",
                             "; its records are in quarantine: see `synod topic quarantine`");
  directory.losses()->Report(std::move(loss));
}

}  // namespace synod::broker::replication
