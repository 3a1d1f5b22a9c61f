#include "broker/log/recovery.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "broker/log/aborted_files.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/file_names.h"
#include "broker/log/log_retention.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/log/tail_check.h"
#include "broker/log/tail_damage.h"
#include "broker/log/transaction_replay.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// One start of one partition, step by step.
class Recovery {
 public:
  Recovery(LogFiles* files, const std::string& path, const TopicId& topic_id, const TopicSettings& settings,
           int64_t now_ms)
      : files_(files),
        file_system_(files->loop_file_system()),
        path_(path),
        topic_id_(topic_id),
        settings_(settings),
        now_ms_(now_ms) {}

  absl::StatusOr<Recovered> Run(bool clean) {
    SYNOD_RETURN_IF_ERROR(LoadCheckpoint());
    out_.state.topic_id = topic_id_;
    SYNOD_ASSIGN_OR_RETURN(names_, file_system_->List(path_));
    SYNOD_ASSIGN_OR_RETURN(confirmed_end_, ConfirmedEnd(file_system_, path_, names_, out_.checkpoint_offset));
    checkpoint_lost_ = out_.checkpoint_offset < 0 && (clean || std::ranges::count(names_, kCheckpointName) > 0);
    SYNOD_RETURN_IF_ERROR(FinishSwaps());
    const std::pair known_damage(out_.state.damage, out_.state.end_in_doubt);
    SYNOD_RETURN_IF_ERROR(SortNames());
    SYNOD_ASSIGN_OR_RETURN(out_.start_mark, LoadStartMark(file_system_, path_, names_));
    AbortedIndex* const aborted = out_.state.transactions.mutable_aborted();
    SYNOD_ASSIGN_OR_RETURN(const bool indexed, LoadAbortedBlocks(file_system_, path_, names_, aborted));
    if (!indexed) {
      SLOG_WARN("{}: a file of the aborted index is missing or corrupt, so the whole log is scanned", path_);
      *aborted = AbortedIndex();
    }
    SYNOD_ASSIGN_OR_RETURN(const bool current, clean ? CheckpointIsCurrent() : absl::StatusOr<bool>(false));
    if (current && indexed) {
      for (Segment& segment : out_.state.segments) segment.file_id = files_->NewId();
      out_.synced_offset = out_.state.end_offset;
      out_.clean = true;
      return std::move(out_);
    }
    known_ = std::exchange(out_.state.segments, {});
    SYNOD_RETURN_IF_ERROR(TakeClosed());
    SYNOD_RETURN_IF_ERROR(TakeTail());
    if (!indexed) SYNOD_RETURN_IF_ERROR(RebuildAbortedIndex(file_system_, path_, &out_.state));
    SYNOD_RETURN_IF_ERROR(DropRest());
    const bool new_gap = out_.state.gap_end > std::max<int64_t>(out_.checkpoint_offset - 1, 0);
    const bool new_damage = std::pair(out_.state.damage, out_.state.end_in_doubt) != known_damage;
    if (new_damage || !indexed || new_gap) SYNOD_RETURN_IF_ERROR(KeepDamage());
    return std::move(out_);
  }

 private:
  std::string PathOf(const std::string& name) const { return absl::StrCat(path_, "/", name); }

  absl::Status LoadCheckpoint() {
    const absl::StatusOr<std::string> bytes = ReadOrFail(file_system_, absl::StrCat(path_, "/", Sv(kCheckpointName)));
    if (absl::IsNotFound(bytes.status())) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(bytes.status());
    absl::StatusOr<LogState> state = LogState::Decode(*bytes);
    if (!state.ok()) {
      SLOG_WARN("{}: cannot use the checkpoint, so the whole log is scanned: {}", path_,
                std::string(state.status().message()));
      return absl::OkStatus();
    }
    out_.state = *std::move(state);
    out_.checkpoint_offset = out_.synced_offset = out_.state.end_offset;
    return absl::OkStatus();
  }

  // FROM-TO.swap is complete, and takes the place of the segments from FROM to before TO. Each step can be repeated.
  absl::Status FinishSwaps() {
    const std::vector<Swap> swaps = FindSwaps(names_);
    if (swaps.empty()) return absl::OkStatus();
    out_.state.gaps = true;
    for (const Swap& swap : swaps) SYNOD_RETURN_IF_ERROR(TakeSwapped(swap));
    // Before the names tell nothing of what was done, as in DiskLog::FinishCompaction.
    if (out_.checkpoint_offset >= 0) SYNOD_RETURN_IF_ERROR(WriteCheckpoint());
    for (const Swap& swap : swaps) {
      for (const std::string& old : names_) {
        const std::optional<int64_t> base = BaseOf(old);
        if (base && *base >= swap.from && *base < swap.to) SYNOD_RETURN_IF_ERROR(file_system_->Remove(PathOf(old)));
      }
      Segment merged;
      merged.base_offset = swap.from;
      SYNOD_RETURN_IF_ERROR(file_system_->Rename(PathOf(swap.name), PathOf(merged.LogName())));
    }
    SYNOD_RETURN_IF_ERROR(file_system_->SyncDirectory(path_));
    SYNOD_ASSIGN_OR_RETURN(names_, file_system_->List(path_));
    return absl::OkStatus();
  }

  // Among the segments that the checkpoint knows.
  absl::Status TakeSwapped(const Swap& swap) {
    std::vector<Segment>& segments = out_.state.segments;
    const auto first = std::find_if(segments.begin(), segments.end(),
                                    [&](const Segment& segment) { return segment.base_offset >= swap.from; });
    const auto behind =
        std::find_if(first, segments.end(), [&](const Segment& segment) { return segment.base_offset >= swap.to; });
    if (first == behind) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file,
                           file_system_->Open(PathOf(swap.name), storage::OpenMode::kRead));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    Segment merged = *first;
    merged.base_offset = swap.from;
    SegmentIndex index;
    int64_t end = 0;
    SYNOD_RETURN_IF_ERROR(Describe(file.get(), bytes, settings_.index_interval_bytes, &merged, &index, &end));
    merged.bytes = bytes;  // a repaired segment may have other corruption
    *first = merged;
    if (behind == segments.end()) out_.state.index = std::move(index);
    segments.erase(first + 1, behind);
    return absl::OkStatus();
  }

  absl::Status WriteCheckpoint() {
    SYNOD_RETURN_IF_ERROR(StoreAbortedBlocks(file_system_, path_, out_.state, nullptr).status());
    return ReplaceFile(file_system_, absl::StrCat(path_, "/", Sv(kCheckpointName)), out_.state.Encode(), true);
  }

  // Finds the segments; what an earlier process was about to remove, or had not finished, goes.
  absl::Status SortNames() {
    for (const std::string& name : names_) {
      if (name == kNewCheckpointName && confirmed_end_ > out_.checkpoint_offset) continue;  // for the next start too
      if (name.ends_with(kDeletedSuffix) || name.ends_with(kCleanedSuffix) || name.ends_with(".new")) {
        SYNOD_RETURN_IF_ERROR(file_system_->Remove(PathOf(name)));
      }
      if (std::optional<int64_t> base = name.ends_with(".log") ? BaseOf(name) : std::nullopt) bases_.push_back(*base);
    }
    return absl::OkStatus();
  }

  bool SegmentsAreAsKnown() const {
    return std::equal(bases_.begin(), bases_.end(), out_.state.segments.begin(), out_.state.segments.end(),
                      [](int64_t base, const Segment& segment) { return base == segment.base_offset; });
  }

  // The rename of the last checkpoint is not synced. A power cut after an orderly shutdown may bring back the one
  // before it, and then the last segment is longer than that says.
  absl::StatusOr<bool> CheckpointIsCurrent() {
    if (out_.checkpoint_offset < 0 || !SegmentsAreAsKnown()) return false;
    if (out_.state.segments.empty()) return true;
    const Segment& last = out_.state.segments.back();
    SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                           file_system_->Open(PathOf(last.LogName()), storage::OpenMode::kRead));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    return bytes <= last.bytes;
  }

  absl::StatusOr<std::shared_ptr<storage::File>> OpenSegment(Segment* segment) {
    segment->file_id = files_->NewId();
    return files_->Get(segment->file_id, [&] { return PathOf(segment->LogName()); });
  }

  void AddDamage(int64_t from, int64_t to) {
    if (from >= to) return;
    SLOG_ERROR("{}: offsets {} to {} are corrupt although they had been synced", path_, from, to - 1);
    out_.state.AddDamage({from, to});
  }

  // Until the data are there again every start must know that they are missing: whoever forgot could lead, and cut the
  // last good copy. A gap that was accepted is stored in the same way.
  absl::Status KeepDamage() {
    LogState& state = out_.state;
    for (size_t i = state.segments.size(); i > 0 && state.EndOf(i - 1) > out_.synced_offset; --i) {
      const Segment& segment = state.segments[i - 1];
      SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file,
                             files_->Get(segment.file_id, [&] { return PathOf(segment.LogName()); }));
      SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
    }
    SYNOD_RETURN_IF_ERROR(file_system_->SyncDirectory(path_));
    SYNOD_RETURN_IF_ERROR(WriteCheckpoint());
    out_.checkpoint_offset = out_.synced_offset = state.end_offset;
    return absl::OkStatus();
  }

  absl::Status RemoveSegment(int64_t base) {
    Segment segment;
    segment.base_offset = base;
    removed_ = true;
    return file_system_->Remove(PathOf(segment.LogName()));
  }

  // Segments that the checkpoint does not know any more: a crash brought back their names.
  absl::Status RemoveBelow(int64_t base) {
    for (; next_ < bases_.size() && bases_[next_] < base; ++next_) SYNOD_RETURN_IF_ERROR(RemoveSegment(bases_[next_]));
    return absl::OkStatus();
  }

  absl::Status TakeMissing(size_t i) {
    LogState& state = out_.state;
    const int64_t end = known_[i + 1].base_offset;
    // Earlier releases leave no mark, and nor does a disk that has no room for a name, so retention counts too.
    const bool erased =
        end <= std::max(out_.start_mark.erased, state.start_offset) || WasPastRetention(known_, i, settings_, now_ms_);
    if (state.segments.empty() && erased) {
      state.start_offset = std::max(state.start_offset, end);
      return absl::OkStatus();
    }
    AddDamage(std::max(known_[i].base_offset, state.start_offset), end);
    if (!state.segments.empty()) return absl::OkStatus();
    // An empty file takes its place, so that the log keeps its start.
    Segment& first = state.segments.emplace_back(known_[i]);
    first.bytes = 0;
    first.largest_timestamp_offset = -1;
    first.file_id = files_->NewId();
    return WriteFile(file_system_, PathOf(first.LogName()), "");
  }

  // Segments closed before the checkpoint: their size tells whether they are as they were.
  absl::Status TakeClosed() {
    for (size_t i = 0; i + 1 < known_.size(); ++i) {
      const Segment& known = known_[i];
      const int64_t end = known_[i + 1].base_offset;
      SYNOD_RETURN_IF_ERROR(RemoveBelow(known.base_offset));
      if (next_ == bases_.size() || bases_[next_] != known.base_offset) {
        SYNOD_RETURN_IF_ERROR(TakeMissing(i));
        continue;
      }
      ++next_;
      Segment segment = known;
      SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, OpenSegment(&segment));
      SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
      if (bytes != known.bytes) {
        SegmentIndex index;
        int64_t found = 0;
        SYNOD_RETURN_IF_ERROR(Describe(file.get(), bytes, settings_.index_interval_bytes, &segment, &index, &found));
        if (found < end) AddDamage(found, end);
      }
      out_.state.segments.push_back(segment);
    }
    return absl::OkStatus();
  }

  // Every batch after the end of the checkpoint is read.
  absl::Status TakeTail() {
    LogState& state = out_.state;
    if (out_.checkpoint_offset < 0) {
      state.start_offset = state.end_offset = bases_.empty() ? 0 : bases_[0];
      out_.start_is_guessed = true;
    } else if (!known_.empty()) {
      SYNOD_RETURN_IF_ERROR(RemoveBelow(known_.back().base_offset));
      SYNOD_RETURN_IF_ERROR(ResumeTail(known_.back()));
    } else {
      // The log was empty. Its first segment is the last one that may hold the end.
      while (next_ + 1 < bases_.size() && bases_[next_ + 1] <= state.end_offset) {
        SYNOD_RETURN_IF_ERROR(RemoveSegment(bases_[next_++]));
      }
    }
    while (!cut_ && next_ < bases_.size()) {
      if (!SegmentFollows(bases_[next_]) && !SkipToNextSegment()) break;
      SYNOD_RETURN_IF_ERROR(CloseLast());
      Segment segment;
      segment.base_offset = bases_[next_++];
      state.segments.push_back(segment);
      SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, OpenSegment(&state.segments.back()));
      SYNOD_RETURN_IF_ERROR(ReadOn(file));
    }
    if (!state.segments.empty()) state.start_offset = std::max(state.start_offset, state.segments.front().base_offset);
    state.end_offset = std::max(state.end_offset, state.start_offset);
    out_.synced_offset = std::clamp(out_.synced_offset, state.start_offset, state.end_offset);
    return absl::OkStatus();
  }

  bool SegmentFollows(int64_t base) const {
    const LogState& state = out_.state;
    if (state.segments.empty()) return base <= state.end_offset;
    // Compaction may have taken the last batches of a segment. Without a checkpoint nothing else tells. But a log that
    // has never had one was never compacted, so there the batches were not synced.
    const bool gap = (checkpoint_lost_ || confirmed_end_ == INT64_MAX) && (settings_.compact || state.gaps);
    return gap ? base >= state.end_offset : base == state.end_offset;
  }

  // Without its checkpoint, a log cannot tell how far it was synced. So what is missing before a later segment is
  // damage and not a torn tail, and the later records stay. False: this does not apply.
  bool SkipToNextSegment() {
    LogState& state = out_.state;
    if (!checkpoint_lost_ || state.segments.empty() || next_ == bases_.size() || bases_[next_] < state.end_offset)
      return false;
    if (state.segments.back().created_ms == 0) state.segments.back().created_ms = now_ms_;
    AddDamage(state.end_offset, bases_[next_]);
    state.end_offset = bases_[next_];
    state.LoseOpenTransactions();
    state.producers.Clear();
    return true;
  }

  // The segment that was written to when the checkpoint was made.
  absl::Status ResumeTail(const Segment& tail) {
    LogState& state = out_.state;
    if (next_ < bases_.size() && bases_[next_] == tail.base_offset) {
      ++next_;
    } else {
      SYNOD_RETURN_IF_ERROR(WriteFile(file_system_, PathOf(tail.LogName()), ""));
    }
    state.segments.push_back(tail);
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file, OpenSegment(&state.segments.back()));
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    if (bytes >= tail.bytes) return ReadOn(file);
    SYNOD_ASSIGN_OR_RETURN(const int64_t lost_from, ReplaceLostTail(file.get(), bytes, &state));
    AddDamage(std::max(lost_from, state.start_offset), state.end_offset);
    return absl::OkStatus();
  }

  // Adds the batches after what is known of the last segment. It lists corrupt ones, and cuts off a torn tail.
  absl::Status ReadOn(const std::shared_ptr<storage::File>& file) {
    LogState& state = out_.state;
    SYNOD_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    // The process may have ended because a sync failed (D12): then the page cache shows clean what the disk never got,
    // and no later sync would write it.
    file->DropCache();
    const TailEvidence evidence{file.get(), bytes, next_ < bases_.size() ? bases_[next_] : -1, confirmed_end_};
    const uint64_t& good = state.segments.back().bytes;
    while (true) {
      SYNOD_RETURN_IF_ERROR(AddSoundBatches(evidence));
      if (good == bytes) return absl::OkStatus();
      SYNOD_ASSIGN_OR_RETURN(const TailFault fault, ExamineTail(state, settings_.compact, evidence));
      if (!fault.batch.has_value() && SkipToNextSegment()) {
        state.segments.back().bytes = bytes;
        return absl::OkStatus();
      }
      state.end_in_doubt |= (fault.corrupt || checkpoint_lost_) && !fault.batch.has_value();
      if (!fault.batch.has_value()) break;
      if (fault.may_hide_marker) state.LoseOpenTransactions();
      if (fault.contents.empty()) state.producers.Clear();
      AddDamage(std::max(state.end_offset, state.start_offset), fault.batch->next_offset());
      state.Add(*fault.batch, now_ms_, settings_.index_interval_bytes, fault.contents);
    }
    SLOG_INFO("{}: recovery truncated the log to offset {}: the last {} bytes {}", path_, state.end_offset,
              bytes - good, state.end_in_doubt ? "may be corrupt" : "had not been synced");
    cut_ = true;
    SYNOD_RETURN_IF_ERROR(file->Truncate(good));
    return AsFatal(file->Sync());
  }

  absl::Status AddSoundBatches(const TailEvidence& evidence) {
    LogState& state = out_.state;
    BatchScanner scanner(evidence.file, state.segments.back().bytes, evidence.file_bytes, BatchScanner::Depth::kWhole);
    while (scanner.Next() && Continues(scanner.header())) {
      SYNOD_ASSIGN_OR_RETURN(const bool confirmed, IsConfirmed(state, scanner, evidence));
      if (!confirmed) break;
      state.Add(scanner.header(), now_ms_, settings_.index_interval_bytes, scanner.batch());
    }
    return absl::IsDataLoss(scanner.status()) ? absl::OkStatus() : scanner.status();
  }

  bool Continues(const BatchHeader& batch) const {
    const LogState& state = out_.state;
    // The first batch of a log may contain its start: it was fetched from a leader whose start was moved into it.
    const bool first = state.segments.size() == 1 && state.segments[0].bytes == 0;
    const bool in_order = first ? batch.last_offset() >= state.end_offset : batch.base_offset >= state.end_offset;
    return in_order && batch.base_offset >= state.segments.back().base_offset &&
           LeaderEpoch(batch.leader_epoch) >= state.epochs.LastWritten(state.end_offset);
  }

  absl::Status CloseLast() {
    LogState& state = out_.state;
    if (state.segments.empty()) return absl::OkStatus();
    const Segment& last = state.segments.back();
    const absl::Status status = WriteFile(file_system_, PathOf(last.IndexName()), state.index.Encode(last.bytes));
    state.index.Clear();
    // A full disk must not prevent the start: a missing index is rebuilt when it is needed.
    return absl::IsResourceExhausted(status) ? absl::OkStatus() : status;
  }

  // Segments behind the end.
  absl::Status DropRest() {
    LogState& state = out_.state;
    std::vector<int64_t> empty_bases;
    // None may stay at the end offset: the next segment would get its file.
    while (!state.segments.empty() && state.segments.back().bytes == 0) {
      const Segment empty = state.segments.back();
      if (!empty_bases.empty() && empty.base_offset < state.end_offset) break;  // emptied by compaction
      files_->Drop(empty.file_id);
      state.segments.pop_back();
      if (!state.segments.empty()) SYNOD_RETURN_IF_ERROR(ReopenLast());
      empty_bases.push_back(empty.base_offset);
    }
    if (state.segments.empty()) SYNOD_RETURN_IF_ERROR(KeepEnd());
    for (const int64_t base : empty_bases) SYNOD_RETURN_IF_ERROR(RemoveSegment(base));
    SYNOD_RETURN_IF_ERROR(RemoveBelow(INT64_MAX));
    // The checkpoint that does not know them may have its name in the page cache only: together they would be back.
    return removed_ ? file_system_->SyncDirectory(path_) : absl::OkStatus();
  }

  // Where no segment is left, the checkpoint alone tells at which offset the log goes on. The one found may have its
  // name in the page cache only.
  absl::Status KeepEnd() {
    if (out_.state.end_offset == 0) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(WriteCheckpoint());
    out_.checkpoint_offset = out_.synced_offset = out_.state.end_offset;
    return file_system_->SyncDirectory(storage::DirectoryOf(path_));
  }

  // A closed segment is the last one again.
  absl::Status ReopenLast() {
    Segment& last = out_.state.segments.back();
    SYNOD_ASSIGN_OR_RETURN(std::shared_ptr<storage::File> file,
                           files_->Get(last.file_id, [&] { return PathOf(last.LogName()); }));
    int64_t end = 0;
    Segment described = last;
    return Describe(file.get(), last.bytes, settings_.index_interval_bytes, &described, &out_.state.index, &end);
  }

  LogFiles* const files_;
  storage::FileSystem* const file_system_;
  const std::string path_;
  const TopicId topic_id_;
  const TopicSettings settings_;
  const int64_t now_ms_;
  std::vector<std::string> names_;
  std::vector<int64_t> bases_;    // of the segments found, in order
  size_t next_ = 0;               // of `bases_`, not yet taken
  std::vector<Segment> known_;    // by the checkpoint
  int64_t confirmed_end_ = -1;    // see ConfirmedEnd
  bool checkpoint_lost_ = false;  // the log had one, and it is missing or corrupt
  bool cut_ = false;              // the end has been found
  bool removed_ = false;          // a segment, and no sync of the directory since
  Recovered out_;
};

}  // namespace

std::string EncodeMetadata(const TopicId& topic_id) {
  return absl::StrCat("version: 0\ntopic_id: ", topic_id.ToString(), "\n");
}

std::string CleanedName(int64_t from, int64_t to) { return absl::StrFormat("%020d-%020d", from, to); }

absl::Status Describe(storage::File* file, uint64_t file_bytes, int64_t index_interval_bytes, Segment* segment,
                      SegmentIndex* index, int64_t* end_offset) {
  LogState state;
  state.segments.push_back(*segment);
  Segment& fresh = state.segments.back();
  fresh.bytes = 0;
  fresh.largest_timestamp = fresh.largest_timestamp_offset = -1;
  state.end_offset = segment->base_offset;
  BatchScanner scanner(file, 0, file_bytes, BatchScanner::Depth::kHeaders);
  for (uint64_t previous = 0; scanner.Next(); previous = scanner.position()) {
    BatchHeader batch = scanner.header();
    batch.producer_id = -1;
    const bool overlaps = batch.base_offset < state.end_offset;
    state.Add(batch, segment->created_ms, index_interval_bytes);
    // Either base offset may be the corrupt one, and a read trusts the index.
    if (overlaps) state.index.CutAt(static_cast<uint32_t>(previous));
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  *segment = fresh;
  *index = std::move(state.index);
  *end_offset = state.end_offset;
  return absl::OkStatus();
}

absl::StatusOr<Recovered> Recover(LogFiles* files, const std::string& path, const TopicId& topic_id,
                                  const TopicSettings& settings, bool clean, int64_t now_ms) {
  absl::StatusOr<Recovered> recovered = Recovery(files, path, topic_id, settings, now_ms).Run(clean);
  // No log owns the segments that were opened.
  if (!recovered.ok()) files->DropAll();
  return recovered;
}

}  // namespace synod::broker::log
