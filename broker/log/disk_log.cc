#include "broker/log/disk_log.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/client_batch.h"
#include "broker/log/invariant.h"
#include "broker/log/placeholder.h"
#include "broker/log/transaction_replay.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Positions in a segment are kept in 32 bits.
constexpr int64_t kMaxSegmentBytes = INT32_MAX;
// Smaller segments hold so few batches that their rolls drift apart by themselves.
constexpr int64_t kStaggeredSegmentBytes = 1 << 20;

// Of the last batch only the header is needed.
bool AreAllMarkers(std::string_view batches) {
  for (size_t at = 0; at < batches.size(); at += BatchHeader::Decode(batches.substr(at)).size_bytes()) {
    if (!BatchHeader::Decode(batches.substr(at)).control()) return false;
  }
  return true;
}

}  // namespace

DiskLog::DiskLog(std::unique_ptr<LogFiles> own, LogFiles* files, std::string path, const TopicSettings& settings,
                 Recovered recovered)
    : own_files_(std::move(own)),
      settings_(settings),
      directory_(files, std::move(path), recovered),
      name_hash_(Crc32c(directory_.path().substr(directory_.path().rfind('/') + 1))),
      purged_(&directory_, recovered.purged_offset, recovered.state.cleaned_offset),
      rewind_(&directory_, recovered.rewind_state),
      start_without_checkpoint_(recovered.start_is_guessed ? std::optional(recovered.start_mark.erased) : std::nullopt),
      start_mark_(&directory_, recovered.start_mark),
      segments_(&directory_, &settings_, std::move(recovered.state)),
      syncer_(&directory_, &segments_, recovered.synced_offset, recovered.checkpoint_offset, recovered.clean) {}

void DiskLog::SetEndInDoubt(bool in_doubt) {
  if (in_doubt == end_in_doubt()) return;
  segments_.SetEndInDoubt(in_doubt);
  syncer_.OnChanged();
  syncer_.RequireCheckpoint();
}

absl::StatusOr<SegmentCheck> DiskLog::PlanCheck(const SegmentCheck::Place& place) {
  SYNOD_VERIFY(!segments_.empty(), "checking offset ", place.offset, " of a log without segments");
  const size_t i = segments_.Locate(place.offset);
  const Segment& segment = segments_[i];
  SegmentCheck check{.file_system = directory_.files()->file_system(),
                     .path = directory_.PathOf(segment.LogName()),
                     .from = place,
                     .end = {segments_.EndOf(i), segment.file_id, segment.bytes},
                     .gaps = state().gaps};
  if (place.file_id != segment.file_id || place.position > segment.bytes) {
    SegmentIndex::Entry entry;
    if (place.offset > segment.base_offset) {
      SYNOD_ASSIGN_OR_RETURN(const SegmentIndex index, segments_.IndexOf(i));
      entry = index.ForOffset(place.offset - segment.base_offset);
    }
    check.from = {segment.base_offset + entry.offset, segment.file_id, entry.position};
  }
  for (const EpochTable::Entry& entry : state().epochs.entries()) check.epochs[entry.start_offset] = entry.epoch;
  return check;
}

absl::StatusOr<bool> DiskLog::CompactionReaches(int64_t offset) {
  const int64_t compacted = compacted_offset();
  if (compacted <= start_offset() || offset <= start_offset()) return false;
  if (compacted > offset) return true;
  if (offset >= end_offset() || !transactions().used()) return transactions().first_open_offset() < compacted;
  // A transaction leaves no batch to be found if it had only tombstones, and they have expired.
  if (segments_[segments_.Locate(offset)].first_open_offset < purged_offset()) return true;
  SYNOD_ASSIGN_OR_RETURN(const LogState truncated, truncator_.StateTruncatedTo(offset));
  if (std::min(truncated.end_offset, truncated.transactions.first_open_offset()) < compacted) return true;
  // The other cluster may have committed a transaction whose batches were removed here as aborted.
  return MayUndoAbortFromBelow(directory_.file_system(), directory_.path(), state(), truncated, compacted);
}

absl::Status DiskLog::PreventDowngradeFor(const BatchHeader& batch) const {
  if (!batch.transactional() || transactions().used()) return absl::OkStatus();
  return directory_.files()->PreventDowngrade(directory_.path());
}

void DiskLog::Added(const BatchHeader& batch, std::string_view bytes, int64_t now_ms) {
  syncer_.BeforeAppend();
  segments_.Add(batch, bytes, now_ms);
  if (IsPlaceholder(batch)) syncer_.RequireCheckpoint();
  syncer_.OnAppended(batch.size_bytes());
}

absl::Status DiskLog::WriteAtEnd(std::optional<int64_t> roll_at, std::string_view head, const OwnedBytes& body) {
  const uint64_t bytes = head.size() + body.bytes.size();
  DiskSpace* const space = directory_.files()->space();
  // Markers may use the reserve: retention frees nothing above an open transaction.
  if (!space->full() || !AreAllMarkers(head.empty() ? body.bytes : head)) SYNOD_RETURN_IF_ERROR(space->Admit(bytes));
  // Without a checkpoint, recovery would take the lost tail of the closed segment for the work of compaction.
  if (roll_at && !segments_.empty() && settings_.compact && syncer_.checkpoint_offset() < 0)
    SYNOD_RETURN_IF_ERROR(syncer_.Close());
  absl::Status status =
      roll_at ? segments_.WriteToNewSegment(*roll_at, head, body) : segments_.WriteToActive(head, body);
  if (absl::IsResourceExhausted(status)) space->OnAppendFailed(status);
  if (status.ok() && roll_at && segments_.size() > 1) syncer_.RequireCheckpoint();
  return status;
}

// With evenly spread keys all partitions would roll at the same moment, for ever. So the first segment gets 50 to 100 %
// of its size. The replicas of a partition agree, because a producer waits for the slowest of them anyway.
int64_t DiskLog::MaxSegmentBytes() const {
  const int64_t bytes = std::min(settings_.segment_bytes, kMaxSegmentBytes);
  if (segments_.active().base_offset > 0 || bytes < kStaggeredSegmentBytes) return bytes;
  return bytes - (bytes / 2 * name_hash_ >> 32);
}

bool DiskLog::MustRoll(const BatchHeader& batch, uint64_t pending, int64_t now_ms) const {
  if (segments_.empty()) return true;
  const Segment& last = segments_.active();
  const bool full = static_cast<int64_t>(last.bytes + pending + batch.size_bytes()) > MaxSegmentBytes() ||
                    batch.last_offset() - last.base_offset > INT32_MAX;
  if (full || pending > 0) return full;
  // A compacted topic must not keep data from compaction for longer than it says.
  return segments_.active_sealed() ||
         now_ms - last.created_ms >= settings_.SegmentAgeMax(directory_.path(), last.base_offset);
}

absl::StatusOr<Appended> DiskLog::AppendAsLeader(const OwnedBytes& batch, LeaderEpoch epoch, int64_t now_ms) {
  if (std::optional<Appended> refused = RefuseClientBatch(batch.bytes, settings_)) return *std::move(refused);
  Appended result;
  ProducerTable::Verdict verdict = transactions().Check(BatchHeader::Decode(batch.bytes), state().producers);
  result.error = verdict.error;
  result.message = std::move(verdict.message);
  // If the batch before this one was refused for a full disk, the producer should hear that reason again.
  if (result.error == ErrorCode::kOutOfOrderSequenceNumber)
    SYNOD_RETURN_IF_ERROR(directory_.files()->space()->Admit(0));
  if (result.error != ErrorCode::kNone) return result;
  if (verdict.duplicate != nullptr) {
    // The producer may never have had an acknowledgement, and must not get one for records that are lost.
    if (state().IsDamaged({verdict.duplicate->last_offset, verdict.duplicate->last_offset + 1}))
      return Appended{ErrorCode::kKafkaStorageError, "the stored copy of this batch is damaged"};
    result.duplicate = true;
    result.base_offset = verdict.duplicate->base_offset;
    result.last_offset = verdict.duplicate->last_offset;
    if (settings_.log_append_time) result.append_time_ms = verdict.duplicate->max_timestamp;
    return result;
  }
  return StampAndAppend(batch, epoch, now_ms);
}

absl::StatusOr<Appended> DiskLog::StampAndAppend(const OwnedBytes& batch, LeaderEpoch epoch, int64_t now_ms) {
  // Followers and recovery would end the log before this batch.
  SYNOD_VERIFY(epoch >= last_epoch(), "appending in leader epoch ", epoch.value(), " after ", last_epoch().value());
  // After an unclean election of a replica that was still copying: its new records have not been compacted.
  if (purged_.value() > state().end_offset) SYNOD_RETURN_IF_ERROR(purged_.Store(state().end_offset));
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  const std::array<char, kBatchHeaderBytes> stamped =
      settings_.log_append_time ? StampedHeader(batch.bytes, state().end_offset, epoch, now_ms)
                                : StampedHeader(batch.bytes, state().end_offset, epoch);
  const std::string_view head(stamped.data(), stamped.size());
  const BatchHeader header = BatchHeader::Decode(head);
  SYNOD_RETURN_IF_ERROR(PreventDowngradeFor(header));
  std::optional<int64_t> roll_at;
  if (MustRoll(header, 0, now_ms)) roll_at = state().end_offset;
  SYNOD_RETURN_IF_ERROR(WriteAtEnd(roll_at, head, batch.substr(head.size())));
  Added(header, batch.bytes, now_ms);
  Appended result;
  result.base_offset = header.base_offset;
  result.last_offset = header.last_offset();
  if (settings_.log_append_time) result.append_time_ms = now_ms;
  return result;
}

absl::Status DiskLog::AdmitFollowerBatches(std::string_view batches) const {
  auto refuse = [this](int64_t offset, std::string_view why) {
    return absl::InvalidArgumentError(
        absl::StrCat(directory_.path(), ": the batch fetched for offset ", offset, " is invalid: ", Sv(why)));
  };
  int64_t end = state().end_offset;
  LeaderEpoch epoch = last_epoch();
  // The start may stand in the middle of a batch, if the leader's was moved there.
  bool first = segments_.empty();
  while (!batches.empty()) {
    if (batches.size() < kBatchHeaderBytes) return refuse(end, "it is truncated");
    const BatchHeader batch = BatchHeader::Decode(batches);
    if (const std::string_view fault = batch.Fault(); !fault.empty()) return refuse(end, fault);
    if (batch.size_bytes() > batches.size()) return refuse(end, "it is truncated");
    if (!ChecksumMatches(batches.substr(0, batch.size_bytes()))) return refuse(end, "its checksum does not match");
    if ((first ? batch.last_offset() : batch.base_offset) < end) return refuse(end, "it overlaps the end of the log");
    if (LeaderEpoch(batch.leader_epoch) < epoch)
      return refuse(end, "its leader epoch is lower than that of the previous batch");
    SYNOD_RETURN_IF_ERROR(PreventDowngradeFor(batch));
    first = false;
    end = batch.next_offset();
    epoch = LeaderEpoch(batch.leader_epoch);
    batches.remove_prefix(batch.size_bytes());
  }
  return absl::OkStatus();
}

absl::Status DiskLog::AppendAsFollower(const OwnedBytes& fetched, int64_t now_ms) {
  std::string_view batches = fetched.bytes;
  SYNOD_RETURN_IF_ERROR(AdmitFollowerBatches(batches));
  SYNOD_RETURN_IF_ERROR(segments_.LoadActiveIndex());
  segments_.DropOldPages(syncer_.synced_offset());
  while (!batches.empty()) {
    // As many as the segment takes go in one write; a new segment begins with one.
    BatchHeader batch = BatchHeader::Decode(batches);
    std::optional<int64_t> roll_at;
    if (MustRoll(batch, 0, now_ms)) roll_at = std::min(state().end_offset, batch.base_offset);
    size_t run = batch.size_bytes();
    while (!roll_at && run < batches.size() && !MustRoll(BatchHeader::Decode(batches.substr(run)), run, now_ms)) {
      run += BatchHeader::Decode(batches.substr(run)).size_bytes();
    }
    SYNOD_RETURN_IF_ERROR(WriteAtEnd(roll_at, "", {fetched.owner, batches.substr(0, run)}));
    for (size_t at = 0; at < run; at += batch.size_bytes()) {
      batch = BatchHeader::Decode(batches.substr(at));
      Added(batch, batches.substr(at), now_ms);
    }
    batches.remove_prefix(run);
  }
  return absl::OkStatus();
}

Expiry DiskLog::FindExpired(int64_t high_watermark, int64_t now_ms) {
  segments_.ExpireProducers(now_ms);
  syncer_.UnloadIndexIfIdle();
  return retention_.FindExpired(LastStableOffset(high_watermark), now_ms);
}

absl::Status DiskLog::Delete() {
  segments_.CloseFiles();
  return directory_.files()->Discard(directory_.path());
}

}  // namespace synod::broker::log
