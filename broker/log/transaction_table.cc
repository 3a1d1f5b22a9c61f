#include "broker/log/transaction_table.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/check.h"

namespace synod::broker::log {
namespace {

// Recovery knows no high watermark, and must not keep an undo entry for every marker of the log. Beyond so many entries
// it relies on T4: a producer's marker was replicated before its next transaction began.
constexpr size_t kUndoEntriesKept = 1024;

void EncodeOpen(const OpenTransaction& open, ByteWriter* out) {
  out->SignedVarint(open.first_offset);
  out->SignedVarint(open.epoch);
}

OpenTransaction DecodeOpen(ByteReader* in) { return {in->SignedVarint(), static_cast<int16_t>(in->SignedVarint())}; }

// Of the remembered batch that begins with the same sequence in the same epoch; -1: there is none.
int64_t OffsetOfSequence(const BatchHeader& batch, const ProducerTable& producers) {
  const auto known = producers.producers().find(batch.producer_id);
  if (known == producers.producers().end() || known->second.epoch != batch.producer_epoch) return -1;
  for (size_t i = 0; i < static_cast<size_t>(known->second.count); ++i) {
    if (known->second.batches[i].first_sequence == batch.base_sequence) return known->second.batches[i].base_offset;
  }
  return -1;
}

}  // namespace

ProducerTable::Verdict TransactionTable::Check(const BatchHeader& batch, const ProducerTable& producers) const {
  if (!used_) return producers.Check(batch);
  const auto open = open_.find(batch.producer_id);
  int16_t epoch = open == open_.end() ? int16_t{-1} : open->second.epoch;
  const auto marker = markers_.find(batch.producer_id);
  if (marker != markers_.end()) epoch = std::max(epoch, marker->second.epoch);
  ProducerTable::Verdict verdict = producers.Check(batch, epoch);
  // T12. librdkafka reuses the sequences of batches that it gave up in an abort. Storing the batch would be wrong if it
  // is a delayed copy instead. After this error, clients abort and go on with a new epoch.
  const bool repeats = verdict.duplicate != nullptr || verdict.error == ErrorCode::kOutOfOrderSequenceNumber;
  if (repeats && marker != markers_.end()) {
    const int64_t offset = OffsetOfSequence(batch, producers);
    if (offset >= 0 && offset < marker->second.offset && aborted_.MayCover(batch.producer_id, offset)) {
      return {ErrorCode::kUnknownProducerId,
              absl::StrCat("producer ", batch.producer_id, " sent sequence ", batch.base_sequence,
                           ", which its earlier transaction used at offset ", offset,
                           "; abort this transaction and continue with a new epoch"),
              nullptr};
    }
  }
  if (batch.transactional() || open == open_.end() || verdict.error == ErrorCode::kInvalidProducerEpoch ||
      verdict.duplicate != nullptr) {
    return verdict;
  }
  return {
      ErrorCode::kInvalidTxnState,
      absl::StrCat("producer ", batch.producer_id, " sent a non-transactional batch while its transaction at offset ",
                   open->second.first_offset, " is open; commit or abort it first"),
      nullptr};
}

void TransactionTable::Append(const BatchHeader& batch, std::string_view bytes, int64_t now_ms) {
  used_ = true;
  const int64_t offset = batch.base_offset;
  if (!batch.control()) {
    if (open_.try_emplace(batch.producer_id, OpenTransaction{offset, batch.producer_epoch}).second)
      first_offsets_.push_back(offset);
    return;
  }
  const std::optional<TransactionMarker> marker = DecodeMarker(bytes);
  if (!marker.has_value()) return;
  Marker& last = markers_[batch.producer_id];
  undo_.push_back({offset, batch.producer_id, {}, last, std::min(offset, first_open_offset()), run_});
  if (const auto open = open_.find(batch.producer_id); open != open_.end()) {
    const int64_t first_offset = open->second.first_offset;
    undo_.back().ended = open->second;
    open_.erase(open);
    first_offsets_.erase(std::lower_bound(first_offsets_.begin(), first_offsets_.end(), first_offset));
    if (!marker->commit) aborted_.Add({batch.producer_id, first_offset, offset});
    const size_t half = undo_.size() / 2;
    if (half >= kUndoEntriesKept && last.number >= 0 && last.offset >= undo_[half].offset) Settle(undo_[half].offset);
  }
  last = {offset,
          marker->number,
          std::max(last.epoch, batch.producer_epoch),
          last.offset < 0 ? offset : last.earliest_offset,
          batch.max_timestamp,
          now_ms};
  run_ = {run_.to == offset ? run_.from : offset, batch.next_offset()};
}

void TransactionTable::LearnMarker(const BatchHeader& batch, std::string_view bytes, int64_t now_ms) {
  const std::optional<TransactionMarker> marker = DecodeMarker(bytes);
  if (!marker.has_value() || marker->number < 0) return;
  used_ = true;
  const int64_t offset = batch.base_offset;
  Marker& last = markers_[batch.producer_id];
  const int64_t earliest = last.offset < 0 ? offset : std::min(offset, last.earliest_offset);
  const int16_t epoch = std::max(last.epoch, batch.producer_epoch);
  if (last.offset < offset) last = {offset, marker->number, epoch, earliest, batch.max_timestamp, now_ms};
}

std::vector<TransactionTable::Undo>::const_iterator TransactionTable::UndoFrom(int64_t offset) const {
  return std::partition_point(undo_.begin(), undo_.end(), [offset](const Undo& undo) { return undo.offset < offset; });
}

void TransactionTable::Settle(int64_t high_watermark) {
  const auto kept = UndoFrom(high_watermark);
  if (kept == undo_.begin()) return;
  settled_offset_ = (kept - 1)->offset + 1;
  undo_.erase(undo_.begin(), kept);
  if (undo_.empty()) undo_.shrink_to_fit();
}

void TransactionTable::Expire(int64_t now_ms, int64_t silence_ms, const ProducerTable& producers) {
  std::erase_if(markers_, [&](const auto& entry) {
    return now_ms - entry.second.seen_ms > silence_ms && entry.second.offset < settled_offset_ &&
           !open_.contains(entry.first) && !producers.producers().contains(entry.first);
  });
}

// ---- truncation ----

void TransactionTable::CutFrom(int64_t offset) {
  SYNOD_CHECK_GE(offset, settled_offset_);
  for (; !undo_.empty() && undo_.back().offset >= offset; undo_.pop_back()) {
    const Undo& undo = undo_.back();
    if (undo.ended.first_offset >= 0) open_[undo.producer_id] = undo.ended;
    markers_[undo.producer_id] = undo.marker;
    if (undo.marker.offset < 0) markers_.erase(undo.producer_id);
    run_ = undo.run;
  }
  std::erase_if(markers_, [offset](const auto& entry) { return entry.second.offset >= offset; });  // from LearnMarker
  DropFrom(offset);
}

void TransactionTable::CutFrom(int64_t offset, const TransactionTable& replay) {
  CutFrom(settled_offset_);
  DropFrom(offset);
  open_.insert(replay.open_.begin(), replay.open_.end());
  IndexOpen();
  for (auto& [id, marker] : markers_) {
    const auto found = replay.markers_.find(id);
    if (marker.offset < offset || found == replay.markers_.end()) continue;
    Marker restored = found->second;
    restored.earliest_offset = std::min(restored.earliest_offset, marker.earliest_offset);
    restored.seen_ms = marker.seen_ms;
    marker = restored;
  }
  std::erase_if(markers_, [offset](const auto& entry) { return entry.second.offset >= offset; });
  run_ = replay.run_;
  settled_offset_ = offset;
}

bool TransactionTable::NeedsLongerReplay(int64_t offset, const TransactionTable& replay, int64_t replayed_from) const {
  if (replay.run_.from == replayed_from) return true;
  return std::any_of(markers_.begin(), markers_.end(), [&](const auto& entry) {
    return entry.second.offset >= offset && entry.second.earliest_offset < replayed_from &&
           !replay.markers_.contains(entry.first);
  });
}

void TransactionTable::DropFrom(int64_t offset) {
  std::erase_if(open_, [offset](const auto& entry) { return entry.second.first_offset >= offset; });
  IndexOpen();
  aborted_.CutFrom(offset);
}

void TransactionTable::IndexOpen() {
  first_offsets_.clear();
  first_offsets_.reserve(open_.size());
  for (const auto& [id, open] : open_) first_offsets_.push_back(open.first_offset);
  std::sort(first_offsets_.begin(), first_offsets_.end());
}

// ---- state ----

// Every transaction that is open at the high watermark is still open just before the next marker.
int64_t TransactionTable::LastStableOffset(int64_t high_watermark) const {
  const auto next = UndoFrom(high_watermark);
  return std::min(high_watermark, next == undo_.end() ? first_open_offset() : next->stable_offset);
}

int64_t TransactionTable::TrailingMarkers(int64_t high_watermark) const {
  const auto next = UndoFrom(high_watermark);
  const Run& run = next == undo_.end() ? run_ : next->run;
  return run.from < high_watermark && high_watermark <= run.to ? high_watermark - run.from : 0;
}

std::optional<StoredMarker> TransactionTable::LastMarker(int64_t producer_id) const {
  const auto found = markers_.find(producer_id);
  if (found == markers_.end()) return std::nullopt;
  return StoredMarker{found->second.number, found->second.offset};
}

std::vector<int64_t> TransactionTable::LastMarkerOffsets() const {
  std::vector<int64_t> offsets;
  offsets.reserve(markers_.size() + undo_.size());
  for (const auto& [id, marker] : markers_) offsets.push_back(marker.offset);
  for (const Undo& undo : undo_) offsets.push_back(undo.marker.offset);
  std::sort(offsets.begin(), offsets.end());
  return offsets;
}

std::vector<ProducerStatus> TransactionTable::Describe(const ProducerTable& producers) const {
  std::map<int64_t, ProducerStatus> all;
  for (const auto& [id, marker] : markers_)
    all[id] = {.epoch = marker.epoch, .last_timestamp = marker.timestamp, .marker_number = marker.number};
  for (const auto& [id, open] : open_) {
    ProducerStatus& status = all[id];
    status.epoch = std::max(status.epoch, open.epoch);
    status.first_offset = open.first_offset;
  }
  for (const auto& [id, producer] : producers.producers()) {
    if (producer.count == 0) continue;
    const ProducerTable::Batch& last = producer.batches[static_cast<size_t>(producer.count - 1)];
    ProducerStatus& status = all[id];
    status.epoch = std::max(status.epoch, producer.epoch);
    if (status.epoch == producer.epoch) status.last_sequence = last.last_sequence;
    if (last.last_offset > LastMarker(id).value_or(StoredMarker()).offset) status.last_timestamp = last.max_timestamp;
  }
  std::vector<ProducerStatus> listed;
  listed.reserve(all.size());
  for (const auto& [id, status] : all) listed.emplace_back(status).producer_id = id;
  return listed;
}

void TransactionTable::CheckInvariants(int64_t end_offset) const {
  SYNOD_CHECK(used_ || (open_.empty() && markers_.empty() && undo_.empty()));
  SYNOD_CHECK_EQ(first_offsets_.size(), open_.size());
  SYNOD_CHECK(std::ranges::is_sorted(first_offsets_));
  for (const auto& [id, open] : open_) {
    SYNOD_CHECK_LT(open.first_offset, end_offset) << "producer " << id;
    SYNOD_CHECK(std::ranges::binary_search(first_offsets_, open.first_offset)) << "producer " << id;
  }
  for (const auto& [id, marker] : markers_) SYNOD_CHECK_LT(marker.offset, end_offset) << "producer " << id;
  int64_t next = settled_offset_;
  for (const Undo& undo : undo_) {
    SYNOD_CHECK_LE(next, undo.offset);
    SYNOD_CHECK_LE(undo.stable_offset, undo.offset);
    next = undo.offset + 1;
  }
  SYNOD_CHECK_LE(next, end_offset);
  aborted_.CheckInvariants(end_offset);
}

// ---- the checkpoint ----

void TransactionTable::Marker::Encode(ByteWriter* out) const {
  for (const int64_t field : {offset, int64_t{number}, int64_t{epoch}, earliest_offset, timestamp, seen_ms})
    out->SignedVarint(field);
}

TransactionTable::Marker TransactionTable::Marker::Decode(ByteReader* in) {
  return {.offset = in->SignedVarint(),
          .number = static_cast<int32_t>(in->SignedVarint()),
          .epoch = static_cast<int16_t>(in->SignedVarint()),
          .earliest_offset = in->SignedVarint(),
          .timestamp = in->SignedVarint(),
          .seen_ms = in->SignedVarint()};
}

void TransactionTable::Encode(ByteWriter* out) const {
  for (const int64_t field : {settled_offset_, run_.from, run_.to}) out->SignedVarint(field);
  out->Varint(open_.size());
  for (const auto& [id, open] : open_) {
    out->SignedVarint(id);
    EncodeOpen(open, out);
  }
  out->Varint(markers_.size());
  for (const auto& [id, marker] : markers_) {
    out->SignedVarint(id);
    marker.Encode(out);
  }
  out->Varint(undo_.size());
  for (const Undo& undo : undo_) {
    out->SignedVarint(undo.offset);
    out->SignedVarint(undo.producer_id);
    EncodeOpen(undo.ended, out);
    undo.marker.Encode(out);
    for (const int64_t field : {undo.stable_offset, undo.run.from, undo.run.to}) out->SignedVarint(field);
  }
  aborted_.Encode(out);
}

TransactionTable TransactionTable::Decode(ByteReader* in) {
  TransactionTable table;
  table.used_ = true;
  table.settled_offset_ = in->SignedVarint();
  table.run_ = {in->SignedVarint(), in->SignedVarint()};
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    const int64_t id = in->SignedVarint();
    table.open_[id] = DecodeOpen(in);
  }
  table.IndexOpen();
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    const int64_t id = in->SignedVarint();
    table.markers_[id] = Marker::Decode(in);
  }
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    table.undo_.push_back({.offset = in->SignedVarint(),
                           .producer_id = in->SignedVarint(),
                           .ended = DecodeOpen(in),
                           .marker = Marker::Decode(in),
                           .stable_offset = in->SignedVarint(),
                           .run = {in->SignedVarint(), in->SignedVarint()}});
  }
  table.aborted_ = AbortedIndex::Decode(in);
  return table;
}

}  // namespace synod::broker::log
