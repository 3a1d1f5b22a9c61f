// Everything that one broker does for transactions, as their coordinator and as a participant.
#pragma once

#include <cstdint>

#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/records/producer_ids.h"
#include "broker/handlers/transactions/group_participant.h"
#include "broker/handlers/transactions/partition_participant.h"
#include "broker/transaction/coordinator.h"

namespace synod::broker::handlers {

// Loop thread only. What the constructor takes outlives it.
class Transactions {
 public:
  Transactions(const DataParts& parts, protocol::PeerClient* peers, group::GroupCoordinator* groups,
               ProducerIds* producer_ids);

  // Puts the requests into the table of handlers, InitProducerId too.
  void Serve(Dispatch* dispatch);

  transaction::Coordinator* coordinator() { return &coordinator_; }
  const transaction::Coordinator& coordinator() const { return coordinator_; }
  PartitionParticipant* partitions() { return &partitions_; }
  uint64_t orphaned() const { return partitions_.orphaned() + groups_.orphaned(); }

  void CheckInvariants() const;

 private:
  void Execute(const transaction::Step& step, transaction::StepReply reply);
  void SweepLater();

  const DataParts parts_;
  ProducerIds* const producer_ids_;
  transaction::StepChannel channel_;
  transaction::Coordinator coordinator_;
  PartitionParticipant partitions_;
  GroupParticipant groups_;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
