// What another replica has of a range of offsets, and which of its batches may enter this log (B44). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/log_state.h"
#include "broker/log/partition_log.h"
#include "broker/model/record_batch.h"

namespace synod::broker::log {

struct RangeCopy {
  OffsetRange range;  // the replica has no other batches with these offsets
  std::string_view batches = {};
  int64_t proven_to = 0;  // the leader epochs show that both logs have the same history below it
  int64_t cleaned_offset = 0, purged_offset = 0, compacted_offset = 0;  // the replica's
  // Its aborted transactions in the range, and its open ones, whose marker offset is INT64_MAX.
  std::vector<AbortedTransaction> uncommitted = {};
};

// The admitted batches, which are all that the log is to have of `range`.
struct Patch {
  OffsetRange range;
  std::vector<BatchHeader> batches = {};
  std::string bytes = {};
  std::vector<AbortedTransaction> aborted = {};  // of its batches, and unknown to the log

  void Append(std::string_view batch);
  // Its batches leave no offset of the range out.
  bool IsDense() const;
};

// Admits the copy from its beginning, as far as it can and as far as it belongs in segment `i`. `purged_offset` is that
// of the log. Only a single batch may exceed `max_bytes`. If it admits nothing, the error says why:
// - InvalidArgument: the first batch is corrupt.
// - FailedPrecondition: the replica may have other records there.
// - Unavailable: it does not know the outcome of a transaction yet.
absl::StatusOr<Patch> AdmitCopy(const LogState& state, size_t i, int64_t purged_offset, const RangeCopy& copy,
                                size_t max_bytes);

}  // namespace synod::broker::log
