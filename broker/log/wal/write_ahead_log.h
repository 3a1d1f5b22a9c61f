// The write-ahead log of one log directory: small appends of all its partitions become durable with one sync (B29).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/log/wal/sync_latch.h"
#include "broker/log/wal/wal_format.h"
#include "broker/log/wal/wal_ring.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::log {

// Loop thread only. Replicas are named by the path of their directory. Invariants:
// - A file is reused only after the segments of its entries are synced. That is the *flush*.
// - A frame is written only after the previous one is synced.
// - Every replica of which a replay would find an entry is in replicas_.
class WriteAheadLog {
 public:
  // `latch` is parts.runner.
  WriteAheadLog(const WalRing::Parts& parts, const SyncLatch* latch);
  WriteAheadLog(const WriteAheadLog&) = delete;

  // ---- one frame at a time ----
  // More is cheaper to sync in its segment than to write twice.
  uint64_t max_batch_bytes() const;
  // Whether Add may follow. If not, and the frame is empty, on_progress tells when to ask again, unless stuck().
  bool HasRoom(uint64_t batch_bytes);
  bool stuck() const { return ring_.stuck(); }
  // Sets the entry's name, and reads its batches from `segment`. False: they are not in memory.
  // REQUIRES: all before them is durable.
  bool Add(const std::string& replica, WalEntry entry, storage::File* segment, uint64_t batch_bytes);
  // Begins the frame with the release that ReleaseSoon asked for. False: there is none.
  bool AddRelease();
  bool wants_release() const { return !to_release_.empty(); }
  // Writes and syncs what was added. `done` runs on the loop, never inside this call or after a failure; with false if
  // the disk had no space.
  void Commit(absl::AnyInvocable<void(bool)> done);

  // ---- for the replicas ----
  // The segment of its entries is synced.
  void OnFlushed(const std::string& replica);
  // Its directory has been deleted.
  void OnDeleted(const std::string& replica);
  // The same, but it is kept in quarantine (B30). Syncs its segment in the background, which spares the loop that sync
  // in Release. `then` runs on the loop, perhaps inside this call, and not after a failure.
  void OnKept(const std::string& replica, absl::AnyInvocable<void()> then);
  // Syncs the segment of its entries, if it has any, and voids them durably. Call it before bytes of its segments
  // change, its directory is renamed, or another takes the name. After a shortage it can be repeated.
  absl::Status Release(const std::string& replica);
  // Whether a replay could write to a segment of the replica whose base offset is below `offset`.
  bool MayReplayBelow(const std::string& replica, int64_t offset) const;
  // Voids the replica's entries with the next frame, if their segment is synced and no other replica is named before
  // then. Repeat it while MayReplayBelow.
  void ReleaseSoon(const std::string& replica);

  // Not OK: a sync in the directory has failed, so no later one proves anything.
  absl::Status status() const;
  // Stops all work, and leaves the files to a replay.
  void Abandon();
  // Syncs the segments, and deletes the files. Only the destructor may follow.
  absl::Status Close();
  uint64_t flushed_segments() const { return flushed_segments_; }
  void CheckInvariants() const;

 private:
  struct Replica {
    uint64_t file = 0;     // that has its last entry
    int64_t segment = -1;  // of that entry; -1: it is synced
    TopicId topic_id;
    bool deleted = false;
    bool flushing = false;  // by FlushNextKept
    // The lowest segment that a replay could write to; INT64_MAX: none. It takes only that of the last entry.
    int64_t replayed_segment = INT64_MAX;
  };
  using Sync = std::function<absl::Status()>;  // for any thread

  bool NeedsFlush(const Replica& replica) const { return replica.segment >= 0 && replica.file >= ring_.flushed(); }
  std::vector<Sync> SegmentsToFlush() const;
  void MaybeFlush();
  void FlushNext();
  void FlushNextKept();
  void RetryOrFail(const absl::Status& status, absl::AnyInvocable<void()> retry);
  Sync SegmentSync(const std::string& replica) const;
  Sync DirectorySync() const;
  absl::Status WriteReleases(const std::vector<std::string>& replicas);

  const WalRing::Parts parts_;
  const SyncLatch* const latch_;
  WalRing ring_;
  absl::flat_hash_map<std::string, Replica> replicas_;
  std::string to_release_;
  // The replicas whose replayed_segment changes when the frame is durable, with the new values in order.
  std::vector<std::pair<std::string, int64_t>> superseded_;
  // The disk queue may hold it until the frame is synced. Pages that are never used cost nothing.
  const std::shared_ptr<char[]> frame_{new char[parts_.options.file_bytes]};
  uint64_t frame_bytes_ = 0;
  ByteWriter head_;  // of one entry
  uint64_t frame_room_ = 0;
  bool committing_ = false;     // the last frame may not be synced
  std::vector<Sync> to_flush_;  // from the back
  int flushing_ = 0;            // syncs that run
  uint64_t flush_before_ = 0;   // a file
  uint64_t flushed_segments_ = 0;
  std::deque<std::pair<std::string, absl::AnyInvocable<void()>>> kept_;  // the first is being synced
  bool abandoned_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::log
