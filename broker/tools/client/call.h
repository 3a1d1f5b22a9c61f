// One request of broker/protocol and its response. A header of its own, because messages.h is large.
#pragma once

#include <string>
#include <vector>

#include "broker/model/error_code.h"
#include "broker/protocol/headers.h"
#include "broker/tools/client/connection.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {

// FailedPrecondition, with the name of a response's error code.
inline absl::Status Refusal(const std::string& what, int16_t error_code) {
  return absl::FailedPreconditionError(what + ": " +
                                       std::string(broker::ErrorCodeName(static_cast<broker::ErrorCode>(error_code))));
}

template <typename Request>
absl::Status SendRequest(KafkaConnection& connection, const Request& request, int16_t version) {
  std::string bytes;
  broker::protocol::AppendRequest(request, version, /*correlation_id=*/1, "synod", &bytes);
  return connection.Send(bytes);
}

// The records of a fetch response point into `*frame`.
template <typename Response>
absl::StatusOr<Response> ReceiveResponse(KafkaConnection& connection, int16_t version, size_t max_bytes,
                                         std::string* frame) {
  // The console decodes inside a coordinator. This is enough for the metadata of 500,000 partitions.
  constexpr size_t kMaxArrayBytes = 64 << 20;
  SYNOD_ASSIGN_OR_RETURN(*frame, connection.Receive(max_bytes));
  auto response = broker::protocol::DecodeResponse<Response>(*frame, version, kMaxArrayBytes);
  if (!response.ok()) return absl::UnavailableError("the broker's response is malformed");
  return response;
}

// Both of them. Errors are those of KafkaConnection::Exchange.
template <typename Request>
absl::StatusOr<typename Request::Response> Call(KafkaConnection& connection, const Request& request, int16_t version,
                                                size_t max_bytes = 64 << 20, std::string* frame = nullptr) {
  SYNOD_RETURN_IF_ERROR(SendRequest(connection, request, version));
  std::string bytes;
  return ReceiveResponse<typename Request::Response>(connection, version, max_bytes, frame == nullptr ? &bytes : frame);
}

template <typename Request>
absl::StatusOr<int16_t> VersionOf(KafkaConnection& connection, Versions usable) {
  return connection.ChooseVersion(static_cast<int16_t>(Request::kKey), Request::kName, usable);
}

// Call, with the newest of the `usable` versions that the broker serves.
template <typename Request>
absl::StatusOr<typename Request::Response> CallNewest(KafkaConnection& connection, const Request& request,
                                                      Versions usable, size_t max_bytes = 20 << 20) {
  SYNOD_ASSIGN_OR_RETURN(const int16_t version, VersionOf<Request>(connection, usable));
  return Call(connection, request, version, max_bytes);
}

template <typename Result>
absl::StatusOr<Outcome> OnlyOutcome(const std::vector<Result>& results) {
  SYNOD_RETURN_IF_ERROR(CheckOneResult(results.size()));
  return Outcome{results[0].error_code, results[0].error_message.value_or("")};
}

}  // namespace synod::kafka
