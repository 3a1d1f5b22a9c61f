// A connection to one broker, without librdkafka.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/client/security.h"
#include "coordinator/client/client_socket.h"
#include "coordinator/client/tls_relay.h"

namespace synod::kafka {

// Blocks; one thread. `timeout` limits each step: connecting, sending and every read.
class KafkaConnection {
 public:
  // Connects to host:port, and authenticates. Unavailable, or Unauthenticated. Every wait ends when the socket `cancel`
  // is shut down.
  static absl::StatusOr<std::unique_ptr<KafkaConnection>> Open(const std::string& address,
                                                               const KafkaSecurity& security, absl::Duration timeout,
                                                               int cancel = -1);
  // Whether the broker answers a request on a new connection. Errors as for Open.
  static absl::Status Probe(const std::string& address, const KafkaSecurity& security, absl::Duration timeout);
  // Why TLS with the broker fails; empty if it works, or fails for a reason that has nothing to do with certificates.
  static std::string TlsProblem(const std::string& address, const client::TlsContext& tls);

  // Sends a whole frame, and returns the response without its size; call.h encodes and decodes them. After an error
  // the connection is unusable: Unavailable, or ResourceExhausted for a response of more than `max_bytes`.
  absl::StatusOr<std::string> Exchange(std::string_view request, size_t max_bytes);

 private:
  KafkaConnection(absl::Duration timeout, int cancel) : timeout_(timeout), cancel_(cancel) {}
  absl::Status Connect(const std::string& address, const client::TlsContext& tls);
  absl::Status Authenticate(const std::string& host, const KafkaSecurity& security);

  const absl::Duration timeout_;
  const int cancel_;
  std::unique_ptr<client::TlsRelay> relay_;
  std::optional<client::Descriptor> socket_;
};

}  // namespace synod::kafka
