// What a broker asks of others: records as their follower, and any other request. Implemented by peers/ over
// sockets, by the simulator, and by fakes.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/model/receive_buffer.h"
#include "broker/protocol/headers.h"
#include "broker/protocol/messages.h"

namespace synod::broker::protocol {

// The version of Fetch that brokers speak to each other: topics by id, and the follower's registration.
inline constexpr int16_t kReplicaFetchVersion = 15;
inline constexpr int16_t kPeerListOffsetsVersion = 7;

// The response to a Fetch. Both pointers are valid during the callback only.
struct Fetched {
  // NOLINTNEXTLINE(google-explicit-constructor): the result of PeerClient::Call converts to this.
  Fetched(const FetchResponse* decoded, ReceiveBuffer* from = nullptr) : response(decoded), buffer(from) {}
  const FetchResponse* response;
  ReceiveBuffer* buffer;  // holds the records; null: they cannot be kept
};

// Loop thread only; so are the callbacks, which never run inside the call.
class PeerClient {
 public:
  virtual ~PeerClient() = default;
  // `done` is given the answer, whose records are good until it returns. Unavailable: no connection, or it broke;
  // DeadlineExceeded: silence for `timeout`; DataLoss: bytes that are no answer. After an error the leader may
  // have taken the request or not. Called once, unless the client is destroyed. Two requests to one leader may be out
  // at once: the second does not wait for the answer to the first.
  using Answer = absl::StatusOr<Fetched>;
  virtual void Fetch(BrokerId leader, const FetchRequest& request, absl::Duration timeout,
                     absl::AnyInvocable<void(Answer)> done) = 0;
  // The same for any other request. `done` takes an absl::StatusOr<const Request::Response*>.
  template <typename Request, typename Done>
  void Call(BrokerId broker, const Request& request, int16_t version, absl::Duration timeout, Done done) {
    using Response = typename Request::Response;
    const auto encode = [&](int32_t correlation_id, std::string* frame) {
      EncodeCall(request, version, correlation_id, frame);
    };
    Exchange(broker, encode, timeout, [version, done = std::move(done)](const Frame& frame) mutable {
      const absl::StatusOr<Response> response = DecodeCall<Response>(frame, version);
      using Result = absl::StatusOr<const Response*>;
      done(response.ok() ? Result(&*response) : Result(response.status()));
    });
  }

  // Sends the frame that `encode` appends. `done` is given the frame of the response, without its size.
  using Encode = absl::FunctionRef<void(int32_t correlation_id, std::string* frame)>;
  using Frame = absl::StatusOr<std::string_view>;
  virtual void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                        absl::AnyInvocable<void(const Frame&)> done) = 0;

 protected:
  template <typename Request>
  static void EncodeCall(const Request& request, int16_t version, int32_t correlation_id, std::string* frame) {
    AppendRequest(request, version, correlation_id, "replica", frame);
  }
  template <typename Response>
  static absl::StatusOr<Response> DecodeCall(const Frame& frame, int16_t version) {
    if (!frame.ok()) return frame.status();
    absl::StatusOr<Response> response = DecodeResponse<Response>(*frame, version);
    if (!response.ok()) return absl::DataLossError("the response cannot be decoded");
    return response;
  }
};

}  // namespace synod::broker::protocol
