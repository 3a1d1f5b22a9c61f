#include "broker/replication/replica_opener.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/log/shortage.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {

void ReplicaOpener::OnImageComplete() {
  if (first_partition_counts_.has_value()) return;
  first_partition_counts_.emplace();
  for (const auto& [name, topic] : parts_.image->topics())
    first_partition_counts_->emplace(topic.id, topic.partitions.size());
}

Partition* ReplicaOpener::Open(const TopicPartition& name, const TopicId& topic_id) {
  LogDirectory* const directory = Locate(name, topic_id);
  if (directory == nullptr) return nullptr;
  const absl::StatusOr<Found> found = FindDirectory(directory, name, topic_id);
  if (!found.ok()) {
    OnNotOpened(directory, name, found.status());
    return nullptr;
  }
  if (*found == Found::kNotYet) return nullptr;
  // A log that moves to quarantine is not closed cleanly.
  const bool clean = directory->contents()->clean && *found != Found::kRestored;
  return OpenLog(directory, name, topic_id, clean, /*suspended=*/false);
}

void ReplicaOpener::OpenSuspended(const TopicPartition& name, const TopicId& topic_id) {
  postponed_.erase(name);
  LogDirectory* const directory = Locate(name, topic_id);
  if (directory == nullptr) return;
  const absl::StatusOr<TopicId> found = ReadReplicaTopicId(directory->files(), directory->PathOf(name));
  if (!found.ok()) return OnNotOpened(directory, name, found.status());
  const absl::StatusOr<bool> emptied = directory->WasEmptied(name, topic_id);
  if (!emptied.ok()) return OnNotOpened(directory, name, emptied.status());
  if (*found != topic_id || *emptied) return parts_.offline->Remove(name);
  OpenLog(directory, name, topic_id, directory->contents()->clean, /*suspended=*/true);
}

std::shared_ptr<Partition> ReplicaOpener::Close(const TopicPartition& name) {
  parts_.moves->Cancel(name);
  std::shared_ptr<Partition> partition = parts_.hosted->Remove(name);
  parts_.fetchers->Remove(partition.get());
  partition->Retire();
  return partition;
}

LogDirectory* ReplicaOpener::Locate(const TopicPartition& name, const TopicId& topic_id) {
  if (parts_.offline->LastClosed(name, topic_id).broken) {
    parts_.offline->Add(name, topic_id);
    return nullptr;
  }
  const auto& counts = first_partition_counts_;
  const bool is_new = counts.has_value() && (!counts->contains(topic_id) || name.partition >= counts->at(topic_id)) &&
                      parts_.image->trusted(name) &&
                      parts_.directories->journal().Latest({topic_id, name.partition}).epoch == kNoEpoch;
  const absl::StatusOr<LogDirectory*> directory = parts_.directories->Locate(name, topic_id, is_new);
  if (!directory.ok()) {
    postponed_.insert(name);
    return nullptr;
  }
  if (*directory == nullptr) {
    postponed_.erase(name);
    parts_.offline->Add(name, topic_id);
  }
  return *directory;
}

absl::StatusOr<ReplicaOpener::Found> ReplicaOpener::FindDirectory(LogDirectory* directory, const TopicPartition& name,
                                                                  const TopicId& topic_id) {
  const std::string path = directory->PathOf(name);
  SYNOD_ASSIGN_OR_RETURN(const bool emptied, directory->WasEmptied(name, topic_id));
  if (emptied) SYNOD_RETURN_IF_ERROR(directory->log_files()->Discard(path));
  SYNOD_ASSIGN_OR_RETURN(const TopicId found, ReadReplicaTopicId(directory->files(), path));
  if (found == topic_id) return Found::kUsable;
  SYNOD_RETURN_IF_ERROR(directory->CheckMissing(name));
  if (parts_.offline->LastClosed(name, topic_id).must_exist()) {
    SLOG_ERROR_LIMITED("{} is missing since its log directory failed; restart the broker to copy it from the leader",
                       name.ToString());
    parts_.offline->Add(name, topic_id);
    return Found::kNotYet;
  }
  const bool quarantined = directory->quarantine()->Has(name, topic_id);
  // A power cut before the first sync leaves a directory that names no topic. Nothing in it was acknowledged.
  // With several disks it may be left from an earlier topic, while the replica was on one that is gone.
  const bool only_disk = parts_.directories->size() == 1 && !parts_.surroundings->options->log_dir_removed;
  const bool never_synced =
      only_disk && found.empty() && directory->files()->IsDirectory(path) && !directory->HadRecords(name, topic_id);
  const bool must_wait = !quarantined && !never_synced && parts_.lost->OnMissing(name, topic_id);
  // Whether another topic's data stands in the way, or the cluster counts on this replica, only a complete image tells.
  if (must_wait || !parts_.progress->complete()) return Found::kNotYet;
  SYNOD_RETURN_IF_ERROR(parts_.remover->EraseOrQuarantine(directory, name, found, std::nullopt));
  if (!quarantined) return Found::kUsable;
  if (directory->files()->IsDirectory(path))
    SYNOD_RETURN_IF_ERROR(directory->log_files()->Discard(path));  // it has no records
  directory->contents()->replicas[name] = topic_id;
  SYNOD_RETURN_IF_ERROR(directory->quarantine()->Restore(name, topic_id));
  SYNOD_RETURN_IF_ERROR(log::AsDirectorySyncResult(directory->files()->SyncDirectory(directory->path())));
  return Found::kRestored;
}

Partition* ReplicaOpener::OpenLog(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id,
                                  bool clean, bool suspended) {
  TopicSettings settings = parts_.hosted->AddTopic(name.topic);
  if (suspended) {
    settings = WithoutCleanup(settings);
    // Compaction may have left gaps that the restored settings do not explain.
    if (parts_.directories->journal().Latest({topic_id, name.partition}).cleanup.compact) settings.compact = true;
  }
  directory->contents()->replicas[name] = topic_id;
  absl::StatusOr<std::unique_ptr<log::PartitionLog>> log =
      log::PartitionLog::Open(directory->log_files(), directory->PathOf(name), topic_id, settings, clean,
                              parts_.surroundings->clock->WallMillis());
  if (!log.ok()) {
    OnNotOpened(directory, name, log.status());
    return nullptr;
  }
  postponed_.erase(name);
  const auto mark = directory->contents()->high_watermarks.extract({topic_id, name.partition});
  const OfflineReplicas::Closed closed = parts_.offline->LastClosed(name, topic_id);
  const int64_t high_watermark = std::max(mark.empty() ? 0 : mark.mapped(), closed.high_watermark);
  parts_.offline->OnOpened(name);
  if (directory->slow()) parts_.offline->ReportSoon();
  const int64_t recovered_end = (*log)->end_offset();
  const LeaderEpoch recovered_epoch = (*log)->last_epoch();
  Partition* const partition = parts_.hosted->Add(std::make_shared<Partition>(
      parts_.surroundings, directory, name, *std::move(log), high_watermark, closed.reported));
  if (const auto from = directory->contents()->unacknowledged.extract({topic_id, name.partition}))
    partition->SetUnacknowledgedFrom(from.mapped());
  // The partition may have removed a corrupt last batch (B33). All that the only in-sync replica had is committed,
  // unless other replicas are eligible (B31), or it appended that batch in one of its last leader epochs: it commits
  // nothing before its journal has the epoch.
  const std::optional<cluster::PartitionState>& state = parts_.image->partition(name)->state;
  const bool cut_alone = partition->log()->end_offset() < recovered_end && state.has_value() &&
                         state->isr == std::vector{parts_.surroundings->options->id} && state->eligible.empty() &&
                         recovered_epoch.value() > state->leader_epoch.value() - (state->leader == kNoBroker ? 1 : 0);
  parts_.losses->OnOpened(*partition, std::max(high_watermark, cut_alone ? recovered_end : 0));
  return partition;
}

void ReplicaOpener::OnNotOpened(LogDirectory* directory, const TopicPartition& name, const absl::Status& status) {
  if (!log::IsShortage(status)) {
    parts_.offline->AddSuspect(name, parts_.image->topic(name.topic)->id);
    return directory->Fail(status);
  }
  // The replica may have come back from quarantine, and then its log needs recovery.
  directory->contents()->clean = false;
  if (postponed_.insert(name).second)
    SLOG_WARN_LIMITED("cannot open the log of {}, retrying: {}", name.ToString(), std::string(status.message()));
}

size_t ReplicaOpener::ForgetUnassigned() {
  return std::erase_if(postponed_, [this](const TopicPartition& name) {
    const cluster::PartitionInfo* const info = parts_.image->partition(name);
    return info == nullptr || !ListsBroker(*info, parts_.surroundings->options->id);
  });
}

bool ReplicaOpener::KnowsAllLogs() const {
  return postponed_.empty() && parts_.directories->all_open() &&
         std::ranges::all_of(parts_.offline->all(), [this](const auto& replica) {
           return parts_.hosted->Find(replica.second, replica.first.partition) != nullptr;
         });
}

void ReplicaOpener::CheckInvariants() const {
  parts_.hosted->ForEach([](const Partition* partition) {
    if (!partition->directory()->is_open()) return;
    const auto& listed = partition->directory()->contents()->replicas;
    const auto entry = listed.find(partition->name());
    SYNOD_CHECK(entry != listed.end() && (entry->second.empty() || entry->second == partition->topic_id()))
        << partition->directory()->path() << " does not list " << partition->name().ToString();
  });
}

}  // namespace synod::broker::replication
