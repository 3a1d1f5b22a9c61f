#include "broker/frontdoor/sasl_session.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/access/principal.h"
#include "coordinator/base/check.h"

namespace synod::broker::frontdoor {
namespace {

using protocol::ApiKey;
using protocol::SaslAuthenticateRequest;
using protocol::SaslHandshakeRequest;

// A client asks again if its first version is too new. More would let a stranger fill the output buffer.
constexpr int kMaxEarlyApiVersions = 4;
// GSSAPI, the longest exchange, has three.
constexpr int kMaxTokens = 8;
// Of a name that a client claims.
constexpr size_t kMaxLoggedNameBytes = 256;

bool IsApi(int16_t key, ApiKey api) { return key == static_cast<int16_t>(api); }

template <typename Request>
std::optional<Request> DecodeSasl(const protocol::RequestHeader& header) {
  if (header.api_version < Request::kMinVersion || header.api_version > Request::kMaxVersion) return std::nullopt;
  absl::StatusOr<Request> request = Request::Decode(header.body, header.api_version);
  if (!request.ok()) return std::nullopt;
  return *std::move(request);
}

std::string HandshakeResponse(const protocol::RequestHeader& header, ErrorCode error, const SaslOptions& options) {
  protocol::SaslHandshakeResponse response;
  response.error_code = Code(error);
  for (const SaslMechanism& mechanism : options.mechanisms) response.mechanisms.push_back(mechanism.name);
  std::string frame;
  protocol::AppendResponse(response, header.api_version, header.correlation_id, &frame);
  return frame;
}

std::string AuthenticateError(int16_t version, int32_t correlation_id, ErrorCode error, std::string message) {
  protocol::SaslAuthenticateResponse response;
  response.error_code = Code(error);
  response.error_message = std::move(message);
  std::string frame;
  protocol::AppendResponse(response, version, correlation_id, &frame);
  return frame;
}

std::string FailureOf(const auth::Step& step) {
  if (step.user.empty()) return step.reason;
  return absl::StrCat("user \"", step.user.substr(0, kMaxLoggedNameBytes), "\": ", step.reason);
}

}  // namespace

bool SaslSession::Intercepts(std::string_view frame) {
  const int16_t key = protocol::ApiKeyOf(frame);
  if (state_ == State::kHandshake)
    return !IsApi(key, ApiKey::kApiVersions) || ++api_versions_requests_ > kMaxEarlyApiVersions;
  if (state_ != State::kAuthenticated) return true;
  if (IsApi(key, ApiKey::kSaslHandshake) || IsApi(key, ApiKey::kSaslAuthenticate)) return true;
  return expires_at_ != absl::InfiniteDuration() && expired();
}

SaslSession::Reaction SaslSession::Receive(std::string_view frame) {
  SYNOD_CHECK(state_ != State::kEvaluating && state_ != State::kFailed);
  if (state_ == State::kToken && raw_tokens_) return Evaluate(std::string(frame));
  const std::optional<protocol::RequestHeader> header = protocol::ParseRequestHeader(frame);
  if (!header) return Fail("malformed request header");
  if (IsApi(header->api_key, ApiKey::kSaslHandshake)) return OnHandshake(*header);
  if (IsApi(header->api_key, ApiKey::kSaslAuthenticate)) return OnAuthenticate(*header);
  if (state_ == State::kAuthenticated) {
    state_ = State::kFailed;
    return {.close = absl::StrCat("the session of ", principal_,
                                  " has expired (connections.max.reauth.ms, or the lifetime of its token), and the "
                                  "client did not re-authenticate")};
  }
  return Fail(absl::StrCat("unexpected request with API key ", header->api_key,
                           " before SASL authentication; check the client's security.protocol"));
}

SaslSession::Reaction SaslSession::OnHandshake(const protocol::RequestHeader& header) {
  const std::optional<SaslHandshakeRequest> request = DecodeSasl<SaslHandshakeRequest>(header);
  if (!request) return Fail("malformed SaslHandshake request, or an unsupported version");
  const auto respond = [&](ErrorCode error) { return HandshakeResponse(header, error, *options_); };
  if (state_ == State::kToken) return Fail("a second SaslHandshake request", respond(ErrorCode::kIllegalSaslState));
  // As in Kafka, only a session that expires can be renewed.
  if (state_ == State::kAuthenticated && expires_at_ == absl::InfiniteDuration())
    return {.response = respond(ErrorCode::kIllegalSaslState)};

  const std::vector<SaslMechanism>& enabled = options_->mechanisms;
  const auto found = std::find_if(enabled.begin(), enabled.end(),
                                  [&](const SaslMechanism& one) { return one.name == request->mechanism; });
  if (found == enabled.end()) {
    return Fail(absl::StrCat("the SASL mechanism \"", request->mechanism.substr(0, kMaxLoggedNameBytes),
                             "\" is not in sasl.enabled.mechanisms"),
                respond(ErrorCode::kUnsupportedSaslMechanism));
  }
  if (mechanism_ != nullptr && mechanism_ != &*found) {
    return Fail(absl::StrCat(principal_, " cannot change to ", found->name, " during re-authentication"),
                respond(ErrorCode::kUnsupportedSaslMechanism));
  }
  mechanism_ = &*found;
  exchange_ = mechanism_->server->Begin("");
  raw_tokens_ = header.api_version == 0;
  tokens_ = 0;
  state_ = State::kToken;
  return {.response = respond(ErrorCode::kNone)};
}

SaslSession::Reaction SaslSession::OnAuthenticate(const protocol::RequestHeader& header) {
  std::optional<SaslAuthenticateRequest> request = DecodeSasl<SaslAuthenticateRequest>(header);
  if (!request) return Fail("malformed SaslAuthenticate request, or an unsupported version");
  version_ = header.api_version;
  correlation_id_ = header.correlation_id;
  if (state_ == State::kToken) return Evaluate(std::move(request->auth_bytes));
  const char* const why = state_ == State::kAuthenticated
                              ? "SaslAuthenticate request received after successful authentication"
                              : "SaslAuthenticate request received before SaslHandshake";
  std::string response = AuthenticateError(version_, correlation_id_, ErrorCode::kIllegalSaslState, why);
  if (state_ == State::kAuthenticated) return {.response = std::move(response)};
  return Fail(why, std::move(response));
}

SaslSession::Reaction SaslSession::Evaluate(std::string token) {
  if (token.size() > options_->frame_bytes_max)
    return Reject(RejectionMessage(), "the token exceeds sasl.server.max.receive.size");
  if (++tokens_ > kMaxTokens) return Reject(RejectionMessage(), "the exchange has too many steps");
  state_ = State::kEvaluating;
  return {.exchange = exchange_, .token = std::move(token)};
}

SaslSession::Reaction SaslSession::Evaluated(auth::Step step) {
  SYNOD_CHECK(state_ == State::kEvaluating);
  if (step.state == auth::Step::State::kFailed || !error_challenge_.empty())
    return Reject(RejectionMessage(), FailureOf(step));
  if (step.state == auth::Step::State::kSucceeded) return Complete(std::move(step));
  state_ = State::kToken;
  Reaction reaction{.response = TokenResponse(step.reply, absl::InfiniteDuration())};
  // Some clients disconnect when they get an error challenge, so the failure is reported now.
  if (!step.reason.empty() && !step.reply.empty()) {
    reaction.login = Login{.mechanism = mechanism_->name, .failure = FailureOf(step)};
    error_challenge_ = std::move(step.reply);
  }
  return reaction;
}

SaslSession::Reaction SaslSession::Complete(auth::Step step) {
  absl::StatusOr<std::string> name = step.user;
  if (mechanism_->map_name != nullptr) name = mechanism_->map_name(step.user);
  if (!name.ok() || name->empty()) {
    step.reason = name.ok() ? "the name of the principal is empty" : std::string(name.status().message());
    return Reject(RejectionMessage(), FailureOf(step));
  }
  std::string principal = std::string(access::kUserPrefix) + *name;
  if (!principal_.empty() && principal != principal_) {
    const std::string why =
        absl::StrCat("Cannot change principals during re-authentication from ", principal_, " to ", principal);
    return Reject(why, why);
  }
  absl::Duration lifetime = mechanism_->session_max;
  // As in Kafka, a connection outlives the Kerberos ticket that opened it.
  const bool kerberos = mechanism_->name == "GSSAPI";
  if (step.expires && !kerberos)
    lifetime = std::min(lifetime, *step.expires - absl::FromUnixMillis(clock_->WallMillis()));
  if (lifetime < absl::Milliseconds(1)) {
    step.reason = "the credential has expired";
    return Reject("Authentication failed: the credential has expired", FailureOf(step));
  }
  principal_ = std::move(principal);
  expires_at_ = clock_->Monotonic() + lifetime;
  exchange_ = nullptr;
  state_ = State::kAuthenticated;
  Reaction reaction{.login = Login{.mechanism = mechanism_->name, .principal = principal_}};
  // A client that sends raw tokens expects no frame after GSSAPI's last token, but an empty one after PLAIN's.
  if (!raw_tokens_ || !kerberos) reaction.response = TokenResponse(std::move(step.reply), lifetime);
  return reaction;
}

// Kafka's texts. None of them tells whether the user exists.
std::string SaslSession::RejectionMessage() const {
  if (!error_challenge_.empty()) return error_challenge_;
  if (mechanism_->name == "PLAIN") return "Authentication failed: Invalid username or password";
  return absl::StrCat("Authentication failed during ", principal_.empty() ? "" : "re-",
                      "authentication due to invalid credentials with SASL mechanism ", mechanism_->name);
}

SaslSession::Reaction SaslSession::Reject(std::string message, std::string reason) {
  if (raw_tokens_) return Fail(std::move(reason));
  return Fail(std::move(reason),
              AuthenticateError(version_, correlation_id_, ErrorCode::kSaslAuthenticationFailed, std::move(message)));
}

SaslSession::Reaction SaslSession::Fail(std::string reason, std::string response) {
  state_ = State::kFailed;
  exchange_ = nullptr;
  Reaction reaction{.response = std::move(response), .close = "authentication failed"};
  if (error_challenge_.empty())
    reaction.login = Login{.mechanism = mechanism_ == nullptr ? "" : mechanism_->name, .failure = std::move(reason)};
  return reaction;
}

std::string SaslSession::TokenResponse(std::string token, absl::Duration lifetime) const {
  std::string frame;
  if (raw_tokens_) {
    frame.assign(protocol::kFrameSizeBytes, '\0').append(token);
    protocol::EndFrame(0, &frame);
    return frame;
  }
  // Java's client multiplies the lifetime into nanoseconds.
  constexpr absl::Duration kLongest = absl::Hours(24 * 365 * 100);
  protocol::SaslAuthenticateResponse response;
  response.error_message = std::nullopt;
  response.auth_bytes = std::move(token);
  if (lifetime != absl::InfiniteDuration())
    response.session_lifetime_ms = absl::ToInt64Milliseconds(std::min(lifetime, kLongest));
  protocol::AppendResponse(response, version_, correlation_id_, &frame);
  return frame;
}

}  // namespace synod::broker::frontdoor
