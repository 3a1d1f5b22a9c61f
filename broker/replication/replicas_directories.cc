// How Replicas opens, erases and quarantines the directories of replicas (B9, B12).
#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/shortage.h"
#include "broker/replication/replica_directory.h"
#include "broker/replication/replicas.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {

TopicSettings Replicas::SettingsOf(const std::string& topic) const {
  const TopicSettings settings = config_.Settings(topic);
  // The defaults must not delete what the topic's own settings, which are lost, may have kept (B9).
  const bool lost = !parts_.image->has_topic_config(topic) || parts_.image->cluster_id_lost();
  return lost ? WithoutCleanup(settings) : settings;
}

absl::StatusOr<Replicas::Found> Replicas::FindDirectory(LogDirectory* directory, const TopicPartition& name,
                                                        const TopicId& topic_id) {
  const std::string path = directory->PathOf(name);
  SYNOD_ASSIGN_OR_RETURN(const bool emptied, directory->WasEmptied(name, topic_id));
  if (emptied) SYNOD_RETURN_IF_ERROR(directory->log_files()->Discard(path));
  SYNOD_ASSIGN_OR_RETURN(const TopicId found, ReadReplicaTopicId(directory->files(), path));
  if (found == topic_id) return Found::kUsable;
  SYNOD_RETURN_IF_ERROR(directory->CheckMissing(name));
  if (offline_.LastClosed(name, topic_id).must_exist) {
    SLOG_ERROR_LIMITED("{} is missing since its log directory failed; restart the broker to copy it from the leader",
                       name.ToString());
    return offline_.Add(name, topic_id), Found::kNotYet;
  }
  const bool quarantined = directory->quarantine()->Has(name, topic_id);
  // A power cut before the first sync leaves a directory that names no topic. Nothing in it was acknowledged.
  // With several disks it may be left from an earlier topic, while the replica was on one that is gone.
  const bool only_disk = parts_.volumes.size() == 1 && !parts_.options->log_dir_removed;
  const bool never_synced =
      only_disk && found.empty() && directory->files()->IsDirectory(path) && !directory->HadRecords(name, topic_id);
  const bool must_wait = !quarantined && !never_synced && lost_.OnMissing(name, topic_id);
  // Whether another topic's data stands in the way, or the cluster counts on this replica, only a complete image tells.
  if (must_wait || !ImageIsComplete()) return Found::kNotYet;
  SYNOD_RETURN_IF_ERROR(EraseOrQuarantine(directory, name, found, std::nullopt));
  if (!quarantined) return Found::kUsable;
  if (directory->files()->IsDirectory(path))
    SYNOD_RETURN_IF_ERROR(directory->log_files()->Discard(path));  // it has no records
  directory->contents()->replicas[name] = topic_id;
  SYNOD_RETURN_IF_ERROR(directory->quarantine()->Restore(name, topic_id));
  SYNOD_RETURN_IF_ERROR(log::AsDirectorySyncResult(directory->files()->SyncDirectory(directory->path())));
  return Found::kRestored;
}

LogDirectory* Replicas::Locate(const TopicPartition& name, const TopicId& topic_id) {
  const auto& counts = first_partition_counts_;
  const bool is_new = counts.has_value() && (!counts->contains(topic_id) || name.partition >= counts->at(topic_id)) &&
                      parts_.image->trusted(name) &&
                      directories_.journal().Latest({topic_id, name.partition}).epoch == kNoEpoch;
  const absl::StatusOr<LogDirectory*> directory = directories_.Locate(name, topic_id, is_new);
  if (!directory.ok()) return postponed_.insert(name), nullptr;
  if (*directory == nullptr) {
    postponed_.erase(name);
    offline_.Add(name, topic_id);
  }
  return *directory;
}

Partition* Replicas::Create(const TopicPartition& name, const TopicId& topic_id) {
  LogDirectory* const directory = Locate(name, topic_id);
  if (directory == nullptr) return nullptr;
  const absl::StatusOr<Found> found = FindDirectory(directory, name, topic_id);
  if (!found.ok()) return OnNotOpened(directory, name, found.status()), nullptr;
  if (*found == Found::kNotYet) return nullptr;
  // A log that moves to quarantine is not closed cleanly.
  return Open(directory, name, topic_id, directory->contents()->clean && *found != Found::kRestored,
              /*suspended=*/false);
}

Partition* Replicas::Open(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id, bool clean,
                          bool suspended) {
  auto [topic, is_new] = topics_.try_emplace(name.topic);
  if (is_new) topic->second.settings = SettingsOf(name.topic);
  TopicSettings settings = suspended ? WithoutCleanup(topic->second.settings) : topic->second.settings;
  // Compaction may have left gaps that the restored settings do not explain.
  if (suspended && directories_.journal().Latest({topic_id, name.partition}).cleanup.compact) settings.compact = true;
  directory->contents()->replicas[name] = topic_id;
  absl::StatusOr<std::unique_ptr<log::PartitionLog>> log = log::PartitionLog::Open(
      directory->log_files(), directory->PathOf(name), topic_id, settings, clean, parts_.clock->WallMillis());
  if (!log.ok()) return OnNotOpened(directory, name, log.status()), nullptr;
  postponed_.erase(name);
  const auto mark = directory->contents()->high_watermarks.extract({topic_id, name.partition});
  const int64_t high_watermark =
      std::max(mark.empty() ? 0 : mark.mapped(), offline_.LastClosed(name, topic_id).high_watermark);
  offline_.OnOpened(name);
  if (directory->slow()) offline_.ReportSoon();
  auto partition = std::make_shared<Partition>(&surroundings_, directory, name, *std::move(log), high_watermark);
  auto& partitions = topic->second.partitions;
  const auto index = static_cast<size_t>(name.partition);
  if (partitions.size() <= index) partitions.resize(index + 1);
  partitions[index] = partition;
  by_id_[{topic_id, name.partition}] = partition.get();
  return partition.get();
}

void Replicas::OnNotOpened(LogDirectory* directory, const TopicPartition& name, const absl::Status& status) {
  if (!log::IsShortage(status))
    return offline_.AddSuspect(name, parts_.image->topic(name.topic)->id), directory->Fail(status);
  directory->contents()->clean =
      false;  // the directory may have come back from quarantine, and then its log needs recovery
  if (postponed_.insert(name).second)
    SLOG_WARN_LIMITED("cannot open the log of {}, retrying: {}", name.ToString(), std::string(status.message()));
}

void Replicas::RetryPostponed() {
  if (!ImageIsComplete()) return;
  const size_t unwanted = std::erase_if(postponed_, [this](const TopicPartition& name) {
    const cluster::PartitionInfo* info = parts_.image->partition(name);
    return info == nullptr || !Names(*info, parts_.options->id);
  });
  if (std::exchange(removal_postponed_, false) || unwanted > 0) RemoveStrayDirectories();
  for (const TopicPartition& name : std::set<TopicPartition>(postponed_)) Update(name);
  for (const auto& directory : directories_) {
    if (KnowsAllLogs()) directory->contents()->high_watermarks.clear();
    if (directory->responsive()) directory->quarantine()->RetryUnread();
  }
  reporter_.ExamineReported();
  UpdateQuarantine(/*image_changed=*/false);
}

std::shared_ptr<Partition> Replicas::Detach(const TopicPartition& name) {
  moves_.Cancel(name);
  auto topic = topics_.find(name.topic);
  std::shared_ptr<Partition> partition = std::move(topic->second.partitions[static_cast<size_t>(name.partition)]);
  StopFetching(partition.get());
  by_id_.erase({partition->topic_id(), name.partition});
  partition->Retire();
  const auto& rest = topic->second.partitions;
  // From the end, because the partitions of a deleted topic are dropped in ascending order.
  if (std::all_of(rest.rbegin(), rest.rend(), [](const auto& other) { return other == nullptr; })) topics_.erase(topic);
  return partition;
}

void Replicas::Drop(const TopicPartition& name) {
  events_.Add({name.ToString(), "replica removed from this broker", "the cluster metadata does not assign it here"});
  const std::shared_ptr<Partition> partition = Detach(name);
  LogDirectory* const directory = partition->directory();
  if (directory->slow()) offline_.ReportSoon();
  if (!directory->is_open()) return;  // it is found when the directory opens again
  const absl::Status status =
      EraseOrQuarantine(directory, name, partition->topic_id(), Quarantine::Summarize(*partition->log()));
  if (!status.ok()) return OnNotRemoved(directory, status);
  directory->contents()->replicas.erase(name);
}

absl::Status Replicas::EraseOrQuarantine(LogDirectory* directory, const TopicPartition& name, const TopicId& topic_id,
                                         std::optional<Quarantine::Log> summary) {
  const std::string path = directory->PathOf(name);
  if (!directory->files()->IsDirectory(path)) return absl::OkStatus();
  const cluster::ClusterImage& image = *parts_.image;
  if (topic_id.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(directory->files(), path));
    // It would be in the way of a move.
    if (!has_records && Find(name.topic, name.partition) != nullptr) return directory->log_files()->Discard(path);
    if (!has_records) return absl::OkStatus();  // not ours, or its creation was cut short
    return directory->quarantine()->Add(name, topic_id, summary);
  }
  const cluster::PartitionInfo* info = image.partition(name);
  const bool current = info != nullptr && image.topic(name.topic)->id == topic_id && !image.unreadable(name.topic) &&
                       info->state.has_value() && image.trusted(name) && !Contradicted(name, topic_id);
  if (current && LeftOut(name, topic_id, summary.has_value() ? summary->last_epoch : kNoEpoch)) {
    SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(directory->files(), path));
    return has_records ? directory->quarantine()->SetAside(name) : directory->log_files()->Discard(path);
  }
  const bool moved_away = current && !Names(*info, parts_.options->id);
  if (moved_away) Journal(name, topic_id);  // who has the records now
  if (moved_away || image.deleted(topic_id)) return directory->log_files()->Discard(path);
  return directory->quarantine()->Add(name, topic_id, summary);
}

void Replicas::OnNotRemoved(LogDirectory* directory, const absl::Status& status) {
  directory->contents()->clean = directory->contents()->all_opened = false;
  if (!log::IsShortage(status) && !absl::IsPermissionDenied(status)) return directory->Fail(status);
  if (log::IsShortage(status)) {
    removal_postponed_ = true;
    if (!std::has_single_bit(++failed_removals_)) return;
  }
  SLOG_ERROR("cannot remove an unassigned replica from the log directory: {}", std::string(status.message()));
}

void Replicas::RemoveStrayDirectories() {
  for (const auto& directory : directories_) {
    if (directory->is_open()) RemoveStrayDirectories(directory.get());
  }
}

void Replicas::RemoveStrayDirectories(LogDirectory* directory) {
  const std::string& log_dir = directory->path();
  absl::StatusOr<std::vector<std::string>> entries = directory->files()->List(log_dir);
  if (!entries.ok()) return OnNotRemoved(directory, entries.status());
  directory->contents()->all_opened = true;
  for (const std::string& entry : *entries) {
    const std::string path = absl::StrCat(log_dir, "/", entry);
    if (log::LogFiles::IsDiscarded(entry) && directory->files()->IsDirectory(path)) {
      directory->log_files()->RemoveLater(path);
      continue;
    }
    const std::optional<TopicPartition> name = ParseReplicaName(entry);
    if (!name.has_value() || !directory->is_open()) continue;
    const Partition* const hosted = Find(name->topic, name->partition);
    if (hosted != nullptr && hosted->directory() == directory) continue;
    const absl::StatusOr<TopicId> topic_id = ReadReplicaTopicId(directory->files(), path);
    // An assigned replica that could not be opened is no stray.
    const cluster::PartitionInfo* info = parts_.image->partition(*name);
    if (topic_id.ok() && info != nullptr && (Names(*info, parts_.options->id) || ClosedInThisEpoch(*name)) &&
        parts_.image->topic(name->topic)->id == *topic_id) {
      directory->contents()->all_opened = false;
      continue;
    }
    absl::Status status =
        topic_id.ok() ? EraseOrQuarantine(directory, *name, *topic_id, std::nullopt) : topic_id.status();
    if (!status.ok()) OnNotRemoved(directory, status);
  }
}

void Replicas::UpdateQuarantine(bool image_changed) {
  for (const auto& directory : directories_) {
    if (!image_changed || !directory->is_open()) continue;
    directory->journal()->ForgetDeleted(*parts_.image);
    if (const absl::Status status = directory->quarantine()->EraseDeleted(); !status.ok())
      OnNotRemoved(directory.get(), status);
  }
  quarantine_reporter_.Report(image_changed);
}

}  // namespace synod::broker::replication
