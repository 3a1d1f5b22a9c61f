#include "broker/handlers/transactions/transactions.h"

#include <functional>
#include <utility>

#include "broker/handlers/transactions/operator_requests.h"
#include "broker/handlers/transactions/producer_requests.h"

namespace synod::broker::handlers {

Transactions::Transactions(const DataParts& parts, protocol::PeerClient* peers, group::GroupCoordinator* groups,
                           ProducerIds* producer_ids)
    : parts_(parts),
      producer_ids_(producer_ids),
      channel_({parts.options, parts.image, peers, parts.replicas->deadlines(), parts.clock, parts.loop,
                std::bind_front(&Transactions::Execute, this)}),
      coordinator_({parts.options, parts.image, parts.store, parts.clock, parts.loop, parts.replicas->deadlines(),
                    &channel_, [producer_ids](int32_t slot) { return producer_ids->TakeForSlot(slot); }}),
      partitions_(parts, &channel_),
      groups_(parts, groups, &channel_) {
  SweepLater();
}

void Transactions::Serve(Dispatch* dispatch) {
  ServeProducerRequests(parts_.options, parts_.image, &coordinator_, producer_ids_, dispatch);
  ServeOperatorRequests(parts_, &coordinator_, &partitions_, dispatch);
  dispatch->Serve<protocol::TxnOffsetCommitRequest>({0, 6},
                                                    std::bind_front(&GroupParticipant::CommitOffsets, &groups_));
  dispatch->Serve<protocol::TransactionStepsRequest>(
      {0, 0},
      [this](const RequestInfo&, const auto& request, auto respond) { channel_.Serve(request, std::move(respond)); });
  dispatch->Hide(protocol::ApiKey::kTransactionSteps);
}

void Transactions::Execute(const transaction::Step& step, transaction::StepReply reply) {
  if (step.kind != transaction::kCommitStep && step.kind != transaction::kAbortStep)
    return coordinator_.Execute(step, std::move(reply));
  step.group_id ? groups_.End(step, std::move(reply)) : partitions_.WriteMarker(step, std::move(reply));
}

void Transactions::SweepLater() {
  parts_.loop->PostAfter(parts_.options->transaction_sweep_interval, scope_.Bind([this] {
    coordinator_.Expire();
    partitions_.Sweep();
    groups_.Sweep();
    SweepLater();
  }));
}

void Transactions::CheckInvariants() const {
  coordinator_.CheckInvariants();
  partitions_.CheckInvariants();
}

}  // namespace synod::broker::handlers
