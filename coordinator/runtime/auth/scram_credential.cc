#include "coordinator/runtime/auth/scram_credential.h"

#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/runtime/auth/mechanism_parts.h"

namespace synod::auth {
namespace {

const EVP_MD* ScramMd(ScramHash hash) { return hash == ScramHash::kSha256 ? EVP_sha256() : EVP_sha512(); }
const unsigned char* ScramInput(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
unsigned char* ScramOutput(std::string* text) { return reinterpret_cast<unsigned char*>(text->data()); }

}  // namespace

const char* ScramName(ScramHash hash) { return hash == ScramHash::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512"; }

std::optional<ScramHash> ScramHashOf(std::string_view mechanism) {
  for (const ScramHash hash : kScramHashes) {
    if (mechanism == ScramName(hash)) return hash;
  }
  return std::nullopt;
}

size_t ScramKeyBytes(ScramHash hash) { return hash == ScramHash::kSha256 ? 32 : 64; }

Secret FormatScramCredential(const ScramCredential& credential) {
  return Secret(absl::StrCat(
      "salt=", absl::Base64Escape(credential.salt), ",stored_key=", absl::Base64Escape(credential.stored_key.Reveal()),
      ",server_key=", absl::Base64Escape(credential.server_key.Reveal()), ",iterations=", credential.iterations));
}

std::optional<ScramCredential> ParseScramCredential(ScramHash hash, std::string_view text) {
  ScramCredential credential;
  for (const std::string_view field : parts::Fields(text, ',')) {
    const size_t equals = field.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    const std::string_view name = field.substr(0, equals);
    const absl::string_view value = Sv(field.substr(equals + 1));
    if (name == "iterations") {
      if (!absl::SimpleAtoi(value, &credential.iterations)) return std::nullopt;
      continue;
    }
    std::string bytes;
    if (!absl::Base64Unescape(value, &bytes)) return std::nullopt;
    if (name == "salt") {
      credential.salt = std::move(bytes);
    } else if (name == "stored_key") {
      credential.stored_key = Secret(std::move(bytes));
    } else if (name == "server_key") {
      credential.server_key = Secret(std::move(bytes));
    } else {
      return std::nullopt;
    }
  }
  const size_t size = ScramKeyBytes(hash);
  if (credential.salt.empty() || credential.iterations < kScramMinIterations ||
      credential.stored_key.Reveal().size() != size || credential.server_key.Reveal().size() != size)
    return std::nullopt;
  return credential;
}

Secret SaltPassword(ScramHash hash, const Secret& password, std::string_view salt, int32_t iterations) {
  std::string salted(ScramKeyBytes(hash), '\0');
  SYNOD_CHECK(PKCS5_PBKDF2_HMAC(password.Reveal().data(), static_cast<int>(password.Reveal().size()), ScramInput(salt),
                                static_cast<int>(salt.size()), iterations, ScramMd(hash),
                                static_cast<int>(salted.size()), ScramOutput(&salted)) == 1);
  return Secret(std::move(salted));
}

ScramCredential MakeScramCredential(ScramHash hash, const Secret& salted_password, std::string salt,
                                    int32_t iterations) {
  return {std::move(salt), Secret(ScramDigest(hash, ScramHmac(hash, salted_password.Reveal(), "Client Key"))),
          Secret(ScramHmac(hash, salted_password.Reveal(), "Server Key")), iterations};
}

std::string RandomScramText() {
  std::string seed(32, '\0');
  SYNOD_CHECK(RAND_bytes(ScramOutput(&seed), static_cast<int>(seed.size())) == 1) << "OpenSSL has no randomness";
  return ScramTextOf(seed);
}

std::string ScramTextOf(std::string_view seed) {
  const std::unique_ptr<BIGNUM, decltype(&BN_free)> number(
      BN_bin2bn(ScramInput(seed), static_cast<int>(seed.size()), nullptr), &BN_free);
  SYNOD_CHECK(number != nullptr);
  BN_mask_bits(number.get(), 130);
  std::string text;
  do {
    text.insert(text.begin(), "0123456789abcdefghijklmnopqrstuvwxyz"[BN_div_word(number.get(), 36)]);
  } while (BN_is_zero(number.get()) == 0);
  return text;
}

std::string ScramDigest(ScramHash hash, std::string_view data) {
  std::string digest(ScramKeyBytes(hash), '\0');
  SYNOD_CHECK(EVP_Digest(data.data(), data.size(), ScramOutput(&digest), nullptr, ScramMd(hash), nullptr) == 1);
  return digest;
}

std::string ScramHmac(ScramHash hash, std::string_view key, std::string_view data) {
  std::string mac(ScramKeyBytes(hash), '\0');
  SYNOD_CHECK(HMAC(ScramMd(hash), key.data(), static_cast<int>(key.size()), ScramInput(data), data.size(),
                   ScramOutput(&mac), nullptr) != nullptr);
  return mac;
}

}  // namespace synod::auth
