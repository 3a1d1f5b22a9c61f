#include "coordinator/runtime/auth/oauth.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {
namespace {

constexpr char kBearerSeparator[] = "\x01";

// RFC 6750's b64token.
bool IsBearerToken(std::string_view token) {
  return !token.empty() && std::all_of(token.begin(), token.end(), [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("-._~+/=").find(c) != std::string_view::npos;
  });
}

// Of "^Akey=value^A...^A^A". Extensions are ignored, as Kafka ignores those that no handler validates.
std::optional<std::string_view> BearerTokenOf(std::string_view pairs) {
  if (pairs.size() < 3 || !pairs.starts_with(kBearerSeparator) || !pairs.ends_with("\x01\x01")) return std::nullopt;
  std::optional<std::string_view> token;
  for (std::string_view pair : parts::Fields(pairs.substr(1, pairs.size() - 3), kBearerSeparator[0])) {
    if (pair.find('=') == std::string_view::npos) return std::nullopt;
    if (!pair.starts_with("auth=")) continue;
    constexpr absl::string_view kScheme = "auth=bearer ";
    if (token || !absl::StartsWithIgnoreCase(Sv(pair), kScheme)) return std::nullopt;
    pair.remove_prefix(std::min(pair.find_first_not_of(' ', kScheme.size()), pair.size()));
    if (!IsBearerToken(pair)) return std::nullopt;
    token = pair;
  }
  return token;
}

class BearerServerExchange final : public Exchange {
 public:
  explicit BearerServerExchange(std::shared_ptr<const TokenCheck> check) : check_(std::move(check)) {}

  Step Next(std::string_view message) override {
    if (std::exchange(begun_, true)) return parts::Failure(reason_);
    const std::optional<parts::Gs2Header> header = parts::ParseGs2Header(message);
    const std::optional<std::string_view> token =
        header ? BearerTokenOf(message.substr(header->text.size())) : std::nullopt;
    if (!token) return parts::Failure("the OAUTHBEARER message is malformed");
    const absl::StatusOr<VerifiedToken> verified = (*check_)(*token);
    if (!verified.ok()) {
      reason_ = std::string(verified.status().message());
      return {.state = Step::State::kContinue, .reply = R"({"status":"invalid_token"})", .reason = reason_};
    }
    if (!header->authorization_id.empty() && header->authorization_id != verified->subject)
      return parts::Failure(parts::kOtherAuthorizationId, verified->subject);
    return {.state = Step::State::kSucceeded, .user = verified->subject, .expires = verified->expires};
  }

 private:
  const std::shared_ptr<const TokenCheck> check_;
  bool begun_ = false;
  std::string reason_ = "an OAUTHBEARER message came after the end of the exchange";
};

// A client's token, shared by its exchanges. Thread-safe.
class BearerTokenSource {
 public:
  struct Token {
    Secret value;
    absl::Time expires = absl::InfinitePast();
  };

  explicit BearerTokenSource(OAuthClientSettings settings) : settings_(std::move(settings)) {}

  const OAuthClientSettings& settings() const { return settings_; }

  // While the endpoint fails, the last token serves until it expires.
  absl::StatusOr<Token> Get() {
    const std::lock_guard lock(mutex_);
    if (absl::Now() >= renew_at_) {
      absl::StatusOr<Token> token = Request();
      requested_at_ = absl::Now();
      status_ = token.status();
      renew_at_ = requested_at_ + (token.ok() ? (token->expires - requested_at_) * 0.8 : kPause);
      if (token.ok()) {
        token_ = *std::move(token);
      } else {
        SLOG_WARN_LIMITED("cannot get an OAUTHBEARER token: {}", std::string(status_.message()));
      }
    }
    if (status_.ok() || token_.expires > absl::Now()) return token_;
    return status_;
  }

  // A server did not accept it: perhaps its key was withdrawn.
  void Refused() {
    const std::lock_guard lock(mutex_);
    renew_at_ = std::min(renew_at_, requested_at_ + kPause);
  }

 private:
  static constexpr absl::Duration kPause = absl::Seconds(2);

  absl::StatusOr<Token> Request() const {
    const OAuthEndpoint& endpoint = settings_.endpoint;
    SYNOD_ASSIGN_OR_RETURN(const std::string body,
                           ReadOAuthEndpoint(endpoint, endpoint.is_file() ? nullptr : &settings_.post));
    const IssuedToken issued = endpoint.is_file()
                                   ? IssuedToken{std::string(absl::StripAsciiWhitespace(body)), std::nullopt}
                                   : ParseTokenResponse(body).value_or(IssuedToken());
    if (!IsBearerToken(issued.token)) return absl::UnavailableError(endpoint.Shown() + " gave no access token");
    const absl::Time now = absl::Now();
    const absl::Time expires = ClaimedExpiry(issued.token).value_or(now + issued.lifetime.value_or(absl::Minutes(1)));
    if (expires <= now) return absl::UnavailableError(endpoint.Shown() + " gave an expired token; check the clocks");
    return Token{Secret(issued.token), expires};
  }

  const OAuthClientSettings settings_;
  std::mutex mutex_;
  Token token_;
  absl::Status status_;  // of the last request
  absl::Time requested_at_ = absl::InfinitePast();
  absl::Time renew_at_ = absl::InfinitePast();
};

class BearerClientExchange final : public Exchange {
 public:
  explicit BearerClientExchange(std::shared_ptr<BearerTokenSource> source) : source_(std::move(source)) {}

  Step Next(std::string_view message) override {
    if (!failure_.empty()) return parts::Failure(failure_);
    if (!expires_) return Present();
    if (message.empty()) return {.state = Step::State::kSucceeded, .expires = expires_};
    source_->Refused();
    failure_ = "the server refused the token: " + Printable(message.substr(0, 200));
    return {.state = Step::State::kContinue, .reply = kBearerSeparator, .reason = failure_};
  }

 private:
  Step Present() {
    const absl::StatusOr<BearerTokenSource::Token> token = source_->Get();
    if (!token.ok()) return parts::Failure(std::string(token.status().message()));
    expires_ = token->expires;
    std::string reply = absl::StrCat("n,,", kBearerSeparator, "auth=Bearer ", token->value.Reveal(), kBearerSeparator);
    for (const auto& [name, value] : source_->settings().extensions)
      absl::StrAppend(&reply, name, "=", value.Reveal(), kBearerSeparator);
    return {.state = Step::State::kContinue, .reply = reply + kBearerSeparator};
  }

  const std::shared_ptr<BearerTokenSource> source_;
  std::optional<absl::Time> expires_;  // set when the token was sent
  std::string failure_;
};

}  // namespace

std::shared_ptr<const Mechanism> OAuthBearerServerWith(TokenCheck check) {
  return parts::MechanismOf<BearerServerExchange>(std::make_shared<TokenCheck>(std::move(check)));
}

std::shared_ptr<const Mechanism> OAuthBearerServer(OAuthServerSettings settings) {
  auto cache = std::make_shared<SigningKeyCache>(std::move(settings.keys));
  return OAuthBearerServerWith([cache, rules = std::move(settings.rules)](std::string_view token) {
    absl::StatusOr<VerifiedToken> verified =
        absl::NotFoundError("no signing keys were read yet from sasl.oauthbearer.jwks.endpoint.url");
    const std::shared_ptr<const SigningKeys> keys = cache->keys();
    if (keys != nullptr) verified = keys->Verify(token, rules, absl::Now());
    if (!absl::IsNotFound(verified.status())) return verified;
    const std::shared_ptr<const SigningKeys> newer = cache->Refreshed();
    if (newer != keys) verified = newer->Verify(token, rules, absl::Now());
    return verified;
  });
}

std::shared_ptr<const Mechanism> OAuthBearerClient(OAuthClientSettings settings) {
  return parts::MechanismOf<BearerClientExchange>(std::make_shared<BearerTokenSource>(std::move(settings)));
}

}  // namespace synod::auth
