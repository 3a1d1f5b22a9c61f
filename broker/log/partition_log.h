// The log of one partition on disk: record batches in offset order, in segments, exactly as they go over the wire (B5).
//
// Layout and recovery: docs/internals/formats/partition_log.md. One object owns the directory and every file in it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "broker/log/rewind_state.h"
#include "broker/log/segment_check.h"
#include "broker/model/agreed_start.h"
#include "broker/model/error_code.h"
#include "broker/model/file_records.h"
#include "broker/model/ids.h"
#include "broker/model/topic_settings.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/owned_bytes.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

struct Appended {
  ErrorCode error = ErrorCode::kNone;
  std::string message;       // with an error, for people
  int64_t base_offset = -1;  // of this batch; of the first one when it is a known duplicate
  int64_t last_offset = -1;
  int64_t append_time_ms = -1;  // with log_append_time
  bool duplicate = false;       // nothing was appended: it is there already
};

struct EpochEnd {
  LeaderEpoch epoch = kNoEpoch;
  int64_t end_offset = -1;
};

struct TimeMatch {
  int64_t timestamp_ms = -1;
  int64_t offset = -1;  // -1: none
  LeaderEpoch epoch = kNoEpoch;
};

// What one retention check deleted.
struct DeletedSegments {
  size_t count = 0;
  int64_t bytes = 0;
  const char* cause = "";  // the limit that the newest of them had passed
};

// How far the topic's retention allows a log to be erased.
struct Expiry {
  int64_t offset = 0;
  // The same, as far as the remaining segments prove it without the erased ones. At most `offset`.
  int64_t provable_offset = 0;
  const char* cause = "";  // as in DeletedSegments
};

// A transaction with a batch in the log, and no marker yet.
struct OpenTransaction {
  int64_t first_offset = -1;
  int16_t epoch = -1;  // the producer's, in the first batch
  bool operator==(const OpenTransaction&) const = default;
};

struct AbortedTransaction {
  int64_t producer_id = -1;
  int64_t first_offset = -1;
  int64_t marker_offset = -1;
  bool operator==(const AbortedTransaction&) const = default;
};

struct StoredMarker {
  int32_t number = -1;
  int64_t offset = -1;
  bool operator==(const StoredMarker&) const = default;
};

// For DescribeProducers; -1 where there is none.
struct ProducerStatus {
  int64_t producer_id = -1;
  int16_t epoch = -1;
  int32_t last_sequence = -1;  // in this epoch
  int64_t last_timestamp = -1;
  int32_t marker_number = -1;  // of its last marker
  int64_t first_offset = -1;   // of its open transaction
  bool operator==(const ProducerStatus&) const = default;
};

// The offsets [from, to).
struct OffsetRange {
  int64_t from = 0;
  int64_t to = 0;
  bool operator==(const OffsetRange&) const = default;
};

struct UnreadableSegment {
  int64_t base_offset = 0;
  std::string path;
  int64_t end_offset = 0;
};

class LogFiles;
class RangeRepair;

// Loop thread only, except where said. After an error of a write or sync the object is dead and must be closed (B23):
// every absl::Status returned here is such an error unless a method says otherwise; each names the path.
// The exception is a shortage (shortage.h): the log is intact, and the call can be repeated later (B12).
// The same holds for a read error (read_error.h) of the reading methods and TruncateTo (B27).
class PartitionLog {
 public:
  // Opens or creates the directory `path`. `clean`: the broker ended in order, so files are trusted as they are and
  // nothing is scanned; otherwise the tail behind the last checkpoint is read and cut at the last good batch.
  // `topic_id` is written into a new directory. FailedPrecondition: the directory belongs to another topic id
  // (RemoveTree is the way out). Damage of data that had been synced is no error here: see damaged_from().
  static absl::StatusOr<std::unique_ptr<PartitionLog>> Open(LogFiles* files, std::string path, const TopicId& topic_id,
                                                            const TopicSettings& settings, bool clean, int64_t now_ms);
  // The same with LogFiles of its own, for tools and tests.
  static absl::StatusOr<std::unique_ptr<PartitionLog>> Open(storage::FileSystem* file_system, std::string path,
                                                            const TopicId& topic_id, const TopicSettings& settings,
                                                            bool clean, int64_t now_ms);
  virtual ~PartitionLog() = default;

  // ---- writing ----
  // One batch that has passed BatchValidator, at the end, stamped with offset and `epoch`. Checks its size, its header
  // and the producer's sequence, not its records; a refusal changes nothing.
  virtual absl::StatusOr<Appended> AppendAsLeader(const OwnedBytes& batch, LeaderEpoch epoch, int64_t now_ms) = 0;
  // The same for a marker, which is never refused.
  virtual absl::StatusOr<Appended> AppendMarker(const TransactionMarker& marker, LeaderEpoch epoch, int64_t now_ms) = 0;
  // Whether AppendAsLeader checks this producer's sequence: it has written records here, and has not expired.
  virtual bool KnowsProducer(int64_t producer_id) const = 0;
  // Whole batches as another replica's log has them, the first at end_offset(). All are checked (sizes, CRC, offsets in
  // order) before any is written. InvalidArgument: bad bytes, nothing was written; not fatal: fetch again.
  // After a shortage some of the first batches may have been appended.
  virtual absl::Status AppendAsFollower(const OwnedBytes& batches, int64_t now_ms) = 0;
  // Everything from `offset` on goes (a batch that contains it too), durably, before this returns; what stays need
  // not be synced. The log is no shorter than start_offset(). Damage from there on is forgotten, and so is a doubt
  // about the end.
  virtual absl::Status TruncateTo(int64_t offset) = 0;
  // The same, but the end is in doubt afterwards. No crash leaves the shorter log without that.
  virtual absl::Status TruncateInDoubt(int64_t offset) = 0;
  // All data goes; the log begins anew at `offset`.
  virtual absl::Status StartAnewAt(int64_t offset) = 0;
  // Records below `offset` are not served any more (DeleteRecords, or the leader's start moved). A crash may
  // bring them back until synced_start_offset() has followed.
  virtual absl::Status RaiseStart(int64_t offset) = 0;
  // The log should start at this lower offset, so the records up to its present start count as damage. Durable when it
  // returns.
  virtual absl::Status LowerStart(int64_t offset) = 0;
  // How far this release has raised the start on purpose. A higher start may be an earlier release's view of lost
  // files.
  virtual int64_t erased_offset() const = 0;
  // If the log was opened without a checkpoint: the offset from which it had erased nothing on purpose.
  virtual std::optional<int64_t> start_without_checkpoint() const = 0;
  // The agreed start that this replica applies (B39). It becomes durable no later than the next start offset.
  virtual absl::Status SetStoredStart(const StoredStart& start) = 0;
  virtual const StoredStart& stored_start() const = 0;

  // ---- syncing (GroupCommit calls these) ----
  // Where the log ended when a sync began.
  struct SyncPoint {
    int64_t offset = 0;
    int64_t segment = -1;  // the base offset of the active one; -1: none, or its name may not be durable
    uint64_t position = 0;
    uint64_t cut = 0;  // how often the log had been truncated: a sync covers nothing written after a later cut
  };
  // What one sync covers.
  struct SyncWork {
    std::vector<std::shared_ptr<storage::File>> files;  // to be synced, in any order, on any thread
    std::vector<std::string> paths;                     // as well, by SyncPath: files that are not held open meanwhile
    std::vector<std::string> directories;               // as well, by file_system->SyncDirectory
    storage::FileSystem* file_system = nullptr;
    SyncPoint end;
    bool checkpoint = false;  // a new checkpoint is among the files
    bool empty() const { return files.empty() && paths.empty() && directories.empty(); }
  };
  // At most one at a time; then FinishSync on the loop once all of it is synced.
  virtual absl::StatusOr<SyncWork> BeginSync() = 0;
  virtual absl::Status FinishSync(const SyncWork& work) = 0;
  // The bytes that are not synced, if the write-ahead log can stand in for their sync: they are all in the active
  // segment, and its name is durable.
  virtual std::optional<uint64_t> shareable_bytes() const = 0;
  // Adds them to the write-ahead log's frame; nullopt: they are not at hand. It may overlap BeginSync.
  virtual std::optional<SyncPoint> BeginSharedSync() = 0;
  virtual void FinishSharedSync(const SyncPoint& point) = 0;
  // BeginSync would write one.
  virtual bool checkpoint_due() const = 0;
  // Everything below is on the disk. What this replica may say it has (B6).
  virtual int64_t synced_offset() const = 0;
  // No crash brings back a record below it (B34). It reaches start_offset() after two syncs, if the disk has room.
  virtual int64_t synced_start_offset() const = 0;
  // The next sync also writes the checkpoint that makes the next Open quick, if the one on the disk is old. For many
  // logs at once, before a stop: ask each, SyncQueue::Sync each, then CloseCleanly has nothing left to do.
  virtual void WantCheckpoint() = 0;
  // Whether the directory and its topic id survive a power failure. If not, the next sync sees to it, also without
  // records.
  virtual bool RequireDurableDirectory() = 0;

  // ---- reading ----
  // Nobody waits for the disk: Unavailable, from Read, FindTime and FindLargestTime, says that a part of what they need
  // is not in memory, and changes nothing. LoadMissing gives the work for another thread after which it is worth asking
  // again; a search that has to go on gets there sooner with some bytes `ahead`.
  virtual absl::AnyInvocable<void()> LoadMissing(size_t ahead) = 0;
  virtual int64_t start_offset() const = 0;
  virtual int64_t end_offset() const = 0;  // of the next record
  virtual int64_t size_bytes() const = 0;
  // Where to go on when Read gives nothing at `offset`: after the damage there, or else at the next damage or segment.
  virtual int64_t SkipUnreadable(int64_t offset) const = 0;
  // Appends to `out` whole batches from the one that contains `offset` on, none that reaches `limit_offset` or beyond,
  // at most `max_bytes` bytes; with `at_least_one` the first batch is given even if it is larger. Returns the number of
  // bytes. OutOfRange: `offset` is not within [start_offset, end_offset]. DataLoss: what stands there is damaged;
  // neither is fatal.
  virtual absl::StatusOr<size_t> Read(int64_t offset, int64_t limit_offset, size_t max_bytes, bool at_least_one,
                                      std::string* out) = 0;
  // The batches that Read would give, left in their file. Null: use Read, because they are few or small, not in
  // memory, need their checksums verified, or something is wrong with them.
  virtual std::shared_ptr<const FileRecords> ReadInPlace(int64_t offset, int64_t limit_offset, size_t max_bytes,
                                                         bool at_least_one) = 0;
  // The offset after the last batch that Read or ReadInPlace gave.
  virtual int64_t last_read_end() const = 0;
  // How many bytes Read could give, without reading: exact to a batch or more (for min_bytes).
  virtual size_t ReadableBytes(int64_t offset, int64_t limit_offset) const = 0;
  // First record with a timestamp of at least `timestamp_ms` below `limit_offset`.
  virtual absl::StatusOr<TimeMatch> FindTime(int64_t timestamp_ms, int64_t limit_offset) = 0;
  // The record with the largest timestamp.
  virtual absl::StatusOr<TimeMatch> FindLargestTime(int64_t limit_offset) = 0;

  // ---- damage ----
  // What is known to be corrupt or missing although it had been synced. The ranges are sorted, end within the log, and
  // do not touch each other. What stands after them can be read.
  virtual const std::vector<OffsetRange>& damage() const = 0;
  // Recovery found that the log may have been longer than it is. This is stored with the next checkpoint.
  virtual bool end_in_doubt() const = 0;
  virtual void SetEndInDoubt(bool in_doubt) = 0;
  // The first damaged offset, or else the end offset if that is in doubt; -1: neither.
  int64_t damaged_from() const {
    return !damage().empty() ? damage().front().from : end_in_doubt() ? end_offset() : -1;
  }
  // The part of the first damage that lies at or after `offset` and the start offset.
  std::optional<OffsetRange> NextDamage(int64_t offset) const;
  virtual RangeRepair& repair() = 0;
  // From now on a read verifies the checksums of all present batches, also of those that were just written.
  virtual void DistrustPageCache() = 0;
  // A segment in which Read or TruncateTo met a read error. That is no damage: it is not stored, and every read asks
  // the disk again.
  virtual std::optional<UnreadableSegment> unreadable_segment() const = 0;
  virtual void ForgetUnreadableSegment() = 0;
  // Work for another thread that verifies the next batches on the device (B46). `place` must be within the log.
  virtual absl::StatusOr<SegmentCheck> PlanCheck(const SegmentCheck::Place& place) = 0;

  // ---- transactions (T10) ----
  virtual bool has_held_transactions() const = 0;
  // By producer id.
  virtual const std::map<int64_t, OpenTransaction>& open_transactions() const = 0;
  // nullopt: the producer has none here, or has expired.
  virtual std::optional<StoredMarker> LastMarker(int64_t producer_id) const = 0;
  // Sorted by producer id.
  virtual std::vector<ProducerStatus> Producers() const = 0;
  // Those that overlap the offsets [from, to), sorted by first offset.
  virtual std::vector<AbortedTransaction> AbortedTransactions(int64_t from, int64_t to) const = 0;
  // Call when the high watermark rises. Truncating a marker below it needs a scan afterwards.
  virtual void SettleMarkers(int64_t high_watermark) = 0;
  // The high watermark has been at least here. The next two methods are exact from this offset on.
  virtual int64_t settled_offset() const = 0;
  // The lower of `high_watermark` and the first offset of any transaction whose marker is not below it, but at least
  // start_offset().
  virtual int64_t LastStableOffset(int64_t high_watermark) const = 0;
  // How many consecutive offsets just below `high_watermark` are markers.
  virtual int64_t TrailingMarkers(int64_t high_watermark) const = 0;

  // ---- leader epochs (KIP-101, 279, 320) ----
  // This replica begins to lead: the epoch starts at end_offset(), even if nothing follows.
  virtual void BeginEpoch(LeaderEpoch epoch) = 0;
  // Epoch of the last batch; kNoEpoch: none.
  virtual LeaderEpoch last_epoch() const = 0;
  // Specification section 14, OffsetForLeaderEpoch.
  virtual EpochEnd EndOfEpoch(LeaderEpoch epoch) const = 0;
  virtual LeaderEpoch EpochAt(int64_t offset) const = 0;

  // ---- invariants; neither reads a file, and neither applies to a dead log ----
  // Those that take constant time: OK or BrokenInvariant (invariant.h). The owner asks before it changes the log.
  // Methods that change files may return such an error too.
  virtual absl::Status Verify() const = 0;
  // All of them, for tests and the simulator. Aborts.
  virtual void CheckInvariants() const = 0;

  // ---- upkeep ----
  virtual void SetSettings(const TopicSettings& settings) = 0;
  virtual const TopicSettings& settings() const = 0;
  virtual const TopicId& topic_id() const = 0;
  // Expires producers, closes the segment when its time has come, and finds the segments that are past retention; only
  // data below the last stable offset. It deletes nothing, and is cheap when there is nothing to do.
  virtual Expiry FindExpired(int64_t high_watermark, int64_t now_ms) = 0;
  // Deletes the closed segments below `offset` or below the start, which moves past them. Unlinking large files happens
  // on `worker`.
  virtual absl::StatusOr<DeletedSegments> DeleteSegmentsBelow(int64_t offset) = 0;
  // Both, for a log that applies retention by itself.
  absl::StatusOr<DeletedSegments> Retain(int64_t high_watermark, int64_t now_ms);
  // Work for a thread beside the loop that rewrites closed segments by cleanup.policy=compact; nullopt: nothing is
  // worth it now. Run `run` on any thread, then `finish` on the loop with its result. At most one at a time.
  // A segment that a repair has drafted is completed and installed in the same way.
  struct Compaction {
    absl::AnyInvocable<absl::Status()> run;
    absl::AnyInvocable<absl::Status(absl::Status)> finish;
  };
  virtual std::optional<Compaction> BeginCompaction(int64_t high_watermark, int64_t now_ms) = 0;
  // Below it, this log's own compaction has left each key once.
  virtual int64_t cleaned_offset() const = 0;
  // The next passes raise cleaned_offset() to `offset`, whatever the dirty ratio and the minimum lag, because another
  // replica has gone as far (B44). Sync afterwards. False: damage or the cleanup policy prevents it.
  virtual bool CompactTo(int64_t offset) = 0;
  // After `finish`: whether the result still waits to be installed, which a sync does. Sync and ask again until it does
  // not.
  virtual bool PollCompaction() = 0;
  // Compaction removes no tombstone or marker at or above `offset` from now on: a follower has yet to fetch it (B19).
  virtual void KeepTombstonesFrom(int64_t offset) = 0;
  // Below this offset the log may lack expired markers and tombstones, and has none of the values that they deleted.
  // While a follower copies a compacted log, it can be above end_offset().
  virtual int64_t purged_offset() const = 0;
  // For a follower, before it appends what it fetched. Durable when it returns.
  virtual absl::Status SetPurgedOffset(int64_t offset) = 0;
  virtual const RewindState& rewind_state() const = 0;
  // Durable when it returns.
  virtual absl::Status SetRewindState(const RewindState& state) = 0;
  // As in RewindState, and also for a log that an older release compacted.
  virtual int64_t compacted_offset() const = 0;
  // Whether compaction may have removed a record in favour of one that TruncateTo(offset) would remove, or leave
  // uncommitted. Errors as of TruncateTo.
  virtual absl::StatusOr<bool> CompactionReaches(int64_t offset) = 0;
  // Syncs the log and writes what makes the next Open quick, unless the log changes again.
  virtual absl::Status CloseCleanly() = 0;
  // The directory goes (its topic was deleted); after it only the destructor.
  virtual absl::Status Delete() = 0;
};

}  // namespace synod::broker::log
