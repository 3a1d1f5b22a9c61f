#include "broker/handlers/records/fetch_session.h"

#include <algorithm>
#include <utility>

#include "broker/access/authorizer.h"
#include "broker/handlers/records/read_replica.h"
#include "broker/replication/log_damage.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

// What a consumer gets while memory is short; the first batch is given whole all the same.
constexpr int32_t kShortBytes = 64 << 10;

}  // namespace

FetchSession::~FetchSession() {
  for (const auto& [key, entry] : entries_) Unwatch(entry.get());
}

void FetchSession::Serve(const RequestInfo& info, const protocol::FetchRequest& request,
                         Respond<protocol::FetchResponse> respond) {
  const auto self = shared_from_this();
  const replication::Isolation isolation = replication::IsolationOf(reader_.reads_to_end(), request.isolation_level);
  const bool by_rack = reader_.kind == Reader::Kind::kConsumer && parts_.options->rack_aware_fetch;
  incremental_ = request.session_epoch > 0;
  if (incremental_ && !for_follower()) {
    // ACLs may name hosts, and a session may continue on another connection.
    if (info.client_host != info_.client_host || isolation != isolation_ || (by_rack && request.rack_id != rack_))
      InvalidateAll();
    for (Entry* entry : dirty_) entry->accepted = false;
  }
  if (parts_.options->authorizer && reader_.kind == Reader::Kind::kConsumer && request.session_epoch >= 0)
    subject_ = access::Subject::Of(info.principal, info.client_host);
  info_ = info;
  respond_ = std::move(respond);
  int32_t most = request.max_bytes;
  if (reader_.kind != Reader::Kind::kFollower) {
    most = std::min({most, parts_.options->fetch_max_bytes, info.memory_is_short ? kShortBytes : INT32_MAX});
  }
  max_bytes_ = static_cast<size_t>(std::max(most, 0));
  min_bytes_ = std::min(static_cast<size_t>(std::max(request.min_bytes, 0)), max_bytes_);
  isolation_ = isolation;
  knows_transactions_ = request.knows_transactions;
  for_link_ = request.for_link;
  if (by_rack) rack_ = request.rack_id;
  loading_rounds_ = 0;
  AcceptAll();
  // A follower cannot tell us anything more before it knows the name of its session.
  const bool begins = for_follower() && !incremental_;
  if (request.max_wait_ms <= 0 || begins || IsReady()) return AnswerNow();
  WatchAll();
  deadline_ =
      parts_.replicas->deadlines()->After(absl::Milliseconds(request.max_wait_ms), [self] { self->AnswerNow(); });
}

// ---- what is asked for ----

void FetchSession::Update(const protocol::FetchRequest& request) {
  next_epoch_ = request.session_epoch == INT32_MAX ? 1 : request.session_epoch + 1;
  AnswerEmpty();
  // A leader check that began before this request says nothing about its offsets (B18).
  ++requests_;
  checking_leaders_ = false;
  led_.reset();
  if (!for_follower()) loading_ = false;  // it may no longer want the partition whose disk is slow
  for (const auto& topic : request.topics) {
    for (const Wish& wish : topic.partitions) Put(topic.topic_id, topic.topic, wish);
  }
  if (request.session_epoch > 0) Forget(request);
}

void FetchSession::Put(const TopicId& topic_id, const std::string& topic, const Wish& wish) {
  std::unique_ptr<Entry>& entry = entries_[{topic_id, topic, wish.partition}];
  if (entry == nullptr) {
    entry = std::make_unique<Entry>();
    entry->session = this;
    entry->topic_id = topic_id;
    entry->topic = topic;
    entry->turn = ++last_turn_;
  }
  // A follower that asks again unprompted discards the answer that is on its way.
  if (for_follower() && !entry->satisfied) entry->told_high_watermark = -1;
  if (for_follower() && wish.log_start_offset >= 0 && wish.log_start_offset != entry->told_start)
    entry->told_start = -1;
  entry->wish = wish;
  entry->accepted = false;
  entry->satisfied = false;
  MarkDirty(entry.get());
}

void FetchSession::Forget(const protocol::FetchRequest& request) {
  std::vector<std::unique_ptr<Entry>> forgotten;
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t partition : topic.partitions) {
      const auto node = entries_.extract({topic.topic_id, topic.topic, partition});
      if (node.empty()) continue;
      Unwatch(node.mapped().get());
      node.mapped()->dirty = false;
      forgotten.push_back(std::move(node.mapped()));
    }
  }
  if (forgotten.empty()) return;
  std::erase_if(dirty_, [](const Entry* entry) { return !entry->dirty; });
  dirty_.shrink_to_fit();
}

void FetchSession::Watch(Entry* entry) {
  if (entry->partition == nullptr || std::exchange(entry->watching, true)) return;
  entry->partition->Watch(entry);
}

void FetchSession::Unwatch(Entry* entry) {
  if (std::exchange(entry->watching, false)) entry->partition->Unwatch(entry);
}

void FetchSession::MarkDirty(Entry* entry) {
  if (!std::exchange(entry->dirty, true)) dirty_.push_back(entry);
}

void FetchSession::WatchAll() {
  if (id_ != 0) return;
  for (Entry* entry : dirty_) Watch(entry);
}

void FetchSession::InvalidateAll() {
  for (const auto& [key, entry] : entries_) {
    Unwatch(entry.get());
    entry->partition = nullptr;
    entry->accepted = false;
    MarkDirty(entry.get());
  }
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
      if (!for_follower()) entry->accepted = false;  // its offset may be out of range now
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
    self->WatchAll();  // a partition may have been replaced by another of its name
  });
}

// ---- where each reader stands ----

void FetchSession::AcceptAll() {
  if (subject_.has_value()) {
    const uint64_t generation = parts_.image->acls().generation();
    if (std::exchange(acl_generation_, generation) != generation) InvalidateAll();
  }
  // Accepting a follower's offset may move the high watermark, and so make entries dirty.
  for (size_t i = 0; i < dirty_.size(); ++i) {
    Entry* const entry = dirty_[i];
    // A follower's log may be truncated without a change of role.
    if ((!entry->accepted && !entry->satisfied) || entry->on_follower) Accept(entry);
  }
}

ErrorCode FetchSession::CheckAcls(const Entry& entry) const {
  if (!subject_.has_value()) return ErrorCode::kNone;
  std::string name = entry.topic;
  if (!entry.topic_id.empty() && parts_.image->topic(entry.topic_id, &name) == nullptr)
    return ErrorCode::kUnknownTopicId;
  const access::Operations granted =
      access::Authorizer(parts_.options, &parts_.image->acls()).Granted(*subject_, access::ResourceType::kTopic, name);
  return (granted & access::Bit(access::AclOperation::kRead)) != 0 ? ErrorCode::kNone
                                                                   : ErrorCode::kTopicAuthorizationFailed;
}

ErrorCode FetchSession::Locate(Entry* entry) {
  const int32_t partition = entry->wish.partition;
  if (entry->partition == nullptr) {
    const ErrorCode denial = CheckAcls(*entry);
    entry->denied = denial != ErrorCode::kNone;
    if (entry->denied) return denial;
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
  if (for_follower() &&
      (entry->error == ErrorCode::kUnknownLeaderEpoch || entry->error == ErrorCode::kFencedLeaderEpoch)) {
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
  if (beyond && (for_follower() ? entry->partition->damage().from() >= 0 && entry->partition->leadership()->CanResign()
                                : log.end_in_doubt())) {
    // The damage may be what makes this log shorter, so nobody truncates or resets a position on its word.
    entry->diverging = {};
    entry->error = ErrorCode::kKafkaStorageError;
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
  if (for_follower()) return false;
  if (checking_leaders_ || led_.has_value() || !parts_.replicas->session_held()) return checking_leaders_;
  std::vector<TopicPartition> partitions;
  for (const Entry* entry : dirty_) {
    if (entry->doubtful) partitions.push_back(entry->partition->name());
  }
  if (partitions.empty()) return false;
  checking_leaders_ = true;
  CheckLeaders(parts_, std::move(partitions), [self = shared_from_this(), request = requests_](const LedEpochs& led) {
    if (request != self->requests_) return;
    self->checking_leaders_ = false;
    self->led_ = led;
    for (Entry* entry : self->dirty_) entry->accepted = entry->accepted && !entry->doubtful;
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

// Only an answer tells a follower that its log agrees with this one. It must know that before it can be elected (B47).
bool FetchSession::AwaitsAdmission(const Entry& entry) const {
  const replication::Leadership* const leadership = entry.partition->leadership();
  return reader_.kind == Reader::Kind::kFollower && entry.told_high_watermark < 0 && leadership != nullptr &&
         !Contains(leadership->state().isr, reader_.broker);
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
  size_t denied = 0;
  size_t bytes = 0;
  for (const Entry* entry : dirty_) {
    // As in Kafka, a denial does not end the wait for the other partitions.
    denied += entry->denied ? 1 : 0;
    if (!entry->accepted || entry->satisfied || entry->denied) continue;
    if (entry->error != ErrorCode::kNone || entry->diverging.end_offset >= 0) return true;
    // A follower sends a consumer back only when the wait is over, so that it cannot bounce between the two.
    if (entry->sent_to != kNoBroker && !entry->on_follower) return true;
    if (reader_.serves_consumers && entry->partition->high_watermark() != entry->told_high_watermark) return true;
    // A follower is to drop what was deleted here without delay: somebody may wait for it.
    const int64_t start = entry->partition->log()->start_offset();
    if (for_follower() && start > entry->wish.log_start_offset && start != entry->told_start) return true;
    const size_t readable = ReadableBytes(*entry);
    if (readable > 0 && IsThrottled(*entry) && parts_.replicas->leader_throttle()->Allowance() == 0) {
      LookWhenThrottleAllows();
      continue;
    }
    if (readable == 0 && id_ != 0 && AwaitsAdmission(*entry)) return true;
    bytes += readable;
    if (bytes > 0 && bytes >= min_bytes_) return true;
  }
  return !for_follower() && (min_bytes_ == 0 || denied == entries_.size());
}

void FetchSession::CheckInvariants() const {
  size_t dirty = 0;
  for (const auto& [key, entry] : entries_) {
    dirty += entry->dirty ? 1 : 0;
    SYNOD_CHECK(entry->watching == (entry->partition != nullptr));
    if (entry->dirty || for_follower()) continue;
    SYNOD_CHECK(entry->watching);
    const replication::Partition& partition = *entry->partition;
    if (!partition.directory()->is_open()) continue;  // it is about to be closed
    SYNOD_CHECK(IsIdle(*entry) && partition.CheckLeader(entry->wish.current_leader_epoch) == ErrorCode::kNone &&
                entry->wish.fetch_offset <= partition.log()->end_offset())
        << "fetch session " << id_ << " has missed a change of " << partition.name().ToString() << " (B36)";
  }
  SYNOD_CHECK_EQ(dirty, dirty_.size());
}

}  // namespace synod::broker::handlers
