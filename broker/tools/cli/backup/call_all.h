// One request to each of several brokers, which work on them at the same time.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/call.h"

namespace synod::cli {

inline constexpr size_t kCallAllBytesMax = kafka::kMaxResponseBytes + (16 << 20);  // the largest batch, and some more

// Calls `take(broker, response)` for each, with a StatusOr. Records in it last until that returns.
template <typename Request, typename Take>
void CallAll(BrokerConnections& brokers, const std::map<int32_t, Request>& requests, const Take& take) {
  using Response = typename Request::Response;
  using Sent = absl::StatusOr<kafka::PreparedCall<Request>>;
  std::map<int32_t, Sent> calls;
  for (const auto& entry : requests) {
    calls.emplace(entry.first, brokers.Ask(entry.first, [&](kafka::KafkaConnection& to) -> Sent {
      SYNOD_ASSIGN_OR_RETURN(auto call, kafka::PreparedCall<Request>::For(to, entry.second));
      SYNOD_RETURN_IF_ERROR(call.Send());
      return call;
    }));
  }
  for (const auto& entry : calls) {
    std::string frame;
    const auto receive = [&](kafka::KafkaConnection&) { return entry.second->Receive(kCallAllBytesMax, &frame); };
    take(entry.first,
         entry.second.ok() ? brokers.Ask(entry.first, receive) : absl::StatusOr<Response>(entry.second.status()));
  }
}

}  // namespace synod::cli
