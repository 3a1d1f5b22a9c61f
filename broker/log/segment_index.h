// Where in a segment a look-up by offset or by time begins: a sparse table, small however large the segment.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

// One entry per `interval` bytes of log. When kMaxEntries are reached every second one goes and the interval doubles,
// so that a table is never more than 16 KB, and a look-up in a segment of 1 GB reads over 1 MB of batches at most.
// Offsets are relative to the segment's base.
class SegmentIndex {
 public:
  static constexpr size_t kMaxEntries = 1024;
  struct Entry {
    uint32_t offset = 0;    // relative base offset of the batch at `position`; not exact: no record behind the batch
                            // before has a lower one
    uint32_t position = 0;  // in the file
    int64_t max_timestamp = -1;  // of all batches before it
    bool operator==(const Entry&) const = default;
  };

  // A batch begins at `position`; it becomes an entry if it is far enough from the last one.
  void Add(const Entry& batch, int64_t interval_bytes);
  // The last entry at or before the relative offset; the start of the segment if there is none.
  Entry ForOffset(int64_t offset) const;
  // The last entry with only lower timestamps before it: the first batch that has `timestamp` or more stands at it or
  // behind.
  Entry ForTime(int64_t timestamp) const;
  // Entries at or behind `position` go.
  void CutAt(uint32_t position);
  void Clear() { *this = SegmentIndex(); }
  const std::vector<Entry>& entries() const { return entries_; }
  size_t memory_bytes() const { return entries_.capacity() * sizeof(Entry); }
  // For a segment of `log_bytes`. Offsets are left out: a rebuilt index has them from headers that may be damaged.
  void CheckInvariants(uint64_t log_bytes) const;

  // docs/internals/formats/partition_log.md. `log_bytes`: size of the segment that it describes.
  std::string Encode(uint64_t log_bytes) const;
  // DataLoss: damaged, or made for another size.
  static absl::StatusOr<SegmentIndex> Decode(std::string_view bytes, uint64_t log_bytes);
  // The entries alone, as part of another file.
  void EncodeEntries(ByteWriter* out) const;
  static SegmentIndex DecodeEntries(ByteReader* in);

 private:
  std::vector<Entry> entries_;
  int64_t interval_ = 0;  // 0: as the caller says
};

}  // namespace synod::broker::log
