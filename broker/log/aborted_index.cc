#include "broker/log/aborted_index.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"

namespace synod::broker::log {
namespace {

void EncodeAborted(const std::vector<AbortedTransaction>& entries, ByteWriter* out) {
  out->Varint(entries.size());
  uint64_t producer = 0;
  uint64_t marker = 0;
  for (const AbortedTransaction& entry : entries) {
    out->SignedVarint(static_cast<int64_t>(static_cast<uint64_t>(entry.producer_id) - producer));
    out->Varint(static_cast<uint64_t>(entry.marker_offset) - marker);
    producer = static_cast<uint64_t>(entry.producer_id);
    marker = static_cast<uint64_t>(entry.marker_offset);
    out->Varint(marker - static_cast<uint64_t>(entry.first_offset));
  }
}

template <typename Visit>
void DecodeAborted(ByteReader* in, const Visit& visit) {
  uint64_t producer = 0;
  uint64_t marker = 0;
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    producer += static_cast<uint64_t>(in->SignedVarint());
    marker += in->Varint();
    visit(AbortedTransaction{static_cast<int64_t>(producer), static_cast<int64_t>(marker - in->Varint()),
                             static_cast<int64_t>(marker)});
  }
}

template <typename Visit>
void VisitBlock(const AbortedIndex::Block& block, const Visit& visit) {
  SYNOD_CHECK(block.bytes != nullptr);
  ByteReader in(*block.bytes);
  DecodeAborted(&in, visit);
}

// The first entry or block whose marker is at or after `offset`.
template <typename List>
auto FromMarker(List& list, int64_t offset) {
  return std::partition_point(list.begin(), list.end(),
                              [offset](const auto& item) { return item.marker_offset < offset; });
}

constexpr auto kBeginsEarlier = [](const AbortedTransaction& a, const AbortedTransaction& b) {
  return a.first_offset < b.first_offset;
};

}  // namespace

void AbortedIndex::Add(const AbortedTransaction& aborted) {
  recent_.push_back(aborted);
  if (recent_.size() < kBlockEntries) return;
  ByteWriter out;
  EncodeAborted(recent_, &out);
  blocks_.push_back({std::min_element(recent_.begin(), recent_.end(), kBeginsEarlier)->first_offset,
                     aborted.marker_offset, Crc32c(out.bytes()), std::make_shared<const std::string>(out.bytes())});
  recent_.clear();
}

void AbortedIndex::Insert(const AbortedTransaction& aborted) {
  if (aborted.marker_offset < dropped_below_) return;
  std::vector<AbortedTransaction> later = Overlapping(aborted.marker_offset + 1, INT64_MAX);
  std::ranges::sort(later, {}, &AbortedTransaction::marker_offset);
  CutFrom(aborted.marker_offset);
  Add(aborted);
  for (const AbortedTransaction& entry : later) Add(entry);
}

std::vector<AbortedTransaction> AbortedIndex::Overlapping(int64_t from, int64_t to) const {
  from = std::max(from, dropped_below_);
  std::vector<AbortedTransaction> found;
  const auto take = [&](const AbortedTransaction& entry) {
    if (entry.marker_offset >= from && entry.first_offset < to) found.push_back(entry);
  };
  for (auto block = FromMarker(blocks_, from); block != blocks_.end(); ++block) {
    if (block->first_offset < to) VisitBlock(*block, take);
  }
  std::for_each(FromMarker(recent_, from), recent_.end(), take);
  if (!std::is_sorted(found.begin(), found.end(), kBeginsEarlier))
    std::sort(found.begin(), found.end(), kBeginsEarlier);
  return found;
}

bool AbortedIndex::MayCover(int64_t producer_id, int64_t offset) const {
  return offset < dropped_below_ ||
         std::ranges::count(Overlapping(offset, offset + 1), producer_id, &AbortedTransaction::producer_id) > 0;
}

void AbortedIndex::CutFrom(int64_t offset) {
  if (const auto block = FromMarker(blocks_, offset); block != blocks_.end()) {
    recent_.clear();
    VisitBlock(*block, [this](const AbortedTransaction& entry) {
      if (entry.marker_offset >= dropped_below_) recent_.push_back(entry);
    });
    blocks_.erase(block, blocks_.end());
  }
  recent_.erase(FromMarker(recent_, offset), recent_.end());
  dropped_below_ = std::min(dropped_below_, offset);
}

void AbortedIndex::DropBelow(int64_t offset) {
  dropped_below_ = std::max(dropped_below_, offset);
  blocks_.erase(blocks_.begin(), FromMarker(blocks_, offset));
  recent_.erase(recent_.begin(), FromMarker(recent_, offset));
}

void AbortedIndex::CheckInvariants(int64_t end_offset) const {
  SYNOD_CHECK_LT(recent_.size(), kBlockEntries);
  int64_t last_marker = -1;
  const auto check = [&](const auto& item) {
    SYNOD_CHECK_LT(item.first_offset, item.marker_offset);
    SYNOD_CHECK_LT(last_marker, item.marker_offset);
    last_marker = item.marker_offset;
  };
  for (const Block& block : blocks_) {
    SYNOD_CHECK(block.bytes != nullptr);
    check(block);
  }
  std::ranges::for_each(recent_, check);
  SYNOD_CHECK_LT(last_marker, end_offset);
}

bool AbortedIndex::Load(size_t i, std::string bytes) {
  if (bytes.empty() || Crc32c(bytes) != blocks_[i].crc) return false;
  blocks_[i].bytes = std::make_shared<const std::string>(std::move(bytes));
  return true;
}

void AbortedIndex::Encode(ByteWriter* out) const {
  out->SignedVarint(dropped_below_);
  out->Varint(blocks_.size());
  for (const Block& block : blocks_) {
    out->SignedVarint(block.first_offset);
    out->SignedVarint(block.marker_offset);
    out->U32(block.crc);
  }
  EncodeAborted(recent_, out);
}

AbortedIndex AbortedIndex::Decode(ByteReader* in) {
  AbortedIndex index;
  index.dropped_below_ = in->SignedVarint();
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) {
    index.blocks_.push_back({in->SignedVarint(), in->SignedVarint(), in->U32(), nullptr});
  }
  DecodeAborted(in, [&index](const AbortedTransaction& entry) { index.recent_.push_back(entry); });
  return index;
}

}  // namespace synod::broker::log
