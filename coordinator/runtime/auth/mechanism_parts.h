// What PLAIN, SCRAM and OAUTHBEARER share. Internal to this folder.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/jaas.h"

namespace synod::auth::parts {

inline constexpr char kOtherAuthorizationId[] = "the authorization id differs from the authenticated user";

// A mechanism whose exchanges are made of one shared state.
template <typename Side, typename State>
std::shared_ptr<const Mechanism> MechanismOf(std::shared_ptr<State> state) {
  class Of final : public Mechanism {
   public:
    explicit Of(std::shared_ptr<State> shared) : shared_(std::move(shared)) {}
    std::unique_ptr<Exchange> Begin(std::string_view) const override { return std::make_unique<Side>(shared_); }

   private:
    const std::shared_ptr<State> shared_;
  };
  return std::make_shared<Of>(std::move(state));
}

inline Step Failure(std::string reason, std::string user = {}) {
  return {.state = Step::State::kFailed, .user = std::move(user), .reason = std::move(reason)};
}

struct UserPassword {
  std::string user;
  Secret password;
};
// The options `username` and `password`.
absl::StatusOr<UserPassword> UserPasswordOf(const JaasEntry& entry);

// Empty fields are kept.
std::vector<std::string_view> Fields(std::string_view text, char separator);

// RFC 5802's saslname: "," and "=" are written as "=2C" and "=3D".
std::string EncodeSaslName(std::string_view name);
// nullopt: it is empty, is not UTF-8, or has a NUL or another use of "=".
std::optional<std::string> DecodeSaslName(std::string_view text);

// The start of a first message (RFC 5801): "n,," or "n,a=NAME,".
struct Gs2Header {
  std::string_view text;
  std::string authorization_id;  // empty: none
};
// nullopt: it is malformed, or asks for channel binding.
std::optional<Gs2Header> ParseGs2Header(std::string_view message);

}  // namespace synod::auth::parts
