// The client side of one SASL authentication with another broker (A15).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/runtime/auth/exchange.h"

namespace synod::broker::peers {

// Does no I/O and does not run the mechanism. Each call returns what its caller has to do next.
class SaslLogin {
 public:
  struct Action {
    enum class Kind : uint8_t {
      kSend,      // `bytes` is a request; its response goes to Received
      kEvaluate,  // `bytes` is for exchange()->Next; the result goes to Evaluated
      kSucceeded,
      kFailed,  // `bytes` says why
    };
    Kind kind;
    std::string bytes = {};
  };

  SaslLogin(std::string mechanism, std::shared_ptr<auth::Exchange> exchange)
      : mechanism_(std::move(mechanism)), exchange_(std::move(exchange)) {}

  Action Begin() const;
  // `frame` is without its size.
  Action Received(std::string_view frame);
  Action Evaluated(const auth::Step& step);

  const std::shared_ptr<auth::Exchange>& exchange() const { return exchange_; }
  // Of the session, after success. Nullopt: it does not expire.
  std::optional<absl::Duration> lifetime() const { return lifetime_; }

 private:
  Action OnHandshakeResponse(std::string_view frame);
  Action Failure(const std::string& why) const;

  const std::string mechanism_;
  const std::shared_ptr<auth::Exchange> exchange_;
  bool handshake_done_ = false;
  bool last_token_sent_ = false;
  std::optional<absl::Duration> lifetime_;
};

}  // namespace synod::broker::peers
