#include "coordinator/cli/stores/object_cipher.h"

#include <sodium.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {
namespace {

constexpr size_t kKeyFileBytesMax = 1 << 20;
constexpr char kKeyContext[] = "synodobj";
constexpr size_t kKeyIdDigits = 16;

constexpr size_t kSegmentBytes = 16 << 10;
constexpr size_t kTagBytes = crypto_aead_xchacha20poly1305_ietf_ABYTES;
constexpr size_t kRandomNonceBytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES - sizeof(uint64_t);
constexpr uint32_t kCipherVersion = 1;
constexpr std::string_view kCipherMagic = "SYNODEO";
constexpr size_t kCheckedTrailerBytes = kRandomNonceBytes + kKeyIdDigits + 8;
constexpr size_t kCipherTrailerBytes = kCheckedTrailerBytes + 4 + kCipherMagic.size();

unsigned char* Unsigned(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* Unsigned(const char* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }

std::optional<ObjectKey> ParseObjectKey(absl::string_view text) {
  unsigned char master[crypto_kdf_KEYBYTES], id[crypto_kdf_BYTES_MIN];
  size_t size = 0;
  if (sodium_hex2bin(master, sizeof master, text.data(), text.size(), nullptr, &size, nullptr) != 0 &&
      sodium_base642bin(master, sizeof master, text.data(), text.size(), nullptr, &size, nullptr,
                        sodium_base64_VARIANT_ORIGINAL) != 0)
    return std::nullopt;
  if (size != sizeof master) return std::nullopt;
  ObjectKey key;
  crypto_kdf_derive_from_key(key.secret.data(), key.secret.size(), 1, kKeyContext, master);
  crypto_kdf_derive_from_key(id, sizeof id, 2, kKeyContext, master);
  key.id = absl::BytesToHexString({reinterpret_cast<const char*>(id), kKeyIdDigits / 2});
  return key;
}

size_t CountSegments(size_t plain) { return std::max<size_t>(1, (plain + kSegmentBytes - 1) / kSegmentBytes); }

// Segments are numbered from the object's end, so only the one with the highest number can be short.
size_t SizeOfSegment(size_t plain, size_t number) { return std::min(kSegmentBytes, plain - number * kSegmentBytes); }

std::string NonceOfSegment(std::string_view trailer, size_t number) {
  ByteWriter out;
  out.Append(trailer.substr(0, kRandomNonceBytes));
  out.U64(number);
  return std::string(out.bytes());
}

struct CipherTrailer {
  std::string bytes, key_id;
  size_t plain = 0;
};

// Its checksum tells a damaged key id from an unknown one. The tags authenticate it.
absl::StatusOr<CipherTrailer> ReadCipherTrailer(std::string_view bytes) {
  if (bytes.size() < kCipherTrailerBytes || !bytes.ends_with(kCipherMagic))
    return absl::DataLossError("it is truncated, or not encrypted");
  CipherTrailer trailer{.bytes = std::string(bytes.substr(bytes.size() - kCipherTrailerBytes)), .key_id = ""};
  ByteReader in(trailer.bytes);
  in.Take(kRandomNonceBytes);
  trailer.key_id = in.Take(kKeyIdDigits);
  trailer.plain = in.U32();
  const uint32_t version = in.U32();
  if (in.U32() != Crc32c(std::string_view(trailer.bytes).substr(0, kCheckedTrailerBytes)))
    return absl::DataLossError("the checksum of its trailer does not match");
  if (version != kCipherVersion)
    return absl::FailedPreconditionError(absl::StrCat("its encryption version ", version, " needs a later release"));
  if (!std::ranges::all_of(trailer.key_id, absl::ascii_isxdigit)) return absl::DataLossError("its key id is malformed");
  return trailer;
}

}  // namespace

absl::StatusOr<std::vector<ObjectKey>> ReadKeyFile(const std::string& path) {
  const auto wrong = [&path](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat("--key-file ", path, ": ", why...));
  };
  if (sodium_init() < 0) return absl::InternalError("libsodium cannot be initialized");
  const absl::StatusOr<std::string> read = ReadSmallFile(path, kKeyFileBytesMax);
  if (!read.ok()) return wrong("cannot read it: ", read.status().message());
  std::string text = *read;
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) return wrong("it is UTF-16; save it as UTF-8");
  text = absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}});
  std::vector<ObjectKey> keys;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(absl::StripPrefix(text, "\xEF\xBB\xBF"), '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    const std::optional<ObjectKey> key = ParseObjectKey(line);
    if (!key.has_value())
      return wrong("line ", number,
                   " is not a key of 32 bytes in hexadecimal or Base64, as from `openssl rand -hex 32`");
    keys.push_back(*key);
  }
  if (keys.empty()) return wrong("it has no key; for a new store, create one with `openssl rand -hex 32`");
  return keys;
}

size_t EncryptedBytes(size_t plain) { return plain + CountSegments(plain) * kTagBytes + kCipherTrailerBytes; }

size_t EncryptedTailBytes(size_t plain) {
  return EncryptedBytes(CountSegments(std::min(plain, kObjectBytesMax)) * kSegmentBytes);
}

std::string EncryptObject(const ObjectKey& key, const std::string& name, std::string_view plain, std::string object) {
  char random[kRandomNonceBytes];
  randombytes_buf(random, sizeof random);
  ByteWriter trailer;
  trailer.Append({random, sizeof random});
  trailer.Append(key.id);
  trailer.U32(static_cast<uint32_t>(plain.size()));
  trailer.U32(kCipherVersion);
  trailer.U32(Crc32c(trailer.bytes()));
  trailer.Append(kCipherMagic);
  const std::string bound = std::string(trailer.bytes()) + name;

  object.clear();
  object.reserve(EncryptedBytes(plain.size()));
  for (size_t number = CountSegments(plain.size()), from = 0; number-- > 0;) {
    const size_t size = SizeOfSegment(plain.size(), number), to = object.size();
    object.resize(to + size + kTagBytes);
    crypto_aead_xchacha20poly1305_ietf_encrypt(Unsigned(&object[to]), nullptr, Unsigned(plain.data() + from), size,
                                               Unsigned(bound.data()), bound.size(), nullptr,
                                               Unsigned(NonceOfSegment(bound, number).c_str()), key.secret.data());
    from += size;
  }
  object.append(trailer.bytes());
  return object;
}

absl::StatusOr<std::string> KeyIdOfObject(std::string_view bytes) {
  SYNOD_ASSIGN_OR_RETURN(const CipherTrailer trailer, ReadCipherTrailer(bytes));
  return trailer.key_id;
}

absl::StatusOr<std::string> DecryptObject(const ObjectKey& key, const std::string& name, std::string bytes,
                                          size_t tail) {
  SYNOD_ASSIGN_OR_RETURN(const CipherTrailer trailer, ReadCipherTrailer(bytes));
  const size_t wanted = tail == 0 ? trailer.plain : std::min(tail, trailer.plain);
  const size_t whole = EncryptedBytes(trailer.plain);
  if (bytes.size() != (tail == 0 ? whole : std::min(whole, EncryptedTailBytes(tail))))
    return absl::DataLossError("its size has changed");
  const std::string bound = trailer.bytes + name;
  size_t to = 0;
  for (size_t number = CountSegments(wanted), from = 0; number-- > 0;) {
    const size_t size = SizeOfSegment(trailer.plain, number);
    unsigned char* const segment = Unsigned(&bytes[from]);
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(
            segment, nullptr, nullptr, segment, size + kTagBytes, Unsigned(bound.data()), bound.size(),
            Unsigned(NonceOfSegment(bound, number).c_str()), key.secret.data()) != 0)
      return absl::DataLossError("it fails authentication, so it was changed or was written under another name");
    std::memmove(&bytes[to], segment, size);
    from += size + kTagBytes;
    to += size;
  }
  bytes.resize(to);
  bytes.erase(0, to - wanted);
  return bytes;
}

}  // namespace synod::stores
