#include "broker/log/tail_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/log/purged_offset.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {

absl::StatusOr<int64_t> ConfirmedEnd(storage::FileSystem* file_system, const std::string& directory,
                                     const std::vector<std::string>& names, int64_t checkpoint_offset) {
  const auto has = [&names](std::string_view name) { return std::ranges::find(names, name) != names.end(); };
  if (checkpoint_offset < 0 && (has(kCheckpointName) || has(kPurgedOffsetName))) return INT64_MAX;
  if (!has(kNewCheckpointName)) return int64_t{-1};
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes,
                         ReadOrFail(file_system, absl::StrCat(directory, "/", Sv(kNewCheckpointName))));
  const absl::StatusOr<LogState> state = LogState::Decode(bytes);
  return state.ok() && state->gaps ? state->end_offset : -1;
}

absl::StatusOr<bool> IsConfirmed(const LogState& state, const BatchScanner& scanner, const TailEvidence& evidence) {
  const BatchHeader& batch = scanner.header();
  const bool after_gap = batch.base_offset > state.end_offset && batch.next_offset() != evidence.confirmed_end;
  const bool new_epoch = LeaderEpoch(batch.leader_epoch) != state.epochs.LastWritten(state.end_offset);
  if (!after_gap && !new_epoch) return true;
  BatchScanner ahead(evidence.file, scanner.next_position(), evidence.file_bytes, BatchScanner::Depth::kWhole);
  if (!ahead.Next()) {
    if (!ahead.status().ok() && !absl::IsDataLoss(ahead.status())) return ahead.status();
    return !after_gap || batch.next_offset() <= std::max(evidence.next_segment, evidence.confirmed_end);
  }
  const BatchHeader next = ahead.header();
  if (next.base_offset < batch.next_offset()) return !after_gap;
  if (next.leader_epoch >= batch.leader_epoch) return true;
  // One of the two is wrong. A third batch may tell that it is the second, unless that fits the batches before them.
  if (LeaderEpoch(next.leader_epoch) == state.epochs.LastWritten(state.end_offset)) return false;
  if (ahead.Next()) return ahead.header().leader_epoch == batch.leader_epoch;
  return ahead.status().ok() || absl::IsDataLoss(ahead.status()) ? absl::StatusOr<bool>(false) : ahead.status();
}

}  // namespace synod::broker::log
