// How much of a log directory's disk stays free (B12).
#pragma once

#include <algorithm>
#include <cstdint>

namespace synod::broker {

// Appends stop while less than this is free.
constexpr int64_t DiskReserveBytes(int64_t total_bytes) { return std::min<int64_t>(total_bytes / 16, 64 << 20); }

// What moves may copy to a disk; it can be negative. They leave a second reserve, so that producers can still write.
constexpr int64_t RoomForMoves(int64_t free_bytes, int64_t total_bytes) {
  return free_bytes - 2 * DiskReserveBytes(total_bytes);
}

}  // namespace synod::broker
