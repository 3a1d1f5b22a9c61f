// Cutting, resetting, compacting and repairing.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/storage/log_files.h"

namespace synod::storage {

using consensus::Entry;
using consensus::LogEnd;

LogFiles::Link LogFiles::LinkOf(LogIndex index) const {
  if (index == last_.index) return {last_.term, last_checksum_};
  if (std::optional<RecordPlace> place = Find(index)) {
    absl::StatusOr<RecordHeader> header = ReadEntryHeader(*place, index);
    if (header.ok()) return {header->term, header->content_checksum};
  }
  if (auto it = damaged_links_.find(index); it != damaged_links_.end()) return it->second;
  if (std::optional<RecordPlace> place = Find(index + 1)) {
    absl::StatusOr<RecordHeader> header = ReadEntryHeader(*place, index + 1);
    if (header.ok()) return {header->previous_term, header->previous_checksum};
  }
  if (index == snapshot_.index) return {snapshot_.term, 0};
  if (index == state_->state().base.index) return {state_->state().base.term, 0};
  const auto behind = terms_.upper_bound(index);
  return {.term = behind == terms_.begin() ? Term(0) : std::prev(behind)->second, .guessed = true};
}

absl::Status LogFiles::CutSuffix(LogIndex from) {
  SYNOD_RETURN_IF_ERROR(failed_);
  SYNOD_CHECK_GE(from, first_);
  SYNOD_CHECK_LE(from, last_.index);
  Link before = LinkOf(from - 1);
  damaged_.erase(damaged_.lower_bound(from), damaged_.end());
  StoredState stored = state_->state();
  ++stored.cut_counter;
  stored.cut_from = from;
  // The end remembered stays (D5): the term of a damaged entry may have been a guess, and then what is cut here was
  // acknowledged and comes again.
  if (from <= stored.Mark().index) stored.kept_end = {before.term, from - 1};
  SYNOD_RETURN_IF_ERROR(Fail(state_->Save(stored)));
  // The next cut replaces this one in the hard state, so what this one killed must be gone from the disk by then.
  SYNOD_RETURN_IF_ERROR(Fail(EraseBehind(from)));
  SYNOD_RETURN_IF_ERROR(Fail(repairs_.EraseFrom(from)));
  damaged_links_.erase(damaged_links_.lower_bound(from), damaged_links_.end());
  terms_.erase(terms_.lower_bound(from), terms_.end());
  last_ = {before.term, from - 1};
  last_checksum_ = before.checksum;
  if (synced_.index >= from) synced_ = last_;
  stated_synced_ = std::min(stated_synced_, synced_.index - (synced_.index.value() > 0 ? 1 : 0));
  if (in_flight_) {
    needs_sync_ = true;  // the one in flight was begun under the old counter and may count for nothing (L8)
    if (!floor_ || last_.index < floor_->index) floor_ = last_;
  }
  return absl::OkStatus();
}

// Zeros over all records from `from` on; the place of the first of them is where the next record goes.
absl::Status LogFiles::EraseBehind(LogIndex from) {
  size_t target = 0;
  uint64_t end = kSegmentHeaderBytes;
  for (size_t i = segments_.size(); i-- > 0;) {
    LogSegment& segment = segments_[i];
    if (segment.Holds(from) && segment.OffsetOf(from) != 0) {
      target = i;
      end = segment.OffsetOf(from);
      break;
    }
    if (segment.empty() || segment.first >= from) continue;
    LogIndex good = std::min(segment.last(), from - 1);
    while (good > segment.first && segment.OffsetOf(good) == 0) good = good - 1;  // places[0] is never 0
    target = i;
    end = gaps_.at(good + 1);
    break;
  }
  for (size_t i = target; i < segments_.size(); ++i) {
    LogSegment& segment = segments_[i];
    uint64_t begin = i == target ? end : kSegmentHeaderBytes;
    if (segment.end > begin) {
      SYNOD_RETURN_IF_ERROR(WriteZeros(segment.file.get(), begin, segment.end));
      SYNOD_RETURN_IF_ERROR(segment.file->Sync());
    }
    segment.end = begin;
    if (!segment.empty() && segment.last() >= from) {
      segment.places.resize(from > segment.first ? from - segment.first : 0);
      while (!segment.places.empty() && segment.places.back() == 0) segment.places.pop_back();
    }
  }
  active_ = target;
  return absl::OkStatus();
}

absl::Status LogFiles::DropSegment(LogSegment segment) {
  directory_dirty_ = true;
  SYNOD_RETURN_IF_ERROR(pool_.Release(segment));
  if (options_.close_segment) options_.close_segment(std::move(segment.file));
  return absl::OkStatus();
}

absl::Status LogFiles::RepairsDropped(const absl::StatusOr<bool>& file_deleted) {
  if (file_deleted.value_or(false)) directory_dirty_ = true;
  return Fail(file_deleted.status());
}

absl::StatusOr<LogIndex> LogFiles::CompactTo(LogEnd snapshot, LogIndex keep_from) {
  SYNOD_RETURN_IF_ERROR(failed_);
  snapshot_ = snapshot;
  const LogIndex through = snapshot.index;
  // Damage that it covers merely shortens the log (D6).
  auto covered = damaged_.upper_bound(through);
  if (covered != damaged_.begin()) {
    first_ = std::max(first_, *std::prev(covered) + 1);
    damaged_.erase(damaged_.begin(), covered);
    damaged_links_.erase(damaged_links_.begin(), damaged_links_.upper_bound(through));
    SYNOD_RETURN_IF_ERROR(ForgetEndIfReached());
  }
  uint64_t bytes = 0;
  for (const LogSegment& segment : segments_) bytes += segment.end - kSegmentHeaderBytes;
  while (active_ > 0) {
    const LogSegment& oldest = segments_.front();
    uint64_t freed = oldest.end - kSegmentHeaderBytes;
    if (!oldest.empty() &&
        (oldest.last() > through || oldest.last() >= keep_from || bytes - freed < options_.retain_bytes))
      break;
    // Once the archiver's next entry is deleted, the later ones are of no use to it.
    if (archive_from_ && bytes <= archive_bytes_max_ && oldest.Holds(*archive_from_)) break;
    bytes -= freed;
    if (!oldest.empty()) first_ = std::max(first_, oldest.last() + 1);
    LogSegment dropped = std::move(segments_.front());
    segments_.erase(segments_.begin());
    --active_;
    SYNOD_RETURN_IF_ERROR(Fail(DropSegment(std::move(dropped))));
  }
  while (terms_.size() > 1 && std::next(terms_.begin())->first < first_) terms_.erase(terms_.begin());
  SYNOD_RETURN_IF_ERROR(RepairsDropped(repairs_.DropBefore(first_)));
  return first_;
}

absl::Status LogFiles::ResetTo(LogIndex index, Term term) {
  SYNOD_RETURN_IF_ERROR(failed_);
  StoredState stored = state_->state();
  ++stored.cut_counter;
  stored.cut_from = LogIndex(0);
  stored.base = {term, index};
  stored.base_segment = NextNumber();
  stored.base_cut_counter = stored.cut_counter;
  // An install never lowers the end the server votes by (D9).
  LogEnd before = std::max(synced_, stored.remembered_end.value_or(LogEnd{}));
  stored.remembered_end.reset();
  if (LogEnd{term, index} < before) stored.remembered_end = before;
  stored.kept_end = stored.remembered_end ? std::optional(stored.base) : std::nullopt;
  // From here on the old segments are leftovers, whatever happens.
  SYNOD_RETURN_IF_ERROR(Fail(state_->Save(stored)));
  std::vector<LogSegment> old = std::move(segments_);
  segments_.clear();
  dirty_.clear();
  for (LogSegment& segment : old) SYNOD_RETURN_IF_ERROR(Fail(DropSegment(std::move(segment))));
  damaged_.clear();
  damaged_links_.clear();
  terms_.clear();
  SYNOD_RETURN_IF_ERROR(RepairsDropped(repairs_.DropAll()));
  absl::StatusOr<LogSegment> segment = NewSegment(stored.base_segment, options_.segment_bytes);
  if (!segment.ok()) return Fail(segment.status());
  SYNOD_RETURN_IF_ERROR(Fail(segment->file->Sync()));
  SYNOD_RETURN_IF_ERROR(Fail(fs_->SyncDirectory(options_.directory)));
  segments_.push_back(*std::move(segment));
  active_ = 0;
  first_ = index + 1;
  last_ = {term, index};
  last_checksum_ = 0;
  synced_ = last_;
  stated_synced_ = index;
  if (in_flight_) floor_ = floor_ && floor_->index < index ? *floor_ : last_;
  return absl::OkStatus();
}

absl::Status LogFiles::ForgetEndIfReached() {
  StoredState stored = state_->state();
  if (!stored.remembered_end || !damaged_.empty() || synced_ < *stored.remembered_end) return absl::OkStatus();
  stored.remembered_end = stored.kept_end = std::nullopt;
  return Fail(state_->Save(stored));
}

bool LogFiles::RottedSinceTheStart(LogIndex index) const {
  std::optional<RecordPlace> place = Find(index);
  return place && absl::IsDataLoss(ReadEntry(*place, index).status());
}

absl::Status LogFiles::Repair(const Entry& entry, Term previous_term) {
  SYNOD_RETURN_IF_ERROR(failed_);
  if (!damaged_.contains(entry.index) && !RottedSinceTheStart(entry.index)) {
    return absl::InvalidArgumentError(absl::StrCat("entry ", entry.index.value(), " is not damaged"));
  }
  uint32_t content = ContentChecksum(entry.term, entry.index, entry.type, *entry.payload);
  auto disagrees = [&](const std::string& with) {
    return absl::InvalidArgumentError(
        absl::StrCat("the fetched entry ", entry.index.value(), " does not match ", with));
  };
  if (auto own = damaged_links_.find(entry.index); own != damaged_links_.end()) {
    if (own->second.term != entry.term || own->second.checksum != content)
      return disagrees("the header of the damaged record");
  }
  if (std::optional<RecordPlace> place = Find(entry.index + 1); place && place->segment != kRepairSegment) {
    const absl::StatusOr<RecordHeader> next = ReadEntryHeader(*place, entry.index + 1);
    if (next.ok() &&
        (next->previous_term != entry.term || (next->previous_checksum != 0 && next->previous_checksum != content))) {
      return disagrees("the next record");
    }
  }
  if (entry.index == last_.index && entry.term != last_.term) return disagrees("the end of the log");
  Link before = LinkOf(entry.index - 1);
  // A guess is from below, and what the peer knows is right.
  if (before.guessed) before.term = std::max(before.term, previous_term);
  if (before.term > entry.term || (previous_term != Term(0) && before.term != previous_term))
    return disagrees("the previous record");

  RecordHeader header = NewHeader(RecordKind::kEntry, LogIndex(0));
  header.type = entry.type;
  header.payload_bytes = static_cast<uint32_t>(entry.payload->size());
  header.term = entry.term;
  header.index = entry.index;
  header.previous_term = before.term;
  header.previous_checksum = damaged_.contains(entry.index - 1) ? 0 : before.checksum;
  header.content_checksum = content;
  header.synced = {};  // it may outlive a cut of what is synced now, and would call it damaged
  SYNOD_RETURN_IF_ERROR(Fail(repairs_.Write(header, *entry.payload)));
  damaged_.erase(entry.index);
  damaged_links_.erase(entry.index);
  terms_[entry.index] = entry.term;  // it may have been a guess
  if (before.guessed) terms_[entry.index - 1] = before.term;
  if (entry.index == last_.index) last_checksum_ = content;
  return ForgetEndIfReached();
}

}  // namespace synod::storage
