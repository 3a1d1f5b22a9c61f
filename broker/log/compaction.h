// Rewrites closed segments so that they hold the newest record of every key (specification section 21,
// cleanup.policy=compact).
//
// A batch from which all records went goes as a whole: offsets have gaps, and a read in a gap gives the batch behind
// it. So no client ever sees an empty batch, which some do not survive. A committed batch always follows a gap, so that
// nobody waits in one.
//
// Aborted batches supersede no key and are removed. A marker is no key either: it expires like a tombstone once no
// batch of its transaction is left (T2).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "broker/log/log_state.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Neighbouring segments that become one.
struct CompactionGroup {
  std::vector<Segment> segments;
  int64_t to = 0;                 // where the range of the last one ends
  bool keeps_last_batch = false;  // the log ends here, and must keep a batch that says so

  // What Run made, in the file CleanedName(from, to) + kCleanedSuffix, synced.
  Segment merged;
  SegmentIndex index;
  int64_t purged_offset = 0;  // after the last expired tombstone or marker that it lacks
  bool changed = false;       // else there is no file: the segment stays as it is
  OffsetRange repaired;       // it has another replica's batches for these offsets (B44)
  bool adds_gaps = true;      // false for a repair whose batches have every offset

  int64_t from() const { return segments.front().base_offset; }
  // Lists `merged` in place of `segments`, and returns it there.
  Segment& ReplaceIn(LogState* state) const;
};

struct CompactionPlan {
  // A pass remembers so many keys at most, in 26 MB of memory. What is left is for the next one.
  static constexpr size_t kMaxKeys = 900'000;

  storage::FileSystem* file_system = nullptr;
  std::string path;  // of the partition
  TopicId topic_id;
  std::vector<CompactionGroup> groups;  // all closed segments that may be cleaned, from the first on
  int64_t cleaned_offset = 0;           // below it every key stands once; Run raises it
  int64_t now_ms = 0;
  int64_t delete_retention_ms = 0;
  int64_t keep_tombstones_from = 0;  // at most cleaned_offset, so that their values are gone from the disk first
  int64_t index_interval_bytes = 4096;
  size_t max_keys = kMaxKeys;
  int64_t limit_offset = INT64_MAX;  // no batch from here on supersedes another
  // Set if it installs a SegmentDraft instead of running. It expires when the log is truncated.
  std::optional<std::weak_ptr<const void>> draft;
  AbortedIndex aborted;
  std::vector<int64_t> last_markers;   // sorted offsets of the markers that are kept for their producers
  int64_t purged_offset = 0;           // the log's
  uint64_t damage_found = 0;           // see SegmentList
  bool removed_markers = false;        // set by Run
  int64_t tombstones_expire_ms = -1;   // set by Run: when the last unexpired tombstone expires; -1: none is left
  int64_t last_held_tombstone = -1;    // set by Run: the offset of the last expired one that it had to keep
  bool directory_sync_failed = false;  // set by Run: its error is fatal (D12)

  // Any thread; touches nothing but files of its own. DataLoss: a batch is damaged.
  absl::Status Run();
};

}  // namespace synod::broker::log
