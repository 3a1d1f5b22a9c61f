#include "coordinator/runtime/auth/oauth_token.h"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {
namespace {

using TokenJson = nlohmann::json;

constexpr size_t kTokenBytesMax = 64 << 10;
constexpr size_t kRsaBitsMin = 2048;

// The allowed algorithms, each with the kind of key that it needs. Never "none", and never HMAC, whose key would be the
// public one.
std::string_view KeyKindOfAlgorithm(std::string_view algorithm) {
  for (const std::string_view rsa : {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}) {
    if (algorithm == rsa) return "RSA";
  }
  if (algorithm == "ES256") return "P-256";
  if (algorithm == "ES384") return "P-384";
  return algorithm == "ES512" ? "P-521" : "";
}

TokenJson ParseTokenJson(std::string_view text) {
  return TokenJson::parse(text.begin(), text.end(), nullptr, /*allow_exceptions=*/false);
}

TokenJson ParseTokenSegment(std::string_view segment) {
  std::string text;
  return absl::WebSafeBase64Unescape(Sv(segment), &text) ? ParseTokenJson(text) : TokenJson();
}

// cjose ends the process on some malformed base64, so it is given only the canonical form. Empty: `text` is no base64.
std::string CanonicalBase64Url(std::string_view text) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(Sv(text), &bytes) && !absl::Base64Unescape(Sv(text), &bytes)) return "";
  return absl::WebSafeBase64Escape(bytes);
}

// Empty: it is missing, or no string.
std::string TextMember(const TokenJson& object, const std::string& name) {
  const auto member = object.find(name);
  return member != object.end() && member->is_string() ? member->get<std::string>() : "";
}

std::optional<absl::Time> TimeMember(const TokenJson& object, const char* name) {
  const auto member = object.find(name);
  if (member == object.end() || !member->is_number()) return std::nullopt;
  constexpr double kYear9999 = 253402300799;
  return absl::UnixEpoch() + absl::Seconds(std::clamp(member->get<double>(), 0.0, kYear9999));
}

// Whether the member is `text`, or an array that holds it.
bool MemberHolds(const TokenJson& object, const char* name, const std::string& text) {
  const auto member = object.find(name);
  if (member == object.end() || member->is_object()) return false;
  return std::any_of(member->begin(), member->end(), [&](const TokenJson& one) {
    return one.is_string() && one.get_ref<const std::string&>() == text;
  });
}

std::string QuotedClaim(const std::string& text) { return absl::StrCat("\"", Printable(text.substr(0, 200)), "\""); }

absl::StatusOr<VerifiedToken> CheckClaims(const TokenJson& claims, const TokenRules& rules, absl::Time now) {
  const auto refusal = [](const std::string& why) { return absl::UnauthenticatedError("the token " + why); };
  const auto shown = [](absl::Time time) { return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone()); };
  const std::string issuer = TextMember(claims, "iss");
  if (issuer.empty() || issuer != rules.issuer)
    return refusal(absl::StrCat("has the issuer ", QuotedClaim(issuer), ", not sasl.oauthbearer.expected.issuer"));
  if (std::none_of(rules.audiences.begin(), rules.audiences.end(),
                   [&](const std::string& audience) { return MemberHolds(claims, "aud", audience); }))
    return refusal("names no audience of sasl.oauthbearer.expected.audience");
  const std::optional<absl::Time> expires = TimeMember(claims, "exp");
  if (!expires) return refusal("has no expiry time");
  if (*expires + rules.clock_skew <= now) return refusal("expired at " + shown(*expires));
  if (claims.contains("nbf")) {
    const std::optional<absl::Time> begins = TimeMember(claims, "nbf");
    if (!begins) return refusal("has a malformed claim nbf");
    if (*begins - rules.clock_skew > now) return refusal("is not valid before " + shown(*begins));
  }
  std::string subject = TextMember(claims, rules.subject_claim);
  if (subject.empty() || subject.find('\0') != std::string::npos)
    return refusal(absl::StrCat("has no user name in the claim ", QuotedClaim(rules.subject_claim)));
  return VerifiedToken{std::move(subject), *expires > now ? *expires : *expires + rules.clock_skew};
}

bool IsSignedBy(std::string_view token, const cjose_jwk_t* key) {
  cjose_err error = {};
  const std::unique_ptr<cjose_jws_t, decltype(&cjose_jws_release)> jws(
      cjose_jws_import(token.data(), token.size(), &error), &cjose_jws_release);
  const bool verified = jws != nullptr && cjose_jws_verify(jws.get(), key, &error);
  ERR_clear_error();
  return verified;
}

}  // namespace

struct SigningKeys::Key {
  std::string id;
  std::string kind;       // as KeyKindOfAlgorithm
  std::string algorithm;  // empty: any of its kind
  std::unique_ptr<cjose_jwk_t, decltype(&cjose_jwk_release)> jwk;
  size_t signature_bytes = 0;  // a signature of another size is not shown to cjose
};

absl::StatusOr<SigningKeys> SigningKeys::Parse(std::string_view jwks) {
  const TokenJson set = ParseTokenJson(jwks);
  const auto list = set.find("keys");
  if (list == set.end() || !list->is_array())
    return absl::InvalidArgumentError("it is not a JSON Web Key Set: expected {\"keys\": [...]}");
  SigningKeys keys;
  for (const TokenJson& entry : *list) {
    const std::string type = TextMember(entry, "kty");
    if (type != "RSA" && type != "EC") continue;
    if (entry.contains("use") && TextMember(entry, "use") != "sig") continue;
    if (entry.contains("key_ops") && !MemberHolds(entry, "key_ops", "verify")) continue;
    const bool rsa = type == "RSA";
    const std::string first = CanonicalBase64Url(TextMember(entry, rsa ? "n" : "x"));
    const std::string second = CanonicalBase64Url(TextMember(entry, rsa ? "e" : "y"));
    if (first.empty() || second.empty()) continue;
    const TokenJson public_part = {
        {"kty", type}, {"crv", TextMember(entry, "crv")}, {rsa ? "n" : "x", first}, {rsa ? "e" : "y", second}};
    const std::string text = public_part.dump(-1, ' ', false, TokenJson::error_handler_t::replace);
    cjose_err error = {};
    Key key = {TextMember(entry, "kid"),
               rsa ? type : TextMember(entry, "crv"),
               TextMember(entry, "alg"),
               {cjose_jwk_import(text.data(), text.size(), &error), &cjose_jwk_release}};
    ERR_clear_error();
    if (key.jwk == nullptr) continue;
    const size_t bits = cjose_jwk_get_keysize(key.jwk.get(), &error);
    if (rsa && bits < kRsaBitsMin) continue;
    key.signature_bytes = (bits + 7) / 8 * (rsa ? 1 : 2);
    keys.keys_.push_back(std::make_shared<const Key>(std::move(key)));
  }
  return keys;
}

absl::StatusOr<VerifiedToken> SigningKeys::Verify(std::string_view token, const TokenRules& rules,
                                                  absl::Time now) const {
  if (token.size() > kTokenBytesMax) return absl::UnauthenticatedError("the token is larger than 64 KiB");
  const std::vector<std::string_view> segments = parts::Fields(token, '.');
  const TokenJson header = segments.size() == 3 ? ParseTokenSegment(segments[0]) : TokenJson();
  if (!header.is_object()) return absl::UnauthenticatedError("the token is not a signed JSON Web Token");
  const std::string algorithm = TextMember(header, "alg");
  const std::string_view kind = KeyKindOfAlgorithm(algorithm);
  if (kind.empty()) {
    return absl::UnauthenticatedError(absl::StrCat("the token's algorithm ", QuotedClaim(algorithm),
                                                   " is not allowed; use RS256, PS256, ES256 or a longer one"));
  }
  if (header.contains("crit")) return absl::UnauthenticatedError("the token has a critical header extension");
  for (const std::string_view segment : segments) {
    if (segment.empty() || CanonicalBase64Url(segment) != segment)
      return absl::UnauthenticatedError("a part of the token is empty, or is not unpadded base64url");
  }
  const std::string id = TextMember(header, "kid");
  bool known = false;
  for (const std::shared_ptr<const Key>& key : keys_) {
    if (!id.empty() && key->id != id) continue;
    known = true;
    if (key->kind != kind || (!key->algorithm.empty() && key->algorithm != algorithm)) continue;
    if (segments[2].size() * 3 / 4 != key->signature_bytes) continue;
    if (IsSignedBy(token, key->jwk.get())) return CheckClaims(ParseTokenSegment(segments[1]), rules, now);
  }
  if (known && !id.empty()) return absl::UnauthenticatedError("the token's signature is wrong");
  return absl::NotFoundError(absl::StrCat("the token is signed by no known key (its key id is ", QuotedClaim(id), ")"));
}

std::optional<absl::Time> ClaimedExpiry(std::string_view token) {
  const std::vector<std::string_view> segments = parts::Fields(token, '.');
  return segments.size() == 3 ? TimeMember(ParseTokenSegment(segments[1]), "exp") : std::nullopt;
}

std::optional<IssuedToken> ParseTokenResponse(std::string_view body) {
  const TokenJson response = ParseTokenJson(body);
  IssuedToken issued = {TextMember(response, "access_token"), std::nullopt};
  if (issued.token.empty()) return std::nullopt;
  if (const auto seconds = TimeMember(response, "expires_in")) issued.lifetime = *seconds - absl::UnixEpoch();
  return issued;
}

}  // namespace synod::auth
