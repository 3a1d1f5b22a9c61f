// The aborted transactions of one partition, in the order of their markers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/log/partition_log.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

// Older entries are packed into immutable blocks, which copies of the index share and a checkpoint only names. So
// neither a checkpoint nor a start encodes or decodes more than kBlockEntries entries. No input or output:
// aborted_files.h stores the blocks.
class AbortedIndex {
 public:
  static constexpr size_t kBlockEntries = 4096;
  struct Block {
    int64_t first_offset = 0;   // the lowest of its entries
    int64_t marker_offset = 0;  // of its last entry
    uint32_t crc = 0;
    std::shared_ptr<const std::string> bytes;  // null between Decode and Load
  };

  void Add(const AbortedTransaction& aborted);
  // As Add, for a marker anywhere. It replaces an entry for the same marker.
  void Insert(const AbortedTransaction& aborted);
  // Those that overlap the offsets [from, to), sorted by first offset.
  std::vector<AbortedTransaction> Overlapping(int64_t from, int64_t to) const;
  // Whether the producer's finished batch at `offset` was aborted, or lies where entries were dropped.
  bool MayCover(int64_t producer_id, int64_t offset) const;
  // Both go by the offset of the marker.
  void CutFrom(int64_t offset);
  void DropBelow(int64_t offset);
  // For a log that ends at `end_offset`. Decodes no block.
  void CheckInvariants(int64_t end_offset) const;

  const std::vector<Block>& blocks() const { return blocks_; }
  // False: `bytes` are not those of block i.
  bool Load(size_t i, std::string bytes);
  void Encode(ByteWriter* out) const;
  // Every block must be loaded before the result is searched or cut.
  static AbortedIndex Decode(ByteReader* in);

 private:
  std::vector<Block> blocks_;
  std::vector<AbortedTransaction> recent_;  // after the blocks
  int64_t dropped_below_ = 0;               // the first block may still hold such entries
};

}  // namespace synod::broker::log
