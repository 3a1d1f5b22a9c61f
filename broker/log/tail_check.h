// Verifies the base offset and the leader epoch of the batches after the checkpoint, which no checksum covers (B33).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/batch_scanner.h"
#include "broker/log/log_state.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

inline constexpr std::string_view kNewCheckpointName = "checkpoint.new";

// The offset up to which gaps need no other proof: the end of a checkpoint that was not renamed yet, or INT64_MAX if
// the log has lost its checkpoint; -1: none. `checkpoint_offset` is that of the usable checkpoint, or -1.
absl::StatusOr<int64_t> ConfirmedEnd(storage::FileSystem* file_system, const std::string& directory,
                                     const std::vector<std::string>& names, int64_t checkpoint_offset);

// What can confirm a batch of the segment that is being recovered.
struct TailEvidence {
  storage::File* file = nullptr;
  uint64_t file_bytes = 0;
  int64_t next_segment = -1;  // its base offset; -1: there is none
  int64_t confirmed_end = -1;
};

// Whether the scanner's batch may be added to `state`. One that follows a gap needs a successor that it does not
// overlap, or a checkpoint. One that begins a leader epoch must not be followed by an earlier epoch.
absl::StatusOr<bool> IsConfirmed(const LogState& state, const BatchScanner& scanner, const TailEvidence& evidence);

}  // namespace synod::broker::log
