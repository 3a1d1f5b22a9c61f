// The frames of a Kafka client on a SASL listener. Nothing but ApiVersions may pass without a valid login (A11).
#include <memory>
#include <string>
#include <vector>

#include "broker/frontdoor/sasl_session.h"
#include "coordinator/base/check.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

using broker::frontdoor::SaslSession;

constexpr absl::Duration kSaslSessionMax = absl::Seconds(100);

// The first byte of a token says what the step is: '+' succeeds as the user that follows, '>' continues, '!' continues
// with an error challenge, and anything else fails.
class ScriptedMechanism final : public auth::Mechanism, public auth::Exchange {
 public:
  std::unique_ptr<auth::Exchange> Begin(std::string_view) const override {
    return std::make_unique<ScriptedMechanism>();
  }

  auth::Step Next(std::string_view token) override {
    if (token.starts_with('+')) return {.state = auth::Step::State::kSucceeded, .user = std::string(token.substr(1))};
    if (token.starts_with('>')) return {.state = auth::Step::State::kContinue, .reply = "more"};
    if (token.starts_with('!')) return {.state = auth::Step::State::kContinue, .reply = "error", .reason = "invalid"};
    return {.reason = "invalid"};
  }
};

struct SaslClock final : Clock {
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 0; }

  absl::Duration now = absl::ZeroDuration();
};

std::string SaslRecord(char seconds, const std::string& frame) {
  return std::string{seconds, static_cast<char>(frame.size())} + frame;
}

template <typename Request>
std::string SaslRecord(char seconds, const Request& request, int16_t version) {
  std::string frame;
  broker::protocol::AppendRequest(request, version, 1, "", &frame);
  return SaslRecord(seconds, frame.substr(broker::protocol::kFrameSizeBytes));
}

}  // namespace

void RunKafkaSasl(const Target&, std::string_view input) {
  const auto mechanism = std::make_shared<ScriptedMechanism>();
  const broker::frontdoor::SaslOptions options{
      {{"PLAIN", mechanism, kSaslSessionMax}, {"GSSAPI", mechanism, kSaslSessionMax}}, 200};
  SaslClock clock;
  SaslSession session(&options, &clock);
  std::string user;                                        // of the first token that the mechanism accepted
  absl::Duration valid_until = -absl::InfiniteDuration();  // from the last one of that user
  while (input.size() >= 2) {
    clock.now += absl::Seconds(static_cast<uint8_t>(input[0]));
    const std::string frame(input.substr(2, static_cast<uint8_t>(input[1])));
    input.remove_prefix(2 + frame.size());
    if (!session.Intercepts(frame)) {
      const bool open =
          broker::protocol::ApiKeyOf(frame) == static_cast<int16_t>(broker::protocol::ApiKey::kApiVersions);
      SYNOD_CHECK(open || (clock.now < valid_until && session.principal() == "User:" + user));
      continue;
    }
    SaslSession::Reaction reaction = session.Receive(frame);
    if (reaction.exchange != nullptr) {
      const auth::Step step = reaction.exchange->Next(reaction.token);
      if (user.empty()) user = step.user;
      if (!user.empty() && step.user == user) valid_until = clock.now + kSaslSessionMax;
      reaction = session.Evaluated(step);
    }
    if (const std::string& response = reaction.response; !response.empty())
      SYNOD_CHECK_EQ(broker::protocol::kFrameSizeBytes + static_cast<size_t>(broker::protocol::FrameSize(response)),
                     response.size());
    if (!reaction.close.empty()) return;
  }
}

std::vector<Seed> KafkaSaslSeeds() {
  const auto handshake = [](const char* name, int16_t version) {
    return SaslRecord(0, broker::protocol::SaslHandshakeRequest{name}, version);
  };
  const auto token = [](const char* text, int16_t version) {
    return SaslRecord(1, broker::protocol::SaslAuthenticateRequest{text}, version);
  };
  const std::string work = SaslRecord(60, broker::protocol::HeartbeatRequest{"g"}, 0);
  const std::string login = handshake("PLAIN", 1) + token(">", 0) + token("+a", 2) + work;
  return {{"renewed", SaslRecord(0, broker::protocol::ApiVersionsRequest{}, 0) + login + login + work},
          {"raw", handshake("GSSAPI", 0) + SaslRecord(0, ">") + SaslRecord(0, "+a") + work},
          {"other_user", login + handshake("PLAIN", 1) + token("+b", 1) + work},
          {"error_challenge", handshake("PLAIN", 1) + token("!", 1) + token("+a", 1) + work}};
}

}  // namespace synod::fuzz
