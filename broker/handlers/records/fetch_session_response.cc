// How a FetchSession reads records and builds its responses.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/handlers/records/fetch_session.h"
#include "broker/handlers/records/leaders.h"
#include "broker/handlers/records/load_missing.h"
#include "broker/handlers/records/read_failure.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {

void FetchSession::AnswerEmpty(ErrorCode error) {
  if (!respond_) return;
  parts_.replicas->deadlines()->Cancel(deadline_);
  protocol::FetchResponse response;
  response.error_code = Code(error);
  if (error == ErrorCode::kNone) response.session_id = id_;
  std::exchange(respond_, nullptr)(response);
}

// One thing at a time. Whoever is not waited for any more finds it in memory with the next request.
void FetchSession::Load(const replication::Partition& partition) {
  if (std::exchange(loading_, true)) return;
  LoadMissing(parts_, partition, loading_rounds_++, [self = shared_from_this(), request = requests_] {
    if (!self->for_follower() && request != self->requests_) return;
    self->loading_ = false;
    self->AnswerNow();
  });
}

void FetchSession::AnswerNow() {
  if (!respond_) return;
  const auto self = shared_from_this();
  parts_.replicas->deadlines()->Cancel(deadline_);
  AcceptAll();  // a partition may have gone in this turn of the loop
  if (AwaitsLeaderCheck()) return WatchAll();
  protocol::FetchResponse response;
  response.session_id = id_;
  records_->clear();
  struct Piece {
    Entry* entry;
    size_t topic;
    size_t partition;
    size_t begin;
  };
  std::vector<Piece> pieces;
  size_t left = max_bytes_;
  bool found = false;
  std::vector<Entry*> entries = for_follower() ? std::exchange(dirty_, {}) : dirty_;
  if (for_follower()) {
    for (Entry* entry : entries) entry->dirty = false;
  } else if (incremental_) {
    std::ranges::sort(entries, {}, &Entry::turn);
  }
  bool refused = false;
  for (Entry* entry : entries) {
    const size_t begin = records_->size();
    Answer answer;
    if (!Fill(entry, &answer, &left, &found)) continue;
    refused |= (answer.error_code != 0 && !entry->denied) || answer.diverging_epoch.has_value();
    Hint(*entry, &answer, &response);
    auto& topics = response.responses;
    if (topics.empty() || topics.back().topic_id != entry->topic_id || topics.back().topic != entry->topic) {
      topics.emplace_back().topic_id = entry->topic_id;
      topics.back().topic = entry->topic;
    }
    topics.back().partitions.push_back(std::move(answer));
    pieces.push_back({entry, topics.size() - 1, topics.back().partitions.size() - 1, begin});
  }
  if (loading_ && !found && !refused && (!for_follower() || pieces.empty())) return WatchAll();
  const bool cached = id_ != 0 && !for_follower();
  // Only now do the bytes stay where they are.
  for (size_t i = 0; i < pieces.size(); ++i) {
    const size_t end = i + 1 < pieces.size() ? pieces[i + 1].begin : records_->size();
    Answer& answer = response.responses[pieces[i].topic].partitions[pieces[i].partition];
    if (answer.records.value_or("").empty())
      answer.records = std::string_view(*records_).substr(pieces[i].begin, end - pieces[i].begin);
    if (cached) NoteSent(pieces[i].entry, answer);
  }
  if (cached) DropIdleEntries();
  std::exchange(respond_, nullptr)(response);
}

void FetchSession::NoteSent(Entry* entry, const Answer& answer) {
  // An error has -1 in these fields, so the partition is listed again when the error is over.
  entry->told_high_watermark = answer.high_watermark;
  entry->told_stable = answer.last_stable_offset;
  entry->told_start = answer.log_start_offset;
  if (incremental_ && !answer.records->empty()) entry->turn = ++last_turn_;
}

bool FetchSession::IsIdle(const Entry& entry) const {
  if (!entry.accepted || entry.error != ErrorCode::kNone || entry.diverging.end_offset >= 0) return false;
  // A partition does not report the changes that decide which replica serves a rack.
  if (entry.on_follower || (!rack_.empty() && rack_ != parts_.options->rack)) return false;
  const replication::Partition& partition = *entry.partition;
  return entry.wish.fetch_offset >= LimitOf(entry) && entry.told_high_watermark == partition.high_watermark() &&
         entry.told_stable == partition.last_stable_offset() && entry.told_start == partition.log()->start_offset();
}

void FetchSession::DropIdleEntries() {
  // Some clients open a session with every request and never use it. Watching for those would slow every append.
  if (!incremental_) return InvalidateAll();
  for (Entry* entry : dirty_) entry->dirty = !IsIdle(*entry);
  std::erase_if(dirty_, [](const Entry* entry) { return !entry->dirty; });
}

bool FetchSession::Fill(Entry* entry, Answer* answer, size_t* left, bool* found) {
  if (for_follower() && (!entry->accepted || entry->satisfied)) return false;
  RefuseOldFollower(entry);  // the first transaction may have begun while the request waited
  const size_t readable = ReadableBytes(*entry);
  size_t bytes = 0;
  const bool throttled = readable > 0 && IsThrottled(*entry);
  const size_t allowance = throttled ? parts_.replicas->leader_throttle()->Allowance() : SIZE_MAX;
  if (readable > 0 && allowance > 0 && (*left > 0 || !*found)) {
    const size_t most = std::min({*left, allowance, static_cast<size_t>(std::max(entry->wish.partition_max_bytes, 0))});
    const absl::StatusOr<size_t> read = ReadRecords(*entry, most, !*found, answer);
    if (read.ok()) {
      bytes = *read;
    } else if (absl::IsUnavailable(read.status())) {
      Load(*entry->partition);
    } else {
      entry->error = for_follower() ? ErrorCode::kKafkaStorageError
                                    : ErrorOfRead(*entry->partition, read.status(), entry->wish.fetch_offset);
      if (!absl::IsDataLoss(read.status()))
        SLOG_ERROR_LIMITED("{}: cannot read the log for a fetch: {}", entry->partition->name().ToString(),
                           std::string(read.status().message()));
      // With damage another replica may have to lead, and to mend this one.
      entry->partition->CheckInSync();
    }
  }
  if (throttled) parts_.replicas->leader_throttle()->Charge(static_cast<int64_t>(bytes));
  *left -= std::min(*left, bytes);
  *found |= bytes > 0;
  Describe(*entry, answer);
  if (bytes > 0 && answer->aborted_transactions.has_value()) {
    const log::PartitionLog& log = *entry->partition->log();
    for (const auto& aborted : log.AbortedTransactions(entry->wish.fetch_offset, log.last_read_end())) {
      auto& listed = answer->aborted_transactions->emplace_back();
      listed.producer_id = aborted.producer_id;
      listed.first_offset = aborted.first_offset;
    }
  }
  const bool refused = entry->error != ErrorCode::kNone || entry->diverging.end_offset >= 0;
  const bool news =
      answer->high_watermark != entry->told_high_watermark || answer->log_start_offset != entry->told_start;
  if (!for_follower()) {
    return !incremental_ || bytes > 0 || refused || news || answer->last_stable_offset != entry->told_stable ||
           entry->sent_to != kNoBroker;
  }
  entry->satisfied = refused || bytes > 0;
  if (!entry->satisfied && readable > 0) MarkDirty(entry);  // there was no room
  if (!refused) {
    entry->told_high_watermark = answer->high_watermark;
    entry->told_start = answer->log_start_offset;
  }
  return entry->satisfied || news;
}

absl::StatusOr<size_t> FetchSession::ReadRecords(const Entry& entry, size_t max_bytes, bool at_least_one,
                                                 Answer* answer) {
  log::PartitionLog* const log = entry.partition->log();
  const int64_t offset = entry.wish.fetch_offset;
  if (info_.file_records != nullptr) {
    if (auto in_place = log->ReadInPlace(offset, LimitOf(entry), max_bytes, at_least_one)) {
      answer->records = info_.file_records->emplace_back(std::move(in_place))->bytes();
      return answer->records->size();
    }
  }
  absl::StatusOr<size_t> read = log->Read(offset, LimitOf(entry), max_bytes, at_least_one, records_.get());
  if (!absl::IsDataLoss(read.status()) || reader_.kind != Reader::Kind::kFollower) return read;
  const std::string placeholder = entry.partition->damage().repair().PlaceholderAt(offset);
  records_->append(placeholder);
  return placeholder.empty() ? read : placeholder.size();
}

void FetchSession::Hint(const Entry& entry, Answer* answer, protocol::FetchResponse* response) const {
  constexpr int16_t kFetchTakesHints = 12;
  const bool moved = entry.error == ErrorCode::kNotLeaderOrFollower || entry.error == ErrorCode::kFencedLeaderEpoch;
  if (!moved || for_follower() || info_.version < kFetchTakesHints) return;
  TopicPartition name{entry.topic, entry.wish.partition};
  if (entry.topic_id.empty() || parts_.image->topic(entry.topic_id, &name.topic) != nullptr)
    HintLeader(parts_, info_.listener, name, answer, response);
}

void FetchSession::Describe(const Entry& entry, Answer* answer) const {
  constexpr int16_t kKnowsStorageError = 6;
  answer->partition_index = entry.wish.partition;
  answer->high_watermark = -1;
  const bool too_new = entry.error == ErrorCode::kKafkaStorageError && info_.version < kKnowsStorageError;
  answer->error_code = static_cast<int16_t>(too_new ? ErrorCode::kNotLeaderOrFollower : entry.error);
  // A follower that is behind our start is told where that is, and need not ask.
  if (entry.error == ErrorCode::kOffsetOutOfRange && for_follower()) {
    answer->log_start_offset = entry.partition->log()->start_offset();
  }
  if (entry.error != ErrorCode::kNone) return;
  if (entry.diverging.end_offset >= 0) {
    answer->diverging_epoch = decltype(answer->diverging_epoch)::value_type();  // clang rejects emplace() here
    answer->diverging_epoch->epoch = entry.diverging.epoch.value();
    answer->diverging_epoch->end_offset = entry.diverging.end_offset;
  }
  answer->high_watermark = entry.partition->high_watermark();
  answer->preferred_read_replica = entry.sent_to.value();
  answer->last_stable_offset = entry.partition->last_stable_offset();
  answer->log_start_offset = entry.partition->log()->start_offset();
  const log::PartitionLog& log = *entry.partition->log();
  if (reader_.kind == Reader::Kind::kFollower) {
    answer->purged_offset = std::min(log.purged_offset(), log.end_offset());
    if (log.compacted_offset() > 0) answer->compacted_offset = log.compacted_offset();
    if (entry.wish.rewound_in >= 0 && entry.wish.rewound_in != log.rewind_state().rewound_in) {
      answer->rewound_in = log.rewind_state().rewound_in;
      answer->restarted_in = log.rewind_state().restarted_in;
    }
  } else if (for_link_) {
    answer->compacted_offset = log.compacted_offset();
    // A new copy may lack tombstones that its own source had removed.
    answer->tombstones_from =
        std::max(log.purged_offset(), log.rewind_state().restarted_in > 0 ? log.compacted_offset() : 0);
    if (log.start_offset() > 0) answer->deleted_below = entry.partition->start().deleted_below();
  }
  if (isolation_ == replication::Isolation::kReadCommitted) answer->aborted_transactions.emplace();
}

}  // namespace synod::broker::handlers
