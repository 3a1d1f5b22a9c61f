// How much of a long search runs.
#pragma once

#include <algorithm>
#include <cstdlib>

namespace synod {

// SYNOD_SEARCH_PERCENT of `full` seeds or cases, and at least one. CI sets the variable where the whole search takes
// too long (SHARE in tests/functions.cmake). Without it, as in `scripts/test.sh --long`, the search runs in full.
template <typename Count>
Count SearchShare(Count full) {
  const char* const text = std::getenv("SYNOD_SEARCH_PERCENT");
  const auto percent = static_cast<Count>(text == nullptr ? 100 : std::strtoul(text, nullptr, 10));
  return std::max<Count>(full * percent / 100, 1);
}

}  // namespace synod
