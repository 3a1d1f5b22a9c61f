// What a server keeps of a SCRAM password (RFC 5802), and Kafka's text for it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coordinator/base/secret.h"

namespace synod::auth {

// The numbers are those of Kafka's protocol.
enum class ScramHash : uint8_t { kSha256 = 1, kSha512 = 2 };
inline constexpr std::array<ScramHash, 2> kScramHashes = {ScramHash::kSha256, ScramHash::kSha512};

// Kafka's limits for a new credential.
inline constexpr int32_t kScramMinIterations = 4096;
inline constexpr int32_t kScramMaxIterations = 16384;

// "SCRAM-SHA-256" or "SCRAM-SHA-512".
const char* ScramName(ScramHash hash);
std::optional<ScramHash> ScramHashOf(std::string_view mechanism);
// Of a key, a proof and a salted password.
size_t ScramKeyBytes(ScramHash hash);

struct ScramCredential {
  std::string salt;
  Secret stored_key;
  Secret server_key;
  int32_t iterations = 0;
};

// "salt=BASE64,stored_key=BASE64,server_key=BASE64,iterations=N"
Secret FormatScramCredential(const ScramCredential& credential);
// nullopt: it is malformed, has keys of another hash, or has fewer than kScramMinIterations.
std::optional<ScramCredential> ParseScramCredential(ScramHash hash, std::string_view text);

// Slow. The password is taken as it is: Kafka does not apply SASLprep.
Secret SaltPassword(ScramHash hash, const Secret& password, std::string_view salt, int32_t iterations);
ScramCredential MakeScramCredential(ScramHash hash, const Secret& salted_password, std::string salt,
                                    int32_t iterations);

// 130 bits in base 36, which is how Kafka's tools make salts and nonces: random ones, or those of `seed`.
std::string RandomScramText();
std::string ScramTextOf(std::string_view seed);

// RFC 5802's H and HMAC.
std::string ScramDigest(ScramHash hash, std::string_view data);
std::string ScramHmac(ScramHash hash, std::string_view key, std::string_view data);

}  // namespace synod::auth
