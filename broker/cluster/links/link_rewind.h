// What `synod link rewind` decides for a partition, and the permits that it writes (C3). Pure.
#pragma once

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "broker/cluster/links/link_znodes.h"
#include "broker/cluster/recovery_records.h"

namespace synod::broker::cluster {

// Whether a compacted copy that ends at `end`, and had all that the source had `behind_ms` ago, may never see one of
// the source's tombstones. The source has removed none from `tombstones_from` on, or does not say so (-1).
// `tombstone_ms` is delete.retention.ms, or -1 if the topic is not compacted.
bool MayMissTombstone(int64_t end, int64_t tombstones_from, int64_t behind_ms, int64_t tombstone_ms);

// `behind_ms` for a copy that had everything at `current_ms`. See LinkedTopic::stale_before_ms.
int64_t BehindMs(int64_t current_ms, int64_t stale_before_ms, int64_t now_ms);

// What the leaders of both clusters tell of one partition.
struct ComparedLogs {
  int64_t start = 0;
  LogPosition end;
  int64_t source_start = -1;  // -1: the source has no such partition
  // From here on the leader epochs of the logs differ, or this one ends; -1: the source knows none of its epochs.
  int64_t epochs_agree_to = -1;
  bool share_a_batch = false;  // below that offset
  bool stale = false;
  // As for MayMissTombstone, at that offset.
  int64_t tombstones_from = -1, behind_ms = 0, tombstone_ms = -1;
  // The source's leader epoch is not above this log's last. It may then write other records with the offsets and epochs
  // of those that are cut, and a follower could not tell them apart.
  bool epochs_may_repeat = false;
};

struct RewindPlan {
  enum class Action : uint8_t {
    kKeep,
    kCut,  // but a replica whose compaction has reached beyond the cut is copied again
    kCopyAgain
  };
  Action action = Action::kKeep;
  // The logs are the same below this offset; -1: that cannot be known.
  int64_t cut = -1;
  // The source certainly lacks the records from here to `end`.
  int64_t lost_from = 0;
  LogPosition end;
  int64_t source_start = -1;  // as in ComparedLogs
};

RewindPlan PlanRewind(const ComparedLogs& logs);

// Writes the plans for some partitions into `topic`, with an epoch floor that makes new leaders apply them.
// `highest_epoch` is the highest leader epoch of its partitions. kCopyAgain, and kCut for a compacted topic, need the
// feature link.changes.
absl::Status PermitRewind(const std::map<int32_t, RewindPlan>& plans, LeaderEpoch highest_epoch, LinkedTopic* topic);

}  // namespace synod::broker::cluster
