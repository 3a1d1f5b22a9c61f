#include "broker/log/gap_filler.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/log/batch_scanner.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

using OpenTransactions = std::map<int64_t, OpenTransaction>;  // by producer id

// Until `visit` returns false.
absl::Status ForEachBatch(storage::FileSystem* files, const GapFiller::Extent& extent,
                          absl::FunctionRef<bool(const BatchScanner&)> visit) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, files->Open(extent.path, storage::OpenMode::kRead));
  BatchScanner scanner(file.get(), extent.position, extent.file_bytes, BatchScanner::Depth::kWhole);
  while (scanner.Next()) {
    // The bytes after the last batch may be damage.
    if (scanner.header().base_offset >= extent.end_offset || !visit(scanner) ||
        scanner.header().next_offset() >= extent.end_offset)
      return absl::OkStatus();
  }
  return scanner.status();
}

absl::StatusOr<OpenTransactions> FindOpenAtGap(const GapFiller& filler) {
  OpenTransactions open;
  for (const GapFiller::Extent& extent : filler.extents) {
    if (extent.end_offset > filler.gap.from) break;
    SYNOD_RETURN_IF_ERROR(ForEachBatch(filler.file_system, extent, [&open](const BatchScanner& scanner) {
      const BatchHeader& batch = scanner.header();
      if (batch.control()) {
        open.erase(batch.producer_id);
      } else if (TransactionTable::Concerns(batch)) {
        open.try_emplace(batch.producer_id, OpenTransaction{batch.base_offset, batch.producer_epoch});
      }
      return true;
    }));
  }
  return open;
}

// A committed transaction needs no marker in the gap if the producer's next marker is a commit. The others did end in
// the gap, so there is room for them.
absl::Status DropThoseCommittedLater(const GapFiller& filler, OpenTransactions* committed) {
  OpenTransactions unseen = *committed;
  for (const GapFiller::Extent& extent : filler.extents) {
    if (extent.end_offset <= filler.gap.to || unseen.empty()) continue;
    SYNOD_RETURN_IF_ERROR(ForEachBatch(filler.file_system, extent, [&](const BatchScanner& scanner) {
      const std::optional<TransactionMarker> marker = DecodeMarker(scanner.batch());
      if (marker.has_value() && unseen.erase(marker->producer_id) > 0 && marker->commit)
        committed->erase(marker->producer_id);
      return !unseen.empty();
    }));
  }
  return absl::OkStatus();
}

// By offset.
absl::StatusOr<std::map<int64_t, TransactionMarker>> FindLostMarkers(const GapFiller& filler) {
  SYNOD_ASSIGN_OR_RETURN(OpenTransactions committed, FindOpenAtGap(filler));
  for (const auto& [id, open] : filler.transactions.open_transactions()) {
    if (open.first_offset < filler.gap.from) committed.erase(id);
  }
  // A consumer skips a producer's batches until it meets the marker where the aborted index has it.
  std::map<int64_t, TransactionMarker> markers;
  for (const AbortedTransaction& aborted : filler.transactions.aborted().Overlapping(filler.gap.from, filler.gap.to)) {
    if (aborted.first_offset < filler.gap.from) committed.erase(aborted.producer_id);
    if (aborted.marker_offset < filler.gap.to)
      markers[aborted.marker_offset] = {aborted.producer_id, 0, /*commit=*/false};
  }
  SYNOD_RETURN_IF_ERROR(DropThoseCommittedLater(filler, &committed));
  // Each commit must precede its producer's next abort, so those go first, in that order.
  std::vector<TransactionMarker> commits;
  for (const auto& [offset, abort] : markers) {
    if (const auto open = committed.extract(abort.producer_id))
      commits.push_back({open.key(), open.mapped().epoch, /*commit=*/true});
  }
  for (const auto& [id, open] : committed) commits.push_back({id, open.epoch, /*commit=*/true});
  // Those that do not fit were in a later gap.
  auto next = commits.begin();
  for (int64_t offset = filler.gap.from; offset < filler.gap.to && next != commits.end(); ++offset)
    next += markers.try_emplace(offset, *next).second ? 1 : 0;
  return markers;
}

}  // namespace

std::string StampedAt(std::string batch, int64_t offset, const EpochTable& epochs) {
  const auto header = StampedHeader(batch, offset, std::max(epochs.At(offset), LeaderEpoch(0)));
  return batch.replace(0, header.size(), header.data(), header.size());
}

absl::StatusOr<std::string> GapFiller::Build() const {
  SYNOD_ASSIGN_OR_RETURN(const auto markers, FindLostMarkers(*this));
  std::string batches;
  for (const auto& [offset, marker] : markers) batches += StampedAt(EncodeMarker(marker, timestamp), offset, epochs);
  if (markers.contains(gap.to - 1)) return batches;
  return batches +
         StampedAt(EncodeBatch({.base_timestamp = timestamp, .max_timestamp = timestamp}, ""), gap.to - 1, epochs);
}

}  // namespace synod::broker::log
