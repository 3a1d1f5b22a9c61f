#include "coordinator/runtime/auth/digest_md5.h"

#include <gsasl.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::auth {
namespace {

constexpr size_t kDigestResponseBytesMax = 4096;  // RFC 2831, 2.1.2

struct DigestRealm {
  std::string name;
  std::map<std::string, Secret> passwords;
  std::unique_ptr<Gsasl, decltype(&gsasl_done)> library{nullptr, gsasl_done};
};

int SupplyDigestProperty(Gsasl* library, Gsasl_session* session, Gsasl_property property) {
  const auto& realm = *static_cast<const DigestRealm*>(gsasl_callback_hook_get(library));
  if (property == GSASL_REALM) return gsasl_property_set(session, property, realm.name.c_str());
  if (property == GSASL_QOPS) return gsasl_property_set(session, property, "qop-auth");
  const char* user = gsasl_property_fast(session, GSASL_AUTHID);
  if (property != GSASL_PASSWORD || user == nullptr) return GSASL_NO_CALLBACK;
  const auto password = realm.passwords.find(user);
  if (password == realm.passwords.end()) return GSASL_NO_CALLBACK;
  return gsasl_property_set(session, property, password->second.Reveal().c_str());
}

// Reads the quoted string at `*at`, and moves past it. GNU SASL knows no quoted pairs (RFC 2831, 7.2), so the result
// has none. The library splits at commas after an even number of quotes, and strips all quotes from both ends of a
// value. nullopt: the string is not closed, or the library would read another value.
std::optional<std::string> RequoteDigestValue(std::string_view text, size_t* at) {
  std::string value;
  bool odd_quotes = false;
  for (++*at; *at < text.size() && text[*at] != '"'; ++*at) {
    if (text[*at] == '\\' && ++*at == text.size()) return std::nullopt;
    if (text[*at] == ',' && odd_quotes) return std::nullopt;
    odd_quotes ^= text[*at] == '"';
    value.push_back(text[*at]);
  }
  if ((*at)++ == text.size() || value.starts_with('"') || value.ends_with('"')) return std::nullopt;
  return absl::StrCat("\"", value, odd_quotes ? "\"\"" : "\"");
}

// The directives that the library knows, without white space between them, so that it cannot read the text otherwise
// than we do. nullopt: the text is no list of NAME=VALUE and NAME="VALUE", or lacks the realm, which RFC 2831 requires
// once the server has offered one. GNU SASL 2.2.0 crashes if it finds neither a charset nor a realm.
std::optional<std::string> CanonicalDigestResponse(std::string_view text) {
  static constexpr std::array kKnown = {"username",   "realm",    "nonce",  "cnonce",  "nc",     "qop",
                                        "digest-uri", "response", "maxbuf", "charset", "cipher", "authzid"};
  if (text.size() >= kDigestResponseBytesMax || text.find('\0') != std::string_view::npos) return std::nullopt;
  std::string canonical;
  bool has_realm = false;
  for (size_t at = 0; (at = text.find_first_not_of(", \t\r\n", at)) != std::string_view::npos;) {
    const size_t start = at;
    at = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", at);
    if (at == std::string_view::npos || text[at] != '=') return std::nullopt;
    const std::string_view name = text.substr(start, at - start);
    std::optional<std::string> value;
    if (text.substr(++at).starts_with('"')) {
      value = RequoteDigestValue(text, &at);
    } else if (const size_t end = text.find_first_of(",\" \t\r\n", at); end != at && at < text.size()) {
      value = std::string(text.substr(at, end - at));
      at = end;
    }
    if (!value || (at < text.size() && text[at] != ',')) return std::nullopt;
    if (std::find(kKnown.begin(), kKnown.end(), name) == kKnown.end()) continue;
    has_realm |= name == "realm";
    canonical.append(canonical.empty() ? "" : ",").append(name).append("=").append(*value);
  }
  if (!has_realm) return std::nullopt;
  return canonical;
}

class DigestMd5Exchange final : public Exchange {
 public:
  explicit DigestMd5Exchange(std::shared_ptr<const DigestRealm> realm) : realm_(std::move(realm)) {}
  ~DigestMd5Exchange() override {
    if (session_ != nullptr) gsasl_finish(session_);
  }

  Step Next(std::string_view message) override {
    ++messages_;
    if (messages_ == 1) return Challenge();
    if (messages_ > 2 || session_ == nullptr) return {.reason = "the exchange is over"};
    const std::optional<std::string> response = CanonicalDigestResponse(message);
    if (!response) return {.reason = "the DIGEST-MD5 response is malformed"};
    std::string reply;
    const int code = LibraryStep(*response, &reply);
    const std::string user = Property(GSASL_AUTHID), authorization_id = Property(GSASL_AUTHZID);
    if (code == GSASL_NO_PASSWORD) return {.user = user, .reason = "the user is unknown"};
    if (code == GSASL_AUTHENTICATION_ERROR) return {.user = user, .reason = "the password is wrong"};
    if (code != GSASL_OK) return {.user = user, .reason = gsasl_strerror(code)};
    if (!authorization_id.empty() && authorization_id != user) {
      return {.user = user, .reason = "the authorization id is not the authenticated user"};
    }
    return {.state = Step::State::kSucceeded, .reply = std::move(reply), .user = user};
  }

 private:
  Step Challenge() {
    std::string challenge;
    int code = gsasl_server_start(realm_->library.get(), "DIGEST-MD5", &session_);
    if (code == GSASL_OK) code = LibraryStep("", &challenge);
    if (code != GSASL_NEEDS_MORE) return {.reason = gsasl_strerror(code)};
    return {.state = Step::State::kContinue, .reply = std::move(challenge)};
  }

  int LibraryStep(const std::string& message, std::string* reply) {
    char* output = nullptr;
    size_t length = 0;
    const int code = gsasl_step(session_, message.c_str(), message.size(), &output, &length);
    if (code != GSASL_OK && code != GSASL_NEEDS_MORE) return code;
    if (length > 0) reply->assign(output, length);
    gsasl_free(output);
    return code;
  }

  std::string Property(Gsasl_property property) const {
    const char* value = gsasl_property_fast(session_, property);
    return value == nullptr ? "" : value;
  }

  const std::shared_ptr<const DigestRealm> realm_;
  Gsasl_session* session_ = nullptr;
  size_t messages_ = 0;
};

class DigestMd5Mechanism final : public Mechanism {
 public:
  explicit DigestMd5Mechanism(std::shared_ptr<const DigestRealm> realm) : realm_(std::move(realm)) {}
  std::unique_ptr<Exchange> Begin(std::string_view) const override {
    return std::make_unique<DigestMd5Exchange>(realm_);
  }

 private:
  const std::shared_ptr<const DigestRealm> realm_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Mechanism>> MakeDigestMd5Server(std::map<std::string, Secret> passwords,
                                                               std::string realm_name) {
  for (const auto& [user, password] : passwords) {
    if (password.Reveal().find('\0') == std::string::npos) continue;
    return absl::InvalidArgumentError(absl::StrCat("the password of user \"", user, "\" contains a NUL character"));
  }
  Gsasl* library = nullptr;
  if (const int code = gsasl_init(&library); code != GSASL_OK) {
    return absl::InternalError(absl::StrCat("cannot initialize GNU SASL: ", gsasl_strerror(code)));
  }
  auto realm = std::make_shared<DigestRealm>();
  realm->name = std::move(realm_name);
  realm->passwords = std::move(passwords);
  realm->library.reset(library);
  if (gsasl_server_support_p(library, "DIGEST-MD5") == 0) {
    return absl::UnimplementedError("the installed GNU SASL library was built without DIGEST-MD5");
  }
  gsasl_callback_hook_set(library, realm.get());
  gsasl_callback_set(library, SupplyDigestProperty);
  return std::make_unique<DigestMd5Mechanism>(std::move(realm));
}

}  // namespace synod::auth
