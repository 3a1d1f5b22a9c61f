// What brokers remember and tell each other when the ensemble has lost history (K10 to K12, docs/backup.md).
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/model/agreed_start.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// A recovered partition's leader epoch is at least this far above every epoch that was reported (K13).
inline constexpr int32_t kRecoveryEpochGap = 10'000;
// The stamp of a state that a broker found to be older than its journal. It matches no history.
inline constexpr int64_t kRevokedHistory = -1;

// The last recovery or adoption of a partition. Later states carry it along.
struct Recovered {
  LeaderEpoch epoch = kNoEpoch;   // of the state that it wrote; kNoEpoch: there was none
  std::vector<BrokerId> brokers;  // whose logs it took into account
  bool operator==(const Recovered&) const = default;
};

// The settings by which a topic's records are deleted.
struct Cleanup {
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  bool compact = false;
  int64_t min_compaction_lag_ms = 0;
  int64_t delete_retention_ms = 0;
  bool operator==(const Cleanup&) const = default;
};

// The latest leadership of a partition that a broker has seen.
struct JournalEntry {
  LeaderEpoch epoch = kNoEpoch;  // kNoEpoch: there is no entry
  BrokerId leader = kNoBroker;
  std::vector<BrokerId> replicas;  // the assignment, as in PartitionInfo
  std::vector<BrokerId> adding;
  std::vector<BrokerId> removing;
  std::vector<BrokerId> witnesses;  // were assigned or in sync during this epoch: one of them leads the next
  std::vector<BrokerId> in_sync;    // were in sync during this epoch
  Cleanup cleanup;
  bool operator==(const JournalEntry&) const = default;
};

// The end of a log, and the leader epoch of the record before it.
struct LogPosition {
  LeaderEpoch epoch = kNoEpoch;
  int64_t offset = 0;
  bool operator==(const LogPosition&) const = default;
};

// What one broker has of one partition that it has stopped.
struct ReplicaReport {
  JournalEntry entry;
  LeaderEpoch last_epoch = kNoEpoch;  // of the log's last batch
  int64_t end_offset = -1;            // -1: there is no log, or, with `damaged`, it cannot be read
  bool damaged = false;
  // For a comparison of logs (B26). A recovery uses only the start offset.
  int64_t high_watermark = -1;  // -1: these three were not reported
  int64_t start_offset = 0;
  std::vector<LogPosition> earlier_epochs = {};  // the ends of the last few, as far as they are above that mark
  StoredStart stored_start = {};                 // for a recovery
  bool outdated = false;                         // its disk is an earlier copy, and it has not been in sync since (B40)
  int32_t rewound_in = 0;                        // as in log::RewindState (C3)
  bool operator==(const ReplicaReport&) const = default;
};

// /synod/reports/BROKER/TOPIC. Of an untrusted partition below `limit` that is not listed, the broker has nothing.
struct RecoveryReport {
  int64_t czxid = 0;  // of the broker's registration: the report counts only while that lasts
  int64_t zxid = 0;   // it covers the partitions that have been untrusted since this zxid or longer
  int32_t limit = std::numeric_limits<int32_t>::max();
  std::map<int32_t, ReplicaReport> partitions;
  bool operator==(const RecoveryReport&) const = default;
};
using RecoveryReports = std::map<BrokerId, RecoveryReport>;

// /synod/recovery/TOPIC. The controller says what it waits for, and `synod topic recover` adds to `without`.
struct RecoveryStatus {
  int64_t history = 0;
  std::map<std::pair<BrokerId, std::string>, std::vector<int32_t>> waiting;  // partitions, by broker and reason
  std::vector<BrokerId> without;
  int32_t version = -1;  // of the znode
  // The partitions that waited for a broker of `without` when the operator named it. No entry: all (release 0.5).
  std::map<BrokerId, std::set<int32_t>> without_for = {};
  bool operator==(const RecoveryStatus&) const = default;
};

}  // namespace synod::broker::cluster
