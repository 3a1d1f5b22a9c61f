// What `kafka-transactions` and `synod transaction` ask: ListTransactions, DescribeTransactions, DescribeProducers, and
// WriteTxnMarkers, which aborts a whole transaction.
#pragma once

#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/transactions/partition_participant.h"
#include "broker/transaction/coordinator.h"

namespace synod::broker::handlers {

void ServeOperatorRequests(const DataParts& parts, const transaction::Coordinator* coordinator,
                           PartitionParticipant* partitions, Dispatch* dispatch);

}  // namespace synod::broker::handlers
