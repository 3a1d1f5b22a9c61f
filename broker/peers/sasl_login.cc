#include "broker/peers/sasl_login.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/protocol/headers.h"

namespace synod::broker::peers {
namespace {

constexpr int16_t kHandshakeVersion = 1;
constexpr int16_t kAuthenticateVersion = 1;  // the newest of Kafka 2.4, which a link may copy
constexpr int32_t kLoginCorrelationId = 0;
constexpr char kUndecodable[] = "the response cannot be decoded";

template <typename Request>
SaslLogin::Action SendAction(const Request& request, int16_t version) {
  SaslLogin::Action action{SaslLogin::Action::Kind::kSend};
  protocol::AppendRequest(request, version, kLoginCorrelationId, "replica", &action.bytes);
  return action;
}

}  // namespace

SaslLogin::Action SaslLogin::Begin() const {
  return SendAction(protocol::SaslHandshakeRequest{mechanism_}, kHandshakeVersion);
}

SaslLogin::Action SaslLogin::Received(std::string_view frame) {
  if (protocol::CorrelationIdOf(frame) != kLoginCorrelationId) return Failure(kUndecodable);
  if (!std::exchange(handshake_done_, true)) return OnHandshakeResponse(frame);
  auto response = protocol::DecodeResponse<protocol::SaslAuthenticateResponse>(frame, kAuthenticateVersion);
  if (!response.ok()) return Failure(kUndecodable);
  if (response->error_code != 0)
    return Failure(response->error_message.value_or(absl::StrCat("error code ", response->error_code)));
  if (response->session_lifetime_ms > 0)
    lifetime_ = std::min(absl::Milliseconds(response->session_lifetime_ms), absl::Hours(24 * 365));
  if (!last_token_sent_) return {Action::Kind::kEvaluate, std::move(response->auth_bytes)};
  // The only challenge after a client's last token is OAUTHBEARER's description of an error.
  if (!response->auth_bytes.empty()) return Failure(response->auth_bytes);
  return {Action::Kind::kSucceeded};
}

SaslLogin::Action SaslLogin::OnHandshakeResponse(std::string_view frame) {
  const auto response = protocol::DecodeResponse<protocol::SaslHandshakeResponse>(frame, kHandshakeVersion);
  if (!response.ok()) return Failure(kUndecodable);
  if (response->error_code == 0) return {Action::Kind::kEvaluate};
  return Failure(absl::StrCat("the broker does not accept this mechanism; its sasl.enabled.mechanisms are [",
                              absl::StrJoin(response->mechanisms, ", "), "]"));
}

SaslLogin::Action SaslLogin::Evaluated(const auth::Step& step) {
  if (step.state == auth::Step::State::kFailed) return Failure(step.reason);
  last_token_sent_ = step.state == auth::Step::State::kSucceeded;
  if (last_token_sent_ && step.reply.empty()) return {Action::Kind::kSucceeded};
  return SendAction(protocol::SaslAuthenticateRequest{step.reply}, kAuthenticateVersion);
}

SaslLogin::Action SaslLogin::Failure(const std::string& why) const {
  return {Action::Kind::kFailed, absl::StrCat("SASL authentication with ", mechanism_, " failed: ", why)};
}

}  // namespace synod::broker::peers
