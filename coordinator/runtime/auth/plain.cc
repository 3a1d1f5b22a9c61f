#include "coordinator/runtime/auth/plain.h"

#include <openssl/sha.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {
namespace {

// Digests are compared, so that the time does not tell the length of a password either.
Secret PlainDigest(std::string_view password) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(password.data()), password.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return Secret(std::move(digest));
}

using PlainDigests = std::map<std::string, Secret>;

class PlainServerExchange final : public Exchange {
 public:
  explicit PlainServerExchange(std::shared_ptr<const PlainDigests> users) : users_(std::move(users)) {}

  Step Next(std::string_view message) override {
    if (std::exchange(done_, true)) return parts::Failure("a PLAIN message came after the end of the exchange");
    const std::vector<std::string_view> fields = parts::Fields(message, '\0');
    if (fields.size() != 3 || fields[1].empty() || fields[2].empty())
      return parts::Failure("the PLAIN message is malformed");
    std::string user(fields[1]);
    const Secret given = PlainDigest(fields[2]);
    const auto known = users_->find(user);
    const bool same = given == (known == users_->end() ? given : known->second);
    if (known == users_->end()) return parts::Failure("unknown user", std::move(user));
    if (!same) return parts::Failure("wrong password", std::move(user));
    if (!fields[0].empty() && fields[0] != user) return parts::Failure(parts::kOtherAuthorizationId, std::move(user));
    return {.state = Step::State::kSucceeded, .user = std::move(user)};
  }

 private:
  const std::shared_ptr<const PlainDigests> users_;
  bool done_ = false;
};

class PlainClientExchange final : public Exchange {
 public:
  explicit PlainClientExchange(std::shared_ptr<const parts::UserPassword> login) : login_(std::move(login)) {}

  Step Next(std::string_view /*message*/) override {
    if (std::exchange(sent_, true)) return {.state = Step::State::kSucceeded};
    return {.state = Step::State::kContinue, .reply = '\0' + login_->user + '\0' + login_->password.Reveal()};
  }

 private:
  const std::shared_ptr<const parts::UserPassword> login_;
  bool sent_ = false;
};

}  // namespace

absl::StatusOr<std::shared_ptr<const Mechanism>> PlainServer(const JaasEntry& entry) {
  constexpr std::string_view kPrefix = "user_";
  auto users = std::make_shared<PlainDigests>();
  for (const auto& [name, password] : entry.options) {
    if (name.starts_with(kPrefix)) users->emplace(name.substr(kPrefix.size()), PlainDigest(password.Reveal()));
  }
  if (users->empty())
    return absl::InvalidArgumentError("the JAAS entry of PLAIN has no users; add options user_NAME=\"PASSWORD\"");
  return parts::MechanismOf<PlainServerExchange>(std::move(users));
}

absl::StatusOr<std::shared_ptr<const Mechanism>> PlainClient(const JaasEntry& entry) {
  SYNOD_ASSIGN_OR_RETURN(parts::UserPassword login, parts::UserPasswordOf(entry));
  return parts::MechanismOf<PlainClientExchange>(std::make_shared<parts::UserPassword>(std::move(login)));
}

}  // namespace synod::auth
