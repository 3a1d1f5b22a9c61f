#include "broker/log/transaction_replay.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "broker/log/batch_scanner.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// Appends segment i to `replay`. Returns the offset up to which it was readable.
absl::StatusOr<int64_t> ReplayIntact(storage::FileSystem* file_system, const std::string& directory,
                                     const LogState& state, size_t i, TransactionTable* replay) {
  const Segment& segment = state.segments[i];
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                         file_system->Open(absl::StrCat(directory, "/", segment.LogName()), storage::OpenMode::kRead));
  // The bytes of known damage may be absent, or look intact.
  const auto damage = std::ranges::upper_bound(state.damage, segment.base_offset, {}, &Damage::to);
  const int64_t end = damage == state.damage.end() ? state.EndOf(i) : std::min(state.EndOf(i), damage->from);
  BatchScanner scanner(file.get(), 0, segment.bytes, BatchScanner::Depth::kWhole);
  int64_t next = segment.base_offset;
  for (; scanner.Next(); next = scanner.header().next_offset()) {
    const BatchHeader& batch = scanner.header();
    // No checksum covers the base offset.
    if (batch.base_offset < next || (batch.base_offset > next && !state.gaps) || batch.next_offset() > end) return next;
    if (!TransactionTable::Concerns(batch)) continue;
    replay->Append(batch, scanner.batch(), 0);
    replay->Settle(batch.base_offset);
  }
  if (absl::IsDataLoss(scanner.status())) return next;
  SYNOD_RETURN_IF_ERROR(scanner.status());
  return std::max(next, end);
}

// The rest of a corrupt segment becomes damage. So do the transactions that are open there, whose outcome is unknown.
absl::Status ReplaySegment(storage::FileSystem* file_system, const std::string& directory, size_t i, LogState* state,
                           TransactionTable* replay) {
  SYNOD_ASSIGN_OR_RETURN(const int64_t readable, ReplayIntact(file_system, directory, *state, i, replay));
  if (readable >= state->EndOf(i)) return absl::OkStatus();
  const Damage damage{std::max(std::min(readable, replay->first_open_offset()), state->start_offset), state->EndOf(i)};
  replay->ForgetOpen();
  if (damage.from >= damage.to) return absl::OkStatus();
  SLOG_ERROR("{}: cannot restore the transactions of offsets {} to {}, because records are corrupt", directory,
             damage.from, damage.to - 1);
  state->AddDamage(damage);
  return absl::OkStatus();
}

}  // namespace

absl::Status CutTransactions(storage::FileSystem* file_system, const std::string& directory, LogState* state) {
  TransactionTable& table = state->transactions;
  const int64_t end = state->end_offset;
  state->gap_end = std::min(state->gap_end, end);
  if (end >= table.settled_offset()) {
    table.CutFrom(end);
    return absl::OkStatus();
  }
  const size_t count = state->segments.size();
  size_t first = 0;
  if (count > 0)
    first = static_cast<size_t>(std::max<ptrdiff_t>(state->SegmentOf(state->segments.back().first_open_offset), 0));
  for (;; first -= std::min(first, count - first)) {
    TransactionTable replay;
    for (size_t i = first; i < count; ++i)
      SYNOD_RETURN_IF_ERROR(ReplaySegment(file_system, directory, i, state, &replay));
    if (first > 0 && table.NeedsLongerReplay(end, replay, state->segments[first].base_offset)) continue;
    table.CutFrom(end, replay);
    return absl::OkStatus();
  }
}

absl::StatusOr<bool> MayUndoAbortFromBelow(storage::FileSystem* file_system, const std::string& directory,
                                           const LogState& state, const LogState& truncated, int64_t offset) {
  absl::flat_hash_set<int64_t> ended;  // producers with a marker after the truncation point
  for (size_t i = 0; i < state.segments.size(); ++i) {
    if (state.EndOf(i) <= truncated.end_offset) continue;
    const Segment& segment = state.segments[i];
    SYNOD_ASSIGN_OR_RETURN(
        const std::unique_ptr<storage::File> file,
        file_system->Open(absl::StrCat(directory, "/", segment.LogName()), storage::OpenMode::kRead));
    const uint64_t kept_bytes = i < truncated.segments.size() ? truncated.segments[i].bytes : 0;
    BatchScanner scanner(file.get(), kept_bytes, segment.bytes, BatchScanner::Depth::kHeaders);
    while (scanner.Next()) {
      const int64_t producer = scanner.header().producer_id;
      if (!scanner.header().control() || !ended.insert(producer).second) continue;
      if (truncated.transactions.LastMarker(producer).value_or(StoredMarker()).offset + 1 >= offset) continue;
      BatchScanner whole(file.get(), scanner.position(), scanner.next_position(), BatchScanner::Depth::kWhole);
      const std::optional<TransactionMarker> marker = whole.Next() ? DecodeMarker(whole.batch()) : std::nullopt;
      if (!marker.has_value() || !marker->commit) return true;
    }
    if (absl::IsDataLoss(scanner.status())) return true;
    SYNOD_RETURN_IF_ERROR(scanner.status());
  }
  return false;
}

absl::Status RebuildAbortedIndex(storage::FileSystem* file_system, const std::string& directory, LogState* state) {
  TransactionTable replay;
  for (size_t i = 0; i < state->segments.size(); ++i)
    SYNOD_RETURN_IF_ERROR(ReplaySegment(file_system, directory, i, state, &replay));
  *state->transactions.mutable_aborted() = std::move(*replay.mutable_aborted());
  return absl::OkStatus();
}

}  // namespace synod::broker::log
