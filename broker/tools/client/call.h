// Requests of broker/protocol and their responses, each in the newest of its usable versions that the broker serves. A
// header of its own, because messages.h is large.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/model/error_code.h"
#include "broker/protocol/headers.h"
#include "broker/protocol/usable_versions.h"
#include "broker/tools/client/connection.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {

// FailedPrecondition, with the name of a response's error code.
inline absl::Status Refusal(const std::string& what, int16_t error_code) {
  return absl::FailedPreconditionError(what + ": " +
                                       std::string(broker::ErrorCodeName(static_cast<broker::ErrorCode>(error_code))));
}

struct CallOptions {
  size_t max_bytes = 20 << 20;   // of the response
  std::string* frame = nullptr;  // keeps the response; the records of a fetch response point into it
};

// One request, encoded for one connection. Nothing else can write to a connection. Send and Receive are apart so that
// one thread can keep several brokers busy; their errors are those of KafkaConnection.
template <typename Request>
class PreparedCall {
 public:
  using Response = typename Request::Response;

  // FailedPrecondition: the broker serves no usable version. Nothing has been sent then, and the connection is usable.
  static absl::StatusOr<PreparedCall> For(KafkaConnection& connection, const Request& request) {
    PreparedCall call(&connection);
    // Synod's own requests are not announced. A broker that does not know one closes the connection.
    if constexpr (Request::kKey < broker::protocol::ApiKey::kTransactionSteps) {
      if (Request::kKey != broker::protocol::ApiKey::kApiVersions || UsableVersions(request).newest > 0) {
        SYNOD_ASSIGN_OR_RETURN(call.version_, connection.ChooseVersion(static_cast<int16_t>(Request::kKey),
                                                                       Request::kName, UsableVersions(request)));
      }
    }
    broker::protocol::AppendRequest(request, call.version_, /*correlation_id=*/1, "synod", &call.bytes_);
    return call;
  }

  size_t size() const { return bytes_.size(); }
  absl::Status Send() const { return connection_->Send(bytes_); }
  absl::StatusOr<Response> Receive(size_t max_bytes, std::string* frame) const {
    // The console decodes inside a coordinator. This is enough for the metadata of 500,000 partitions.
    constexpr size_t kMaxArrayBytes = 64 << 20;
    SYNOD_ASSIGN_OR_RETURN(*frame, connection_->Receive(max_bytes));
    auto response = broker::protocol::DecodeResponse<Response>(*frame, version_, kMaxArrayBytes);
    if (!response.ok()) return absl::UnavailableError("the broker's response is malformed");
    return response;
  }

 private:
  explicit PreparedCall(KafkaConnection* connection) : connection_(connection) {}

  KafkaConnection* connection_;
  int16_t version_ = 0;
  std::string bytes_;
};

// Whether the broker serves `request` with the fields that it has set. Only a connection's first call asks the broker.
template <typename Request>
absl::StatusOr<bool> Serves(KafkaConnection& connection, const Request& request) {
  return connection.Serves(static_cast<int16_t>(Request::kKey), UsableVersions(request));
}

// Errors are those of PreparedCall.
template <typename Request>
absl::StatusOr<typename Request::Response> Call(KafkaConnection& connection, const Request& request,
                                                CallOptions options = {}) {
  SYNOD_ASSIGN_OR_RETURN(const auto call, PreparedCall<Request>::For(connection, request));
  SYNOD_RETURN_IF_ERROR(call.Send());
  std::string bytes;
  return call.Receive(options.max_bytes, options.frame == nullptr ? &bytes : options.frame);
}

// Pipelines the requests, and calls `take(index, response)` for each in order. The records of a fetch response last
// until `take` returns, which must not use the connection. Returns the number of responses; errors as for Call.
template <typename Request, typename Take>
absl::StatusOr<size_t> CallEach(KafkaConnection& connection, const std::vector<Request>& requests, const Take& take,
                                size_t max_bytes = kMaxResponseBytes) {
  // A broker stops reading while nobody reads its responses, so unanswered requests must fit into the sockets' buffers.
  constexpr size_t kWindowBytes = 64 << 10;
  std::vector<PreparedCall<Request>> calls;
  calls.reserve(requests.size());
  for (const Request& request : requests) {
    SYNOD_ASSIGN_OR_RETURN(auto call, PreparedCall<Request>::For(connection, request));
    calls.push_back(std::move(call));
  }
  std::string frame;
  for (size_t sent = 0, answered = 0, unanswered_bytes = 0; answered < calls.size(); ++answered) {
    for (; sent < calls.size() && (sent == answered || unanswered_bytes + calls[sent].size() <= kWindowBytes); ++sent) {
      SYNOD_RETURN_IF_ERROR(calls[sent].Send());
      unanswered_bytes += calls[sent].size();
    }
    SYNOD_ASSIGN_OR_RETURN(auto response, calls[answered].Receive(max_bytes, &frame));
    unanswered_bytes -= calls[answered].size();
    take(answered, response);
  }
  return calls.size();
}

template <typename Result>
absl::StatusOr<Outcome> OnlyOutcome(const std::vector<Result>& results) {
  SYNOD_RETURN_IF_ERROR(CheckOneResult(results.size()));
  return Outcome{results[0].error_code, results[0].error_message.value_or("")};
}

}  // namespace synod::kafka
