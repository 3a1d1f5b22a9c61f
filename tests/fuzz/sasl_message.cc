// The messages of PLAIN, SCRAM and OAUTHBEARER, and what they are checked against. The input is messages, one a line.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/runtime/auth/kafka_entity.h"
#include "coordinator/runtime/auth/oauth.h"
#include "coordinator/runtime/auth/plain.h"
#include "coordinator/runtime/auth/scram.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

// The EC key is the generator of P-256; the RSA key is just a number of 2048 bits.
std::string SaslKeySet() {
  return R"({"keys":[{"kty":"RSA","kid":"k","use":"sig","key_ops":["verify"],"e":"AQAB","n":")" +
         std::string(341, '_') +
         R"(w"},)"
         R"({"kty":"EC","kid":"k","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
         R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}]})";
}

// Whether `mechanism` lets somebody in who sends `messages`. Without the secret, no input may get in (A11).
bool Admits(const auth::Mechanism& mechanism, const std::vector<std::string>& messages) {
  const std::unique_ptr<auth::Exchange> exchange = mechanism.Begin("");
  bool admitted = false;
  for (const std::string& message : messages)
    admitted |= exchange->Next(message).state == auth::Step::State::kSucceeded;
  return admitted;
}

}  // namespace

void RunSaslMessage(const Target&, std::string_view input) {
  constexpr auth::ScramHash kHash = auth::ScramHash::kSha256;
  const std::vector<std::string> messages = absl::StrSplit(Sv(input), absl::MaxSplits('\n', 3));
  const auth::JaasEntry entry = {
      "", "", {{"user_u", Secret("p")}, {"username", Secret("u")}, {"password", Secret("p")}}};
  const bool knows_password = messages[0] == std::string("\0u\0p", 4) || messages[0] == std::string("u\0u\0p", 5);
  SYNOD_CHECK(Admits(**auth::PlainServer(entry), messages) == knows_password);

  const auto users = std::make_shared<auth::ScramUsers>();
  users->Set("u", kHash, auth::MakeScramCredential(kHash, Secret("p"), "salt", auth::kScramMinIterations));
  SYNOD_CHECK(!Admits(*auth::ScramServer(kHash, users), messages));
  SYNOD_CHECK(!Admits(**auth::ScramClient(kHash, entry), messages));
  if (const auto credential = auth::ParseScramCredential(kHash, input))
    SYNOD_CHECK(auth::ParseScramCredential(kHash, auth::FormatScramCredential(*credential).Reveal()).has_value());
  if (const auto entity = auth::KafkaEntity::Parse(input)) SYNOD_CHECK(entity->Path() == input);
  SYNOD_CHECK(auth::EntityName(auth::EntityNode(input)).value_or("") == input);

  static const auto* const kKeys = new auth::SigningKeys(*auth::SigningKeys::Parse(SaslKeySet()));
  SYNOD_CHECK(kKeys->size() == 2);
  const auto check = [](std::string_view token) {
    (void)auth::ClaimedExpiry(token);
    return kKeys->Verify(token, {"issuer", {"audience"}}, absl::UnixEpoch());
  };
  SYNOD_CHECK(!Admits(*auth::OAuthBearerServerWith(check), messages));
  (void)auth::SigningKeys::Parse(input);
  (void)auth::ParseTokenResponse(input);
}

std::vector<Seed> SaslMessageSeeds() {
  const std::string key = std::string(43, 'A') + "=";
  return {{"plain", std::string("u\0u\0p", 5)},
          {"scram_client", "n,a=u,n=u,r=nonce,x=y\nc=bixhPXUs,r=nonce,p=" + key},
          {"scram_server", "\nr=nonce,s=c2FsdA==,i=4096\nv=" + key},
          {"credential", "salt=c2FsdA==,stored_key=" + key + ",server_key=" + key + ",iterations=4096"},
          {"entity", "users/a%2Fb/clients/<default>"},
          {"bearer", "n,,\1auth=Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJleHAiOjF9." + std::string(85, 'B') +
                         "A\1key=value\1\1\n\1"},
          {"key_set", SaslKeySet()},
          {"bearer_rsa", "n,,\1auth=Bearer eyJhbGciOiJQUzI1NiIsImtpZCI6ImsifQ.e30." + std::string(341, 'B') + "A\1\1"},
          {"bearer_padded", "n,,\1auth=Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.e30.A=\1\1"},
          {"token_response", R"({"access_token":"a.b.c","expires_in":60})"}};
}

}  // namespace synod::fuzz
