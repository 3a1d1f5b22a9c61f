// What the leader of a partition does for transactions: it appends a producer's batches only after the coordinator has
// admitted the partition (T3), writes markers, and aborts what the coordinator does not know.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "broker/handlers/records/data_parts.h"
#include "broker/handlers/records/leaders.h"
#include "broker/model/record_batch.h"
#include "broker/transaction/steps.h"

namespace synod::broker::handlers {

// Loop thread only. Admissions and markers count only in their leader epoch, and only above the producer's floor: the
// number of its last marker, or of the transaction before the admitted one (T5).
class PartitionParticipant {
 public:
  PartitionParticipant(const DataParts& parts, transaction::StepChannel* channel) : parts_(parts), channel_(channel) {}

  // Whether the batch may be appended now.
  bool IsAdmitted(const replication::Partition& partition, const std::string& transactional_id,
                  const BatchHeader& batch) const;
  // `done` must append the batch if it is given a partition. One producer's batches keep their order. `adds`: the
  // producer expects the broker to add the partition to its transaction (KIP-890).
  using Admitted = absl::AnyInvocable<void(const Led&)>;
  void Admit(const replication::Partition& partition, const std::string& transactional_id, const BatchHeader& batch,
             bool adds, Admitted done);
  // A commit or abort step. It is confirmed when the marker is below the high watermark (T4).
  void WriteMarker(const transaction::Step& step, transaction::StepReply reply);

  // An operator's abort of the producer's whole transaction.
  void Terminate(const replication::Partition& partition, int64_t producer_id, int16_t epoch,
                 transaction::StepReply reply);
  // Asks about the open transactions of all led partitions.
  void Sweep();
  uint64_t orphaned() const { return orphaned_; }

  void CheckInvariants() const;

 private:
  using Key = std::tuple<TopicId, int32_t, int64_t>;  // topic, partition, producer id
  // With the transactional id, so that a client that uses another's producer id does not delay its owner.
  using QueueKey = std::pair<Key, std::string>;
  struct Admission {
    std::string transactional_id;
    LeaderEpoch leader_epoch;
    int16_t producer_epoch = 0;
    int32_t number = 0;
  };
  struct Waiting {
    transaction::Step step;
    size_t bytes = 0;
    absl::Duration until;
    Admitted done;
  };

  static Key KeyOf(const transaction::Step& step) { return {step.topic_id, step.partition, step.producer_id}; }
  // Null unless this broker leads the step's partition in the step's leader epoch.
  replication::Partition* LeaderOf(const transaction::Step& step) const;
  const Admission* AdmissionOf(const transaction::Step& step) const;
  bool Covers(const transaction::Step& step) const;
  bool IsAboveFloor(const replication::Partition& partition, const transaction::Step& step, int32_t number) const;
  // Serves the queue until a batch must wait for the coordinator. `refusal` is for the first one.
  void Drain(const QueueKey& key, ErrorCode refusal);
  ErrorCode TakeAdmission(const transaction::Step& step, const transaction::StepResult& result);
  void ConfirmAt(replication::Partition* partition, int64_t offset, transaction::StepReply reply);
  void Ask(const replication::Partition& partition, const transaction::Step& step, transaction::StepReply reply);
  bool IsStillOpen(const transaction::Step& step, int64_t first_offset) const;
  void AbortOrphan(const transaction::Step& step, transaction::StepReply reply);

  const DataParts parts_;
  transaction::StepChannel* const channel_;
  std::map<Key, Admission> admissions_;
  std::map<QueueKey, std::deque<Waiting>> queues_;
  size_t queued_bytes_ = 0;
  uint64_t orphaned_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
