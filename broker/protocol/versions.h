// The versions of requests that a broker serves, and the choice of one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

namespace synod::broker::protocol {

// Both inclusive.
struct Versions {
  int16_t oldest = 0, newest = 0;
};
using ServedVersions = std::map<int16_t, Versions>;  // by API key, from an ApiVersions response

// The newest of `usable` that the broker serves.
inline std::optional<int16_t> NewestServed(const ServedVersions& served, int16_t api_key, Versions usable) {
  const auto range = served.find(api_key);
  if (range == served.end()) return std::nullopt;
  const int16_t version = std::min(usable.newest, range->second.newest);
  return version >= std::max(usable.oldest, range->second.oldest) ? std::optional(version) : std::nullopt;
}

}  // namespace synod::broker::protocol
