// Decides how much of the log a leader keeps for followers that are catching up (D7). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coordinator/raft/consensus/core.h"

namespace synod::node {

// A follower that loses its next entry needs a snapshot, and falls behind again while it receives that. So the log is
// kept for it through both the transfer and the replay, unless the log has grown too long.
class LogRetention {
 public:
  struct Situation {
    consensus::CoreStatus core;
    std::vector<ServerId> connected;         // ascending
    std::map<ServerId, LogIndex> transfers;  // the index of the snapshot that each peer is receiving
    LogIndex snapshot;                       // the index of the newest one
    uint64_t limit_bytes = 0;                // if the last compaction left more, the slowest follower is given up
    bool disk_low = false;                   // only the transfers count
  };

  // The first entry that must stay. Call it before each compaction of the log, and OnCompacted afterwards.
  LogIndex KeepFrom(const Situation& now);
  void OnCompacted(LogIndex first, uint64_t log_bytes);
  // The followers that were given up, and have not reached the newest snapshot since. Ascending.
  std::vector<ServerId> Outrun(const consensus::CoreStatus& core) const;

 private:
  std::set<ServerId> given_up_;
  std::optional<std::pair<ServerId, LogIndex>> ignored_;  // by this compaction, with its next entry
  LogIndex snapshot_;                                     // at the last compaction
  uint64_t kept_bytes_ = 0;                               // by it
};

}  // namespace synod::node
