#include "broker/log/compaction.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/compression/compression.h"
#include "broker/log/key_hash.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// The segment that takes the place of a group's.
class MergedFile {
 public:
  static absl::StatusOr<MergedFile> Create(const CompactionPlan& plan, const CompactionGroup& group) {
    SYNOD_ASSIGN_OR_RETURN(
        std::unique_ptr<storage::File> file,
        plan.file_system->Open(absl::StrCat(plan.path, "/", CleanedName(group.from(), group.to), Sv(kCleanedSuffix)),
                               storage::OpenMode::kCreate));
    MergedFile merged(std::move(file), plan.index_interval_bytes);
    Segment segment;
    segment.base_offset = group.from();
    segment.first_open_offset = group.segments.front().first_open_offset;
    segment.created_ms = merged.created_ms_ = group.segments.front().created_ms;
    merged.state_.segments.push_back(segment);
    return merged;
  }

  absl::Status Add(std::string_view batch) {
    BatchHeader header = BatchHeader::Decode(batch);
    header.producer_id = -1;
    state_.Add(header, created_ms_, interval_);
    buffer_.append(batch);
    return buffer_.size() < kWriteBytes ? absl::OkStatus() : Flush();
  }

  absl::Status Finish(CompactionGroup* group) {
    SYNOD_RETURN_IF_ERROR(Flush());
    SYNOD_RETURN_IF_ERROR(file_->Sync());
    group->merged = state_.segments[0];
    group->merged.created_ms = created_ms_;
    group->index = std::move(state_.index);
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kWriteBytes = 1 << 20;

  MergedFile(std::unique_ptr<storage::File> file, int64_t interval) : file_(std::move(file)), interval_(interval) {}

  absl::Status Flush() {
    SYNOD_RETURN_IF_ERROR(file_->WriteAt(written_, buffer_));
    written_ += buffer_.size();
    buffer_.clear();
    return absl::OkStatus();
  }

  std::unique_ptr<storage::File> file_;
  int64_t interval_;
  int64_t created_ms_ = 0;
  LogState state_;
  uint64_t written_ = 0;
  std::string buffer_;
};

// The records of a batch, as long as their offsets rise within it. Others were written before the topic was compacted,
// when nobody looked into the batch.
class NumberedRecords {
 public:
  NumberedRecords(const BatchHeader& batch, std::string_view records)
      : reader_(records), last_allowed_(batch.last_offset_delta) {}
  bool Next(Record* record) {
    if (!reader_.Next(record)) return false;
    rising_ = record->offset_delta > last_ && record->offset_delta <= last_allowed_;
    last_ = record->offset_delta;
    return rising_;
  }
  bool ok() const { return rising_ && reader_.ok(); }

 private:
  RecordReader reader_;
  const int32_t last_allowed_;
  int32_t last_ = -1;
  bool rising_ = true;
};

// Tells which batches of a range of offsets were aborted.
class AbortedBatches {
 public:
  void Load(const AbortedIndex& index, int64_t from, int64_t to) {
    aborted_ = index.Overlapping(from, to);
    std::sort(aborted_.begin(), aborted_.end(), Before);
  }
  bool Contains(const BatchHeader& batch) const {
    if (!batch.transactional()) return false;
    const AbortedTransaction key{.producer_id = batch.producer_id, .marker_offset = batch.base_offset};
    const auto next = std::lower_bound(aborted_.begin(), aborted_.end(), key, Before);
    return next != aborted_.end() && next->producer_id == batch.producer_id && next->first_offset <= batch.base_offset;
  }

 private:
  static bool Before(const AbortedTransaction& a, const AbortedTransaction& b) {
    return std::tie(a.producer_id, a.marker_offset) < std::tie(b.producer_id, b.marker_offset);
  }

  std::vector<AbortedTransaction> aborted_;
};

// One pass over a log.
class Pass {
 public:
  explicit Pass(CompactionPlan* plan) : plan_(*plan), known_to_(plan->cleaned_offset) {
    std::memcpy(&secret_.first, plan->topic_id.bytes.data(), 8);
    std::memcpy(&secret_.second, plan->topic_id.bytes.data() + 8, 8);
  }

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(FindLatest());
    while (!plan_.groups.empty() && plan_.groups.back().from() >= known_to_) plan_.groups.pop_back();
    for (CompactionGroup& group : plan_.groups) SYNOD_RETURN_IF_ERROR(Rewrite(&group));
    plan_.cleaned_offset = known_to_;
    absl::Status synced = AsDirectorySyncResult(plan_.file_system->SyncDirectory(plan_.path));
    plan_.directory_sync_failed = !synced.ok() && !IsShortage(synced);
    return synced;
  }

 private:
  using Visit = std::function<absl::Status(const BatchScanner&)>;

  static int64_t EndOf(const CompactionGroup& group, size_t i) {
    return i + 1 < group.segments.size() ? group.segments[i + 1].base_offset : group.to;
  }

  absl::Status ForEachBatch(const CompactionGroup& group, size_t i, const Visit& visit) {
    const Segment& segment = group.segments[i];
    SYNOD_ASSIGN_OR_RETURN(
        std::unique_ptr<storage::File> file,
        plan_.file_system->Open(absl::StrCat(plan_.path, "/", segment.LogName()), storage::OpenMode::kRead));
    aborted_.Load(plan_.aborted, segment.base_offset, EndOf(group, i));
    BatchScanner scanner(file.get(), 0, segment.bytes, BatchScanner::Depth::kWhole);
    for (int64_t next = segment.base_offset; scanner.Next(); next = scanner.header().next_offset()) {
      // No checksum covers the base offset, and a wrong one would make an old record pass for the newest.
      if (scanner.header().base_offset < next || scanner.header().last_offset() >= EndOf(group, i)) {
        return absl::DataLossError(
            absl::StrCat(segment.LogName(), ": the batch after offset ", next, " has a corrupt base offset"));
      }
      SYNOD_RETURN_IF_ERROR(visit(scanner));
    }
    return scanner.status();
  }

  // Notes where each key was written last, from cleaned_offset on, until memory is full.
  absl::Status FindLatest() {
    for (const CompactionGroup& group : plan_.groups) {
      for (size_t i = 0; i < group.segments.size() && !full_; ++i) {
        const int64_t end = EndOf(group, i);
        if (end <= plan_.cleaned_offset) continue;
        SYNOD_RETURN_IF_ERROR(
            ForEachBatch(group, i, [this](const BatchScanner& scanner) { return NoteKeys(scanner); }));
        if (!full_) known_to_ = end;
      }
    }
    return absl::OkStatus();
  }

  absl::Status NoteKeys(const BatchScanner& scanner) {
    const BatchHeader& batch = scanner.header();
    if (full_ || batch.next_offset() <= plan_.cleaned_offset) return absl::OkStatus();
    if (batch.base_offset >= plan_.limit_offset) {
      known_to_ = batch.base_offset;
      full_ = true;
      return absl::OkStatus();
    }
    if (!latest_.empty() && latest_.size() + static_cast<size_t>(batch.record_count) > plan_.max_keys) {
      full_ = true;
      return absl::OkStatus();
    }
    std::string_view records;
    if (!batch.control() && !aborted_.Contains(batch) && UnpackRecords(scanner.batch(), &unpacked_, &records).ok()) {
      noted_.clear();
      NumberedRecords reader(batch, records);
      Record record;
      while (reader.Next(&record)) {
        if (record.key) noted_.emplace_back(HashKey(*record.key, secret_), batch.base_offset + record.offset_delta);
      }
      // No record is given up for one that may not be there.
      if (reader.ok()) {
        for (const auto& [key, offset] : noted_) latest_[key] = offset;
      }
    }
    known_to_ = batch.next_offset();
    return absl::OkStatus();
  }

  absl::Status Rewrite(CompactionGroup* group) {
    SYNOD_ASSIGN_OR_RETURN(MergedFile merged, MergedFile::Create(plan_, *group));
    group->changed = group->segments.size() > 1;
    for (size_t i = 0; i < group->segments.size(); ++i) {
      const Segment& segment = group->segments[i];
      SYNOD_RETURN_IF_ERROR(ForEachBatch(*group, i, [&](const BatchScanner& scanner) {
        std::string rebuilt;
        const bool ends_log = group->keeps_last_batch && segment.base_offset == group->segments.back().base_offset &&
                              scanner.next_position() == segment.bytes;
        Fate fate = Clean(scanner, ends_log, &rebuilt);
        if (fate == Fate::kGoes && ends_log) fate = Fate::kStays;
        if (fate != Fate::kStays) group->purged_offset = std::max(group->purged_offset, purged_in_batch_);
        switch (fate) {
          case Fate::kStays:
            return merged.Add(scanner.batch());
          case Fate::kGoes:
            group->changed = true;
            return absl::OkStatus();
          case Fate::kRebuilt:
            group->changed = true;
            return merged.Add(rebuilt);
        }
        return absl::OkStatus();
      }));
    }
    SYNOD_RETURN_IF_ERROR(merged.Finish(group));
    if (group->changed) return absl::OkStatus();
    return plan_.file_system->Remove(
        absl::StrCat(plan_.path, "/", CleanedName(group->from(), group->to), Sv(kCleanedSuffix)));
  }

  enum class Fate : uint8_t { kStays, kGoes, kRebuilt };

  Fate Clean(const BatchScanner& scanner, bool ends_log, std::string* rebuilt) {
    const BatchHeader& batch = scanner.header();
    purged_in_batch_ = 0;
    if (batch.control()) return CleanMarker(scanner, ends_log, rebuilt);
    const Fate fate = aborted_.Contains(batch) ? Fate::kGoes : CleanRecords(scanner, ends_log, rebuilt);
    if (batch.transactional()) keeps_batch_[batch.producer_id] |= fate != Fate::kGoes;
    return fate;
  }

  Fate CleanMarker(const BatchScanner& scanner, bool ends_log, std::string* rebuilt) {
    const BatchHeader& batch = scanner.header();
    Record record;
    if (!DecodeMarker(scanner.batch()) || !RecordReader(scanner.batch().substr(kBatchHeaderBytes)).Next(&record))
      return Fate::kStays;
    const bool had_batches = keeps_batch_.contains(batch.producer_id);
    const bool needed = had_batches && keeps_batch_[batch.producer_id];
    keeps_batch_.erase(batch.producer_id);
    if (needed || ends_log || batch.base_offset >= known_to_) return Fate::kStays;
    const bool has_horizon = (batch.attributes & BatchHeader::kDeleteHorizon) != 0;
    const bool is_last = std::binary_search(plan_.last_markers.begin(), plan_.last_markers.end(), batch.base_offset);
    // It never goes in the same pass as its batches, because a pass may be installed only in part.
    if (!has_horizon || batch.base_timestamp > plan_.now_ms || had_batches) {
      if (!is_last)
        plan_.tombstones_expire_ms =
            std::max(plan_.tombstones_expire_ms, has_horizon ? batch.base_timestamp : Horizon());
      if (has_horizon) return Fate::kStays;
      *rebuilt = Rebuild(batch, {record}, /*sets_horizon=*/true);
      return Fate::kRebuilt;
    }
    if (is_last) return Fate::kStays;
    // The purged offset must rise even if it is above the marker: a follower that is copying the log may have fetched
    // the batches, and notices only a new value (B19).
    if (!Purge(std::max(batch.base_offset, plan_.purged_offset))) return Fate::kStays;
    plan_.removed_markers = true;
    return Fate::kGoes;
  }

  Fate CleanRecords(const BatchScanner& scanner, bool ends_log, std::string* rebuilt) {
    const BatchHeader& batch = scanner.header();
    std::string_view records;
    // What cannot be read is the clients' affair, as before.
    if (!UnpackRecords(scanner.batch(), &unpacked_, &records).ok()) return Fate::kStays;
    const bool has_horizon = (batch.attributes & BatchHeader::kDeleteHorizon) != 0;
    bool tombstones = false;
    std::vector<Record> kept;
    NumberedRecords reader(batch, records);
    Record record;
    int32_t count = 0;
    for (; reader.Next(&record); ++count) {
      if (!Keep(batch, record, has_horizon)) continue;
      tombstones = tombstones || !record.value;
      kept.push_back(record);
    }
    if (!reader.ok()) return Fate::kStays;
    if (kept.empty()) return Fate::kGoes;
    // No pass could remove a last batch that holds only its tombstone.
    const bool expired = has_horizon && batch.base_timestamp <= plan_.now_ms;
    if (tombstones && !expired && batch.last_offset() < known_to_ && !(ends_log && kept.size() == 1)) {
      plan_.tombstones_expire_ms = std::max(plan_.tombstones_expire_ms, has_horizon ? batch.base_timestamp : Horizon());
    }
    if (static_cast<int32_t>(kept.size()) == count && (!tombstones || has_horizon || batch.last_offset() >= known_to_))
      return Fate::kStays;
    *rebuilt = Rebuild(batch, kept, tombstones && !has_horizon);
    return Fate::kRebuilt;
  }

  bool Keep(const BatchHeader& batch, const Record& record, bool has_horizon) {
    const int64_t offset = batch.base_offset + record.offset_delta;
    if (!record.key || offset >= known_to_) return true;
    auto latest = latest_.find(HashKey(*record.key, secret_));
    if (latest != latest_.end() && latest->second > offset) return false;
    // A tombstone stays until everybody has had the time to read it.
    if (record.value || !has_horizon || batch.base_timestamp > plan_.now_ms) return true;
    return !Purge(offset);
  }

  // Raises the purged offset above `offset`. False: a later pass must do so.
  bool Purge(int64_t offset) {
    if (offset >= plan_.keep_tombstones_from) {
      plan_.last_held_tombstone = std::max(plan_.last_held_tombstone, offset);
      return false;
    }
    purged_in_batch_ = offset + 1;
    return true;
  }

  // When a tombstone that this pass sees for the first time expires. The setting may be as large as INT64_MAX.
  int64_t Horizon() const { return plan_.now_ms + std::min(plan_.delete_retention_ms, INT64_MAX / 2); }

  // Same offsets, sequences and codec, fewer records. With `sets_horizon` the time from which tombstones may go is
  // written into the batch.
  std::string Rebuild(const BatchHeader& batch, const std::vector<Record>& kept, bool sets_horizon) const {
    BatchHeader fields = batch;
    fields.record_count = 0;
    if (!batch.append_time()) fields.max_timestamp = -1;
    if (sets_horizon) {
      fields.attributes = static_cast<int16_t>(fields.attributes | BatchHeader::kDeleteHorizon);
      fields.base_timestamp = Horizon();
    }
    BatchBuilder builder(fields);
    for (const Record& record : kept) builder.AddAt(record.offset_delta, record.timestamp(batch), record);
    return EncodeBatch(builder.header(), Compress(batch.codec(), builder.records()));
  }

  CompactionPlan& plan_;
  KeyHash secret_;
  AbortedBatches aborted_;  // of the segment that is being read
  // For each producer with a transactional batch since its last marker: whether one of them stays.
  absl::flat_hash_map<int64_t, bool> keeps_batch_;
  absl::flat_hash_map<KeyHash, int64_t> latest_;
  std::vector<std::pair<KeyHash, int64_t>> noted_;  // of one batch
  int64_t known_to_;             // the keys of all records below are in latest_, or had been cleaned before
  int64_t purged_in_batch_ = 0;  // after the last expired tombstone that Clean left out
  bool full_ = false;
  std::string unpacked_;
};

}  // namespace

Segment& CompactionGroup::ReplaceIn(LogState* state) const {
  const auto first = std::ranges::find(state->segments, from(), &Segment::base_offset);
  SYNOD_CHECK_LE(std::ssize(segments), state->segments.end() - first);
  const auto end = first + std::ssize(segments);
  if (end == state->segments.end()) state->index = index;
  state->segments.erase(first + 1, end);
  state->gaps |= adds_gaps;
  state->RemoveDamage(repaired);
  return *first = merged;
}

absl::Status CompactionPlan::Run() { return Pass(this).Run(); }

}  // namespace synod::broker::log
