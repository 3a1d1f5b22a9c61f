// What a replica does for `synod link rewind`: it truncates its log, or empties it for a new copy (C3).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/cluster/links/link_znodes.h"
#include "broker/replication/follower.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {

// Up to this offset `log` may agree with a leader's in which `epoch` ends at `end_offset`.
int64_t CommonEnd(const log::PartitionLog& log, LeaderEpoch epoch, int64_t end_offset);

// Loop thread only. The partition owns it. What must survive a restart is in the log's RewindState.
class ReplicaRewind {
 public:
  ReplicaRewind(Partition* partition, ReplicaLog* replica_log) : partition_(*partition), replica_log_(*replica_log) {}

  // Applies a permit before the replica leads in `epoch`: rests, sets records aside (B28), and truncates or empties the
  // log. False: call again later.
  bool Apply(const cluster::LinkedPartition& permit, LeaderEpoch epoch);
  // Follows a rewind of the leader. kNothing: the rest of the answer applies.
  Taken Take(const protocol::FetchResponse::Responses::Partitions& answer);
  // The leader has applied a permit, and this replica has yet to.
  bool following() const { return following_; }
  void OnLeading() { following_ = false; }
  // The last records may yet be cut, so compaction must not use them.
  bool Pending() const;
  // If a leader is lost before it has committed a link's first records, the next one copies them again, with the same
  // offsets and epochs. The source may have removed values and their tombstones since, so what this follower has of
  // the first attempt must go (C4). `their_compacted` is the leader's compacted offset, or -1.
  bool MayBeAbandonedCopy(int64_t their_compacted) const;

  // Call for every fetch from a leader or source, before its `batches` are appended. `their_compacted` is that log's
  // compacted offset, or -1; `their_end` is its high watermark. False: they must not be appended.
  bool NoteCompaction(std::string_view batches, int64_t their_compacted, int64_t their_end);

 private:
  log::PartitionLog& log() const { return *partition_.log(); }
  // Whether the whole log must go: on an order, or because compaction has passed `cut`. nullopt: ask again later.
  std::optional<bool> MustRestart(bool ordered, int64_t cut);
  // Sets the whole log aside, and begins an empty one at `offset`. False: call again later.
  bool Restart(int64_t offset, const log::RewindState& state);
  // Whether a leader that knows only an earlier rewind than this replica may really have a log from before the last
  // one.
  bool LeaderMayHaveEarlierLog() const;
  bool Store(const log::RewindState& state);

  Partition& partition_;
  ReplicaLog& replica_log_;
  bool following_ = false;
  bool restarted_ = false;  // since the log was opened
};

}  // namespace synod::broker::replication
