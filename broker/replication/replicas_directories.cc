// How Replicas opens, erases and quarantines the directories of replicas (B9, B12).
#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/replication/replica_directory.h"
#include "broker/replication/replicas.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

bool HadRecords(const HighWatermarks& marks, const TopicPartition& name, const TopicId& topic_id) {
  const auto mark = marks.find({topic_id, name.partition});
  return mark != marks.end() && mark->second > 0;
}

}  // namespace

std::string Replicas::PathOf(const TopicPartition& name) const {
  return absl::StrCat(parts_.options->log_dir, "/", name.ToString());
}

TopicSettings Replicas::SettingsOf(const std::string& topic) const {
  const TopicSettings settings = config_.Settings(topic);
  // The defaults must not delete what the topic's own settings, which are lost, may have kept (B9).
  const bool lost = !parts_.image->has_topic_config(topic) || parts_.image->cluster_id_lost();
  return lost ? WithoutCleanup(settings) : settings;
}

absl::StatusOr<bool> Replicas::WasEmptied(const TopicPartition& name, const TopicId& topic_id) {
  if (!HadRecords(last_high_watermarks_, name, topic_id) || !parts_.files->IsDirectory(PathOf(name))) return false;
  if (parts_.files->Exists(absl::StrCat(PathOf(name), "/", Sv(log::kCheckpointName)))) return false;
  SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(log_files_.loop_file_system(), PathOf(name)));
  return !has_records;
}

absl::StatusOr<Replicas::Found> Replicas::FindDirectory(const TopicPartition& name, const TopicId& topic_id) {
  const std::string path = PathOf(name);
  SYNOD_ASSIGN_OR_RETURN(const bool emptied, WasEmptied(name, topic_id));
  if (emptied) SYNOD_RETURN_IF_ERROR(log_files_.Discard(path));
  SYNOD_ASSIGN_OR_RETURN(const TopicId found, ReadReplicaTopicId(log_files_.loop_file_system(), path));
  if (found == topic_id) return Found::kUsable;
  const bool quarantined = quarantine_.Has(name, topic_id);
  // A power cut before the first sync leaves a directory that names no topic. Nothing in it was acknowledged.
  const bool never_synced =
      found.empty() && parts_.files->IsDirectory(path) && !HadRecords(last_high_watermarks_, name, topic_id);
  const bool must_wait = !quarantined && !never_synced && lost_.OnMissing(name, topic_id);
  // Whether another topic's data stands in the way, or the cluster counts on this replica, only a complete image tells.
  if (must_wait || !ImageIsComplete()) return Found::kNotYet;
  SYNOD_RETURN_IF_ERROR(EraseOrQuarantine(name, found, std::nullopt));
  if (!quarantined) return Found::kUsable;
  if (parts_.files->IsDirectory(path)) SYNOD_RETURN_IF_ERROR(log_files_.Discard(path));  // it has no records
  SYNOD_RETURN_IF_ERROR(quarantine_.Restore(name, topic_id));
  SYNOD_RETURN_IF_ERROR(
      log::AsDirectorySyncResult(log_files_.loop_file_system()->SyncDirectory(parts_.options->log_dir)));
  return Found::kRestored;
}

Partition* Replicas::Create(const TopicPartition& name, const TopicId& topic_id) {
  const absl::StatusOr<Found> found = FindDirectory(name, topic_id);
  if (!found.ok()) return OnNotOpened(name, found.status()), nullptr;
  if (*found == Found::kNotYet) return nullptr;
  // A log that moves to quarantine is not closed cleanly.
  return Open(name, topic_id, clean_ && *found != Found::kRestored, /*suspended=*/false);
}

Partition* Replicas::Open(const TopicPartition& name, const TopicId& topic_id, bool clean, bool suspended) {
  auto [topic, is_new] = topics_.try_emplace(name.topic);
  if (is_new) topic->second.settings = SettingsOf(name.topic);
  TopicSettings settings = suspended ? WithoutCleanup(topic->second.settings) : topic->second.settings;
  // Compaction may have left gaps that the restored settings do not explain.
  if (suspended && journal_.Latest({topic_id, name.partition}).cleanup.compact) settings.compact = true;
  absl::StatusOr<std::unique_ptr<log::PartitionLog>> log =
      log::PartitionLog::Open(&log_files_, PathOf(name), topic_id, settings, clean, parts_.clock->WallMillis());
  if (!log.ok()) return OnNotOpened(name, log.status()), nullptr;
  postponed_.erase(name);
  auto mark = last_high_watermarks_.find({topic_id, name.partition});
  const int64_t high_watermark = mark == last_high_watermarks_.end() ? 0 : mark->second;
  auto partition = std::make_shared<Partition>(&surroundings_, name, *std::move(log), high_watermark);
  auto& partitions = topic->second.partitions;
  const auto index = static_cast<size_t>(name.partition);
  if (partitions.size() <= index) partitions.resize(index + 1);
  partitions[index] = partition;
  by_id_[{topic_id, name.partition}] = partition.get();
  return partition.get();
}

void Replicas::OnNotOpened(const TopicPartition& name, absl::Status status) {
  if (!log::IsShortage(status)) return parts_.on_fatal(std::move(status));
  clean_ = false;  // the directory may have come back from quarantine, and then its log needs recovery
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
  if (postponed_.empty()) last_high_watermarks_.clear();
  quarantine_.RetryUnread();
  reporter_.ExamineReported();
  UpdateQuarantine(/*image_changed=*/false);
}

void Replicas::Drop(const TopicPartition& name) {
  auto topic = topics_.find(name.topic);
  std::shared_ptr<Partition> partition = std::move(topic->second.partitions[static_cast<size_t>(name.partition)]);
  events_.Add({name.ToString(), "replica removed from this broker", "the cluster metadata does not assign it here"});
  StopFetching(partition.get());
  by_id_.erase({partition->topic_id(), name.partition});
  partition->Retire();
  absl::Status status = EraseOrQuarantine(name, partition->topic_id(), Quarantine::Summarize(*partition->log()));
  if (!status.ok()) OnNotRemoved(std::move(status));
  const auto& rest = topic->second.partitions;
  // From the end, because the partitions of a deleted topic are dropped in ascending order.
  if (std::all_of(rest.rbegin(), rest.rend(), [](const auto& other) { return other == nullptr; })) topics_.erase(topic);
}

absl::Status Replicas::EraseOrQuarantine(const TopicPartition& name, const TopicId& topic_id,
                                         std::optional<Quarantine::Log> summary) {
  const std::string path = PathOf(name);
  if (!parts_.files->IsDirectory(path)) return absl::OkStatus();
  const cluster::ClusterImage& image = *parts_.image;
  if (topic_id.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(log_files_.loop_file_system(), path));
    if (!has_records) return absl::OkStatus();  // not ours, or its creation was cut short
    return quarantine_.Add(name, topic_id, summary);
  }
  const cluster::PartitionInfo* info = image.partition(name);
  const bool current = info != nullptr && image.topic(name.topic)->id == topic_id && !image.unreadable(name.topic) &&
                       info->state.has_value() && image.trusted(name) && !Contradicted(name, topic_id);
  if (current && LeftOut(name, topic_id, summary.has_value() ? summary->last_epoch : kNoEpoch)) {
    SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(log_files_.loop_file_system(), path));
    return has_records ? quarantine_.SetAside(name) : log_files_.Discard(path);
  }
  const bool moved_away = current && !Names(*info, parts_.options->id);
  if (moved_away) Journal(name, topic_id);  // who has the records now
  if (moved_away || image.deleted(topic_id)) return log_files_.Discard(path);
  return quarantine_.Add(name, topic_id, summary);
}

void Replicas::OnNotRemoved(absl::Status status) {
  clean_ = all_opened_ = false;
  if (!log::IsShortage(status) && !absl::IsPermissionDenied(status)) return parts_.on_fatal(std::move(status));
  if (log::IsShortage(status)) {
    removal_postponed_ = true;
    if (!std::has_single_bit(++failed_removals_)) return;
  }
  SLOG_ERROR("cannot remove an unassigned replica from the log directory: {}", std::string(status.message()));
}

void Replicas::RemoveStrayDirectories() {
  const std::string& log_dir = parts_.options->log_dir;
  absl::StatusOr<std::vector<std::string>> entries = log_files_.loop_file_system()->List(log_dir);
  if (!entries.ok()) return OnNotRemoved(entries.status());
  all_opened_ = true;
  for (const std::string& entry : *entries) {
    const std::string path = absl::StrCat(log_dir, "/", entry);
    if (log::LogFiles::IsDiscarded(entry) && parts_.files->IsDirectory(path)) {
      log_files_.RemoveLater(path);
      continue;
    }
    const std::optional<TopicPartition> name = ParseReplicaName(entry);
    if (!name.has_value() || Find(name->topic, name->partition) != nullptr) continue;
    const absl::StatusOr<TopicId> topic_id = ReadReplicaTopicId(log_files_.loop_file_system(), path);
    // An assigned replica that could not be opened is no stray.
    const cluster::PartitionInfo* info = parts_.image->partition(*name);
    if (topic_id.ok() && info != nullptr && Names(*info, parts_.options->id) &&
        parts_.image->topic(name->topic)->id == *topic_id) {
      all_opened_ = false;
      continue;
    }
    absl::Status status = topic_id.ok() ? EraseOrQuarantine(*name, *topic_id, std::nullopt) : topic_id.status();
    if (!status.ok()) OnNotRemoved(std::move(status));
  }
}

void Replicas::UpdateQuarantine(bool image_changed) {
  if (image_changed) {
    journal_.ForgetDeleted(*parts_.image);
    if (absl::Status status = quarantine_.EraseDeleted(); !status.ok()) OnNotRemoved(std::move(status));
  }
  quarantine_.Report(registration_.log_dir_id, image_changed);
}

}  // namespace synod::broker::replication
