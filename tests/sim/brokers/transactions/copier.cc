#include "tests/sim/brokers/transactions/copier.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/record_batch.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::TopicPartition;

Copier::Copier(TransactionClient* client, TransactionTruth* truth, Application* application, int number, Mode mode)
    : client_(client),
      truth_(truth),
      application_(application),
      number_(number),
      timeout_ms_(static_cast<int32_t>(
          client->random().Between(300, mode == Mode::kRandom && client->random().OneIn(2) ? 8000 : 1000))),
      mode_(mode) {
  Initialize();
}

// ---- requests ----

void Copier::Ask(Kind kind, const TransactionRequest& request, const OnTransactionAnswer& then) {
  if (Sometimes(application_->protocol == Protocol::kOne ? 30 : 6)) RepeatLater(kind, request);
  if (kind != Kind::kWrite || !truth_->IsFenced(producer_)) return Send(kind, request, then);
  truth_->Count("writes of fenced producers");
  Send(kind, request, [this](const TransactionAnswer&) {
    truth_->Violated(absl::StrCat(application_->id, ": epoch ", producer_.epoch, " wrote after it was fenced (T6)"));
  });
}

void Copier::Send(Kind kind, const TransactionRequest& request, const OnTransactionAnswer& then) {
  client_->Send(request, [this, kind, request, then, phase = phase_](const TransactionAnswer& answer) {
    if (answer.producer.id >= 0) truth_->OnGranted(number_, answer.producer, kind == Kind::kInit);
    if (phase != phase_) return;
    stragglers_ = stragglers_ || answer.error == ErrorCode::kNetworkException;
    if (kind != Kind::kPassingWrite && IsRetriable(request.route, answer.error)) {
      if (kind == Kind::kCommit && attempt_->committed) truth_->Count("stored commits retried");
      return Later(200, [this, kind, request, then] { Send(kind, request, then); });
    }
    if (kind == Kind::kCommit) truth_->OnCommitAnswer(*application_, *attempt_, answer.error);
    answer.error == ErrorCode::kNone ? then(answer) : OnRefused(kind, answer.error);
  });
}

void Copier::RepeatLater(Kind kind, const TransactionRequest& request) {
  stragglers_ = true;
  Random& random = client_->random();
  client_->After(absl::Milliseconds(random.Below(random.OneIn(3) ? 2000 : 100)), [this, kind, request] {
    if (mode_ != Mode::kRandom) return;
    truth_->Count("transactional requests repeated late");
    client_->Send(request, [this, kind](const TransactionAnswer& answer) {
      if (answer.producer.id >= 0) truth_->OnGranted(number_, answer.producer, kind == Kind::kInit);
    });
  });
}

void Copier::OnRefused(Kind kind, ErrorCode error) {
  const bool replaced = application_->stored.producer != producer_ || truth_->IsForgotten(producer_.id);
  bool expected = false;
  switch (error) {
    case ErrorCode::kProducerFenced:
    case ErrorCode::kInvalidProducerEpoch:
    case ErrorCode::kInvalidProducerIdMapping:
      expected = replaced;
      if (kind == Kind::kAbort && attempt_->raises_epoch && HasTimedOut())
        return truth_->Violated(application_->id + ": its producer cannot abort after a timeout (T7)");
      break;
    case ErrorCode::kUnknownProducerId:
      expected = reuses_sequence_ || !application_->atomic();
      stragglers_ = true;  // so that it gets a new epoch
      truth_->Count("reused sequences refused", reuses_sequence_ ? 1 : 0);
      break;
    case ErrorCode::kInvalidTxnState:  // an abort may overtake the request that begins its transaction
      expected = !application_->atomic() || (kind == Kind::kAbort && !attempt_->raises_epoch);
      break;
    case ErrorCode::kOutOfOrderSequenceNumber:
      expected = !application_->atomic();
      break;
    default:
      break;
  }
  if (!expected && kind != Kind::kPassingWrite) {
    return truth_->Violated(absl::StrCat(application_->id, ": producer ", producer_.id, " in epoch ", producer_.epoch,
                                         " was refused with ", std::string(broker::ErrorCodeName(error)),
                                         kind == Kind::kCommit ? " (T8)" : ""));
  }
  if (kind == Kind::kWrite || kind == Kind::kPassingWrite) return End(/*commit=*/false);
  if (kind != Kind::kInit) return Initialize();
  truth_->Count("producers fenced");
  Stop();
}

// An operator aborts only the transactions of copiers that have stopped.
bool Copier::HasTimedOut() const {
  const broker::transaction::Record& stored = application_->stored;
  return stored.bump == broker::transaction::Bump::kForced && stored.previous == producer_ &&
         !truth_->IsForgotten(producer_.id);
}

void Copier::Later(uint64_t most_ms, std::function<void()> step) {
  client_->After(absl::Microseconds(client_->random().Below(most_ms * 1000)),
                 [this, phase = phase_, step = std::move(step)] {
                   if (phase == phase_) step();
                 });
}

// ---- transactions ----

void Copier::Initialize() {
  ++phase_;
  Ask(Kind::kInit, InitRequest(application_->id, producer_, timeout_ms_), [this](const TransactionAnswer& answer) {
    Adopt(answer.producer);
    Ask(Kind::kPosition, PositionRequest(*application_), [this](const TransactionAnswer& position) {
      position_ = position.offset;
      Begin();
    });
  });
}

void Copier::Adopt(Producer producer) {
  producer_ = producer;
  sequences_.clear();
  stragglers_ = reuses_sequence_ = false;
}

void Copier::Begin() {
  ++phase_;
  Random& random = client_->random();
  attempt_ = &application_->attempts.emplace_back(
      Attempt{producer_, position_, position_ + static_cast<int64_t>(random.Between(1, 1000)), {application_->group}});
  // Flink ends transactions of protocol 2 in an older version.
  attempt_->raises_epoch = implicit() && !Sometimes(10);
  if (random.OneIn(3)) attempt_->groups.emplace_back(kSharedCopyGroup);
  unfinished_ = 0;
  last_written_.reset();
  const auto write_to = [&](Kind kind, const TopicPartition& partition) {
    Join(kind, AddPartitionRequest(application_->id, producer_, partition),
         [this, partition, batches = random.Below(3)] { Produce(partition, batches); });
  };
  for (const TopicPartition& partition : kOutputs) write_to(Kind::kWrite, partition);
  if (client_->LeaderOf(kPassingOutput) && Sometimes(5)) write_to(Kind::kPassingWrite, kPassingOutput);
  for (const std::string& group : attempt_->groups)
    Join(Kind::kWrite, AddGroupRequest(application_->id, producer_, group), [this, group] { Stage(group); });
  if (Sometimes(6)) Later(random.OneIn(4) ? 500 : 20, [this] { End(/*commit=*/false); });
}

void Copier::Join(Kind kind, const TransactionRequest& add, const std::function<void()>& write) {
  ++unfinished_;
  Later(5, [this, kind, add, write] {
    implicit() ? write() : Ask(kind, add, [write](const TransactionAnswer&) { write(); });
  });
}

void Copier::Produce(const TopicPartition& partition, uint64_t batches) {
  if (batches == 0) return OnParticipantDone();
  Random& random = client_->random();
  std::string key = absl::StrCat(application_->atomic() ? "key" : kUncheckedKey, random.Below(6));
  if (application_->atomic() && random.OneIn(8)) key = std::string("\0\0\0\1", 4);  // that of a commit marker
  std::optional<std::string> value;
  if (!random.OneIn(5)) value = absl::StrCat(application_->id, ":", attempt_->from, "-", attempt_->to, ":", batches);
  broker::BatchBuilder builder({.attributes = broker::BatchHeader::kTransactional,
                                .producer_id = producer_.id,
                                .producer_epoch = producer_.epoch,
                                .base_sequence = sequences_[partition]++});
  builder.Add(key, value, 1'700'000'000'000);
  Ask(partition == kPassingOutput ? Kind::kPassingWrite : Kind::kWrite,
      BatchRequest(application_->id, partition, builder.Build(), implicit()),
      [this, partition, batches, key, value](const TransactionAnswer& answer) {
        truth_->Count("transactional batches in a passing topic", partition == kPassingOutput ? 1 : 0);
        if (partition != kPassingOutput) {
          truth_->OnWritten(attempt_, partition, answer.offset, key, value);
          last_written_ = partition;
        }
        Later(Sometimes(6) ? 400 : 2, [this, partition, batches] { Produce(partition, batches - 1); });
      });
}

void Copier::Stage(const std::string& group) {
  Ask(Kind::kWrite, StageRequest(*application_, *attempt_, group, implicit()), [this, group](const TransactionAnswer&) {
    if (group == application_->group) application_->last_staged = attempt_;
    OnParticipantDone();
  });
}

void Copier::OnParticipantDone() {
  if (--unfinished_ > 0) return;
  if (mode_ == Mode::kAbandon || Sometimes(25)) return Abandon();
  End(/*commit=*/!Sometimes(6));
}

void Copier::End(bool commit) {
  ++phase_;
  attempt_->commit_requested = commit;
  if (unfinished_ > 0) {
    truth_->Count("aborts with writes in flight");
    stragglers_ = true;
  } else if (!commit && application_->protocol == Protocol::kOne && last_written_ && Sometimes(2)) {
    // As librdkafka does with a batch that it believes was not stored (T12).
    --sequences_[*last_written_];
    reuses_sequence_ = true;
  }
  Ask(commit ? Kind::kCommit : Kind::kAbort, EndRequest(application_->id, producer_, commit, attempt_->raises_epoch),
      [this, commit](const TransactionAnswer& answer) {
        if (commit) position_ = attempt_->to;
        done_ = commit && mode_ == Mode::kCommitOnce;
        if (done_) return Stop();
        truth_->Count("producers that went on after a timeout", attempt_->raises_epoch && HasTimedOut() ? 1 : 0);
        if (attempt_->raises_epoch) Adopt(answer.producer);
        const bool initialize = !attempt_->raises_epoch && (implicit() || (stragglers_ && application_->atomic()));
        Later(Sometimes(2) ? 300 : 2, [this, initialize] { initialize ? Initialize() : Begin(); });
      });
}

void Copier::Abandon() {
  truth_->Count("transactions abandoned");
  done_ = mode_ == Mode::kAbandon;
  Stop();
  if (!Sometimes(3)) return;
  client_->Send(OperatorAbortRequest(producer_, kOutputs[0]), [this](const TransactionAnswer& answer) {
    if (answer.error == ErrorCode::kNone) truth_->Count("aborts by an operator");
  });
}

void Copier::Stop() {
  ++phase_;
  stopped_ = true;
}

}  // namespace synod::sim
