#include "broker/links/cursor/cursor.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/links/link_rewind.h"
#include "broker/cluster/links/link_rules.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

using cluster::LinkFault;

constexpr size_t kMagicPosition = 16;  // in all message formats
constexpr size_t kCopiedBatchBytesMax = 100 << 20;
constexpr int64_t kIdleAnswerMs = 5000;  // an idle partition hears from the source more often

// Sets `batch` unless the bytes end within it, as an answer may.
LinkFault ReadSourceBatch(std::string_view bytes, std::optional<BatchHeader>* batch) {
  batch->reset();
  if (bytes.size() > kMagicPosition && static_cast<uint8_t>(bytes[kMagicPosition]) < 2)
    return {cluster::kLinkOldFormat,
            "the next records have message format 0 or 1; delete them at the source, or wait for its retention"};
  if (bytes.size() < kBatchHeaderBytes) return {};
  const BatchHeader header = BatchHeader::Decode(bytes);
  std::string_view why = header.Fault();
  if (why.empty() && header.size_bytes() > kCopiedBatchBytesMax) why = "it is larger than 100 MiB";
  if (!why.empty())
    return {cluster::kLinkInvalid, absl::StrCat("the source sent a batch that cannot be stored: ", Sv(why))};
  if (header.size_bytes() <= bytes.size()) *batch = header;
  return {};
}

}  // namespace

Cursor::Cursor(const cluster::LinkedPartition& stored, std::optional<BatchHeader> last, const LocalLog& log)
    : state_(stored), last_(last) {
  Restart(log);
}

void Cursor::Restart(const LocalLog& log) {
  verified_ = false;
  step_ = Step::kCheckEpoch;
  if (log.last_epoch == kNoEpoch) AfterEpochCheck(log);
}

void Cursor::AfterEpochCheck(const LocalLog& log) {
  if (!last_.has_value() && (!state_.unconfirmed || log.end == 0)) return Confirm();
  step_ = last_.has_value() ? Step::kFetch : Step::kFindStart;
}

void Cursor::Confirm() {
  verified_ = true;
  state_.unconfirmed = false;
  step_ = Step::kFetch;
}

void Cursor::Doubt() {
  verified_ = false;
  state_.unconfirmed = true;
}

LinkFault Cursor::Diverged(std::string detail) {
  Doubt();
  return {cluster::kLinkDiverged, std::move(detail) + "; see `synod link rewind`"};
}

LinkFault Cursor::OnEpochEnd(const LocalLog& log, int64_t end_offset) {
  if (end_offset >= 0 && end_offset < log.end) {
    return Diverged(absl::StrCat("leader epoch ", log.last_epoch.value(), " ends at offset ", end_offset,
                                 " at the source, and at ", log.end, " here"));
  }
  AfterEpochCheck(log);
  return {};
}

LinkFault Cursor::OnStart(const LocalLog& log, int64_t start_offset) {
  if (start_offset < 0 || start_offset > cluster::kSourceOffsetMax)
    return {cluster::kLinkInvalid, absl::StrCat("the source sent the start offset ", start_offset)};
  if (start_offset <= FetchOffset(log))
    return Diverged(absl::StrCat("the source's log does not continue this one, which ends at offset ", log.end));
  if (state_.unconfirmed && log.start < log.end)
    return Diverged(
        absl::StrCat("the source starts at offset ", start_offset, ", so the logs have no batch in common"));
  Confirm();
  return {};
}

LinkFault Cursor::CompareLast(const BatchHeader& batch) {
  // A batch that the source has compacted away proves nothing.
  const bool removed = batch.base_offset >= last_->next_offset();
  if (removed ? state_.unconfirmed : !cluster::IsSameBatch(batch, *last_))
    return Diverged(absl::StrCat("the source does not have the batch that is at offset ", last_->base_offset, " here"));
  Confirm();
  return {};
}

LinkFault Cursor::CheckNext(const LocalLog& log, const BatchHeader& batch, int64_t expected, int64_t now_ms) {
  // The source's start offset may lie within a batch.
  const bool first = !last_.has_value() && expected == log.start;
  if ((batch.base_offset < expected && !first) || LeaderEpoch(batch.leader_epoch) < log.last_epoch)
    return Diverged(
        absl::StrCat("the source's batch at offset ", batch.base_offset, " cannot follow offset ", expected - 1));
  if (LeaderEpoch(batch.leader_epoch) >= log.own_epoch)
    return {cluster::kLinkBlocked,
            absl::StrCat("the controller has yet to raise the leader epoch above the source's ", batch.leader_epoch)};
  const bool compacted = batch.base_offset > expected || batch.record_count <= batch.last_offset_delta;
  const int64_t behind_ms = cluster::BehindMs(state_.current_ms, log.stale_before_ms, now_ms);
  if (compacted && log.start < log.end &&
      cluster::MayMissTombstone(log.end, tombstones_from_, behind_ms, log.tombstone_ms)) {
    state_.stale = true;
    return {cluster::kLinkStale};
  }
  return {};
}

LinkFault Cursor::OnRecords(const LocalLog& log, int64_t source_end, int64_t asked_ms, int64_t now_ms,
                            std::string_view* records) {
  std::string_view rest = std::exchange(*records, {});
  if (source_end < 0 || source_end > cluster::kSourceOffsetMax)
    return {cluster::kLinkInvalid, absl::StrCat("the source sent the high watermark ", source_end)};
  LinkFault fault;
  std::optional<BatchHeader> batch;
  int64_t expected = log.end;
  for (int markers = 0; markers < cluster::kMarkersPerAppend; rest.remove_prefix(batch->size_bytes())) {
    fault = ReadSourceBatch(rest, &batch);
    if (!batch.has_value() || batch->next_offset() > source_end) break;
    if (!verified_ && batch->next_offset() >= log.end) fault = CompareLast(*batch);
    if (!fault.reason.empty()) break;
    if (records->empty() && batch->next_offset() <= log.end) continue;
    fault = CheckNext(log, *batch, expected, now_ms);
    if (!fault.reason.empty()) break;
    *records = {records->empty() ? rest.data() : records->data(), records->size() + batch->size_bytes()};
    expected = batch->next_offset();
    markers += batch->control() ? 1 : 0;
  }
  if (verified_) {
    NoteSourceEnd(log, source_end, asked_ms);
  } else {
    *records = {};
  }
  return fault;
}

void Cursor::NoteSourceEnd(const LocalLog& log, int64_t source_end, int64_t asked_ms) {
  source_end_ = source_end;
  if (log.high_watermark >= goal_end_) {
    state_.current_ms = std::max(state_.current_ms, goal_ms_);
    goal_end_ = source_end;
    goal_ms_ = asked_ms;
  }
  // An empty log has no record whose tombstone it could miss.
  if (log.high_watermark >= source_end || log.start == log.end) state_.current_ms = asked_ms;
}

void Cursor::OnLogChanged(const LocalLog& log, std::string_view records) {
  while (!records.empty()) {
    const BatchHeader batch = BatchHeader::Decode(records);
    if (batch.next_offset() == log.end) last_ = batch;
    records.remove_prefix(batch.size_bytes());
  }
  if (last_.has_value() && last_->next_offset() != log.end) last_.reset();
}

cluster::LinkLag Cursor::Lag(const LocalLog& log, int64_t now_ms) const {
  const int64_t records = std::max<int64_t>(source_end_ - log.high_watermark, 0);
  const int64_t age_ms = std::max<int64_t>(now_ms - state_.current_ms, 0);
  return {records, records == 0 && age_ms < kIdleAnswerMs ? 0 : age_ms / 1000};
}

void Cursor::CheckInvariants() const {
  if (verified_) SYNOD_CHECK(!state_.unconfirmed && step_ != Step::kCheckEpoch);
  for (const int64_t end : {source_end_, goal_end_}) SYNOD_CHECK(end >= 0 && end <= cluster::kSourceOffsetMax) << end;
}

void Cursor::CheckInvariants(const LocalLog& log) const {
  CheckInvariants();
  if (last_.has_value()) {
    SYNOD_CHECK_EQ(last_->next_offset(), log.end) << "the remembered batch does not end the log";
  } else {
    SYNOD_CHECK(verified_ || step_ != Step::kFetch) << "there is no batch to compare";
  }
}

}  // namespace synod::broker::links
