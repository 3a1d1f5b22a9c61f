#include "broker/replication/quarantine/quarantine.h"

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "broker/cluster/expiry_report.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/model/topic_settings.h"
#include "broker/replication/quarantine/made_up_id.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

// An empty file next to truncated records; its name ends with the time at which they were set aside.
constexpr char kTruncatedMark[] = "truncated.";
// Leaves room for the suffixes within the 249 characters of a topic name.
constexpr size_t kTruncatedTopicChars = 200;

std::optional<int64_t> TruncationTime(const std::vector<std::string>& entries) {
  for (absl::string_view entry : entries) {
    int64_t time_ms = 0;
    if (absl::ConsumePrefix(&entry, kTruncatedMark) && absl::SimpleAtoi(entry, &time_ms)) return time_ms;
  }
  return std::nullopt;
}

std::string QuarantineRoot(const std::string& log_dir) { return log_dir + log::kQuarantineFolder; }

// A log syncs partition.metadata together with its first records, and none is synced in quarantine. A power cut could
// then keep records and lose their topic id: the replica would count as unreadable, and stop its recovery (K12).
absl::Status SyncTopicId(storage::FileSystem* files, const std::string& path, const TopicId& id) {
  if (files->Exists(absl::StrCat(path, "/", Sv(log::kCheckpointName)))) return absl::OkStatus();  // it was synced
  SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(files, path));
  if (!has_records) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> metadata,
                         files->Open(absl::StrCat(path, "/", Sv(log::kMetadataName)), storage::OpenMode::kWrite));
  // After a failed sync only data that is written again reaches the disk.
  SYNOD_RETURN_IF_ERROR(metadata->WriteAt(0, log::EncodeMetadata(id)));
  SYNOD_RETURN_IF_ERROR(log::AsFatal(metadata->Sync()));
  metadata.reset();  // the directory needs the descriptor
  return log::AsDirectorySyncResult(files->SyncDirectory(path));
}

// A crash leaves the directory in one place or the other, and a start finds it in both.
absl::Status MoveToQuarantine(storage::FileSystem* files, const std::string& log_dir, const TopicPartition& name,
                              const TopicId& id) {
  const std::string folder = absl::StrCat(QuarantineRoot(log_dir), "/", id.ToString());
  const std::string target = absl::StrCat(folder, "/", name.ToString());
  const std::string source = absl::StrCat(log_dir, "/", name.ToString());
  SYNOD_RETURN_IF_ERROR(SyncTopicId(files, source, id));
  SYNOD_RETURN_IF_ERROR(files->CreateDirectories(folder));
  // Somebody copied the replica out of quarantine by hand. Both copies are kept.
  for (int n = 1; files->IsDirectory(target); ++n) {
    const std::string older = absl::StrCat(folder, "/older.", n);
    if (!files->IsDirectory(older)) SYNOD_RETURN_IF_ERROR(files->Rename(target, older));
  }
  return files->Rename(source, target);
}

std::string TruncatedNamePrefix(const TopicPartition& source) {
  return absl::StrCat(source.topic.substr(0, kTruncatedTopicChars), "-", source.partition, "-truncated-");
}

}  // namespace

absl::Status QuarantineAllReplicas(storage::FileSystem* files, const std::string& log_dir) {
  SYNOD_RETURN_IF_ERROR(log::ReplayWriteAheadLog(files, log_dir));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> entries, files->List(log_dir));
  size_t moved = 0;
  for (const std::string& entry : entries) {
    const std::optional<TopicPartition> name = ParseReplicaName(entry);
    if (!name.has_value()) continue;
    SYNOD_ASSIGN_OR_RETURN(const TopicId id, ReadReplicaTopicId(files, absl::StrCat(log_dir, "/", entry)));
    if (id.empty()) continue;
    SYNOD_RETURN_IF_ERROR(MoveToQuarantine(files, log_dir, *name, id));
    ++moved;
  }
  if (moved == 0) return absl::OkStatus();
  SLOG_WARN(
      "{} has no meta.properties: its {} replicas are in quarantine until the cluster assigns them to this broker",
      log_dir, moved);
  return files->SyncDirectory(log_dir);
}

Quarantine::Log Quarantine::Summarize(const log::PartitionLog& log) {
  return {log.last_epoch(), log.end_offset(), log.size_bytes(), log.stored_start()};
}

std::string Quarantine::FolderOf(const TopicId& id) const {
  return absl::StrCat(QuarantineRoot(parts_.log_dir), "/", id.ToString());
}

Quarantine::Log Quarantine::ReadSummary(const TopicPartition& name, const TopicId& id) {
  const std::string path = absl::StrCat(FolderOf(id), "/", name.ToString());
  // Opening a directory that does not name its topic would start it anew.
  const absl::StatusOr<TopicId> found = ReadReplicaTopicId(files_, path);
  absl::Status status = found.status();
  if (found.ok() && *found != id) {
    status = absl::DataLossError(found->empty() ? "its files name no topic"
                                                : "its topic id differs from that of its quarantine directory");
  }
  if (status.ok()) {
    TopicSettings settings;
    settings.compact = true;  // the real settings are unknown, and with these a gap between segments cuts nothing
    const auto log =
        log::PartitionLog::Open(parts_.log_files, path, id, settings, /*clean=*/false, parts_.clock->WallMillis());
    if (log.ok()) return Summarize(**log);
    status = log.status();
  }
  if (log::IsShortage(status) || log::IsReadError(status)) unread_.emplace(id, name);
  if (!log::IsShortage(status)) SLOG_ERROR_LIMITED("cannot read {}: {}", path, std::string(status.message()));
  return {};
}

void Quarantine::LoadReplica(const TopicPartition& name, const TopicId& id) {
  const std::string path = absl::StrCat(FolderOf(id), "/", name.ToString());
  // A power cut before a replica's first sync leaves a directory that names no topic. Reported as unreadable, it would
  // stop the partition's recovery (K12).
  const absl::StatusOr<TopicId> found = ReadReplicaTopicId(files_, path);
  if (found.ok() && found->empty()) {
    const absl::StatusOr<bool> has_records = HoldsRecords(files_, path);
    if (log::IsShortage(has_records.status())) unread_.emplace(id, name);
    if (has_records.ok() && !*has_records) {
      Forget({id, name});
      log::RemoveTree(files_, path).IgnoreError();          // the next start tries again
      files_->RemoveDirectory(FolderOf(id)).IgnoreError();  // it stays while it holds anything
      return;
    }
  }
  contents_[{id, name}] = ReadSummary(name, id);
}

void Quarantine::RetryUnread() {
  for (const Contents::key_type& key : std::exchange(unread_, {})) {
    if (!contents_.contains(key)) continue;
    LoadReplica(key.second, key.first);
    changed_ = true;
  }
}

absl::Status Quarantine::Load() {
  changed_ = true;
  loaded_ms_ = parts_.clock->WallMillis();
  const std::string root = QuarantineRoot(parts_.log_dir);
  if (!files_->IsDirectory(root)) {
    contents_.clear();
    truncated_.clear();
    return absl::OkStatus();
  }
  Contents gone = contents_;
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> folders, files_->List(root));
  for (const std::string& folder : folders) {
    if (log::LogFiles::IsDiscarded(folder)) parts_.log_files->RemoveLater(absl::StrCat(root, "/", folder));
    TopicId id;
    if (!TopicId::Parse(folder, &id) || !files_->IsDirectory(FolderOf(id))) continue;
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> entries, files_->List(FolderOf(id)));
    for (const std::string& entry : entries) {
      const std::optional<TopicPartition> name = ParseReplicaName(entry);
      if (!name.has_value()) continue;
      gone.erase({id, *name});
      LoadReplica(*name, id);
      const std::optional<int64_t> time_ms = TruncationTime(entries);
      if (time_ms.has_value() && contents_.contains({id, *name})) truncated_[{id, *name}] = *time_ms;
    }
  }
  for (const auto& [key, log] : gone) Forget(key);
  if (!contents_.empty())
    SLOG_INFO("{} replicas are in {}: see `synod topic quarantine` and `synod topic undelete`", contents_.size(), root);
  return absl::OkStatus();
}

// The same for all partitions of a topic within one run, and different for every run and broker.
TopicId Quarantine::MakeUpId(const std::string& topic) const { return MadeUpId(loaded_ms_, topic, parts_.self); }

absl::Status Quarantine::Add(const TopicPartition& name, TopicId id, std::optional<Log> summary) {
  const std::string& log_dir = parts_.log_dir;
  SYNOD_RETURN_IF_ERROR(parts_.log_files->ReleaseFromWal(absl::StrCat(log_dir, "/", name.ToString())));
  if (id.empty()) {
    id = MakeUpId(name.topic);
    const std::string metadata = absl::StrCat(log_dir, "/", name.ToString(), "/", Sv(log::kMetadataName));
    SYNOD_RETURN_IF_ERROR(log::ReplaceFile(files_, metadata, log::EncodeMetadata(id), /*durable=*/true));
  }
  SYNOD_RETURN_IF_ERROR(MoveToQuarantine(files_, log_dir, name, id));
  contents_[{id, name}] = summary.has_value() ? *summary : ReadSummary(name, id);
  changed_ = true;
  SLOG_WARN(
      "{}: this replica is not in the cluster metadata and its topic was not deleted; moved it to {}: see `synod topic "
      "quarantine`",
      name.ToString(), FolderOf(id));
  return absl::OkStatus();
}

absl::Status Quarantine::SetAside(const TopicPartition& name) {
  SLOG_WARN("{}: the partition was recovered without this replica, which may hold records that the leader lacks",
            name.ToString());
  // The checkpoint names the topic too.
  const std::string checkpoint = absl::StrCat(parts_.log_dir, "/", name.ToString(), "/", Sv(log::kCheckpointName));
  if (files_->Exists(checkpoint)) SYNOD_RETURN_IF_ERROR(files_->Remove(checkpoint));
  return Add(name, TopicId(), std::nullopt);
}

bool Quarantine::Has(const TopicPartition& name, const TopicId& id) const {
  if (!contents_.contains({id, name})) return false;
  // Somebody may have removed its files by hand. An error is left for Restore's caller to meet.
  const absl::StatusOr<TopicId> found = ReadReplicaTopicId(files_, absl::StrCat(FolderOf(id), "/", name.ToString()));
  return !found.ok() || *found == id;
}

absl::Status Quarantine::Restore(const TopicPartition& name, const TopicId& id) {
  const std::string& log_dir = parts_.log_dir;
  const std::string source = absl::StrCat(FolderOf(id), "/", name.ToString());
  SYNOD_RETURN_IF_ERROR(ReadReplicaTopicId(files_, source).status());
  SYNOD_RETURN_IF_ERROR(parts_.log_files->ReleaseFromWal(absl::StrCat(log_dir, "/", name.ToString())));
  // An adopted topic must not expire if it ever comes here again.
  if (const auto mark = truncated_.find({id, name}); mark != truncated_.end()) {
    SYNOD_RETURN_IF_ERROR(log::RemoveTree(files_, absl::StrCat(FolderOf(id), "/", kTruncatedMark, mark->second)));
    SYNOD_RETURN_IF_ERROR(files_->SyncDirectory(FolderOf(id)));
  }
  SYNOD_RETURN_IF_ERROR(files_->Rename(source, absl::StrCat(log_dir, "/", name.ToString())));
  Forget({id, name});
  files_->RemoveDirectory(FolderOf(id)).IgnoreError();  // it stays while it holds anything
  SLOG_INFO("{}: restored from quarantine", name.ToString());
  return absl::OkStatus();
}

absl::Status Quarantine::EraseDeleted() {
  std::set<TopicId> deleted;
  for (const auto& [key, log] : contents_) {
    if (parts_.image->deleted(key.first) && parts_.image->kept(key.first) == nullptr) deleted.insert(key.first);
  }
  for (const TopicId& id : deleted) SYNOD_RETURN_IF_ERROR(Erase(id, "the topic was deleted"));
  return absl::OkStatus();
}

absl::Status Quarantine::Erase(const TopicId& id, const char* reason) {
  std::string topic;
  for (auto next = contents_.lower_bound({id, {}}); next != contents_.end() && next->first.first == id;) {
    topic = next->first.second.topic;
    Forget(Contents::key_type(next++->first));
  }
  SLOG_INFO("{}: erased the replicas of topic id {} from quarantine, because {}", topic, id.ToString(), reason);
  return files_->IsDirectory(FolderOf(id)) ? parts_.log_files->Discard(FolderOf(id)) : absl::OkStatus();
}

void Quarantine::Forget(const Contents::key_type& key) {
  contents_.erase(key);
  truncated_.erase(key);
  changed_ = true;
}

// ---- deleted topics ----

absl::Status Quarantine::AddDeleted(const TopicPartition& name, const TopicId& id, std::optional<Log> summary) {
  const std::string target = absl::StrCat(FolderOf(id), "/", name.ToString());
  if (files_->IsDirectory(target)) return Add(name, id, summary);
  SYNOD_RETURN_IF_ERROR(files_->CreateDirectories(root()));
  if (!files_->IsDirectory(FolderOf(id))) SYNOD_RETURN_IF_ERROR(files_->CreateDirectory(FolderOf(id)));
  const std::string source = absl::StrCat(parts_.log_dir, "/", name.ToString());
  if (!summary.has_value()) SYNOD_RETURN_IF_ERROR(parts_.log_files->ReleaseFromWal(source));  // ReadSummary recovers it
  SYNOD_RETURN_IF_ERROR(parts_.log_files->DiscardInto(source, target));
  contents_[{id, name}] = summary.has_value() ? *summary : ReadSummary(name, id);
  changed_ = true;
  return absl::OkStatus();
}

absl::Status Quarantine::Relabel(const Contents::key_type& from, const Contents::key_type& to) {
  const std::string source = absl::StrCat(FolderOf(from.first), "/", from.second.ToString());
  if (!files_->IsDirectory(source)) {
    Forget(from);
    return absl::OkStatus();
  }
  SYNOD_RETURN_IF_ERROR(parts_.log_files->ReleaseFromWal(absl::StrCat(parts_.log_dir, "/", from.second.ToString())));
  SYNOD_RETURN_IF_ERROR(log::ChangeStoredTopic(files_, source, to.first));
  SYNOD_RETURN_IF_ERROR(files_->CreateDirectories(FolderOf(to.first)));
  SYNOD_RETURN_IF_ERROR(files_->Rename(source, absl::StrCat(FolderOf(to.first), "/", to.second.ToString())));
  const Log summary = contents_.at(from);
  Forget(from);
  contents_[to] = summary.end_offset >= 0 ? summary : ReadSummary(to.second, to.first);
  for (const TopicId& id : {to.first, from.first})
    SYNOD_RETURN_IF_ERROR(log::AsDirectorySyncResult(files_->SyncDirectory(FolderOf(id))));
  files_->RemoveDirectory(FolderOf(from.first)).IgnoreError();  // it stays while it holds anything
  return absl::OkStatus();
}

// ---- truncated records ----

std::string Quarantine::root() const { return QuarantineRoot(parts_.log_dir); }

Quarantine::Truncated Quarantine::PlanTruncated(const TopicPartition& source) {
  Truncated entry;
  entry.time_ms = last_truncated_ms_ = std::max(parts_.clock->WallMillis(), last_truncated_ms_ + 1);
  entry.name = {absl::StrCat(TruncatedNamePrefix(source), parts_.self.value(), "-", entry.time_ms), 0};
  entry.id = MakeUpId(entry.name.topic);
  entry.folder = parts_.log_files->NewDiscardedPath(root());
  return entry;
}

bool Quarantine::HasTruncated(const TopicPartition& source, int64_t end_offset) const {
  const std::string prefix = TruncatedNamePrefix(source);
  return std::ranges::any_of(truncated_, [&](const auto& entry) {
    const auto log = contents_.find(entry.first);
    return entry.first.second.topic.starts_with(prefix) && log != contents_.end() &&
           log->second.end_offset >= end_offset;
  });
}

absl::Status Quarantine::MarkTruncated(storage::FileSystem* files, const Truncated& entry) {
  SYNOD_RETURN_IF_ERROR(log::WriteFile(files, absl::StrCat(entry.folder, "/", kTruncatedMark, entry.time_ms), ""));
  return files->SyncDirectory(entry.folder);
}

absl::Status Quarantine::AddTruncated(const Truncated& entry, const Log& summary) {
  SYNOD_RETURN_IF_ERROR(files_->Rename(entry.folder, FolderOf(entry.id)));
  contents_[{entry.id, entry.name}] = summary;
  truncated_[{entry.id, entry.name}] = entry.time_ms;
  changed_ = true;
  return absl::OkStatus();
}

absl::Status Quarantine::EraseExpired(absl::Duration retention) {
  if (cluster::TimeIsDisputed(*parts_.image)) return absl::OkStatus();
  const int64_t now_ms = parts_.clock->WallMillis();
  for (auto next = truncated_.begin(); next != truncated_.end();) {
    const auto [key, time_ms] = *next++;
    const bool adopted = parts_.image->topic(key.second.topic) != nullptr;
    if (adopted || absl::Milliseconds(now_ms - time_ms) < retention) continue;
    if (files_->IsDirectory(FolderOf(key.first))) SYNOD_RETURN_IF_ERROR(parts_.log_files->Discard(FolderOf(key.first)));
    SLOG_INFO_LIMITED("{}: deleted from quarantine (synod.log.truncated.retention.ms)", key.second.topic);
    Forget(key);
  }
  return absl::OkStatus();
}

}  // namespace synod::broker::replication
