// One partition of __consumer_offsets in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace synod::broker::offsets_topic {

// Pure. Keeps the latest record of each key, and the most recently replaced ones, so that a reader that keeps up sees
// every change. It starts at offset 0, its end never falls, and its last record, if it has any, is just below the end.
class CompactedLog {
 public:
  static constexpr size_t kReplacedBytes = 256 << 10;
  static constexpr size_t kKeptTombstones = 1000;

  // A null value is a tombstone.
  void Append(const std::string& key, std::optional<std::string> value, int64_t timestamp_ms);
  // Leaves a gap. Does nothing if the end is there already. REQUIRES: the log holds no records.
  void SkipTo(int64_t offset);
  // Stands for a tombstone that is not kept. REQUIRES: the log holds no records.
  void SkipTombstone() { resumable_offset_ = ++end_offset_; }
  // Drops all records.
  void Clear();
  // If tombstones outnumber both kKeptTombstones and the other keys, drops those from before the previous call.
  void ExpireTombstones();

  int64_t end_offset() const { return end_offset_; }
  // The end for clients. Monitors wait for the record just below it, so a log without records shows 0.
  int64_t high_watermark() const { return entries_.empty() ? 0 : end_offset_; }
  // False beyond the end, and where a reader would miss a tombstone that was dropped.
  bool CanResumeAt(int64_t offset) const {
    return offset == 0 || (offset >= resumable_offset_ && offset <= end_offset_);
  }
  bool HasRecordsFrom(int64_t offset) const { return entries_.lower_bound(offset) != entries_.end(); }
  // Null: the key is missing or deleted.
  const std::string* Find(const std::string& key) const;
  std::vector<std::string> KeysWithPrefix(const std::string& prefix) const;

  // One batch, or nothing if no record follows. Only with `at_least_one` may its first record exceed `max_bytes`.
  std::string Read(int64_t offset, size_t max_bytes, bool at_least_one) const;

  struct TimeMatch {
    int64_t offset = -1;
    int64_t timestamp_ms = -1;
  };
  // The first record that is not older.
  TimeMatch FindTime(int64_t timestamp_ms) const;
  TimeMatch FindLargestTime() const;

 private:
  struct Entry {
    std::string key;
    std::optional<std::string> value;
    int64_t timestamp_ms = 0;

    // An upper bound of its size in a batch.
    size_t bytes() const { return key.size() + (value ? value->size() : 0) + 32; }
  };

  void DropReplaced(size_t keep_bytes);

  std::map<int64_t, Entry> entries_;       // by offset
  std::map<std::string, int64_t> latest_;  // the offset of each key
  std::deque<int64_t> replaced_;
  size_t replaced_bytes_ = 0;
  size_t tombstones_ = 0;  // among the latest
  int64_t end_offset_ = 0;
  int64_t resumable_offset_ = 0;
  int64_t expiry_offset_ = 0;  // the end at the last ExpireTombstones
};

}  // namespace synod::broker::offsets_topic
