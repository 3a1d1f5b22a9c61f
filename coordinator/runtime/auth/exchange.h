// One side of one SASL authentication, whatever the mechanism (A9).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace synod::auth {

struct Step {
  enum class State : uint8_t { kContinue, kSucceeded, kFailed };

  State state = State::kFailed;
  std::string reply = {};  // for the other side; may be empty, and may accompany the last step
  // Server side. After success the authenticated name: a user, a token's subject or a whole Kerberos principal. After
  // a failure the claimed name, if there was one, for the audit log.
  std::string user = {};
  // After a failure, for this side's log. It holds no secret, and is never sent: it may tell that a user exists.
  std::string reason = {};
  std::optional<absl::Time> expires = {};  // of the credential, if it has a lifetime
};

// Next may block and is expensive, so it is called off the loop, by one thread at a time.
class Exchange {
 public:
  virtual ~Exchange() = default;
  // Takes the other side's message. A client's first call passes an empty one.
  virtual Step Next(std::string_view message) = 0;
};

// A configured mechanism, for servers or for clients. Thread-safe. Its exchanges may outlive it.
class Mechanism {
 public:
  virtual ~Mechanism() = default;
  // Does not block. `server_host` is the name by which a client knows the server; servers pass an empty one.
  virtual std::unique_ptr<Exchange> Begin(std::string_view server_host) const = 0;
};

}  // namespace synod::auth
