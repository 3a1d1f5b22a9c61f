#include "coordinator/runtime/auth/scram.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/secrets.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {

ScramUsers::ScramUsers() : decoy_key_(RandomScramText()) {
  for (const ScramHash hash : kScramHashes) tables_.try_emplace(hash);
}

void ScramUsers::Set(const std::string& user, ScramHash hash, std::optional<ScramCredential> credential) {
  const std::lock_guard lock(mutex_);
  Table& table = tables_.at(hash);
  if (const auto old = table.credentials.find(user); old != table.credentials.end()) {
    if (--table.users_by_iterations[old->second.iterations] == 0)
      table.users_by_iterations.erase(old->second.iterations);
    table.credentials.erase(old);
  }
  if (!credential) return;
  ++table.users_by_iterations[credential->iterations];
  table.credentials.emplace(user, *std::move(credential));
}

void ScramUsers::SetDecoyKey(Secret key) {
  const std::lock_guard lock(mutex_);
  decoy_key_ = std::move(key);
}

bool ScramUsers::empty() const {
  const std::lock_guard lock(mutex_);
  return std::all_of(tables_.begin(), tables_.end(), [](const auto& of) { return of.second.credentials.empty(); });
}

ScramUsers::Found ScramUsers::Find(const std::string& user, ScramHash hash) const {
  Found found;
  Secret decoy_key;
  {
    const std::lock_guard lock(mutex_);
    const Table& table = tables_.at(hash);
    const auto most = std::max_element(table.users_by_iterations.begin(), table.users_by_iterations.end(),
                                       [](const auto& a, const auto& b) { return a.second < b.second; });
    const Secret no_key(std::string(ScramKeyBytes(hash), '\0'));
    const ScramCredential decoy = {"", no_key, no_key,
                                   most == table.users_by_iterations.end() ? kScramMinIterations : most->first};
    const auto known = table.credentials.find(user);
    found.known = known != table.credentials.end();
    found.credential = found.known ? known->second : decoy;
    decoy_key = decoy_key_;
  }
  // Computed for known users too, so that they take as long.
  std::string decoy_salt = ScramTextOf(ScramHmac(hash, decoy_key.Reveal(), user));
  if (!found.known) found.credential.salt = std::move(decoy_salt);
  return found;
}

namespace {

// Bounds what an exchange keeps for a stranger.
constexpr size_t kScramMessageBytesMax = 8 << 10;
// Bounds the work that a server can ask of a client.
constexpr int32_t kScramClientIterationsMax = 1 << 20;

// `a` and `b` have the same size.
std::string ScramXor(std::string a, std::string_view b) {
  for (size_t i = 0; i < a.size(); ++i) a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

bool IsScramNonce(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7f; });
}

struct ScramServerSettings {
  ScramHash hash;
  std::shared_ptr<const ScramUsers> users;
};

class ScramServerExchange final : public Exchange {
 public:
  explicit ScramServerExchange(const std::shared_ptr<const ScramServerSettings>& settings)
      : hash_(settings->hash), users_(settings->users) {}

  Step Next(std::string_view message) override {
    const Expected expected = std::exchange(expected_, Expected::kNothing);
    if (expected == Expected::kNothing) return Fail("a SCRAM message came after the end of the exchange");
    if (message.size() > kScramMessageBytesMax) return Fail("the SCRAM message is too long");
    return expected == Expected::kFirst ? First(message) : Final(message);
  }

 private:
  enum class Expected : uint8_t { kFirst, kFinal, kNothing };

  Step Fail(std::string reason) const { return parts::Failure(std::move(reason), user_); }

  Step First(std::string_view message) {
    const std::optional<parts::Gs2Header> header = parts::ParseGs2Header(message);
    if (!header) return Fail("the first SCRAM message is malformed, or asks for channel binding");
    const std::string_view bare = message.substr(header->text.size());
    const std::vector<std::string_view> fields = parts::Fields(bare, ',');
    if (fields.size() < 2 || !fields[0].starts_with("n=") || !fields[1].starts_with("r=") ||
        !IsScramNonce(fields[1].substr(2)))
      return Fail("the first SCRAM message is malformed");
    user_ = parts::DecodeSaslName(fields[0].substr(2)).value_or("");
    if (user_.empty()) return Fail("the user name in the first SCRAM message is malformed");
    if (!header->authorization_id.empty() && header->authorization_id != user_)
      return Fail(parts::kOtherAuthorizationId);
    for (size_t i = 2; i < fields.size(); ++i) {
      if (absl::EqualsIgnoreCase(Sv(fields[i]), "tokenauth=true")) return Fail("delegation tokens are not supported");
    }
    found_ = users_->Find(user_, hash_);
    binding_ = "c=" + absl::Base64Escape(Sv(header->text));
    client_nonce_ = fields[1].substr(2);
    nonce_ = client_nonce_ + RandomScramText();
    std::string reply = absl::StrCat("r=", nonce_, ",s=", absl::Base64Escape(found_.credential.salt),
                                     ",i=", found_.credential.iterations);
    transcript_ = absl::StrCat(Sv(bare), ",", reply, ",");
    expected_ = Expected::kFinal;
    return {.state = Step::State::kContinue, .reply = std::move(reply)};
  }

  Step Final(std::string_view message) {
    const std::vector<std::string_view> fields = parts::Fields(message, ',');
    std::string proof;
    if (fields.size() < 3 || !fields.back().starts_with("p=") ||
        !absl::Base64Unescape(Sv(fields.back().substr(2)), &proof) || proof.size() != ScramKeyBytes(hash_))
      return Fail("the final SCRAM message is malformed");
    if (fields[0] != binding_) return Fail("the final SCRAM message does not repeat the header of the first");
    // librdkafka before 2.6.1 writes its own nonce once more in front.
    if (fields[1] != "r=" + nonce_ && fields[1] != "r=" + client_nonce_ + nonce_)
      return Fail("the final SCRAM message has another nonce than the server sent");
    transcript_.append(message.substr(0, message.size() - fields.back().size() - 1));
    const std::string& stored_key = found_.credential.stored_key.Reveal();
    const std::string client_key = ScramXor(std::move(proof), ScramHmac(hash_, stored_key, transcript_));
    const bool proven = SameSecret(ScramDigest(hash_, client_key), stored_key);
    if (!found_.known) return Fail(absl::StrCat("unknown user, or one without a ", ScramName(hash_), " credential"));
    if (!proven) return Fail("wrong password");
    return {.state = Step::State::kSucceeded,
            .reply = "v=" + absl::Base64Escape(ScramHmac(hash_, found_.credential.server_key.Reveal(), transcript_)),
            .user = user_};
  }

  const ScramHash hash_;
  const std::shared_ptr<const ScramUsers> users_;
  Expected expected_ = Expected::kFirst;
  std::string user_;
  ScramUsers::Found found_;
  std::string binding_;
  std::string client_nonce_;
  std::string nonce_;
  std::string transcript_;  // RFC 5802's AuthMessage, so far
};

struct ScramClientSettings {
  ScramHash hash;
  parts::UserPassword login;
};

class ScramClientExchange final : public Exchange {
 public:
  explicit ScramClientExchange(std::shared_ptr<const ScramClientSettings> settings) : settings_(std::move(settings)) {}

  Step Next(std::string_view message) override {
    const int step = steps_++;
    if (step == 0) return {.state = Step::State::kContinue, .reply = "n,," + bare_};
    if (step == 1) return Prove(message);
    if (step > 2 || verifier_.empty() || !SameSecret(parts::Fields(message, ',')[0], verifier_))
      return parts::Failure("the server did not prove that it knows the SCRAM credential");
    return {.state = Step::State::kSucceeded};
  }

 private:
  Step Prove(std::string_view challenge) {
    const std::vector<std::string_view> fields = parts::Fields(challenge, ',');
    std::string salt;
    int32_t iterations = 0;
    if (fields.size() < 3 || !fields[1].starts_with("s=") || !fields[2].starts_with("i=") ||
        !absl::Base64Unescape(Sv(fields[1].substr(2)), &salt) || salt.empty() ||
        !absl::SimpleAtoi(Sv(fields[2].substr(2)), &iterations))
      return parts::Failure("the server's first SCRAM message is malformed");
    if (!fields[0].starts_with("r=" + nonce_) || fields[0].size() == nonce_.size() + 2)
      return parts::Failure("the server's SCRAM nonce does not extend the client's");
    if (iterations < kScramMinIterations || iterations > kScramClientIterationsMax) {
      return parts::Failure(absl::StrCat("the server asks for ", iterations, " SCRAM iterations; expected ",
                                         kScramMinIterations, " to ", kScramClientIterationsMax));
    }
    const ScramHash hash = settings_->hash;
    const Secret salted = SaltPassword(hash, settings_->login.password, salt, iterations);
    const ScramCredential keys = MakeScramCredential(hash, salted, salt, iterations);
    const std::string unproven = absl::StrCat("c=biws,", Sv(fields[0]));
    const std::string transcript = absl::StrCat(bare_, ",", Sv(challenge), ",", unproven);
    const std::string proof =
        ScramXor(ScramHmac(hash, salted.Reveal(), "Client Key"), ScramHmac(hash, keys.stored_key.Reveal(), transcript));
    verifier_ = "v=" + absl::Base64Escape(ScramHmac(hash, keys.server_key.Reveal(), transcript));
    return {.state = Step::State::kContinue, .reply = absl::StrCat(unproven, ",p=", absl::Base64Escape(proof))};
  }

  const std::shared_ptr<const ScramClientSettings> settings_;
  const std::string nonce_ = RandomScramText();
  const std::string bare_ = absl::StrCat("n=", parts::EncodeSaslName(settings_->login.user), ",r=", nonce_);
  int steps_ = 0;
  std::string verifier_;
};

}  // namespace

std::shared_ptr<const Mechanism> ScramServer(ScramHash hash, std::shared_ptr<const ScramUsers> users) {
  return parts::MechanismOf<ScramServerExchange>(
      std::make_shared<ScramServerSettings>(ScramServerSettings{hash, std::move(users)}));
}

absl::StatusOr<std::shared_ptr<const Mechanism>> ScramClient(ScramHash hash, const JaasEntry& entry) {
  SYNOD_ASSIGN_OR_RETURN(parts::UserPassword login, parts::UserPasswordOf(entry));
  return parts::MechanismOf<ScramClientExchange>(
      std::make_shared<ScramClientSettings>(ScramClientSettings{hash, std::move(login)}));
}

}  // namespace synod::auth
