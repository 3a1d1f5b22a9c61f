#include "broker/log/segment_index.h"

#include <algorithm>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr std::string_view kIndexMagic = "SYNODIDX";
constexpr uint32_t kIndexVersion = 1;

// Producers may write any timestamp: differences wrap around, and so do the sums that undo them.
int64_t Minus(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
}
int64_t Plus(int64_t a, int64_t b) { return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b)); }

}  // namespace

void SegmentIndex::Add(const Entry& batch, int64_t interval_bytes) {
  const int64_t interval = std::max(interval_, interval_bytes);
  // The start of the segment needs no entry.
  const int64_t last = entries_.empty() ? 0 : entries_.back().position;
  if (batch.position - last < interval || batch.position == 0) return;
  if (entries_.size() == kMaxEntries) {
    for (size_t i = 0; i < kMaxEntries / 2; ++i) entries_[i] = entries_[2 * i + 1];
    entries_.resize(kMaxEntries / 2);
    interval_ = 2 * interval;
    if (batch.position - entries_.back().position < interval_) return;
  }
  entries_.push_back(batch);
}

SegmentIndex::Entry SegmentIndex::ForOffset(int64_t offset) const {
  auto behind = std::upper_bound(entries_.begin(), entries_.end(), offset,
                                 [](int64_t o, const Entry& e) { return o < e.offset; });
  return behind == entries_.begin() ? Entry{} : *std::prev(behind);
}

SegmentIndex::Entry SegmentIndex::ForTime(int64_t timestamp) const {
  auto behind = std::partition_point(entries_.begin(), entries_.end(),
                                     [timestamp](const Entry& e) { return e.max_timestamp < timestamp; });
  return behind == entries_.begin() ? Entry{} : *std::prev(behind);
}

void SegmentIndex::CutAt(uint32_t position) {
  while (!entries_.empty() && entries_.back().position >= position) entries_.pop_back();
}

void SegmentIndex::CheckInvariants(uint64_t log_bytes) const {
  SYNOD_CHECK_LE(entries_.size(), kMaxEntries);
  Entry last;
  for (const Entry& entry : entries_) {
    SYNOD_CHECK_LT(last.position, entry.position);
    SYNOD_CHECK_LT(entry.position, log_bytes);
    SYNOD_CHECK_LE(last.max_timestamp, entry.max_timestamp);
    last = entry;
  }
}

void SegmentIndex::EncodeEntries(ByteWriter* out) const {
  out->Varint(static_cast<uint64_t>(interval_));
  out->Varint(entries_.size());
  Entry last;
  for (const Entry& entry : entries_) {
    out->Varint(entry.offset - last.offset);
    out->Varint(entry.position - last.position);
    out->SignedVarint(Minus(entry.max_timestamp, last.max_timestamp));
    last = entry;
  }
}

SegmentIndex SegmentIndex::DecodeEntries(ByteReader* in) {
  SegmentIndex index;
  index.interval_ = static_cast<int64_t>(in->Varint());
  const uint64_t count = in->Varint();
  if (count > kMaxEntries) in->Fail();
  Entry last;
  for (uint64_t i = 0; i < count && in->ok(); ++i) {
    last.offset += static_cast<uint32_t>(in->Varint());
    last.position += static_cast<uint32_t>(in->Varint());
    last.max_timestamp = Plus(last.max_timestamp, in->SignedVarint());
    index.entries_.push_back(last);
  }
  return index;
}

std::string SegmentIndex::Encode(uint64_t log_bytes) const {
  ByteWriter out;
  out.Append(kIndexMagic);
  out.U32(kIndexVersion);
  out.Varint(log_bytes);
  EncodeEntries(&out);
  out.U32(Crc32c(out.bytes()));
  return out.Take();
}

absl::StatusOr<SegmentIndex> SegmentIndex::Decode(std::string_view bytes, uint64_t log_bytes) {
  constexpr size_t kCrcBytes = 4;
  if (bytes.size() < kCrcBytes) return absl::DataLossError("index: too short");
  const std::string_view covered = bytes.substr(0, bytes.size() - kCrcBytes);
  if (ByteReader(bytes.substr(covered.size())).U32() != Crc32c(covered))
    return absl::DataLossError("index: checksum mismatch");
  ByteReader in(covered);
  if (in.Take(kIndexMagic.size()) != kIndexMagic || in.U32() != kIndexVersion)
    return absl::DataLossError("index: unsupported format version");
  if (in.Varint() != log_bytes) return absl::DataLossError("index: does not match the size of the segment");
  SegmentIndex index = DecodeEntries(&in);
  SYNOD_RETURN_IF_ERROR(in.Finish("index"));
  return index;
}

}  // namespace synod::broker::log
