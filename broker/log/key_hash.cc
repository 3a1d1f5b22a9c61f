#include "broker/log/key_hash.h"

#include <sodium/crypto_shorthash_siphash24.h>

#include <array>

namespace synod::broker::log {

// The function is a pure computation with one implementation, so it does not depend on sodium_init, which would read
// the random device.
KeyHash HashKey(std::string_view key, const KeyHash& secret) {
  const std::array<uint64_t, 2> secret_words = {secret.first, secret.second};
  std::array<uint64_t, 2> hash;
  static_assert(sizeof secret_words == crypto_shorthash_siphashx24_KEYBYTES);
  static_assert(sizeof hash == crypto_shorthash_siphashx24_BYTES);
  crypto_shorthash_siphashx24(reinterpret_cast<unsigned char*>(hash.data()),
                              reinterpret_cast<const unsigned char*>(key.data()), key.size(),
                              reinterpret_cast<const unsigned char*>(secret_words.data()));
  return {hash[0], hash[1]};
}

}  // namespace synod::broker::log
