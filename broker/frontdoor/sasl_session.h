// The SASL state of one connection (A11): SaslHandshake, the tokens behind it, and re-authentication (KIP-368).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/error_code.h"
#include "broker/protocol/headers.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/auth/exchange.h"

namespace synod::broker::frontdoor {

// Turns an authenticated name into the name of a principal. An error refuses the client.
using NameMapper = std::function<absl::StatusOr<std::string>(std::string_view)>;

struct SaslMechanism {
  std::string name;  // "SCRAM-SHA-256"
  std::shared_ptr<const auth::Mechanism> server;
  absl::Duration session_max = absl::InfiniteDuration();  // connections.max.reauth.ms
  NameMapper map_name = nullptr;                          // null: the name is used as it is
};

struct SaslOptions {
  std::vector<SaslMechanism> mechanisms = {};              // empty: the listener does not use SASL
  size_t frame_bytes_max = 524288;                         // sasl.server.max.receive.size
  absl::Duration failure_delay = absl::Milliseconds(100);  // connection.failed.authentication.delay.ms
};

// The result of one attempt to authenticate.
struct Login {
  std::string mechanism = {};  // an enabled one, or empty
  std::string principal = {};  // "User:alice"; empty after a failure
  std::string failure = {};    // for the log; may hold the client's text, but no secret

  bool succeeded() const { return !principal.empty(); }
};

// Does no I/O and runs no mechanism. It takes one frame at a time: the next only after the reaction to the last.
//
// Invariant: Intercepts is false for a request other than ApiVersions only while the client is authenticated and its
// session has not expired.
class SaslSession {
 public:
  struct Reaction {
    // Not null: `token` is to be passed to exchange->Next, and the result to Evaluated. The other fields are unset.
    std::shared_ptr<auth::Exchange> exchange = nullptr;
    std::string token = {};

    std::string response = {};  // a whole frame; empty: none
    std::string close = {};     // why the connection is to be closed after the response; empty: it stays open
    std::optional<Login> login = {};
  };

  // `options` and `clock` outlive the session.
  SaslSession(const SaslOptions* options, const Clock* clock) : options_(options), clock_(clock) {}

  // Whether the frame, without its size, is for Receive and not for the handlers. Called once for each frame.
  bool Intercepts(std::string_view frame);
  Reaction Receive(std::string_view frame);
  Reaction Evaluated(auth::Step step);

  // Empty until the client has authenticated. It never changes afterwards.
  const std::string& principal() const { return principal_; }

 private:
  enum class State : uint8_t { kHandshake, kToken, kEvaluating, kAuthenticated, kFailed };

  Reaction OnHandshake(const protocol::RequestHeader& header);
  Reaction OnAuthenticate(const protocol::RequestHeader& header);
  Reaction Evaluate(std::string token);
  Reaction Complete(auth::Step step);
  // Fails the exchange: the client is told `message`, and the log `reason`.
  Reaction Reject(std::string message, std::string reason);
  Reaction Fail(std::string reason, std::string response = "");
  std::string TokenResponse(std::string token, absl::Duration lifetime) const;
  std::string RejectionMessage() const;
  bool expired() const { return clock_->Monotonic() >= expires_at_; }

  const SaslOptions* const options_;
  const Clock* const clock_;
  State state_ = State::kHandshake;
  int api_versions_requests_ = 0;  // before the first handshake

  const SaslMechanism* mechanism_ = nullptr;  // of the first handshake
  std::shared_ptr<auth::Exchange> exchange_;
  bool raw_tokens_ = false;      // after SaslHandshake version 0, tokens have no Kafka header
  int16_t version_ = 0;          // of the SaslAuthenticate request in progress
  int32_t correlation_id_ = 0;   // of the same
  std::string error_challenge_;  // OAUTHBEARER's; once it is sent, the login has failed and is reported
  int tokens_ = 0;               // of the current exchange

  std::string principal_;
  absl::Duration expires_at_ = absl::InfiniteDuration();
};

}  // namespace synod::broker::frontdoor
