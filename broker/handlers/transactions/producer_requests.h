// What producers ask of their transaction coordinator: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/records/producer_ids.h"
#include "broker/model/options.h"
#include "broker/transaction/coordinator.h"

namespace synod::broker::handlers {

void ServeProducerRequests(const BrokerOptions* options, const cluster::ClusterImage* image,
                           transaction::Coordinator* coordinator, ProducerIds* producer_ids, Dispatch* dispatch);

}  // namespace synod::broker::handlers
