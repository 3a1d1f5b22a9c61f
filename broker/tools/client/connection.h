// A connection to one broker, without librdkafka.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/protocol/versions.h"
#include "broker/tools/client/security.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/tls_relay.h"

namespace synod::kafka {

inline constexpr size_t kMaxResponseBytes = 100 << 20;

// Ends the message of a login that failed at the broker, and not for want of a token or a ticket.
inline constexpr char kCredentialsRefused[] = "the broker refused the credentials";

using broker::protocol::Versions;

// A broker's answer about one topic or group. The status around it tells only whether there was an answer.
struct Outcome {
  int16_t error_code = 0;
  std::string message = {};
};

// Internal, unless a response about one topic or group has exactly one result.
absl::Status CheckOneResult(size_t results);

// Blocks; one thread. `timeout` limits each step: connecting, sending and every read. Requests go through call.h.
// After Unavailable, or ResourceExhausted for a response that is too large, the connection is unusable.
class KafkaConnection {
 public:
  // Connects to host:port, and authenticates. Unavailable, or Unauthenticated. Every wait ends when the socket `cancel`
  // is shut down.
  static absl::StatusOr<std::unique_ptr<KafkaConnection>> Open(const std::string& address,
                                                               const KafkaSecurity& security, absl::Duration timeout,
                                                               int cancel = -1);
  // Whether the broker answers a request on a new connection. Errors as for Open.
  static absl::Status Probe(const std::string& address, const KafkaSecurity& security, absl::Duration timeout);

  // Asks which versions the broker serves; returns the number of its APIs.
  absl::StatusOr<size_t> ReadVersions();
  // Whether it serves one of `usable`. Calls ReadVersions if nobody has.
  absl::StatusOr<bool> Serves(int16_t api_key, Versions usable);
  void set_timeout(absl::Duration timeout) { timeout_ = timeout; }

 private:
  template <typename Request>
  friend class PreparedCall;

  // The newest of `usable` that the broker serves. FailedPrecondition: there is none.
  absl::StatusOr<int16_t> ChooseVersion(int16_t api_key, std::string_view api_name, Versions usable);
  // A whole frame.
  absl::Status Send(std::string_view request);
  // A response without its size.
  absl::StatusOr<std::string> Receive(size_t max_bytes);

  KafkaConnection(absl::Duration timeout, int cancel) : timeout_(timeout), cancel_(cancel) {}
  absl::Status Connect(const std::string& address, const client::TlsContext& tls);
  absl::Status Silence() const;
  absl::Status Authenticate(const std::string& host, const KafkaSecurity& security);

  absl::Duration timeout_;
  const int cancel_;
  broker::protocol::ServedVersions served_;
  std::unique_ptr<client::TlsRelay> relay_;
  std::optional<client::Descriptor> socket_;
};

}  // namespace synod::kafka
