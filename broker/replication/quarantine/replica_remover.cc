#include "broker/replication/quarantine/replica_remover.h"

#include <algorithm>
#include <bit>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/log/invariant.h"
#include "broker/log/shortage.h"
#include "broker/replication/loss_reports.h"
#include "broker/replication/quarantine/made_up_id.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

// Until then, a failure can bring the replica back. While it is listed, no other directory gets a second one (B25).
void UnlistWhenRemovalIsDurable(LogDirectory* directory, const TopicPartition& name, const HostedReplicas* hosted) {
  auto sync = [volume = directory->volume()] {
    SYNOD_RETURN_IF_ERROR(volume.verify());
    return log::AsDirectorySyncResult(volume.files->SyncDirectory(volume.path));
  };
  directory->runner()->Run(std::move(sync), [directory, name, hosted](const absl::Status& status) {
    if (!status.ok() && !log::IsShortage(status)) return directory->Fail(status);
    if (status.ok() && directory->responsive() && hosted->Find(name) == nullptr &&
        !directory->files()->IsDirectory(directory->PathOf(name)))
      directory->contents()->replicas.erase(name);
  });
}

}  // namespace

ReplicaRemover::ReplicaRemover(const Parts& parts)
    : parts_(parts),
      reporter_({parts.self, parts.loop, parts.store, parts.image, parts.directories, &parts.progress->registration()}),
      kept_({parts.loop, parts.image, parts.directories, std::bind_front(&ReplicaRemover::OnNotRemoved, this)}) {}

void ReplicaRemover::Remove(const Partition& partition) {
  LogDirectory* const directory = partition.directory();
  if (!directory->is_open()) return;  // it is found when the directory opens again
  // Only the checkpoint has a start offset that was just raised. Without it, an undelete would show deleted records.
  if (parts_.image->kept(partition.topic_id()) != nullptr && directory->responsive() &&
      partition.log()->checkpoint_due()) {
    const absl::Status closed = partition.log()->CloseCleanly();
    // After a failed sync, only a replay makes its records durable (D12).
    if (!closed.ok() && !log::IsShortage(closed) && !log::IsBrokenInvariant(closed))
      return OnNotRemoved(directory, closed);
    if (!closed.ok())
      SLOG_WARN_LIMITED("{}: kept without its last checkpoint: {}", partition.name().ToString(), closed.ToString());
  }
  const absl::Status status =
      EraseOrQuarantine(directory, partition.name(), partition.topic_id(), Quarantine::Summarize(*partition.log()));
  if (!status.ok()) return OnNotRemoved(directory, status);
  if (parts_.directories->size() > 1 && !parts_.image->deleted(partition.topic_id()))
    return UnlistWhenRemovalIsDurable(directory, partition.name(), parts_.hosted);
  directory->contents()->replicas.erase(partition.name());
}

ReplicaRemover::Fate ReplicaRemover::FateOf(const TopicPartition& name, const TopicId& topic_id,
                                            LeaderEpoch last_epoch) const {
  const cluster::ClusterImage& image = *parts_.image;
  const cluster::PartitionInfo* const info = image.partition(name);
  const bool current = info != nullptr && image.topic(name.topic)->id == topic_id && !image.unreadable(name.topic) &&
                       info->state.has_value() && image.trusted(name) && !parts_.history->Contradicted(name, topic_id);
  if (current && parts_.history->LeftOut(name, topic_id, last_epoch)) return Fate::kLeftOut;
  if (current && !ListsBroker(*info, parts_.self)) return Fate::kMovedAway;
  return image.deleted(topic_id) ? Fate::kDeleted : Fate::kUnlisted;
}

absl::Status ReplicaRemover::EraseOrQuarantine(LogDirectory* directory, const TopicPartition& name,
                                               const TopicId& topic_id, std::optional<Quarantine::Log> summary) {
  const std::string path = directory->PathOf(name);
  if (!directory->files()->IsDirectory(path)) return absl::OkStatus();
  if (topic_id.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(directory->files(), path));
    // It would be in the way of a move.
    if (!has_records && parts_.hosted->Find(name) != nullptr) return directory->log_files()->Discard(path);
    if (!has_records) return absl::OkStatus();  // not ours, or its creation was cut short
    return directory->quarantine()->Add(name, topic_id, summary);
  }
  switch (FateOf(name, topic_id, summary.has_value() ? summary->last_epoch : kNoEpoch)) {
    case Fate::kLeftOut: {
      SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(directory->files(), path));
      if (!has_records) return directory->log_files()->Discard(path);
      ReportLeftOut(*directory, name, topic_id);
      return directory->quarantine()->SetAside(name);
    }
    case Fate::kMovedAway:
      parts_.history->Journal(name, topic_id);  // who has the records now
      return directory->log_files()->Discard(path);
    case Fate::kDeleted:
      if (parts_.image->kept(topic_id) != nullptr && !directory->log_files()->space()->full()) {
        absl::Status kept = directory->quarantine()->AddDeleted(name, topic_id, summary);
        if (!absl::IsResourceExhausted(kept)) return kept;
      }
      return directory->log_files()->Discard(path);
    case Fate::kUnlisted:
      break;
  }
  SYNOD_RETURN_IF_ERROR(directory->quarantine()->Add(name, topic_id, summary));
  ReportIfVanished(directory, name, topic_id);
  return absl::OkStatus();
}

void ReplicaRemover::ReportIfVanished(LogDirectory* directory, const TopicPartition& name,
                                      const TopicId& topic_id) const {
  const cluster::ClusterImage& image = *parts_.image;
  // While the topic exists, the recovery of its partitions takes the replica into account (K12).
  if (image.topic(topic_id, nullptr) != nullptr || image.unreadable(name.topic) || image.deleted(topic_id)) return;
  const Quarantine::Log& log = directory->quarantine()->contents().at({topic_id, name});
  if (log.end_offset >= 0 && log.bytes == 0) return;
  const LeaderEpoch journaled = parts_.directories->journal().Latest({topic_id, name.partition}).epoch;
  // A crash came between making up the id and the move. No topic has ever had that id.
  if (journaled == kNoEpoch && IsMadeUp(topic_id, name.topic, directory->broker())) return;
  ReportVanished(*directory, name, topic_id, {std::max(log.last_epoch, journaled), log.end_offset});
}

void ReplicaRemover::OnNotRemoved(LogDirectory* directory, const absl::Status& status) {
  directory->contents()->clean = directory->contents()->all_opened = false;
  if (!log::IsShortage(status) && !absl::IsPermissionDenied(status)) return directory->Fail(status);
  if (log::IsShortage(status)) {
    postponed_ = true;
    if (!std::has_single_bit(++failures_)) return;
  }
  SLOG_ERROR("cannot remove an unassigned replica from the log directory: {}", std::string(status.message()));
}

void ReplicaRemover::RemoveStrays() {
  for (const auto& directory : *parts_.directories) {
    if (directory->is_open()) RemoveStrays(directory.get());
  }
}

void ReplicaRemover::RemoveStrays(LogDirectory* directory) {
  const std::string& log_dir = directory->path();
  const absl::StatusOr<std::vector<std::string>> entries = directory->files()->List(log_dir);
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
    const Partition* const hosted = parts_.hosted->Find(*name);
    if (hosted != nullptr && hosted->directory() == directory) continue;
    const absl::StatusOr<TopicId> topic_id = ReadReplicaTopicId(directory->files(), path);
    // An assigned replica that could not be opened is no stray.
    const cluster::PartitionInfo* const info = parts_.image->partition(*name);
    if (topic_id.ok() && info != nullptr &&
        (ListsBroker(*info, parts_.self) || parts_.offline->ClosedInThisEpoch(*name)) &&
        parts_.image->topic(name->topic)->id == *topic_id) {
      directory->contents()->all_opened = false;
      continue;
    }
    const absl::Status status =
        topic_id.ok() ? EraseOrQuarantine(directory, *name, *topic_id, std::nullopt) : topic_id.status();
    if (!status.ok()) OnNotRemoved(directory, status);
  }
}

void ReplicaRemover::UpdateQuarantine(bool image_changed) {
  for (const auto& directory : *parts_.directories) {
    if (!image_changed || !directory->is_open()) continue;
    directory->journal()->ForgetDeleted(*parts_.image);
    if (const absl::Status status = directory->quarantine()->EraseDeleted(); !status.ok())
      OnNotRemoved(directory.get(), status);
  }
  if (image_changed) kept_.Relabel();
  reporter_.Report(image_changed);
}

}  // namespace synod::broker::replication
