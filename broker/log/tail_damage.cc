#include "broker/log/tail_damage.h"

#include <algorithm>
#include <bit>
#include <string>
#include <string_view>

#include "broker/log/batch_scanner.h"
#include "broker/log/placeholder.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr size_t kSectorBytes = 512;
// A sector that reached the disk while it was being written ends in zeros. So many count as that.
constexpr size_t kTornZeros = 32;
constexpr size_t kExaminedBytesMax = 128 << 20;
// In a batch header.
constexpr size_t kBaseOffsetBytes = 8, kLengthEnd = 12, kChecksummedFrom = 21;

// Where a single flipped bit would explain the wrong checksum of `batch`. A CRC is linear, so the difference between
// the stored and the computed one depends only on how far the bit is from the end.
std::optional<size_t> FindFlippedBit(std::string_view batch) {
  constexpr uint32_t kCastagnoli = 0x82F63B78;
  const uint32_t difference = BatchHeader::Decode(batch).crc ^ Crc32c(batch.substr(kChecksummedFrom));
  if (std::popcount(difference) == 1) return 8 * (kChecksummedFrom - 1);  // somewhere in the checksum itself
  uint32_t effect = kCastagnoli;
  for (size_t bit = 8 * batch.size(); bit > 8 * kChecksummedFrom; --bit) {
    if (effect == difference) return bit - 1;
    effect = (effect >> 1) ^ ((effect & 1) != 0 ? kCastagnoli : 0);
  }
  return std::nullopt;
}

// `batch` with its true length and with what its checksum covers as it was written. Empty if that cannot be told.
std::string RestoreContents(std::string_view batch) {
  std::string restored(batch);
  for (size_t i = kBaseOffsetBytes; i < kLengthEnd; ++i)
    restored[i] = static_cast<char>((batch.size() - kLengthEnd) >> (8 * (kLengthEnd - 1 - i)));
  if (ChecksumMatches(batch)) return restored;
  const std::optional<size_t> bit = FindFlippedBit(batch);
  if (!bit.has_value()) return "";
  restored[*bit / 8] = static_cast<char>(restored[*bit / 8] ^ (1 << (*bit % 8)));
  return restored;
}

class TailExamination {
 public:
  // `bytes` begin with the faulty batch, and have at least its header.
  TailExamination(const LogState& state, const TailEvidence& evidence, std::string_view bytes)
      : state_(state), evidence_(evidence), bytes_(bytes), header_(BatchHeader::Decode(bytes)) {}

  TailFault Run(bool compacted) const {
    // A crash has brought back the name of a deleted segment.
    const Segment& segment = state_.segments.back();
    if (segment.bytes == 0 && segment.base_offset < state_.end_offset) return {};
    const size_t size = FindSize();
    if (size == 0 || IsTorn(bytes_.substr(0, size))) return {};
    const std::optional<BatchHeader> next = IntactBatchAt(size);
    const bool ends_file = position() + size == evidence_.file_bytes;
    const int64_t end = FindEnd(next.has_value() ? next->base_offset : ends_file ? evidence_.next_segment : -1);
    // A follower may have copied a real gap, whose checkpoint was not synced yet.
    const bool unconfirmed_gap = size == header_.size_bytes() && ChecksumMatches(bytes_.substr(0, size)) &&
                                 header_.base_offset > state_.end_offset && (compacted || state_.gaps);
    if (end < 0) return {.corrupt = !unconfirmed_gap};
    const LeaderEpoch last = state_.epochs.LastWritten(state_.end_offset);
    LeaderEpoch epoch(header_.leader_epoch);
    if (epoch < last || (next.has_value() && next->leader_epoch < epoch.value())) {
      if (!next.has_value() || next->leader_epoch != last.value()) return {.corrupt = true};
      // In the order 0, 1, 0, 1, either of the middle two may be the wrong one.
      const std::optional<BatchHeader> third = IntactBatchAt(size + next->size_bytes());
      if (epoch > last && third.has_value() && third->leader_epoch == epoch.value()) return {.corrupt = true};
      epoch = last;
    }
    TailFault fault{.corrupt = true, .contents = RestoreContents(bytes_.substr(0, size))};
    fault.batch = fault.contents.empty() ? BatchHeader() : BatchHeader::Decode(fault.contents);
    fault.batch->base_offset = state_.end_offset;
    fault.batch->batch_length = static_cast<int32_t>(size - kLengthEnd);
    fault.batch->leader_epoch = epoch.value();
    fault.batch->last_offset_delta = static_cast<int32_t>(end - state_.end_offset - 1);
    fault.may_hide_marker = fault.contents.empty() && (header_.control() || size == EncodeMarker({}, 0).size());
    return fault;
  }

 private:
  uint64_t position() const { return state_.segments.back().bytes; }
  bool Fits(size_t size) const { return size >= kBatchHeaderBytes && size <= bytes_.size(); }

  std::optional<BatchHeader> IntactBatchAt(size_t at) const {
    if (bytes_.size() - at < kBatchHeaderBytes) return std::nullopt;
    const BatchHeader batch = BatchHeader::Decode(bytes_.substr(at));
    const bool intact = batch.Fault().empty() && batch.size_bytes() <= bytes_.size() - at &&
                        ChecksumMatches(bytes_.substr(at, batch.size_bytes()));
    return intact ? std::optional(batch) : std::nullopt;
  }

  // 0: the bytes are no whole batch.
  size_t FindSize() const {
    const size_t claimed = header_.size_bytes();
    if (Fits(claimed) && (ChecksumMatches(bytes_.substr(0, claimed)) || IntactBatchAt(claimed).has_value()))
      return claimed;
    // One byte of the length may be wrong.
    for (int shift = 0; shift < 32; shift += 8) {
      for (uint32_t flipped = 1; flipped <= 0xFF; ++flipped) {
        const size_t size = kLengthEnd + (static_cast<uint32_t>(header_.batch_length) ^ (flipped << shift));
        if (!Fits(size) || (size < bytes_.size() && !IntactBatchAt(size).has_value())) continue;
        if (ChecksumMatches(bytes_.substr(0, size))) return size;
      }
    }
    return Fits(claimed) && header_.base_offset == state_.end_offset ? claimed : 0;
  }

  bool IsTorn(std::string_view batch) const {
    const bool matches = ChecksumMatches(batch);
    // Records may have zeros of their own.
    const size_t flipped = matches ? SIZE_MAX : FindFlippedBit(batch).value_or(SIZE_MAX);
    for (size_t from = 0, to = 0; from < (matches ? 1 : batch.size()); from = to) {
      to = std::min(batch.size(), from + kSectorBytes - (position() + from) % kSectorBytes);
      const size_t zeros_from = to - std::min(to - from, kTornZeros);
      if (batch.substr(zeros_from, to - zeros_from).find_first_not_of('\0') != std::string_view::npos) continue;
      // These bytes of the expected base offset are zeros anyway.
      if (to <= kBaseOffsetBytes && state_.end_offset >> (8 * (kBaseOffsetBytes - to)) == 0) continue;
      if (matches) return zeros_from < kChecksummedFrom;
      if (flipped == SIZE_MAX || (zeros_from <= flipped / 8 && flipped / 8 < to)) return true;
    }
    return false;
  }

  // The offset after the batch, if two sources agree on it; otherwise -1. `successor` is -1 if there is none.
  int64_t FindEnd(int64_t successor) const {
    const int64_t from = state_.end_offset;
    const int64_t by_delta = header_.last_offset_delta + int64_t{1};
    if (successor < 0) {
      const bool agree = header_.record_count == by_delta && by_delta > 0 && header_.base_offset <= from;
      return agree ? from + by_delta : -1;
    }
    const int64_t count = successor - from;
    if (count <= 0 || successor - state_.segments.back().base_offset > INT32_MAX) return -1;
    return count == by_delta || count == header_.record_count || header_.base_offset == successor - by_delta ? successor
                                                                                                             : -1;
  }

  const LogState& state_;
  const TailEvidence& evidence_;
  const std::string_view bytes_;
  const BatchHeader header_;
};

}  // namespace

absl::StatusOr<int64_t> ReplaceLostTail(storage::File* file, uint64_t bytes, LogState* state) {
  Segment& segment = state->segments.back();
  BatchScanner scanner(file, 0, bytes, BatchScanner::Depth::kHeaders);
  int64_t end = segment.base_offset;
  segment.bytes = 0;
  // No checksum covers a base offset. An earlier start may have written the placeholder and no checkpoint.
  while (scanner.Next() && scanner.header().base_offset >= end && !IsPlaceholder(scanner.header()) &&
         scanner.header().next_offset() < state->end_offset) {
    end = scanner.header().next_offset();
    segment.bytes = scanner.next_position();
  }
  if (!scanner.status().ok() && !absl::IsDataLoss(scanner.status())) return scanner.status();
  state->index.CutAt(static_cast<uint32_t>(segment.bytes));
  if (segment.largest_timestamp_offset >= end) segment.largest_timestamp_offset = -1;
  const std::string placeholder = EncodePlaceholder(end, state->end_offset, state->epochs.At(state->end_offset - 1));
  SYNOD_RETURN_IF_ERROR(file->WriteAt(segment.bytes, placeholder));
  segment.bytes += placeholder.size();
  SYNOD_RETURN_IF_ERROR(file->Truncate(segment.bytes));
  SYNOD_RETURN_IF_ERROR(AsFatal(file->Sync()));
  // The file may have had records after those that the checkpoint knows.
  state->gaps = state->end_in_doubt = true;
  return end;
}

absl::StatusOr<TailFault> ExamineTail(const LogState& state, bool compacted, const TailEvidence& evidence) {
  const uint64_t position = state.segments.back().bytes;
  std::string bytes(std::min<uint64_t>(evidence.file_bytes - position, kExaminedBytesMax), '\0');
  const absl::StatusOr<size_t> got = evidence.file->Read(position, bytes.size(), bytes.data());
  if (!got.ok()) return AsReadError(got.status());
  if (*got < kBatchHeaderBytes) return TailFault();
  return TailExamination(state, evidence, std::string_view(bytes).substr(0, *got)).Run(compacted);
}

}  // namespace synod::broker::log
