#include "broker/handlers/records/fetch_session.h"

#include <algorithm>
#include <utility>

#include "broker/handlers/records/leaders.h"
#include "broker/handlers/records/load_missing.h"
#include "broker/handlers/records/read_replica.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

constexpr int16_t kFetchByTopicId = 13;
constexpr int16_t kFetchTakesHints = 12;
// What a consumer gets while memory is short; the first batch is given whole all the same.
constexpr int32_t kShortBytes = 64 << 10;

}  // namespace

FetchSession::~FetchSession() {
  for (const auto& [key, entry] : entries_) Unwatch(entry.get());
}

void FetchSession::Handle(const RequestInfo& info, const protocol::FetchRequest& request,
                          Respond<protocol::FetchResponse> respond) {
  const auto self = shared_from_this();
  AnswerEmpty();
  next_epoch_ = request.session_epoch == INT32_MAX ? 1 : request.session_epoch + 1;
  Update(request);
  info_ = info;
  respond_ = std::move(respond);
  int32_t most = request.max_bytes;
  if (reader_.kind != Reader::Kind::kFollower) {
    most = std::min({most, parts_.options->fetch_max_bytes, info.memory_is_short ? kShortBytes : INT32_MAX});
  }
  max_bytes_ = static_cast<size_t>(std::max(most, 0));
  min_bytes_ = std::min(static_cast<size_t>(std::max(request.min_bytes, 0)), max_bytes_);
  isolation_ = replication::IsolationOf(reader_.reads_to_end(), request.isolation_level);
  knows_transactions_ = request.knows_transactions;
  for_link_ = request.for_link;
  if (reader_.kind == Reader::Kind::kConsumer && parts_.options->rack_aware_fetch) rack_ = request.rack_id;
  loading_rounds_ = 0;
  AcceptAll();
  const bool nothing_asked = id_ == 0 && entries_.empty();
  // A follower cannot tell us anything more before it knows the name of its session.
  const bool begins = id_ != 0 && request.session_epoch <= 0;
  if (request.max_wait_ms <= 0 || nothing_asked || begins || IsReady()) return AnswerNow();
  for (Entry* entry : order_) Watch(entry);
  deadline_ =
      parts_.replicas->deadlines()->After(absl::Milliseconds(request.max_wait_ms), [self] { self->AnswerNow(); });
}

// ---- what is asked for ----

void FetchSession::Update(const protocol::FetchRequest& request) {
  for (const auto& topic : request.forgotten_topics_data) {
    for (int32_t partition : topic.partitions) Forget({topic.topic_id, topic.topic, partition});
  }
  for (const auto& topic : request.topics) {
    for (const Wish& wish : topic.partitions) Put(topic.topic_id, topic.topic, wish);
  }
}

void FetchSession::Put(const TopicId& topic_id, const std::string& topic, const Wish& wish) {
  std::unique_ptr<Entry>& entry = entries_[{topic_id, topic, wish.partition}];
  if (entry == nullptr) {
    entry = std::make_unique<Entry>();
    entry->session = this;
    entry->topic_id = topic_id;
    entry->topic = topic;
    if (id_ == 0) order_.push_back(entry.get());
  }
  // A follower that asks again unprompted discards the answer that is on its way.
  if (reader_.serves_consumers && !entry->satisfied) entry->told_high_watermark = -1;
  if (wish.log_start_offset >= 0 && wish.log_start_offset < entry->told_start) entry->told_start = -1;
  entry->wish = wish;
  entry->accepted = false;
  entry->satisfied = false;
  MarkDirty(entry.get());
}

void FetchSession::Forget(const Key& key) {
  auto found = entries_.find(key);
  if (found == entries_.end()) return;
  Unwatch(found->second.get());
  std::erase(dirty_, found->second.get());
  entries_.erase(found);
}

void FetchSession::Watch(Entry* entry) {
  if (entry->partition == nullptr || std::exchange(entry->watching, true)) return;
  entry->partition->Watch(entry);
}

void FetchSession::Unwatch(Entry* entry) {
  if (std::exchange(entry->watching, false)) entry->partition->Unwatch(entry);
}

void FetchSession::MarkDirty(Entry* entry) {
  if (id_ != 0 && !std::exchange(entry->dirty, true)) dirty_.push_back(entry);
}

void FetchSession::OnChange(Entry* entry, replication::PartitionObserver::Change change) {
  using Change = replication::PartitionObserver::Change;
  const bool reads_to_end = reader_.reads_to_end();
  switch (change) {
    case Change::kGone:
      entry->partition = nullptr;
      entry->watching = false;
      [[fallthrough]];
    case Change::kRole:
      entry->accepted = false;
      entry->satisfied = false;
      break;
    case Change::kAppended:
      if (!reads_to_end || entry->satisfied) return;
      break;
    case Change::kHighWatermark:
      // A follower hears of it with whatever comes next, unless its consumers wait for it.
      if (reads_to_end && !reader_.serves_consumers) return entry->satisfied ? void() : MarkDirty(entry);
      break;
    case Change::kStart:
      break;
  }
  MarkDirty(entry);
  LookSoon();
}

// Once for all that one turn of the loop brings.
void FetchSession::LookSoon() {
  if (!respond_ || std::exchange(looking_soon_, true)) return;
  parts_.loop->Post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->looking_soon_ = false;
    if (!self->respond_) return;
    self->AcceptAll();
    if (self->IsReady()) return self->AnswerNow();
    for (Entry* entry : self->order_) self->Watch(entry);  // a partition may have been replaced by another of its name
  });
}

// ---- where each reader stands ----

void FetchSession::AcceptAll() {
  // Accepting a follower's offset may move the high watermark, and so make entries dirty.
  for (size_t i = 0; i < candidates()->size(); ++i) {
    Entry* const entry = (*candidates())[i];
    // A follower's log may be truncated without a change of role.
    if ((!entry->accepted && !entry->satisfied) || entry->on_follower) Accept(entry);
  }
}

ErrorCode FetchSession::Locate(Entry* entry) {
  const int32_t partition = entry->wish.partition;
  if (entry->partition == nullptr) {
    const bool by_id = !entry->topic_id.empty() || (info_.version >= kFetchByTopicId && entry->topic.empty());
    entry->partition =
        by_id ? parts_.replicas->Find(entry->topic_id, partition) : parts_.replicas->Find(entry->topic, partition);
    if (entry->partition == nullptr) {
      std::string name = entry->topic;
      if (by_id && parts_.image->topic(entry->topic_id, &name) == nullptr) return ErrorCode::kUnknownTopicId;
      const bool exists = parts_.image->partition({name, partition}) != nullptr;
      return exists ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kUnknownTopicOrPartition;
    }
  }
  if (id_ != 0) Watch(entry);
  return reader_.needs_leader() ? entry->partition->CheckLeader(entry->wish.current_leader_epoch) : ErrorCode::kNone;
}

void FetchSession::Accept(Entry* entry) {
  entry->diverging = {};
  entry->doubtful = false;
  entry->sent_to = kNoBroker;
  entry->error = Locate(entry);
  entry->on_follower = entry->error == ErrorCode::kNotLeaderOrFollower && !rack_.empty() &&
                       rack_ == parts_.options->rack && entry->partition != nullptr &&
                       entry->partition->role() == replication::Partition::Role::kFollower;
  if (entry->on_follower) entry->error = ErrorCode::kNone;
  if (id_ != 0 && (entry->error == ErrorCode::kUnknownLeaderEpoch || entry->error == ErrorCode::kFencedLeaderEpoch)) {
    // One of the two brokers has not heard of the present leader epoch yet. When it has, this is looked at again or
    // asked anew.
    entry->error = ErrorCode::kNone;
    return;
  }
  entry->accepted = true;
  RefuseOldFollower(entry);
  if (entry->error != ErrorCode::kNone) return;
  CompareLogs(entry);
  const log::PartitionLog& log = *entry->partition->log();
  const int64_t offset = entry->wish.fetch_offset;
  const bool beyond = entry->diverging.end_offset >= 0 || offset > log.end_offset();
  if (entry->on_follower) {
    if (beyond || !FollowerCanServe(parts_, *entry->partition, offset)) entry->sent_to = entry->partition->leader();
    entry->diverging = {};
    return;
  }
  if (beyond && reader_.kind == Reader::Kind::kConsumer && !LeadsForCertain(*entry->partition)) {
    // Another may lead by now, and have what this consumer read there. Told that it is lost, many begin all over again.
    entry->diverging = {};
    entry->doubtful = true;
    entry->error = ErrorCode::kNotLeaderOrFollower;
    return;
  }
  if (entry->diverging.end_offset >= 0) return;
  if (offset < log.start_offset() || offset > log.end_offset()) {
    entry->error = ErrorCode::kOffsetOutOfRange;
  } else if (reader_.kind == Reader::Kind::kFollower) {
    entry->partition->OnFollowerFetched(reader_.broker, reader_.czxid, offset, entry->wish.log_start_offset,
                                        reader_.serves_consumers);
  } else if (!rack_.empty()) {
    entry->sent_to = FollowerInRack(parts_, *entry->partition, rack_, info_.listener, offset);
  }
}

// As a leader it would serve aborted records.
void FetchSession::RefuseOldFollower(Entry* entry) const {
  if (knows_transactions_ || reader_.kind != Reader::Kind::kFollower) return;
  if (!entry->accepted || entry->error != ErrorCode::kNone || !entry->partition->log()->has_held_transactions()) return;
  entry->error = ErrorCode::kUnsupportedVersion;
  SLOG_WARN_LIMITED("{}: broker {} cannot replicate this partition, which has held transactions; upgrade that broker",
                    entry->partition->name().ToString(), reader_.broker.value());
}

bool FetchSession::LeadsForCertain(const replication::Partition& partition) const {
  if (!led_.has_value()) return false;
  const auto epoch = led_->find(partition.name());
  return epoch != led_->end() && epoch->second == partition.epoch();
}

bool FetchSession::AwaitsLeaderCheck() {
  if (checking_leaders_ || led_.has_value() || !parts_.replicas->session_held()) return checking_leaders_;
  std::vector<TopicPartition> partitions;
  for (const Entry* entry : order_) {
    if (entry->doubtful) partitions.push_back(entry->partition->name());
  }
  if (partitions.empty()) return false;
  checking_leaders_ = true;
  CheckLeaders(parts_, std::move(partitions), [self = shared_from_this()](const LedEpochs& led) {
    self->checking_leaders_ = false;
    self->led_ = led;
    for (Entry* entry : self->order_) entry->accepted = entry->accepted && !entry->doubtful;
    self->AnswerNow();
  });
  return true;
}

// Whether the reader's log is the beginning of ours (specification, section 15.1).
void FetchSession::CompareLogs(Entry* entry) {
  const log::PartitionLog& log = *entry->partition->log();
  const Wish& wish = entry->wish;
  if (wish.rewound_in >= 0 && wish.rewound_in < log.rewind_state().restarted_in && wish.fetch_offset > 0) {
    // Its records belong to the copy that `synod link rewind` has replaced, whatever their offsets and epochs (C3).
    entry->diverging = {kNoEpoch, 0};
  } else if (wish.last_fetched_epoch >= 0) {
    const log::EpochEnd end = log.EndOfEpoch(LeaderEpoch(wish.last_fetched_epoch));
    if (end.end_offset < 0) {
      // A linked log lacks its leader's epoch, which consumers know, and an empty one may have no epoch at all (C2).
      const bool proves_nothing = reader_.kind == Reader::Kind::kConsumer || log.last_epoch() == kNoEpoch;
      if (entry->partition->linked() && proves_nothing && wish.fetch_offset <= log.end_offset()) return;
      // It is ahead of an epoch that never was here: an unclean election. All that is common is below our end.
      entry->diverging = {log.last_epoch(), log.end_offset()};
    } else if (end.epoch.value() < wish.last_fetched_epoch || end.end_offset < wish.fetch_offset) {
      entry->diverging = end;
    }
  } else if (reader_.kind == Reader::Kind::kFollower && wish.fetch_offset > log.end_offset()) {
    entry->diverging = {log.last_epoch(), log.end_offset()};
  }
}

int64_t FetchSession::LimitOf(const Entry& entry) const { return entry.partition->ReadLimit(isolation_); }

size_t FetchSession::ReadableBytes(const Entry& entry) const {
  if (!entry.accepted || entry.satisfied || entry.error != ErrorCode::kNone || entry.diverging.end_offset >= 0)
    return 0;
  if (entry.sent_to != kNoBroker) return 0;
  const int64_t limit = LimitOf(entry);
  return entry.wish.fetch_offset < limit ? entry.partition->log()->ReadableBytes(entry.wish.fetch_offset, limit) : 0;
}

bool FetchSession::IsThrottled(const Entry& entry) const {
  if (reader_.kind != Reader::Kind::kFollower) return false;
  // The high watermark waits for a follower that is joining the in-sync set, before the image shows it there.
  const replication::Leadership* const leadership = entry.partition->leadership();
  return leadership != nullptr && !leadership->InMaximalSet(reader_.broker) &&
         parts_.replicas->leader_throttle()->Limits(entry.partition->name(), reader_.broker);
}

void FetchSession::LookWhenThrottleAllows() {
  if (std::exchange(waits_for_throttle_, true)) return;
  parts_.replicas->deadlines()->After(parts_.replicas->leader_throttle()->Delay(), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->waits_for_throttle_ = false;
    self->LookSoon();
  });
}

bool FetchSession::IsReady() {
  size_t bytes = 0;
  for (const Entry* entry : *candidates()) {
    if (!entry->accepted || entry->satisfied) continue;
    if (entry->error != ErrorCode::kNone || entry->diverging.end_offset >= 0) return true;
    // A follower sends a consumer back only when the wait is over, so that it cannot bounce between the two.
    if (entry->sent_to != kNoBroker && !entry->on_follower) return true;
    if (reader_.serves_consumers && entry->partition->high_watermark() != entry->told_high_watermark) return true;
    // A follower is to drop what was deleted here without delay: somebody may wait for it.
    const int64_t start = entry->partition->log()->start_offset();
    if (id_ != 0 && start > entry->wish.log_start_offset && start != entry->told_start) return true;
    const size_t readable = ReadableBytes(*entry);
    if (readable > 0 && IsThrottled(*entry) && parts_.replicas->leader_throttle()->Allowance() == 0) {
      LookWhenThrottleAllows();
      continue;
    }
    bytes += readable;
    if (bytes > 0 && bytes >= min_bytes_) return true;
  }
  return min_bytes_ == 0 && id_ == 0;
}

// ---- answers ----

void FetchSession::AnswerEmpty() {
  if (!respond_) return;
  parts_.replicas->deadlines()->Cancel(deadline_);
  protocol::FetchResponse response;
  response.session_id = id_;
  std::exchange(respond_, nullptr)(response);
}

// One thing at a time. Whoever is not waited for any more finds it in memory with the next request.
void FetchSession::Load(const replication::Partition& partition) {
  if (std::exchange(loading_, true)) return;
  LoadMissing(parts_, partition, loading_rounds_++, [self = shared_from_this()] {
    self->loading_ = false;
    if (self->respond_) self->AnswerNow();
  });
}

void FetchSession::AnswerNow() {
  const auto self = shared_from_this();
  parts_.replicas->deadlines()->Cancel(deadline_);
  AcceptAll();  // a partition may have gone in this turn of the loop
  if (AwaitsLeaderCheck()) {
    for (Entry* entry : order_) Watch(entry);
    return;
  }
  protocol::FetchResponse response;
  response.session_id = id_;
  records_->clear();
  struct Piece {
    size_t topic;
    size_t partition;
    size_t begin;
  };
  std::vector<Piece> pieces;
  size_t left = max_bytes_;
  bool found = false;
  std::vector<Entry*> entries = id_ == 0 ? order_ : std::exchange(dirty_, {});
  for (Entry* entry : entries) entry->dirty = false;
  bool refused = false;
  for (Entry* entry : entries) {
    const size_t begin = records_->size();
    Answer answer;
    if (!Fill(entry, &answer, &left, &found)) continue;
    refused |= answer.error_code != 0 || answer.diverging_epoch.has_value();
    Hint(*entry, &answer, &response);
    auto& topics = response.responses;
    if (topics.empty() || topics.back().topic_id != entry->topic_id || topics.back().topic != entry->topic) {
      topics.emplace_back().topic_id = entry->topic_id;
      topics.back().topic = entry->topic;
    }
    topics.back().partitions.push_back(std::move(answer));
    pieces.push_back({topics.size() - 1, topics.back().partitions.size() - 1, begin});
  }
  if (loading_ && !found && !refused && (id_ == 0 || pieces.empty())) {
    for (Entry* entry : order_) Watch(entry);
    return;
  }
  // Only now do the bytes stay where they are.
  for (size_t i = 0; i < pieces.size(); ++i) {
    const size_t end = i + 1 < pieces.size() ? pieces[i + 1].begin : records_->size();
    auto& records = response.responses[pieces[i].topic].partitions[pieces[i].partition].records;
    if (records.value_or("").empty())
      records = std::string_view(*records_).substr(pieces[i].begin, end - pieces[i].begin);
  }
  std::exchange(respond_, nullptr)(response);
}

bool FetchSession::Fill(Entry* entry, Answer* answer, size_t* left, bool* found) {
  if (id_ != 0 && (!entry->accepted || entry->satisfied)) return false;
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
      entry->error = ErrorCode::kKafkaStorageError;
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
  if (id_ == 0) return true;

  const bool refused = entry->error != ErrorCode::kNone || entry->diverging.end_offset >= 0;
  entry->satisfied = refused || bytes > 0;
  if (!entry->satisfied && readable > 0) MarkDirty(entry);  // there was no room
  const bool news =
      answer->high_watermark != entry->told_high_watermark || answer->log_start_offset != entry->told_start;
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
  return log->Read(offset, LimitOf(entry), max_bytes, at_least_one, records_.get());
}

void FetchSession::Hint(const Entry& entry, Answer* answer, protocol::FetchResponse* response) const {
  const bool moved = entry.error == ErrorCode::kNotLeaderOrFollower || entry.error == ErrorCode::kFencedLeaderEpoch;
  if (!moved || id_ != 0 || info_.version < kFetchTakesHints) return;
  TopicPartition name{entry.topic, entry.wish.partition};
  if (entry.topic_id.empty() || parts_.image->topic(entry.topic_id, &name.topic) != nullptr)
    HintLeader(*parts_.image, info_.listener, name, answer, response);
}

void FetchSession::Describe(const Entry& entry, Answer* answer) const {
  constexpr int16_t kKnowsStorageError = 6;
  answer->partition_index = entry.wish.partition;
  answer->high_watermark = -1;
  const bool too_new = entry.error == ErrorCode::kKafkaStorageError && info_.version < kKnowsStorageError;
  answer->error_code = static_cast<int16_t>(too_new ? ErrorCode::kNotLeaderOrFollower : entry.error);
  // A follower that is behind our start is told where that is, and need not ask.
  if (entry.error == ErrorCode::kOffsetOutOfRange && id_ != 0) {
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
  }
  if (isolation_ == replication::Isolation::kReadCommitted) answer->aborted_transactions.emplace();
}

}  // namespace synod::broker::handlers
