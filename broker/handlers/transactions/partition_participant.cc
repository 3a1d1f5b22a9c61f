#include "broker/handlers/transactions/partition_participant.h"

#include <memory>
#include <optional>

#include "broker/cluster/features.h"
#include "broker/handlers/records/leader_check.h"
#include "broker/model/transaction_marker.h"
#include "broker/replication/log_damage.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

using transaction::Step;
using transaction::StepReply;
using transaction::StepResult;

// Of all batches that wait for admission.
constexpr size_t kUnadmittedBytesMax = 256 << 20;
constexpr size_t kUnadmittedOverhead = 4 << 10;
constexpr absl::Duration kMarkerWaitMax = absl::Seconds(1);

// Numbers wrap, so the nearer direction decides.
bool IsLaterNumber(int32_t number, int32_t than) {
  const int32_t ahead = AdvanceSequence(number, -than);
  return ahead > 0 && ahead <= INT32_MAX / 2;
}

Step StepFor(transaction::StepKind kind, const replication::Partition& partition, int64_t producer_id, int16_t epoch,
             const std::string& transactional_id = "") {
  return {.kind = kind,
          .transactional_id = transactional_id,
          .producer_id = producer_id,
          .producer_epoch = epoch,
          .topic_id = partition.topic_id(),
          .partition = partition.name().partition,
          .leader_epoch = partition.epoch().value()};
}

// After a restore, the producer may have begun later transactions that the ensemble has forgotten.
bool ConcernsOpenTransaction(const log::PartitionLog& log, const Step& marker) {
  const auto open = log.open_transactions().find(marker.producer_id);
  if (open == log.open_transactions().end()) return false;
  const std::optional<log::StoredMarker> last = log.LastMarker(marker.producer_id);
  return open->second.epoch < marker.producer_epoch ||
         (last && last->number >= 0 && IsLaterNumber(marker.number, last->number));
}

// Damage may hide the producer's last marker, by which a late step is recognized (T5). The step waits for the repair.
bool KnowsLastMarker(const replication::Partition& partition, int64_t producer_id) {
  const std::optional<log::StoredMarker> last = partition.log()->LastMarker(producer_id);
  return !partition.damage().repair().IsPendingFrom(last.has_value() ? last->offset + 1 : 0);
}

}  // namespace

replication::Partition* PartitionParticipant::LeaderOf(const Step& step) const {
  replication::Partition* const partition = parts_.replicas->Find(step.topic_id, step.partition);
  const bool leads = partition != nullptr && partition->leadership() != nullptr;
  return leads && partition->epoch().value() == step.leader_epoch ? partition : nullptr;
}

const PartitionParticipant::Admission* PartitionParticipant::AdmissionOf(const Step& step) const {
  const auto found = admissions_.find(KeyOf(step));
  return found != admissions_.end() && found->second.leader_epoch.value() == step.leader_epoch ? &found->second
                                                                                               : nullptr;
}

bool PartitionParticipant::Covers(const Step& step) const {
  const Admission* const admission = AdmissionOf(step);
  return admission != nullptr && admission->producer_epoch == step.producer_epoch &&
         admission->transactional_id == step.transactional_id;
}

bool PartitionParticipant::IsAboveFloor(const replication::Partition& partition, const Step& step,
                                        int32_t number) const {
  const std::optional<log::StoredMarker> last = partition.log()->LastMarker(step.producer_id);
  if (last && last->number >= 0 && !IsLaterNumber(number, last->number)) return false;
  const Admission* const admission = AdmissionOf(step);
  return admission == nullptr || !IsLaterNumber(admission->number, number);
}

// ---- batches ----

bool PartitionParticipant::IsAdmitted(const replication::Partition& partition, const std::string& transactional_id,
                                      const BatchHeader& batch) const {
  const Step step =
      StepFor(transaction::kVerifyStep, partition, batch.producer_id, batch.producer_epoch, transactional_id);
  return Covers(step) && !queues_.contains({KeyOf(step), transactional_id});
}

void PartitionParticipant::Admit(const replication::Partition& partition, const std::string& transactional_id,
                                 const BatchHeader& batch, bool adds, Admitted done) {
  if (queued_bytes_ >= kUnadmittedBytesMax) return done({ErrorCode::kRequestTimedOut});
  Step step = StepFor(adds ? transaction::kAddStep : transaction::kVerifyStep, partition, batch.producer_id,
                      batch.producer_epoch, transactional_id);
  const QueueKey key{KeyOf(step), transactional_id};
  const auto [queue, is_new] = queues_.try_emplace(key);
  const size_t bytes = batch.size_bytes() + kUnadmittedOverhead;
  queued_bytes_ += bytes;
  queue->second.push_back({std::move(step), bytes, parts_.clock->Monotonic() + transaction::kHoldMax, std::move(done)});
  if (is_new) Drain(key, ErrorCode::kNone);
}

void PartitionParticipant::Drain(const QueueKey& key, ErrorCode refusal) {
  // An answer may make a connection begin its next request, which adds to the queue.
  for (std::deque<Waiting>& queue = queues_.at(key); !queue.empty(); refusal = ErrorCode::kNone) {
    const Step& step = queue.front().step;
    replication::Partition* const partition = LeaderOf(step);
    if (partition == nullptr) refusal = ErrorCode::kNotLeaderOrFollower;
    if (refusal == ErrorCode::kNone && !Covers(step)) {
      if (parts_.clock->Monotonic() < queue.front().until) {
        return channel_->AskCoordinator(
            step, queue.front().until,
            scope_.Bind([this, key, step](const StepResult& result) { Drain(key, TakeAdmission(step, result)); }));
      }
      refusal = ErrorCode::kRequestTimedOut;
    }
    Waiting first = std::move(queue.front());
    queue.pop_front();
    queued_bytes_ -= first.bytes;
    first.done({refusal, refusal == ErrorCode::kNone ? partition : nullptr});
  }
  queues_.erase(key);
}

ErrorCode PartitionParticipant::TakeAdmission(const Step& step, const StepResult& result) {
  if (result.error != ErrorCode::kNone) return result.error;
  const replication::Partition* const partition = LeaderOf(step);
  if (partition == nullptr) return ErrorCode::kNotLeaderOrFollower;
  // The transaction has ended meanwhile, or a former coordinator has answered.
  if (!IsAboveFloor(*partition, step, result.number) || !KnowsLastMarker(*partition, step.producer_id))
    return ErrorCode::kConcurrentTransactions;
  admissions_[KeyOf(step)] = {step.transactional_id, partition->epoch(), step.producer_epoch, result.number};
  return ErrorCode::kNone;
}

// ---- markers ----

void PartitionParticipant::WriteMarker(const Step& step, StepReply reply) {
  if (step.producer_id < 0 || step.producer_epoch < 0 || step.number < 0 ||
      !parts_.image->features().enabled.contains(cluster::kTransactionsFeature))
    return reply({ErrorCode::kInvalidRequest});
  replication::Partition* const partition = LeaderOf(step);
  if (partition == nullptr) return reply({ErrorCode::kNotLeaderOrFollower});
  if (partition->linked()) {  // its transactions end with the source's markers
    admissions_.erase(KeyOf(step));
    return reply({});
  }
  if (!KnowsLastMarker(*partition, step.producer_id)) return reply({ErrorCode::kKafkaStorageError});
  if (IsAboveFloor(*partition, step, step.number) &&
      (!step.restored || ConcernsOpenTransaction(*partition->log(), step))) {
    admissions_.erase(KeyOf(step));  // first, because appending may let a connection begin its next request
    const log::Appended appended = partition->AppendMarker(
        {step.producer_id, step.producer_epoch, step.kind == transaction::kCommitStep, step.number});
    if (appended.error != ErrorCode::kNone) return reply({appended.error});
  }
  const std::optional<log::StoredMarker> last = partition->log()->LastMarker(step.producer_id);
  ConfirmAt(partition, last ? last->offset + 1 : 0, std::move(reply));
}

void PartitionParticipant::ConfirmAt(replication::Partition* partition, int64_t offset, StepReply reply) {
  struct Open {
    StepReply reply;
    replication::Partition::Wait wait = {};
    Deadlines::Id deadline = {};
  };
  const auto open = std::make_shared<Open>(Open{std::move(reply)});
  Deadlines* const deadlines = parts_.replicas->deadlines();
  // The partition ends the wait, and with it this deadline, before it is destroyed.
  open->deadline = deadlines->After(kMarkerWaitMax, [open, partition] {
    partition->Forget(open->wait);
    open->reply({ErrorCode::kRequestTimedOut});
  });
  open->wait = partition->WhenReplicated(offset, [open, deadlines](ErrorCode error) {
    deadlines->Cancel(open->deadline);
    open->reply({error});
  });
}

// ---- transactions that their coordinator may not know ----

void PartitionParticipant::Terminate(const replication::Partition& partition, int64_t producer_id, int16_t epoch,
                                     StepReply reply) {
  Ask(partition, StepFor(transaction::kTerminateStep, partition, producer_id, epoch), std::move(reply));
}

void PartitionParticipant::Sweep() {
  std::erase_if(admissions_, [this](const auto& entry) {
    const auto& [topic, partition, producer_id] = entry.first;
    return LeaderOf({.topic_id = topic, .partition = partition, .leader_epoch = entry.second.leader_epoch.value()}) ==
           nullptr;
  });
  parts_.replicas->ForEach([this](const replication::Partition* partition) {
    if (partition->leadership() == nullptr || partition->linked()) return;
    for (const auto& [producer_id, open] : partition->log()->open_transactions())
      Ask(*partition, StepFor(transaction::kInquireStep, *partition, producer_id, open.epoch),
          [](const StepResult&) {});
  });
}

void PartitionParticipant::Ask(const replication::Partition& partition, const Step& step, StepReply reply) {
  const auto& open = partition.log()->open_transactions();
  const int64_t first_offset = open.contains(step.producer_id) ? open.at(step.producer_id).first_offset : -1;
  auto answered = [this, step, first_offset, name = partition.name(),
                   reply = std::move(reply)](const StepResult& result) mutable {
    if (result.error != ErrorCode::kTransactionalIdNotFound) return reply(result);
    if (!IsStillOpen(step, first_offset)) return reply({});
    // A former leader would not have seen the marker.
    CheckLeaders(parts_, {name},
                 scope_.Bind([this, step, first_offset, reply = std::move(reply)](const LedEpochs& led) mutable {
                   if (led.empty() || led.begin()->second.value() != step.leader_epoch)
                     return reply({ErrorCode::kNotLeaderOrFollower});
                   IsStillOpen(step, first_offset) ? AbortOrphan(step, std::move(reply)) : reply({});
                 }));
  };
  channel_->AskCoordinator(step, parts_.clock->Monotonic() + transaction::kHoldMax, scope_.Bind(std::move(answered)));
}

bool PartitionParticipant::IsStillOpen(const Step& step, int64_t first_offset) const {
  const replication::Partition* const partition = LeaderOf(step);
  if (partition == nullptr) return false;
  const auto& open = partition->log()->open_transactions();
  return open.contains(step.producer_id) && open.at(step.producer_id).first_offset == first_offset;
}

void PartitionParticipant::AbortOrphan(const Step& step, StepReply reply) {
  replication::Partition* const partition = LeaderOf(step);
  const log::OpenTransaction open = partition->log()->open_transactions().at(step.producer_id);
  // Its number is unknown, so the floor stays where it is.
  const std::optional<log::StoredMarker> last = partition->log()->LastMarker(step.producer_id);
  admissions_.erase(KeyOf(step));
  const log::Appended appended =
      partition->AppendMarker({step.producer_id, open.epoch, false, last ? last->number : -1});
  if (appended.error != ErrorCode::kNone) return reply({appended.error});
  ++orphaned_;
  SLOG_WARN(
      "{}: aborted the transaction of producer {} that began at offset {}, because its coordinator does not know "
      "it; this is expected only after a restore or an unclean election",
      partition->name().ToString(), step.producer_id, open.first_offset);
  ConfirmAt(partition, appended.last_offset + 1, std::move(reply));
}

void PartitionParticipant::CheckInvariants() const {
  size_t bytes = 0;
  for (const auto& [key, queue] : queues_) {
    SYNOD_CHECK(!queue.empty()) << key.second << ": nothing would drain its next batch";
    for (const Waiting& waiting : queue) bytes += waiting.bytes;
  }
  SYNOD_CHECK_EQ(queued_bytes_, bytes);
}

}  // namespace synod::broker::handlers
