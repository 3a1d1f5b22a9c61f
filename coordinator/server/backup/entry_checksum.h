// Recognizes the entry at which an archive ends. Index and term are not enough: an ensemble that was started from old
// copies of its directories has the same id, and writes other entries with the same indexes and terms.
#pragma once

#include <cstdint>

#include "coordinator/raft/consensus/types.h"

namespace synod::backup {

// A backup lacks the payload of its last entry, but has that entry's log clock, which counts microseconds.
uint32_t LogClockChecksum(uint64_t log_clock_us);
// Whether `checksum` is the CRC-32C of the entry's payload, or the LogClockChecksum of its batch. An entry without
// commands has no log clock, and matches any checksum.
bool MatchesChecksum(const consensus::Entry& entry, uint32_t checksum);

}  // namespace synod::backup
