// Random bytes for the tests of streams.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>

#include "coordinator/base/random.h"

namespace synod::net {

// 24 MiB. Generated once and word by word, because single bytes take seconds under a sanitizer.
inline const std::string& Payload() {
  static const std::string kBytes = [] {
    Random random(1);
    std::string bytes(24 << 20, '\0');
    for (size_t at = 0; at < bytes.size(); at += sizeof(uint64_t)) {
      const uint64_t word = random.Next();
      std::memcpy(&bytes[at], &word, sizeof(word));
    }
    return bytes;
  }();
  return kBytes;
}

}  // namespace synod::net
