// Kafka's protocol on the broker's listeners: accepts connections, and passes their requests to the loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/frontdoor/admission.h"
#include "broker/frontdoor/connection.h"
#include "broker/frontdoor/connection_quotas.h"
#include "broker/frontdoor/login_log.h"
#include "broker/frontdoor/sasl_session.h"
#include "broker/handlers/dispatch/dispatch.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/tls/context.h"

namespace synod::broker::frontdoor {

// One of `listeners`: "PLAINTEXT://0.0.0.0:9092".
struct ListenerAddress {
  std::string name =
      "PLAINTEXT";  // handlers are told it, to answer with the endpoints that clients of this listener can reach
  std::string host = "127.0.0.1";               // a name or a number; "0.0.0.0" or "::" for all
  uint16_t port = 9092;                         // 0: any free one
  std::shared_ptr<tls::Context> tls = nullptr;  // null: no TLS
  NameMapper map_subject = nullptr;  // ssl.principal.mapping.rules; null: a certificate's subject is the name
  SaslOptions sasl = {};
};

struct ListenersConfig {
  std::vector<ListenerAddress> addresses;  // the inter-broker listener is the first
  // Whatever it allows, clients get at most half the files that the process may open, plus the reserve.
  ConnectionPolicy policy;
  absl::Duration rate_window = absl::Seconds(10);
  absl::Duration idle_max = absl::Minutes(10);  // connections.max.idle.ms: no byte moved, and no request is in progress
  ConnectionLimits limits;
  size_t network_threads = 0;  // of all listeners together; 0: the loop reads and writes the sockets
  // They apply to the inter-broker listener, and separately to all other listeners together.
  AdmissionLimits admission;
  audit::Sink* audit = nullptr;  // null: logins are not audited
};

// Loop only, but for Start, which may run before the loop does. Outlived by the loop, the dispatch and the clock. Its
// connections receive one after another into one buffer; a connection that is idle holds none.
class Listeners {
 public:
  // Unavailable: an address is taken or not ours, or its name cannot be resolved.
  static absl::StatusOr<std::unique_ptr<Listeners>> Start(const ListenersConfig& config, process::Loop* loop,
                                                          handlers::Dispatch* dispatch, const Clock* clock);
  virtual ~Listeners() = default;
  // Applies to new connections.
  virtual void SetPolicy(ConnectionPolicy policy) = 0;
  // 0: there is no listener of that name.
  virtual uint16_t port(std::string_view listener) const = 0;
  // Accepts nobody any more and closes what is open; what was answered is written as far as the kernel takes it at
  // once. Idempotent; the destructor does it too. Answers that come later are dropped.
  virtual void Stop() = 0;
  virtual size_t open_connections() const = 0;
  virtual size_t open_connections(std::string_view listener) const = 0;
  virtual uint64_t accepted_connections() const = 0;
  // Those in the TLS handshake or in SASL authentication.
  virtual size_t unauthenticated_connections() const = 0;
  // Those that were closed at once because of a limit.
  virtual uint64_t refused_connections() const = 0;
  virtual const LoginCounts& logins() const = 0;
};

}  // namespace synod::broker::frontdoor
