// How requests change the record of a transactional id. Pure; a function that returns an error has changed nothing.
// kConcurrentTransactions means "not yet": the previous transaction is unfinished (T4), or no producer id is at hand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "broker/model/error_code.h"
#include "broker/transaction/record.h"

namespace synod::broker::transaction {

// Of one transaction, so that its record fits into one write.
inline constexpr size_t kPartitionsMax = 50'000;
inline constexpr size_t kTopicsMax = 5'000;
inline constexpr size_t kGroupsMax = 100;

struct Context {
  int64_t now_ms = 0;
  int64_t history = 0;
  std::function<std::optional<int64_t>()> new_producer_id;
  int64_t first_producer_id = 0;  // a lower one may also occur in copied batches (C5)
};

// InitProducerId: aborts an ongoing transaction and fences its producer (T6). `claimed` has id -1 for a new producer.
ErrorCode Initialize(const Context& context, Producer claimed, int32_t timeout_ms, Record* record);
// Whether the producer's ongoing transaction has these participants.
ErrorCode Verify(const Context& context, Producer producer, const Participants& participants, const Record& record);
// Begins a transaction if none is ongoing. kPolicyViolation: it would exceed the limits above.
ErrorCode Add(const Context& context, Producer producer, const Participants& participants, Record* record);
// EndTxn. `raises_epoch`: it is of version 5 or later (KIP-890).
ErrorCode End(const Context& context, Producer producer, bool commit, bool raises_epoch, Record* record);
// Aborts an ongoing transaction and raises the epoch. A producer of KIP-890 learns the new one by aborting too (T7).
ErrorCode TimeOut(const Context& context, Record* record);
// An operator's abort, which fences every kind of producer for good.
ErrorCode ForceAbort(const Context& context, Record* record);
// All participants have applied the decision.
void Complete(Record* record);

}  // namespace synod::broker::transaction
