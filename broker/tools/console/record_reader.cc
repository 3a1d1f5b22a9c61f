#include "broker/tools/console/record_reader.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <list>
#include <optional>
#include <tuple>
#include <utility>

#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

constexpr size_t kMaxPageBytes = 2 << 20;
constexpr size_t kPartitionsPerFetch = 500;
constexpr std::chrono::milliseconds kReadTime{4000};
constexpr std::chrono::milliseconds kDecodeTime{500};  // for one fetch; a batch that was begun is finished

// Time, partition and offset. The time is adjusted so that it never decreases within a partition.
using Rank = std::tuple<int64_t, int32_t, int64_t>;

// The records with the lowest or the highest ranks that fit the limits.
class Selection {
 public:
  Selection() = default;
  Selection(size_t limit, bool last) : limit_(limit), last_(last) {}

  bool last() const { return last_; }
  bool cut_by_bytes() const { return evicted_ && records_.size() < limit_; }
  // An empty selection that rejects what this one rejects.
  Selection Fork() const {
    Selection fork(limit_, last_);
    fork.bound_ = bound_;
    return fork;
  }

  // Whether a record of this rank, or a worse one, can still be selected.
  bool Admits(const Rank& rank) const { return !bound_ || (last_ ? rank >= *bound_ : rank <= *bound_); }

  void Offer(const Rank& rank, Record record) {
    if (!Admits(rank) || records_.contains(rank)) return;
    bytes_ += record.Bytes();
    records_.emplace(rank, std::move(record));
    while (records_.size() > limit_ || bytes_ > kMaxPageBytes) EvictWorst();
    if (records_.size() == limit_) bound_ = Worst()->first;
  }

  void Merge(Selection other) {
    for (auto& [rank, record] : other.records_) Offer(rank, std::move(record));
    evicted_ = evicted_ || other.evicted_;
    // What the other one has dropped would otherwise leave a gap.
    if (!other.bound_ || !Admits(*other.bound_)) return;
    while (!records_.empty() && !other.Admits(Worst()->first)) EvictWorst();
    bound_ = other.bound_;
  }

  std::vector<Record> TakeRecords() {
    std::vector<Record> records;
    records.reserve(records_.size());
    for (auto& [rank, record] : records_) records.push_back(std::move(record));
    return records;
  }

 private:
  std::map<Rank, Record>::iterator Worst() { return last_ ? records_.begin() : std::prev(records_.end()); }
  void EvictWorst() {
    bytes_ -= Worst()->second.Bytes();
    bound_ = Worst()->first;
    records_.erase(Worst());
    evicted_ = true;
  }

  size_t limit_ = 0;
  bool last_ = false;
  std::map<Rank, Record> records_;
  size_t bytes_ = 0;
  bool evicted_ = false;
  std::optional<Rank> bound_;
};

// The progress in one partition. A log can only be read forward, and compaction leaves gaps, so the last records are
// found in windows that move backward and grow.
struct Cursor {
  int64_t floor = 0;  // no window begins before it
  OffsetRange window;
  int64_t next = 0;
  int64_t time = std::numeric_limits<int64_t>::min();  // the latest in this window so far
  std::optional<Rank> earliest;                        // of the records in this window
  std::optional<Rank> ceiling;                         // of the records in the windows before, which lie after it
  absl::Status status;

  // Starts the next window if this one is finished. False if nothing is left to read.
  bool Continue(const Selection& selection) {
    if (next < window.end) return true;
    if (earliest) ceiling = earliest;
    if (window.first <= floor || (ceiling && !selection.Admits(*ceiling))) return false;
    const int64_t size = std::min(window.end - window.first, std::numeric_limits<int64_t>::max() / 4) * 4;
    window = {std::max(floor, window.first - size), window.first};
    next = window.first;
    time = std::numeric_limits<int64_t>::min();
    earliest.reset();
    return true;
  }
};

// The input and the result of one fetch.
struct Round {
  std::map<int32_t, Cursor> cursors;
  Selection selection;
};

void Decode(const FetchedPartition& fetched, Time deadline, Cursor* cursor, Selection* selection) {
  if (absl::IsOutOfRange(fetched.status)) {
    // Retention or a truncation has removed records since the range was looked up.
    const bool before_start = fetched.start_offset > cursor->next;
    cursor->floor = std::max(cursor->floor, before_start ? fetched.start_offset : 0);
    cursor->next = before_start ? fetched.start_offset : cursor->window.end;
    return;
  }
  cursor->status = fetched.status;
  const auto visit = [&](Record record) {
    if (record.offset >= cursor->window.end) return false;
    record.partition = fetched.partition;
    cursor->time = std::max(cursor->time, record.time_ms);
    const int64_t time = cursor->ceiling ? std::min(cursor->time, std::get<0>(*cursor->ceiling)) : cursor->time;
    const Rank rank{time, record.partition, record.offset};
    if (!cursor->earliest) cursor->earliest = rank;
    if (!selection->last() && !selection->Admits(rank)) {
      cursor->next = cursor->window.end;
      return false;
    }
    selection->Offer(rank, std::move(record));
    return true;
  };
  std::string_view bytes = fetched.batches;
  kafka::AbortedBatches aborted = fetched.aborted;
  while (cursor->status.ok() && cursor->next < cursor->window.end && Now() < deadline) {
    const std::optional<RecordBatch> batch = RecordBatch::Take(&bytes);
    if (!batch) break;
    const bool skipped = batch->header().Fault().empty() && aborted.Skips(batch->header());
    if (!skipped) cursor->status = batch->Read(cursor->next, visit);
    cursor->next = std::max(cursor->next, batch->end_offset());
  }
}

absl::StatusOr<Round> RunRound(KafkaConnection& leader, const std::string& topic, Isolation isolation, Round round) {
  std::map<int32_t, int64_t> offsets;
  for (const auto& [id, cursor] : round.cursors) offsets[id] = cursor.next;
  std::optional<Time> deadline;
  SYNOD_RETURN_IF_ERROR(Fetch(leader, topic, offsets, isolation, [&](const FetchedPartition& fetched) {
    if (!deadline) deadline = Now() + kDecodeTime;
    const auto cursor = round.cursors.find(fetched.partition);
    if (cursor != round.cursors.end()) Decode(fetched, *deadline, &cursor->second, &round.selection);
  }));
  return round;
}

std::map<int32_t, Cursor> FirstCursors(const RecordQuery& query) {
  const auto limit = static_cast<int64_t>(query.limit);
  const int64_t share = std::min(limit, 2 * limit / std::max<int64_t>(std::ssize(query.ranges), 1) + 1);
  std::map<int32_t, Cursor> cursors;
  for (const auto& [id, range] : query.ranges) {
    if (range.first >= range.end) continue;
    Cursor& cursor = cursors[id];
    cursor.floor = range.first;
    cursor.window = {query.last ? std::max(range.first, range.end - share) : range.first, range.end};
    cursor.next = cursor.window.first;
  }
  return cursors;
}

}  // namespace

RecordPage ReadRecords(Cluster& cluster, const Metadata& metadata, const RecordQuery& query) {
  RecordPage page;
  Selection selection(query.limit, query.last);
  std::map<int32_t, Cursor> cursors = FirstCursors(query);
  for (const Time deadline = Now() + kReadTime; !cursors.empty() && Now() < deadline;) {
    std::map<std::string, Round> rounds;
    for (const auto& [id, cursor] : cursors) {
      Round& round = rounds[metadata.LeaderAddress({query.topic, id})];
      if (round.cursors.size() < kPartitionsPerFetch) round.cursors[id] = cursor;
    }
    std::list<Pending<Round>> asked;
    for (auto& entry : rounds) {
      entry.second.selection = selection.Fork();
      asked.push_back(cluster.fetch_links().Submit<Round>(
          entry.first, [topic = query.topic, isolation = query.isolation, round = entry.second](
                           KafkaConnection& leader) { return RunRound(leader, topic, isolation, round); }));
    }
    for (Pending<Round>& pending : asked) {
      absl::StatusOr<Round> done = pending.Take();
      if (done.ok()) selection.Merge(std::move(done->selection));
      for (const auto& [id, before] : rounds[pending.address()].cursors) {
        if (done.ok()) cursors[id] = done->cursors[id];
        const absl::Status status = done.ok() ? cursors[id].status : done.status();
        if (!status.ok()) page.failures[id] = status;
        if (!status.ok() || !cursors[id].Continue(selection)) cursors.erase(id);
      }
    }
  }
  page.cut_short = !cursors.empty() || selection.cut_by_bytes();
  page.records = selection.TakeRecords();
  return page;
}

}  // namespace synod::console::topics
