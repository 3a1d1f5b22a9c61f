#include "broker/server/sealed_secret.h"

#include <sodium.h>

#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

// The format is in docs/internals/formats/cluster_znodes.md.
constexpr char kSealedPrefix[] = "synod1:";
constexpr size_t kSealPasses = 3;
constexpr size_t kSealMemoryBytes = 8 << 20;
constexpr size_t kSealNonceAt = crypto_pwhash_SALTBYTES;
constexpr size_t kSealBoxAt = kSealNonceAt + crypto_secretbox_NONCEBYTES;
constexpr size_t kSealOverhead = kSealBoxAt + crypto_secretbox_MACBYTES;

using SealKey = std::array<unsigned char, crypto_secretbox_KEYBYTES>;

absl::Status CheckCanSeal(const Secret& encoder_secret) {
  if (sodium_init() < 0) return absl::InternalError("libsodium cannot be initialized");
  if (!encoder_secret.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "secrets are stored only encrypted: set password.encoder.secret in the broker's file");
}

absl::StatusOr<SealKey> DeriveSealKey(const Secret& encoder_secret, const unsigned char* salt) {
  SealKey key{};
  const std::string& text = encoder_secret.Reveal();
  if (crypto_pwhash(key.data(), key.size(), text.data(), text.size(), salt, kSealPasses, kSealMemoryBytes,
                    crypto_pwhash_ALG_ARGON2ID13) != 0)
    return absl::ResourceExhaustedError("there is not enough memory to derive the key");
  return key;
}

}  // namespace

absl::StatusOr<std::string> SealSecret(const Secret& encoder_secret, const std::string& plain) {
  SYNOD_RETURN_IF_ERROR(CheckCanSeal(encoder_secret));
  std::string raw(kSealOverhead + plain.size(), '\0');
  auto* const bytes = reinterpret_cast<unsigned char*>(raw.data());
  randombytes_buf(bytes, kSealBoxAt);
  SYNOD_ASSIGN_OR_RETURN(const SealKey key, DeriveSealKey(encoder_secret, bytes));
  crypto_secretbox_easy(bytes + kSealBoxAt, reinterpret_cast<const unsigned char*>(plain.data()), plain.size(),
                        bytes + kSealNonceAt, key.data());
  return absl::StrCat(kSealedPrefix, absl::Base64Escape(raw));
}

absl::StatusOr<std::string> UnsealSecret(const Secret& encoder_secret, const std::string& sealed) {
  SYNOD_RETURN_IF_ERROR(CheckCanSeal(encoder_secret));
  absl::string_view text = sealed;
  std::string raw;
  if (!absl::ConsumePrefix(&text, kSealedPrefix) || !absl::Base64Unescape(text, &raw) || raw.size() < kSealOverhead)
    return absl::InvalidArgumentError("the stored value was not encrypted by Synod: set it again");
  const auto* const bytes = reinterpret_cast<const unsigned char*>(raw.data());
  SYNOD_ASSIGN_OR_RETURN(const SealKey key, DeriveSealKey(encoder_secret, bytes));
  std::string plain(raw.size() - kSealOverhead, '\0');
  if (crypto_secretbox_open_easy(reinterpret_cast<unsigned char*>(plain.data()), bytes + kSealBoxAt,
                                 raw.size() - kSealBoxAt, bytes + kSealNonceAt, key.data()) != 0)
    return absl::InvalidArgumentError(
        "the stored value was encrypted with another password.encoder.secret: set it again");
  return plain;
}

}  // namespace synod::broker::server
