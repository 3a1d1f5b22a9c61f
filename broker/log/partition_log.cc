#include "broker/log/partition_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "broker/log/disk_log.h"
#include "broker/log/log_files.h"
#include "broker/log/purged_offset.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Empty if there is no such file.
absl::StatusOr<std::string> ReadSmallFile(storage::FileSystem* file_system, const std::string& path,
                                          std::string_view name) {
  absl::StatusOr<std::string> bytes = ReadOrFail(file_system, absl::StrCat(path, "/", Sv(name)));
  if (absl::IsNotFound(bytes.status())) return std::string();
  return bytes;
}

absl::StatusOr<TopicId> MetadataTopic(storage::FileSystem* file_system, const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, ReadSmallFile(file_system, path, kMetadataName));
  TopicId id;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    if (absl::ConsumePrefix(&line, "topic_id: ") && TopicId::Parse({line.data(), line.size()}, &id)) return id;
  }
  return id;
}

// Makes the directory, unless it is there and belongs to the topic.
absl::Status PrepareDirectory(LogFiles* files, const std::string& path, const TopicId& topic_id) {
  storage::FileSystem* file_system = files->loop_file_system();
  const std::string metadata = absl::StrCat(path, "/", Sv(kMetadataName));
  if (file_system->IsDirectory(path)) {
    const absl::StatusOr<TopicId> named = MetadataTopic(file_system, path);
    if (!named.ok() && !IsReadError(named.status())) return named.status();
    if (named.ok() && *named == topic_id) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const TopicId found, StoredTopic(file_system, path));
    if (found == topic_id) {
      SLOG_WARN("{}: repairing {} from the checkpoint", path, std::string(kMetadataName));
      // A full disk may not take it. Then the checkpoint tells again.
      ReplaceFile(file_system, metadata, EncodeMetadata(topic_id), true).IgnoreError();
      return absl::OkStatus();
    }
    if (!found.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat(path, " belongs to topic id ", found.ToString(), ", not ", topic_id.ToString()));
    }
    // Neither the metadata nor a checkpoint ever reached the disk, so nobody was told of anything in it.
    SLOG_INFO_LIMITED("{}: incomplete partition directory; recreating it", path);
    SYNOD_RETURN_IF_ERROR(RemoveTree(file_system, path));
  }
  absl::Status status = file_system->CreateDirectory(path);
  if (absl::IsNotFound(status)) status = file_system->CreateDirectories(path);
  SYNOD_RETURN_IF_ERROR(status);
  status = WriteFile(file_system, metadata, EncodeMetadata(topic_id));
  if (IsShortage(status)) file_system->RemoveDirectory(path).IgnoreError();
  return status;
}

absl::StatusOr<std::unique_ptr<PartitionLog>> OpenLog(std::unique_ptr<LogFiles> own, LogFiles* files, std::string path,
                                                      const TopicId& topic_id, const TopicSettings& settings,
                                                      bool clean, int64_t now_ms) {
  SYNOD_RETURN_IF_ERROR(files->ReleaseFromWal(path));
  SYNOD_RETURN_IF_ERROR(PrepareDirectory(files, path, topic_id));
  SYNOD_ASSIGN_OR_RETURN(const std::string purged, ReadSmallFile(files->loop_file_system(), path, kPurgedOffsetName));
  SYNOD_ASSIGN_OR_RETURN(const std::string rewind, ReadSmallFile(files->loop_file_system(), path, kRewindStateName));
  absl::StatusOr<Recovered> recovered = Recover(files, path, topic_id, settings, clean, now_ms);
  if (absl::IsResourceExhausted(recovered.status()) && files->space()->ReleaseBallast()) {
    recovered = Recover(files, path, topic_id, settings, clean, now_ms);
  }
  SYNOD_RETURN_IF_ERROR(recovered.status());
  recovered->purged_offset = DecodePurgedOffset(purged);
  if (!recovered->purged_offset.has_value() && !purged.empty())
    SLOG_WARN("{}: {} is corrupt; using the offset up to which the log was compacted", path, kPurgedOffsetName);
  const std::optional<RewindState> rewind_state = rewind.empty() ? RewindState() : DecodeRewindState(rewind);
  recovered->rewind_state = rewind_state.value_or(RewindState{.compacted_offset = RewindState::kUnknownOffset});
  auto log = std::make_unique<DiskLog>(std::move(own), files, path, settings, *std::move(recovered));
  if (!rewind_state.has_value()) {
    SLOG_WARN("{}: {} is corrupt, so `synod link rewind` may copy this replica again", path, kRewindStateName);
    // If it led, its followers would take its zeros for a rewind, and empty their logs.
    log->SetEndInDoubt(true);
  }
  // The partition may have been copied here, or meta.properties replaced.
  if (log->has_held_transactions()) SYNOD_RETURN_IF_ERROR(files->PreventDowngrade(log->path()));
  SYNOD_RETURN_IF_ERROR(log->RestoreProducers());
  return log;
}

}  // namespace

absl::StatusOr<std::unique_ptr<PartitionLog>> PartitionLog::Open(LogFiles* files, std::string path,
                                                                 const TopicId& topic_id, const TopicSettings& settings,
                                                                 bool clean, int64_t now_ms) {
  return OpenLog(nullptr, files, std::move(path), topic_id, settings, clean, now_ms);
}

absl::StatusOr<std::unique_ptr<PartitionLog>> PartitionLog::Open(storage::FileSystem* file_system, std::string path,
                                                                 const TopicId& topic_id, const TopicSettings& settings,
                                                                 bool clean, int64_t now_ms) {
  auto own = std::make_unique<LogFiles>(file_system);
  LogFiles* files = own.get();
  return OpenLog(std::move(own), files, std::move(path), topic_id, settings, clean, now_ms);
}

absl::StatusOr<DeletedSegments> PartitionLog::Retain(int64_t high_watermark, int64_t now_ms) {
  const Expiry expiry = FindExpired(high_watermark, now_ms);
  const bool expires = expiry.offset > start_offset();
  SYNOD_ASSIGN_OR_RETURN(DeletedSegments deleted, DeleteSegmentsBelow(expiry.offset));
  if (expires) deleted.cause = expiry.cause;
  return deleted;
}

std::optional<OffsetRange> PartitionLog::NextDamage(int64_t offset) const {
  offset = std::max(offset, start_offset());
  const auto found = std::ranges::upper_bound(damage(), offset, {}, &OffsetRange::to);
  if (found == damage().end()) return std::nullopt;
  return OffsetRange{std::max(found->from, offset), found->to};
}

absl::StatusOr<TopicId> StoredTopic(storage::FileSystem* file_system, const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, ReadSmallFile(file_system, path, kCheckpointName));
  // No checksum covers the metadata, and a replica goes for belonging to another topic.
  const absl::StatusOr<LogState> checkpoint = LogState::Decode(bytes);
  if (checkpoint.ok()) return checkpoint->topic_id;
  return MetadataTopic(file_system, path);
}

absl::Status ChangeStoredTopic(storage::FileSystem* file_system, const std::string& path, const TopicId& topic_id) {
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, ReadSmallFile(file_system, path, kCheckpointName));
  if (absl::StatusOr<LogState> checkpoint = LogState::Decode(bytes); checkpoint.ok()) {
    checkpoint->topic_id = topic_id;
    SYNOD_RETURN_IF_ERROR(ReplaceFile(file_system, absl::StrCat(path, "/", Sv(kCheckpointName)), checkpoint->Encode(),
                                      /*durable=*/false));
  }
  return ReplaceFile(file_system, absl::StrCat(path, "/", Sv(kMetadataName)), EncodeMetadata(topic_id),
                     /*durable=*/true);
}

}  // namespace synod::broker::log
