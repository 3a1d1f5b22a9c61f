// The N of `server.N`, which is what people and clients see, and the ServerId that stands for it inside.
//
// ServerId(0) means "no server" in memory, on disk and between peers, so server.0 has the largest ServerId. For every
// other server the two are equal.
#pragma once

#include <cstdint>
#include <limits>

#include "coordinator/base/ids.h"

namespace synod {

inline constexpr ServerId kServerZero{std::numeric_limits<uint32_t>::max()};
inline constexpr uint32_t kMaxServerNumber = kServerZero.value() - 1;

// REQUIRES number <= kMaxServerNumber.
constexpr ServerId ServerWithNumber(uint32_t number) { return number == 0 ? kServerZero : ServerId(number); }
// Also 0 for "no server".
constexpr uint32_t ServerNumber(ServerId server) { return server == kServerZero ? 0 : server.value(); }

}  // namespace synod
