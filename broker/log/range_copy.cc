#include "broker/log/range_copy.h"

#include <algorithm>
#include <map>

#include "broker/log/compression/compression.h"
#include "broker/log/gap_filler.h"
#include "broker/log/placeholder.h"
#include "broker/model/transaction_marker.h"

namespace synod::broker::log {
namespace {

const AbortedTransaction* FindTransaction(const std::vector<AbortedTransaction>& all, const BatchHeader& batch) {
  const auto found = std::ranges::find_if(all, [&batch](const AbortedTransaction& each) {
    return each.producer_id == batch.producer_id && each.first_offset <= batch.base_offset &&
           batch.base_offset < each.marker_offset;
  });
  return found == all.end() ? nullptr : &*found;
}

bool HasOnlyTombstones(std::string_view batch) {
  std::string unpacked;
  std::string_view records;
  if (!UnpackRecords(batch, &unpacked, &records).ok()) return false;
  RecordReader reader(records);
  for (Record record; reader.Next(&record);) {
    if (record.value.has_value() || !record.key.has_value()) return false;
  }
  return reader.ok();
}

class Admission {
 public:
  Admission(const LogState& state, size_t i, int64_t purged_offset, const RangeCopy& copy)
      : state_(state),
        i_(i),
        purged_offset_(purged_offset),
        copy_(copy),
        end_(std::min(copy.range.to, state.EndOf(i))),
        uncommitted_(state.transactions.aborted().Overlapping(copy.range.from, end_)) {
    for (const auto& [id, open] : state.transactions.open_transactions())
      uncommitted_.push_back({id, open.first_offset, INT64_MAX});
  }

  absl::StatusOr<Patch> Run(size_t max_bytes) {
    absl::Status stopped = absl::FailedPreconditionError("the other replica may have other records there");
    Patch patch{{copy_.range.from, copy_.range.from}};
    for (std::string_view rest = copy_.batches;;) {
      const BatchHeader batch = rest.size() < kBatchHeaderBytes ? BatchHeader() : BatchHeader::Decode(rest);
      if (!rest.empty() && (!batch.Fault().empty() || batch.size_bytes() > rest.size() ||
                            !ChecksumMatches(rest.substr(0, batch.size_bytes())))) {
        stopped = absl::InvalidArgumentError("the first batch is corrupt");
        break;
      }
      if (rest.empty() || batch.base_offset >= end_) {
        SkipTo(std::min(end_, copy_.proven_to), &patch);
        break;
      }
      if (!Belongs(batch, patch)) break;
      if (!patch.bytes.empty() && patch.bytes.size() + batch.size_bytes() > max_bytes) break;
      const Fate fate = FateOf(batch, rest.substr(0, batch.size_bytes()), &patch);
      if (fate == Fate::kUndecided) {
        stopped = absl::UnavailableError("a transaction is still open");
        break;
      }
      SkipTo(batch.base_offset, &patch);
      if (fate == Fate::kEnters) patch.Append(rest.substr(0, batch.size_bytes()));
      patch.range = {std::min(patch.range.from, batch.base_offset), batch.next_offset()};
      rest.remove_prefix(batch.size_bytes());
    }
    if (patch.range.to <= copy_.range.from) return stopped;
    return patch;
  }

 private:
  enum class Fate : uint8_t { kEnters, kStaysOut, kUndecided };

  // The other replica has no batch before `offset`. It may have removed an abort marker that this log's aborted index
  // still has, and without which a consumer would skip the producer's later transactions.
  void SkipTo(int64_t offset, Patch* patch) const {
    if (offset <= patch->range.to) return;
    std::map<int64_t, int64_t> producers;  // by the offset of the marker
    for (const AbortedTransaction& each : uncommitted_) {
      if (patch->range.to <= each.marker_offset && each.marker_offset < offset)
        producers[each.marker_offset] = each.producer_id;
    }
    for (const auto& [at, producer] : producers)
      patch->Append(StampedAt(EncodeMarker({producer, 0, /*commit=*/false}, FillerTimestamp(state_.segments[i_])), at,
                              state_.epochs));
    patch->range.to = offset;
  }

  bool Belongs(const BatchHeader& batch, const Patch& patch) const {
    const Segment& segment = state_.segments[i_];
    // Only the first batch may begin before the range, and before its segment only if that stands for a lost first one.
    const bool first = patch.range.to == copy_.range.from;
    if (first ? batch.next_offset() <= patch.range.to : batch.base_offset < patch.range.to) return false;
    if (batch.base_offset < segment.base_offset && (i_ > 0 || segment.bytes > 0)) return false;
    if (batch.next_offset() > state_.EndOf(i_) || IsPlaceholder(batch)) return false;
    return LeaderEpoch(batch.leader_epoch) == state_.epochs.At(batch.last_offset()) ||
           batch.next_offset() <= copy_.proven_to;
  }

  // A log that lacked a batch or a marker when it built its table of transactions takes the outcome from the other.
  Fate FateOf(const BatchHeader& batch, std::string_view bytes, Patch* patch) {
    if (!TransactionTable::Concerns(batch) || batch.control() || FindTransaction(uncommitted_, batch) != nullptr)
      return Fate::kEnters;
    if (const AbortedTransaction* const theirs = FindTransaction(copy_.uncommitted, batch)) {
      if (theirs->marker_offset >= state_.end_offset) return Fate::kUndecided;
      if (batch.base_offset < std::max(state_.cleaned_offset, purged_offset_)) return Fate::kStaysOut;
      uncommitted_.push_back(patch->aborted.emplace_back(*theirs));
      return Fate::kEnters;
    }
    // This log may have removed the batch and then its marker. A copy of the log would take it for an open transaction.
    return batch.next_offset() <= purged_offset_ && HasOnlyTombstones(bytes) ? Fate::kStaysOut : Fate::kEnters;
  }

  const LogState& state_;
  const size_t i_;
  const int64_t purged_offset_;
  const RangeCopy& copy_;
  const int64_t end_;
  std::vector<AbortedTransaction> uncommitted_;  // the log's own, as in RangeCopy
};

}  // namespace

void Patch::Append(std::string_view batch) {
  batches.push_back(BatchHeader::Decode(batch));
  bytes.append(batch);
}

bool Patch::IsDense() const {
  int64_t offsets = 0;
  for (const BatchHeader& batch : batches) offsets += batch.last_offset_delta + int64_t{1};
  return offsets == range.to - range.from;
}

absl::StatusOr<Patch> AdmitCopy(const LogState& state, size_t i, int64_t purged_offset, const RangeCopy& copy,
                                size_t max_bytes) {
  return Admission(state, i, purged_offset, copy).Run(max_bytes);
}

}  // namespace synod::broker::log
