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
absl::StatusOr<int64_t> ReplaySegment(storage::FileSystem* file_system, const std::string& directory,
                                      const LogState& state, size_t i, TransactionTable* replay) {
  const Segment& segment = state.segments[i];
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                         file_system->Open(absl::StrCat(directory, "/", segment.LogName()), storage::OpenMode::kRead));
  BatchScanner scanner(file.get(), 0, segment.bytes, BatchScanner::Depth::kWhole);
  int64_t next = segment.base_offset;
  for (; scanner.Next(); next = scanner.header().next_offset()) {
    const BatchHeader& batch = scanner.header();
    // No checksum covers the base offset.
    if (batch.base_offset < next || (batch.base_offset > next && !state.gaps) || batch.next_offset() > state.EndOf(i))
      return next;
    if (!TransactionTable::Concerns(batch)) continue;
    replay->Append(batch, scanner.batch(), 0);
    replay->Settle(batch.base_offset);
  }
  if (absl::IsDataLoss(scanner.status())) return next;
  SYNOD_RETURN_IF_ERROR(scanner.status());
  // Recovery shortens a segment, or leaves out the next one, if their data is missing.
  const bool lost = std::any_of(state.damage.begin(), state.damage.end(), [&](const Damage& damage) {
    return damage.from >= next && damage.from < state.EndOf(i);
  });
  return lost ? next : state.EndOf(i);
}

void AddUnreplayed(const std::string& directory, Damage damage, LogState* state) {
  damage.from = std::max(damage.from, state->start_offset);
  if (damage.from >= damage.to) return;
  SLOG_ERROR("{}: cannot restore the transactions of offsets {} to {}, because records are corrupt", directory,
             damage.from, damage.to - 1);
  std::erase_if(state->damage, [&](const Damage& known) { return known.from >= damage.from && known.to <= damage.to; });
  state->AddDamage(damage);
  state->transactions_in_doubt = true;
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
    for (size_t i = first; i < count; ++i) {
      SYNOD_ASSIGN_OR_RETURN(const int64_t readable, ReplaySegment(file_system, directory, *state, i, &replay));
      AddUnreplayed(directory, {readable, state->EndOf(i)}, state);
    }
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
  for (size_t i = 0; i < state->segments.size(); ++i) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t readable, ReplaySegment(file_system, directory, *state, i, &replay));
    // The outcome of the transactions that are open there is unknown, so their records must not be served either.
    if (readable < state->EndOf(i))
      AddUnreplayed(directory, {std::min(readable, replay.first_open_offset()), state->EndOf(i)}, state);
  }
  *state->transactions.mutable_aborted() = std::move(*replay.mutable_aborted());
  return absl::OkStatus();
}

}  // namespace synod::broker::log
