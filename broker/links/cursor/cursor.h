// Decides what the leader of one linked partition asks the source next, and what the answers mean (C1, C4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/links/link_report.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/model/record_batch.h"

namespace synod::broker::links {

struct LocalLog {
  int64_t start = 0, end = 0, high_watermark = 0;
  LeaderEpoch last_epoch = kNoEpoch;  // of its last batch
  LeaderEpoch own_epoch;              // of the partition
  int64_t tombstone_ms = -1;          // delete.retention.ms; -1: it is not compacted
  int64_t stale_before_ms = 0;        // as in cluster::LinkedTopic
};

// Pure; one for each leader epoch. It first verifies that the source's log continues the local one, and then copies.
// Nothing of an answer is appended, and no start offset is followed, unless verified().
// Invariants: a verified cursor is confirmed and past the epoch check. Unless Restart is due, the batch that it
// remembers ends the log, and it fetches unverified only if it has such a batch to compare.
class Cursor {
 public:
  enum class Step : uint8_t {
    kCheckEpoch,  // OffsetForLeaderEpoch for the log's last epoch
    kFindStart,   // ListOffsets for the earliest offset
    kFetch,       // from FetchOffset()
  };

  // `last` is the batch with which the log ends, if it has one.
  Cursor(const cluster::LinkedPartition& stored, std::optional<BatchHeader> last, const LocalLog& log);

  // After the source's leader or connection has changed.
  void Restart(const LocalLog& log);
  Step step() const { return step_; }
  bool verified() const { return verified_; }
  int64_t FetchOffset(const LocalLog& log) const { return verified_ ? log.end : log.end - 1; }

  // These three return a fault, after which Restart is due.
  cluster::LinkFault OnEpochEnd(const LocalLog& log, int64_t end_offset);
  // Without a fault, the log is to follow this start.
  cluster::LinkFault OnStart(const LocalLog& log, int64_t start_offset);
  // Call before OnRecords. The source has removed no tombstone from `offset` on; -1: it does not say.
  void OnTombstonesFrom(int64_t offset) { tombstones_from_ = offset; }
  // Shortens `records` to the batches that are to be appended.
  cluster::LinkFault OnRecords(const LocalLog& log, int64_t source_end, int64_t asked_ms, int64_t now_ms,
                               std::string_view* records);
  // The source's log may be another one, so it must show the last batch again. Restart is due.
  void Doubt();
  void OnOutOfRange() { step_ = Step::kFindStart; }
  // The log has taken some or all of `records`, or has started over.
  void OnLogChanged(const LocalLog& log, std::string_view records);

  // What a later leader must know.
  const cluster::LinkedPartition& state() const { return state_; }
  cluster::LinkLag Lag(const LocalLog& log, int64_t now_ms) const;

  void CheckInvariants() const;
  // Also those that concern the log. REQUIRES: no Restart is due, and OnLogChanged has seen every change.
  void CheckInvariants(const LocalLog& log) const;

 private:
  void AfterEpochCheck(const LocalLog& log);
  void Confirm();
  cluster::LinkFault Diverged(std::string detail);
  cluster::LinkFault CompareLast(const BatchHeader& batch);
  cluster::LinkFault CheckNext(const LocalLog& log, const BatchHeader& batch, int64_t expected, int64_t now_ms);
  void NoteSourceEnd(const LocalLog& log, int64_t source_end, int64_t asked_ms);

  cluster::LinkedPartition state_;
  std::optional<BatchHeader> last_;
  Step step_ = Step::kFetch;
  bool verified_ = false;
  int64_t source_end_ = 0;
  int64_t tombstones_from_ = -1;
  int64_t goal_end_ = 0, goal_ms_ = 0;  // the source had this end at this time
};

}  // namespace synod::broker::links
