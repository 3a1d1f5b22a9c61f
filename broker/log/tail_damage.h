// What recovery makes of a last segment that is shorter than its checkpoint says, or has a faulty batch after it (B47).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "broker/log/log_state.h"
#include "broker/log/tail_check.h"
#include "broker/model/record_batch.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// `file`, the last segment of `state`, has only `bytes`. This puts a placeholder in place of what is missing, so that
// the log keeps its end, epochs and transactions. Returns the first missing offset.
absl::StatusOr<int64_t> ReplaceLostTail(storage::File* file, uint64_t bytes, LogState* state);

struct TailFault {
  bool corrupt = false;  // otherwise it is a torn write, which was never synced
  // A header for the corrupt batch with its true size and offsets, if those can be told.
  std::optional<BatchHeader> batch = {};
  // The batch as it was written, if its checksum tells that. It only updates the producers and transactions, and is
  // never served. Without it the batch may be anybody's, so no producer's next sequence number is known.
  std::string contents = {};
  bool may_hide_marker = false;
};

// Examines the bytes that follow the last segment of `state`. An interrupted write ends early or leaves sectors of
// zeros. So a whole batch without such a sector was written completely, and was altered afterwards.
absl::StatusOr<TailFault> ExamineTail(const LogState& state, bool compacted, const TailEvidence& evidence);

}  // namespace synod::broker::log
