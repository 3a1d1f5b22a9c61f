#include "broker/transaction/rules.h"

#include <utility>

#include "broker/model/record_batch.h"

namespace synod::broker::transaction {
namespace {

// The one above it is reserved for markers.
constexpr int16_t kLastEpoch = INT16_MAX - 1;

// After a restore, the producer may have used later epochs and numbers than the record has.
bool IsUsable(const Context& context, const Record& record) {
  return record.exists() && record.history == context.history;
}

ErrorCode CheckProducer(const Context& context, Producer producer, const Record& record) {
  if (!IsUsable(context, record) || producer.id < 0) return ErrorCode::kInvalidProducerIdMapping;
  if (producer == record.producer) return ErrorCode::kNone;
  const bool known = producer.id == record.producer.id || producer.id == record.previous.id;
  return known ? ErrorCode::kProducerFenced : ErrorCode::kInvalidProducerIdMapping;
}

// T7
bool WasReplacedBy(Bump bump, Producer producer, const Record& record) {
  return record.bump == bump && producer == record.previous;
}

// ForceAbort skips an epoch, and TimeOut does not.
bool HasTimedOut(Producer producer, const Record& record) {
  const int next_epoch = producer.epoch == kLastEpoch ? 0 : producer.epoch + 1;
  return WasReplacedBy(Bump::kForced, producer, record) && record.producer.epoch == next_epoch;
}

bool EndedWith(bool commit, State state) {
  return commit ? state == State::kPrepareCommit || state == State::kCompleteCommit
                : state == State::kPrepareAbort || state == State::kCompleteAbort;
}

ErrorCode RaiseEpoch(const Context& context, Bump bump, State state, Record* record) {
  Producer next{record->producer.id, static_cast<int16_t>(record->producer.epoch + 1)};
  const bool replaces_low_id =
      bump == Bump::kSuccessor && state == State::kEmpty && next.id < context.first_producer_id;
  if (record->producer.epoch == kLastEpoch || replaces_low_id) {
    const std::optional<int64_t> id = context.new_producer_id();
    if (!id) return ErrorCode::kConcurrentTransactions;
    next = {*id, 0};
  }
  record->previous = std::exchange(record->producer, next);
  record->bump = bump;
  record->state = state;
  return ErrorCode::kNone;
}

bool FitsWith(const Participants& present, const Participants& added) {
  size_t topics = present.partitions.size();
  size_t partitions = 0;
  size_t groups = present.groups.size();
  for (const auto& [topic, indexes] : present.partitions) partitions += indexes.size();
  for (const auto& [topic, indexes] : added.partitions) {
    const auto known = present.partitions.find(topic);
    const bool is_new = known == present.partitions.end();
    topics += is_new ? 1 : 0;
    for (const int32_t index : indexes) partitions += is_new || !known->second.contains(index) ? 1 : 0;
  }
  for (const std::string& group : added.groups) groups += present.groups.contains(group) ? 0 : 1;
  return topics <= kTopicsMax && partitions <= kPartitionsMax && groups <= kGroupsMax;
}

}  // namespace

ErrorCode Initialize(const Context& context, Producer claimed, int32_t timeout_ms, Record* record) {
  const Bump bump = claimed.id >= 0 ? Bump::kOwnInit : Bump::kSuccessor;
  if (record->decided()) return ErrorCode::kConcurrentTransactions;
  if (!IsUsable(context, *record)) {
    const std::optional<int64_t> id = record->unfinished() ? std::nullopt : context.new_producer_id();
    if (!id) return ErrorCode::kConcurrentTransactions;
    *record = {
        .history = context.history, .producer = {*id, 0}, .previous = claimed, .bump = bump, .timeout_ms = timeout_ms};
    return ErrorCode::kNone;
  }
  if (WasReplacedBy(Bump::kOwnInit, claimed, *record)) return ErrorCode::kNone;
  // Flink initializes with the id and epoch of a transaction that it has just committed.
  const bool after_own_end = WasReplacedBy(Bump::kOwnEnd, claimed, *record);
  if (claimed.id >= 0 && claimed != record->producer && !after_own_end) return ErrorCode::kProducerFenced;
  const State state = record->state == State::kOngoing ? State::kPrepareAbort : State::kEmpty;
  if (const ErrorCode error = RaiseEpoch(context, bump, state, record); error != ErrorCode::kNone) return error;
  if (after_own_end) record->previous = claimed;
  record->timeout_ms = timeout_ms;
  return ErrorCode::kNone;
}

ErrorCode Verify(const Context& context, Producer producer, const Participants& participants, const Record& record) {
  if (const ErrorCode error = CheckProducer(context, producer, record); error != ErrorCode::kNone) return error;
  const bool added = record.state == State::kOngoing && record.participants.Includes(participants);
  return added ? ErrorCode::kNone : ErrorCode::kInvalidTxnState;
}

ErrorCode Add(const Context& context, Producer producer, const Participants& participants, Record* record) {
  if (const ErrorCode error = CheckProducer(context, producer, *record); error != ErrorCode::kNone) return error;
  if (record->decided()) return ErrorCode::kConcurrentTransactions;  // T4
  if (!FitsWith(record->participants, participants)) return ErrorCode::kPolicyViolation;
  if (record->state != State::kOngoing) {
    record->state = State::kOngoing;
    record->bump = Bump::kNone;
    record->number = AdvanceSequence(record->number, 1);
    record->start_ms = context.now_ms;
  }
  for (const auto& [topic, indexes] : participants.partitions)
    record->participants.partitions[topic].insert(indexes.begin(), indexes.end());
  record->participants.groups.insert(participants.groups.begin(), participants.groups.end());
  return ErrorCode::kNone;
}

ErrorCode End(const Context& context, Producer producer, bool commit, bool raises_epoch, Record* record) {
  const ErrorCode as_retry = EndedWith(commit, record->state) ? ErrorCode::kNone : ErrorCode::kInvalidTxnState;
  if (IsUsable(context, *record) && WasReplacedBy(Bump::kOwnEnd, producer, *record)) return as_retry;
  if (raises_epoch && !commit && IsUsable(context, *record) && HasTimedOut(producer, *record)) return ErrorCode::kNone;
  if (const ErrorCode error = CheckProducer(context, producer, *record); error != ErrorCode::kNone) return error;
  if (record->state == State::kOngoing) {
    const State decision = commit ? State::kPrepareCommit : State::kPrepareAbort;
    if (raises_epoch) return RaiseEpoch(context, Bump::kOwnEnd, decision, record);
    record->state = decision;
    return ErrorCode::kNone;
  }
  if (!raises_epoch) return as_retry;
  if (record->decided()) return ErrorCode::kConcurrentTransactions;
  // A producer cannot know whether its batches have begun a transaction, so it may always abort. The new epoch fences
  // those that are still in flight.
  if (!commit) return RaiseEpoch(context, Bump::kOwnEnd, State::kCompleteAbort, record);
  // A commit that was first sent in an older version.
  const bool repeated = record->bump == Bump::kNone && record->state == State::kCompleteCommit;
  return repeated ? RaiseEpoch(context, Bump::kOwnEnd, record->state, record) : ErrorCode::kInvalidTxnState;
}

ErrorCode TimeOut(const Context& context, Record* record) {
  if (record->state != State::kOngoing) return ErrorCode::kInvalidTxnState;
  return RaiseEpoch(context, Bump::kForced, State::kPrepareAbort, record);
}

// A further value of Bump would say it more plainly, but release 0.3 could not read it.
ErrorCode ForceAbort(const Context& context, Record* record) {
  Record next = *record;
  ErrorCode error = TimeOut(context, &next);
  if (error == ErrorCode::kNone) error = RaiseEpoch(context, next.bump, next.state, &next);
  if (error != ErrorCode::kNone) return error;
  next.previous = record->producer;
  *record = std::move(next);
  return ErrorCode::kNone;
}

void Complete(Record* record) {
  if (record->bump == Bump::kOwnInit || record->bump == Bump::kSuccessor) {
    record->state = State::kEmpty;
  } else {
    record->state = record->state == State::kPrepareCommit ? State::kCompleteCommit : State::kCompleteAbort;
  }
  record->participants = {};
}

}  // namespace synod::broker::transaction
