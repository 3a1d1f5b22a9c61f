#include "broker/tools/console/record_reader.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <list>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/console/record_search.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

constexpr size_t kMaxPageBytes = 2 << 20;
constexpr size_t kPartitionsPerFetch = 500;
constexpr std::chrono::milliseconds kReadTime{4000};
constexpr std::chrono::milliseconds kDecodeTime{500};    // for one fetch; only a search stops within a batch
constexpr std::chrono::milliseconds kDecoderWait{6000};  // for the registry, and the last record
constexpr int64_t kRecordsPerYield = 256;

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
  int64_t finished_from = 0;                           // the start of the windows that were read to their end
  int64_t time = std::numeric_limits<int64_t>::min();  // the latest in this window so far
  std::optional<Rank> earliest;                        // of the records in this window
  std::optional<Rank> ceiling;                         // of the records in the windows before, which lie after it
  size_t matches = 0;
  absl::Status status;

  // Starts the next window if this one is finished. False if nothing is left to read.
  bool Continue(const Selection& selection) {
    if (next < window.end) return true;
    finished_from = window.first;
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
  int64_t bytes = 0, undecoded = 0;
};

void Decode(const FetchedPartition& fetched, const RecordQuery& query, Time deadline, Cursor* cursor, Round* round) {
  Selection* const selection = &round->selection;
  if (absl::IsOutOfRange(fetched.status)) {
    // Retention or a truncation has removed records since the range was looked up.
    const bool before_start = fetched.start_offset > cursor->next;
    cursor->floor = std::max(cursor->floor, before_start ? fetched.start_offset : 0);
    cursor->next = before_start ? fetched.start_offset : cursor->window.end;
    return;
  }
  cursor->status = fetched.status;
  RecordSearch search(query.filter, query.decoder.get());
  const FieldSink sink = query.filter.empty() ? nullptr : FieldSink(std::bind_front(&RecordSearch::Add, &search));
  std::optional<int64_t> stopped_at;
  const auto visit = [&](Record record) {
    // Otherwise a write that wakes on this core waits for the end of the time slice.
    if (sink != nullptr && record.offset % kRecordsPerYield == 0) std::this_thread::yield();
    if (record.offset >= cursor->window.end) return false;
    const bool matches = sink == nullptr || search.Matches(record);
    // A registry or a single record can take seconds.
    if (sink != nullptr && query.decoder != nullptr && Now() >= deadline) stopped_at = record.offset + 1;
    record.partition = fetched.partition;
    cursor->time = std::max(cursor->time, record.time_ms);
    const int64_t time = cursor->ceiling ? std::min(cursor->time, std::get<0>(*cursor->ceiling)) : cursor->time;
    const Rank rank{time, record.partition, record.offset};
    if (!cursor->earliest) cursor->earliest = rank;
    if (!selection->last() && !selection->Admits(rank)) {
      cursor->window.end = record.offset;
      return false;
    }
    cursor->matches += matches ? 1 : 0;
    if (matches) selection->Offer(rank, std::move(record));
    return !stopped_at.has_value();
  };
  std::string_view bytes = fetched.batches;
  kafka::AbortedBatches aborted = fetched.aborted;
  while (cursor->status.ok() && cursor->next < cursor->window.end && Now() < deadline) {
    const std::optional<RecordBatch> batch = RecordBatch::Take(&bytes);
    if (!batch) break;
    const bool skipped = batch->header().Fault().empty() && aborted.Skips(batch->header());
    if (!skipped) cursor->status = batch->Read(cursor->next, visit, sink);
    cursor->next = std::max(cursor->next, stopped_at.value_or(batch->end_offset()));
  }
  round->undecoded += search.undecoded();
}

absl::StatusOr<Round> RunRound(KafkaConnection& leader, const RecordQuery& query, Round round) {
  std::map<int32_t, int64_t> offsets;
  for (const auto& [id, cursor] : round.cursors) offsets[id] = cursor.next;
  std::optional<Time> deadline;
  SYNOD_RETURN_IF_ERROR(Fetch(leader, query.topic, offsets, query.isolation, [&](const FetchedPartition& fetched) {
    if (!deadline) deadline = Now() + kDecodeTime;
    round.bytes += std::ssize(fetched.batches);
    const auto cursor = round.cursors.find(fetched.partition);
    if (cursor != round.cursors.end()) Decode(fetched, query, *deadline, &cursor->second, &round);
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
    cursor.finished_from = range.end;
  }
  return cursors;
}

// By the address of the leader.
std::map<std::string, Round> NextRounds(const Metadata& metadata, const std::string& topic,
                                        const std::map<int32_t, Cursor>& cursors) {
  std::map<std::string, Round> rounds;
  for (const auto& [id, cursor] : cursors) {
    Round& round = rounds[metadata.LeaderAddress({topic, id})];
    if (round.cursors.size() < kPartitionsPerFetch) round.cursors[id] = cursor;
  }
  return rounds;
}

}  // namespace

RecordPage ReadRecords(Cluster& cluster, const Metadata& metadata, const RecordQuery& query) {
  const bool search = !query.filter.empty();
  const auto shared_query = std::make_shared<const RecordQuery>(query);
  RecordPage page;
  Selection selection(query.limit, query.last);
  std::map<int32_t, Cursor> cursors = FirstCursors(query);
  const Time deadline = Now() + kReadTime;
  while (!cursors.empty() && Now() < deadline && (!search || page.scanned_bytes < query.scan_bytes)) {
    std::map<std::string, Round> rounds = NextRounds(metadata, query.topic, cursors);
    std::list<std::pair<std::string, absl::StatusOr<Round>>> results;
    std::list<Pending<Round>> asked;
    for (auto& entry : rounds) {
      if (search && Now() >= deadline) break;
      entry.second.selection = selection.Fork();
      const Time start = Now();
      Pending<Round> pending = cluster.fetch_connections().Submit<Round>(
          entry.first, [shared_query, round = entry.second](KafkaConnection& leader) {
            return RunRound(leader, *shared_query, round);
          });
      if (!search) {
        asked.push_back(std::move(pending));
        continue;
      }
      results.emplace_back(entry.first, pending.Take(query.decoder ? kDecoderWait : std::chrono::milliseconds(0)));
      // A search may last for minutes. It takes at most a third of a core, and leaves the rest to the ensemble.
      if (results.back().second.ok())
        std::this_thread::sleep_for(2 * std::min<Time::duration>(Now() - start, kBrokerWait));
    }
    for (Pending<Round>& pending : asked) results.emplace_back(pending.address(), pending.Take());
    for (auto& [address, done] : results) {
      if (done.ok()) {
        selection.Merge(std::move(done->selection));
        page.scanned_bytes += done->bytes;
        page.undecoded += done->undecoded;
      }
      for (const auto& [id, before] : rounds[address].cursors) {
        Cursor& cursor = cursors[id] = done.ok() ? done->cursors[id] : before;
        const absl::Status status = done.ok() ? cursor.status : done.status();
        if (!status.ok()) page.failures[id] = status;
        const bool continues = status.ok() && cursor.Continue(selection);
        page.reached[id] = query.last ? cursor.finished_from : std::min(cursor.next, cursor.window.end);
        page.matches[id] = cursor.matches;
        if (!continues) cursors.erase(id);
      }
    }
  }
  page.cut_short = !cursors.empty() || selection.cut_by_bytes();
  page.records = selection.TakeRecords();
  return page;
}

absl::Status CheckReadable(const std::string& topic, const RecordPage& page) {
  for (const auto& [id, status] : page.failures) {
    if (!absl::IsPermissionDenied(status)) continue;
    return absl::PermissionDeniedError(
        absl::StrCat("the console may not read topic ", topic, "; add a Kafka ACL, or set admin.console.kafkaConfig"));
  }
  return absl::OkStatus();
}

}  // namespace synod::console::topics
