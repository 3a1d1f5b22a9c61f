// One request to each of several brokers, which work on them at the same time.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/call.h"

namespace synod::cli {

// Calls `take(broker, response)` for each, with a StatusOr. Records in it last until that returns.
template <typename Request, typename Take>
void CallAll(BrokerConnections& brokers, const std::map<int32_t, Request>& requests, kafka::Versions usable,
             const Take& take) {
  using Response = typename Request::Response;
  constexpr size_t kResponseBytesMax = kafka::kMaxResponseBytes + (16 << 20);  // the largest batch, and some more
  std::map<int32_t, absl::StatusOr<int16_t>> versions;
  for (const auto& entry : requests) {
    versions[entry.first] = brokers.Ask(entry.first, [&](kafka::KafkaConnection& to) -> absl::StatusOr<int16_t> {
      SYNOD_ASSIGN_OR_RETURN(const int16_t version, kafka::VersionOf<Request>(to, usable));
      SYNOD_RETURN_IF_ERROR(kafka::SendRequest(to, entry.second, version));
      return version;
    });
  }
  for (const auto& entry : versions) {
    std::string frame;
    const auto receive = [&](kafka::KafkaConnection& from) {
      return kafka::ReceiveResponse<Response>(from, *entry.second, kResponseBytesMax, &frame);
    };
    take(entry.first,
         entry.second.ok() ? brokers.Ask(entry.first, receive) : absl::StatusOr<Response>(entry.second.status()));
  }
}

}  // namespace synod::cli
