// Java's JKS format, which OpenSSL does not read. Integers are big-endian.
//
//   store:       magic:4 version:4 count:4 entry... SHA1(password, "Mighty Aphrodite", all before):20
//   entry:       kind:4 alias:text date:8, then for kind 1 key:blob count:4 certificate..., for kind 2 one certificate
//   certificate: type:text (only in version 2) der:blob
//   text, blob:  a length of 2 and 4 bytes, then the bytes
#include <openssl/sha.h>

#include <optional>

#include "coordinator/base/bytes.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/utf8.h"
#include "coordinator/tls/openssl.h"
#include "coordinator/tls/store.h"

namespace synod::tls {
namespace {

constexpr size_t kJksDigestSize = SHA_DIGEST_LENGTH;
constexpr uint32_t kJksKeyEntry = 1;
constexpr uint32_t kJksCertificateEntry = 2;

uint32_t TakeJksNumber(ByteReader& in, size_t size) {
  uint32_t number = 0;
  for (const char byte : in.Take(size)) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::string_view TakeJksBytes(ByteReader& in, size_t length_size) { return in.Take(TakeJksNumber(in, length_size)); }

// UTF-16BE. A byte that is not UTF-8 is taken as Latin-1.
std::string JksPassword(std::string_view text) {
  std::string wide;
  const auto append = [&wide](char32_t unit) { wide += {static_cast<char>(unit >> 8), static_cast<char>(unit)}; };
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    const char32_t character = length == 0 ? static_cast<unsigned char>(text[0]) : CodePoint(text.substr(0, length));
    text.remove_prefix(length == 0 ? 1 : length);
    if (character > 0xffff) append(0xd800 + ((character - 0x10000) >> 10));
    append(character > 0xffff ? 0xdc00 + (character & 0x3ff) : character);
  }
  return wide;
}

std::string JksDigest(std::string prefix, std::string_view bytes) {
  prefix += bytes;
  std::string digest(kJksDigestSize, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(prefix.data()), prefix.size(),
       reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

// An EncryptedPrivateKeyInfo holds a salt, the key XORed with a chain of digests of the salt, and a digest of the key.
std::optional<Secret> DecryptJksKey(std::string_view der, const std::string& password) {
  const Owned<X509_SIG, X509_SIG_free> info(FromDer(der, d2i_X509_SIG));
  ERR_clear_error();
  if (info == nullptr) return std::nullopt;
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(info.get(), nullptr, &octets);
  const std::string_view sealed = BytesOf(octets);
  if (sealed.size() <= 2 * kJksDigestSize) return std::nullopt;
  std::string pad(sealed.substr(0, kJksDigestSize));
  std::string key(sealed.substr(kJksDigestSize, sealed.size() - 2 * kJksDigestSize));
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % kJksDigestSize == 0) pad = JksDigest(password, pad);
    key[i] ^= pad[i % kJksDigestSize];
  }
  if (!sealed.ends_with(JksDigest(password, key))) return std::nullopt;
  return Secret(std::move(key));
}

}  // namespace

absl::StatusOr<StoreContents> ParseJks(std::string_view bytes, const StoreAccess& access) {
  ByteReader in(bytes);
  const uint32_t magic = TakeJksNumber(in, 4);
  const uint32_t version = TakeJksNumber(in, 4);
  if (magic != 0xfeedfeed || (version != 1 && version != 2)) in.Fail();
  StoreContents contents;
  std::vector<std::string_view> sealed_keys;
  for (uint32_t entries = TakeJksNumber(in, 4); entries > 0 && in.ok(); --entries) {
    const uint32_t kind = TakeJksNumber(in, 4);
    if (kind != kJksKeyEntry && kind != kJksCertificateEntry) in.Fail();
    TakeJksBytes(in, 2);
    in.Take(8);
    if (kind == kJksKeyEntry) sealed_keys.push_back(TakeJksBytes(in, 4));
    const uint32_t count = kind == kJksKeyEntry ? TakeJksNumber(in, 4) : 1;
    for (uint32_t i = 0; i < count && in.ok(); ++i) {
      if (version == 2) TakeJksBytes(in, 2);
      contents.certificates.emplace_back(TakeJksBytes(in, 4));
      if (i == 0) contents.trusted.push_back(contents.certificates.back());
    }
  }
  const std::string_view covered = bytes.substr(0, bytes.size() - in.remaining());
  const std::string_view digest = in.Take(kJksDigestSize);
  if (!in.ok()) return absl::InvalidArgumentError("the JKS store is incomplete or damaged");
  if (!access.password.empty() &&
      digest != JksDigest(JksPassword(access.password.Reveal()) + "Mighty Aphrodite", covered))
    return absl::InvalidArgumentError("the password is wrong, or the JKS store is damaged");
  if (!access.read_keys) return contents;
  for (const std::string_view sealed : sealed_keys) {
    if (std::optional<Secret> key = DecryptJksKey(sealed, JksPassword(access.key_password.Reveal())))
      contents.keys.push_back(*std::move(key));
  }
  if (contents.keys.empty() && !sealed_keys.empty()) {
    return absl::InvalidArgumentError(access.key_password.empty()
                                          ? "the private key is encrypted, but no password is set"
                                          : "the password of the private key is wrong");
  }
  return contents;
}

}  // namespace synod::tls
