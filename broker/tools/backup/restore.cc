#include "broker/tools/backup/restore.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/tools/backup/chunk_reader.h"
#include "broker/tools/backup/salvage.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

using broker::BatchHeader;

// A new leader takes nothing until its log is replicated, and says so only then.
constexpr int kIdleAppendsMax = 10;
// After this many topics in a row have stopped at an unavailable chunk, the whole store counts as unavailable.
constexpr int kUnavailableTopicsMax = 3;
// Tiny chunks are sent at least this often, so that an interruption loses only seconds of reading.
constexpr size_t kChunksPerSend = 4096;

// The batches that one partition has yet to get. It refers to them, and copies only short runs, to join them.
class UnsentBatches {
 public:
  void Add(std::string_view batch) {
    if (runs_.empty() || runs_.back().data() + runs_.back().size() != batch.data()) return runs_.push_back(batch);
    runs_.back() = {runs_.back().data(), runs_.back().size() + batch.size()};
  }

  // The next append to a log that ends at `end`, of at most `room` bytes unless it is to have a batch `at_least`.
  std::string_view Next(int64_t end, size_t room, bool at_least) {
    constexpr size_t kLongRunBytes = 256 << 10;
    for (; first_ < runs_.size(); ++first_) {
      std::string_view& run = runs_[first_];
      while (!run.empty() && BatchHeader::Decode(run).next_offset() <= end)
        run.remove_prefix(BatchHeader::Decode(run).size_bytes());
      if (!run.empty()) break;
    }
    std::string().swap(joined_);
    int markers = 0;
    for (size_t i = first_; i < runs_.size(); ++i) {
      const std::string_view run = runs_[i];
      size_t bytes = 0;
      while (bytes < run.size() && markers < broker::cluster::kMarkersPerAppend) {
        const BatchHeader batch = BatchHeader::Decode(run.substr(bytes));
        if (!std::exchange(at_least, false) && joined_.size() + bytes + batch.size_bytes() > room) break;
        markers += batch.control() ? 1 : 0;
        bytes += batch.size_bytes();
      }
      if (i == first_ && (bytes >= kLongRunBytes || i + 1 == runs_.size())) return run.substr(0, bytes);
      joined_.append(run.substr(0, bytes));
      if (bytes < run.size()) break;
    }
    return joined_;
  }

 private:
  std::vector<std::string_view> runs_;
  size_t first_ = 0;  // the log has those before it
  std::string joined_;
};

// Collects the batches of many chunks, also of several topics, and sends them together.
class Restorer {
 public:
  Restorer(ObjectStore* store, const std::vector<const TopicCopy*>& copies, Target target,
           const RestoreOptions& options)
      : store_(store), target_(target), options_(options) {
    for (const TopicCopy* copy : copies) topics_.push_back({copy, std::vector<Log>(copy->partitions.size())});
  }

  absl::StatusOr<std::vector<absl::Status>> Run(ChunkDone done) {
    SYNOD_RETURN_IF_ERROR(ReadEnds());
    for (Topic& topic : topics_) {
      for (size_t i = 0; i < topic.logs.size(); ++i) topic.logs[i].read = topic.copy->partitions[i].start;
      topic.complete = !salvages() && topic.copy->LiveOffsets() > 0 && CheckEnds(topic).ok();
      if (topic.complete) SYNOD_RETURN_IF_ERROR(done(topic.copy->bytes));
    }
    ChunkReader reader(store_, std::bind_front(&Restorer::NextName, this), std::bind_front(&Restorer::Needs, this));
    while (std::optional<ChunkReader::Chunk> chunk = reader.Take()) {
      SYNOD_RETURN_IF_ERROR(TakeChunk(&*chunk));
      if (held_.size() >= kChunksPerSend || held_bytes_ >= options_.request_bytes / 2) SYNOD_RETURN_IF_ERROR(Send());
      SYNOD_RETURN_IF_ERROR(done(chunk->BatchBytes()));
    }
    for (size_t t = 0; t < topics_.size(); ++t) {
      for (int32_t i = 0; !HasStopped(topics_[t]) && i < std::ssize(topics_[t].logs); ++i) {
        if (HasNewDamage({t, i})) CrossGap({t, i}, topics_[t].copy->partitions[i].end);
      }
    }
    SYNOD_RETURN_IF_ERROR(Send());
    SYNOD_RETURN_IF_ERROR(ReadEnds());
    std::vector<absl::Status> outcomes;
    outcomes.reserve(topics_.size());
    for (const Topic& topic : topics_) outcomes.push_back(HasStopped(topic) ? topic.stop : CheckEnds(topic));
    return outcomes;
  }

 private:
  struct Log {
    int64_t end = 0;          // at its leader
    int64_t read = 0;         // how far the chunks have come
    size_t damages_seen = 0;  // of its topic, before its last piece
    PartitionSalvage salvage;
    SalvageGap last_gap;
  };
  struct Topic {
    const TopicCopy* copy = nullptr;
    std::vector<Log> logs;
    bool complete = false;                  // before this run
    std::vector<std::string> damages = {};  // that a salvage has passed
    size_t gaps = 0;                        // likewise
    absl::Status stop = {};
  };
  using Place = std::pair<size_t, int32_t>;  // topic and partition

  bool salvages() const { return options_.salvage != nullptr; }
  static bool HasStopped(const Topic& topic) { return !topic.stop.ok(); }
  Log& LogAt(Place place) { return topics_[place.first].logs[place.second]; }
  bool HasNewDamage(Place place) { return LogAt(place).damages_seen < topics_[place.first].damages.size(); }
  int64_t StartAt(Place place) const { return topics_[place.first].copy->partitions[place.second].start; }

  absl::Status ReadEnds() {
    std::vector<Append> appends;
    for (size_t t = 0; t < topics_.size(); ++t) {
      for (int32_t i = 0; i < std::ssize(topics_[t].logs); ++i)
        appends.push_back({.partition = i, .start = StartAt({t, i}), .topic = t});
    }
    SYNOD_ASSIGN_OR_RETURN(const std::vector<int64_t> ends, target_(appends));
    for (size_t i = 0; i < appends.size(); ++i) LogAt({appends[i].topic, appends[i].partition}).end = ends[i];
    return absl::OkStatus();
  }

  static absl::Status CheckEnds(const Topic& topic) {
    for (size_t i = 0; i < topic.logs.size(); ++i) {
      if (topic.logs[i].end == topic.copy->partitions[i].end) continue;
      return absl::DataLossError(absl::StrCat("partition ", i, " ends at offset ", topic.logs[i].end,
                                              ", but the restore point has ", topic.copy->partitions[i].end));
    }
    return absl::OkStatus();
  }

  std::optional<ChunkReader::Chunk> NextName() {
    for (; next_topic_ < topics_.size(); ++next_topic_, next_span_ = next_chunk_ = 0) {
      const Topic& topic = topics_[next_topic_];
      if (topic.complete || HasStopped(topic)) continue;
      for (; next_span_ < topic.copy->spans.size(); ++next_span_, next_chunk_ = 0) {
        const Span& span = topic.copy->spans[next_span_];
        if (next_chunk_ < span.end - span.first)
          return ChunkReader::Chunk{next_topic_, span.ChunkName(span.first + next_chunk_++)};
      }
    }
    return std::nullopt;
  }

  // A salvage reads even what the logs have, to learn which transactions are open.
  bool Needs(const ChunkReader::Chunk& chunk) const {
    const Topic& topic = topics_[chunk.topic];
    const auto is_there = [&topic](const Piece& piece) {
      return piece.partition < std::ssize(topic.logs) && piece.to <= topic.logs[piece.partition].end;
    };
    return !HasStopped(topic) && (salvages() || !std::ranges::all_of(chunk.pieces, is_there));
  }

  // A salvage passes only what is lost for certain, not what another key or a later request could read.
  absl::Status TakeFailure(const absl::Status& failure, Topic* topic) {
    if (absl::IsCancelled(failure) || (absl::IsUnavailable(failure) && ++unavailable_ == kUnavailableTopicsMax))
      return failure;
    if (salvages() && absl::IsDataLoss(failure)) {
      topic->damages.emplace_back(failure.message());
    } else {
      topic->stop = failure;
    }
    return absl::OkStatus();
  }

  absl::Status TakeChunk(ChunkReader::Chunk* chunk) {
    Topic& topic = topics_[chunk->topic];
    if (HasStopped(topic)) return absl::OkStatus();
    if (!chunk->status.ok()) return TakeFailure(chunk->status, &topic);
    unavailable_ = 0;
    std::string_view rest = Hold(std::move(chunk->bytes));
    for (const Piece& piece : chunk->pieces) {
      const Place place{chunk->topic, piece.partition};
      const std::string_view batches = rest.substr(0, piece.bytes);
      rest.remove_prefix(batches.size());
      const bool outside_copy =
          piece.partition >= std::ssize(topic.logs) || piece.to > topic.copy->partitions[piece.partition].end;
      if (outside_copy || (piece.from > LogAt(place).read && !HasNewDamage(place))) {
        return TakeFailure(absl::DataLossError(absl::StrCat(store_->Where(chunk->name), " has offsets ", piece.from,
                                                            " to ", piece.to - 1, " of partition ", piece.partition,
                                                            ", which do not continue it")),
                           &topic);
      }
      CrossGap(place, piece.from);
      if (HasStopped(topic)) break;
      TakeBatches(place, batches);
      LogAt(place).read = std::max(LogAt(place).read, piece.to);
      if (piece.to > StartAt(place)) LogAt(place).damages_seen = topic.damages.size();
    }
    return absl::OkStatus();
  }

  void TakeBatches(Place place, std::string_view batches) {
    Log& log = LogAt(place);
    while (!batches.empty()) {
      const BatchHeader header = BatchHeader::Decode(batches);
      const std::string_view batch = batches.substr(0, header.size_bytes());
      batches.remove_prefix(batch.size());
      if (header.next_offset() <= log.read) continue;
      PartitionSalvage::Passed passed = salvages() ? log.salvage.Pass(batch) : PartitionSalvage::Passed();
      if (passed.aborted_from.has_value()) gaps_.emplace_back(log.last_gap).aborted_from = {*passed.aborted_from};
      unsent_[place].Add(passed.replacement.has_value() ? Hold(*std::move(passed.replacement)) : batch);
    }
  }

  void CrossGap(Place place, int64_t to) {
    Log& log = LogAt(place);
    if (log.read >= to) return;
    Topic& topic = topics_[place.first];
    // Any of those since the partition's last piece may have had its records.
    const auto suspects = std::span(topic.damages).subspan(log.damages_seen);
    const bool is_new = place.first >= options_.told_gaps.size() || ++topic.gaps > options_.told_gaps[place.first];
    // Nothing tells which transactions those records have left open.
    if (is_new && log.end > log.read) {
      topic.stop = absl::DataLossError(absl::StrCat(suspects.front(), "; partition ", place.second,
                                                    " has records from it, so delete the topic and restore it again"));
      return;
    }
    PartitionSalvage::Bridge bridge = log.salvage.Cross(log.read, to);
    std::string cause = suspects.front();
    if (suspects.size() > 1) absl::StrAppend(&cause, "; later objects that cannot be read: ", suspects.size() - 1);
    log.last_gap = {place.first, place.second, std::exchange(log.read, to), to, std::move(cause), {}};
    gaps_.emplace_back(log.last_gap).aborted_from = std::move(bridge.aborted_from);
    for (std::string& batch : bridge.batches) unsent_[place].Add(Hold(std::move(batch)));
  }

  // Until the next Send.
  std::string_view Hold(std::string bytes) {
    held_bytes_ += bytes.size();
    return held_.emplace_back(std::move(bytes));
  }

  absl::Status Send() {
    if (!gaps_.empty()) SYNOD_RETURN_IF_ERROR(options_.salvage(std::exchange(gaps_, {})));
    for (int idle = 0; idle < kIdleAppendsMax; ++idle) {
      std::vector<Append> appends;
      size_t room = options_.request_bytes;
      for (auto& [place, unsent] : unsent_) {
        const std::string_view batches = unsent.Next(LogAt(place).end, room, /*at_least=*/appends.empty());
        room -= std::min(room, batches.size());
        if (!batches.empty()) appends.push_back({place.second, StartAt(place), LogAt(place).end, batches, place.first});
      }
      if (appends.empty()) {
        unsent_.clear();
        held_.clear();
        held_bytes_ = 0;
        return absl::OkStatus();
      }
      SYNOD_ASSIGN_OR_RETURN(const std::vector<int64_t> ends, target_(appends));
      for (size_t i = 0; i < appends.size(); ++i) {
        if (ends[i] < appends[i].end)
          return absl::UnavailableError(absl::StrCat("partition ", appends[i].partition, " has lost restored records"));
        if (ends[i] > appends[i].end) idle = -1;
        LogAt({appends[i].topic, appends[i].partition}).end = ends[i];
      }
    }
    return absl::UnavailableError("the leaders do not take the restored records");
  }

  ObjectStore* const store_;
  const Target target_;
  const RestoreOptions& options_;
  std::vector<Topic> topics_;
  size_t next_topic_ = 0, next_span_ = 0;
  uint64_t next_chunk_ = 0;  // within the span
  std::map<Place, UnsentBatches> unsent_;
  std::deque<std::string> held_;  // what those refer to
  size_t held_bytes_ = 0;
  std::vector<SalvageGap> gaps_;  // not reported yet
  int unavailable_ = 0;           // topics, since the last chunk that was read
};

absl::Status OnlyOutcomeOf(const absl::StatusOr<std::vector<absl::Status>>& outcomes) {
  return outcomes.ok() ? outcomes->front() : outcomes.status();
}

}  // namespace

absl::StatusOr<std::vector<absl::Status>> RestoreAll(ObjectStore* store, const std::vector<const TopicCopy*>& copies,
                                                     Target target, ChunkDone done, const RestoreOptions& options) {
  return Restorer(store, copies, target, options).Run(done);
}

absl::StatusOr<std::vector<absl::Status>> VerifyAll(ObjectStore* store, const std::vector<const TopicCopy*>& copies,
                                                    ChunkDone done) {
  std::map<std::pair<size_t, int32_t>, int64_t> ends;
  const auto count = [&ends](const std::vector<Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
    std::vector<int64_t> answer;
    for (const Append& append : appends) {
      int64_t& end = ends[{append.topic, append.partition}];
      end = std::max(end, append.start);
      for (std::string_view rest = append.batches; !rest.empty();) {
        const broker::BatchHeader batch = broker::BatchHeader::Decode(rest);
        end = batch.next_offset();
        rest.remove_prefix(batch.size_bytes());
      }
      answer.push_back(end);
    }
    return answer;
  };
  return RestoreAll(store, copies, count, done);
}

absl::Status Restore(ObjectStore* store, const TopicCopy& copy, Target target, ChunkDone done,
                     const RestoreOptions& options) {
  return OnlyOutcomeOf(RestoreAll(store, {&copy}, target, done, options));
}

absl::Status Verify(ObjectStore* store, const TopicCopy& copy, ChunkDone done) {
  return OnlyOutcomeOf(VerifyAll(store, {&copy}, done));
}

}  // namespace synod::topic_backup
