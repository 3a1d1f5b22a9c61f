// Answers for the Kafka features that Synod does not support. Each is the answer that makes clients give up at once and
// say why (docs/reference/compatibility.md lists what they show).
#pragma once

#include <cstdint>

#include "broker/cluster/cluster_image.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "broker/handlers/dispatch/handler.h"

namespace synod::broker::handlers {

// Registers the refusals of SASL on other listeners, and the empty list of delegation tokens.
void ServeUnsupported(Dispatch* dispatch);

inline constexpr char kNoTransactions[] =
    "transactions are not enabled: upgrade every broker, and remove \"transactions\" from synod.features.hold.back";

// They are in force, or the controller is about to enable them (B20).
bool OffersTransactions(const cluster::ClusterImage& image);

// Whether to refuse a transactional producer at FindCoordinator, whose response can carry kNoTransactions. Java and
// franz-go give up there. librdkafka and sarama retry and kafkajs hides the error, so they are refused one step later.
bool RefusesTransactionsAtLookup(const RequestInfo& find_coordinator);
// The error code for an InitProducerId request with a transactional id.
int16_t TransactionsErrorCode(const RequestInfo& init_producer_id);

}  // namespace synod::broker::handlers
