// Follows the stored progress of one share group, and compares it with what its workers sent and were told (Q1 to Q7).
//
// At each write:
// - No start offset, delivery count or leader epoch falls, and no finished offset returns (Q4).
// - An offset is finished only if a worker has asked for that and was not refused (Q7), its last delivery has ended, or
//   the group may not see a record there (Q3). The last is checked against the final log, and against the log's start.
//
// At each reply:
// - A delivery with a higher count follows only after a release, a lost connection or the lock's time (Q1).
// - A fetch gets no record whose acceptance was confirmed before it was sent (Q2), and none that is not committed (Q5).
// - What was delivered or confirmed is stored (Q7).
//
// A reset, a restore, and an election in a partition that may lose records start the comparison again.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/share_znodes.h"
#include "broker/group/consumer/records.h"
#include "broker/model/options.h"
#include "broker/share/record_window.h"
#include "tests/sim/brokers/run_parts.h"
#include "tests/sim/brokers/transactions/truth.h"

namespace synod::sim {

struct ShareGroupPlan {
  std::string name;
  std::vector<std::string> topics;
  // Not null: the group is read_committed.
  TransactionTruth* transactions = nullptr;
  std::string dead_letter_topic = {};  // it has one partition
  // Whether this partition may have lost committed records by now.
  std::function<bool(const broker::TopicPartition&)> may_be_truncated = [](const auto&) { return false; };
  // Of kTrimmedTopic: an earlier leader's log may have started there.
  std::function<int64_t()> may_be_deleted_below = [] { return int64_t{0}; };
};

// A record as a worker holds it.
struct LentRecord {
  broker::group::PartitionId id;
  int64_t offset = 0;
  int16_t count = 0;
  size_t content = 0;  // a hash; 0 for a gap in a batch
};

class ShareChecker {
 public:
  using AckType = broker::share::AckType;
  using Changes = std::vector<broker::cluster::ZnodeChange>;
  using PartitionId = broker::group::PartitionId;
  using Progress = broker::cluster::ShareProgress;
  struct Sent {
    NodeNumber broker = 0;
    absl::Duration at;
  };

  ShareChecker(const RunParts& parts, ShareGroupPlan plan, const broker::ShareGroupOptions& options);
  ShareChecker(const ShareChecker&) = delete;

  void OnRestore(const Changes& nodes);

  // ---- from workers ----
  // A session has ended, or will when the broker notices.
  void OnSessionEnded(NodeNumber broker) { lines_[broker] = {parts_.world->now(), absl::InfiniteDuration()}; }
  void OnAnswered(const Sent& sent);
  // Returns the contents of the records in `batches`, by offset.
  std::map<int64_t, size_t> OnBatches(const PartitionId& id, std::string_view batches);
  void OnDelivered(const Sent& sent, const LentRecord& lent);
  void OnAcknowledging(const LentRecord& lent, AckType type);
  void OnAcknowledged(const Sent& sent, const LentRecord& lent, AckType type, broker::ErrorCode error);

  // ---- the end ----
  // Empty when every record is stored as finished (Q6).
  std::string Unfinished() const;
  // Once all logs are settled and sound.
  void JudgeLogs();

  const ShareGroupPlan& plan() const { return plan_; }
  // REQUIRES: it was assigned to a worker.
  broker::TopicPartition NameOf(const PartitionId& id) const { return {names_.at(id.topic), id.partition}; }
  // Those of the group's topics that exist.
  std::map<PartitionId, broker::TopicPartition> Partitions() const;
  int64_t StartOffset(const PartitionId& id) { return partitions_[id].stored.start_offset; }
  void Violated(const std::string& what) { parts_.truth->Violated("share group " + plan_.name + ": " + what); }
  void Count(const std::string& what, uint64_t times = 1) { (*parts_.counts)[what] += times; }

 private:
  enum class Fate : uint8_t { kOpen, kAcknowledged, kGivenUp, kSkipped };
  struct Lock {
    Sent fetch;
    int16_t count = 0;
    absl::Duration until;  // at least
    broker::LeaderEpoch epoch;
    uint64_t network_resets = 0;
  };
  struct Row {
    std::multiset<size_t> finishing;  // the contents that workers have acknowledged, and were not refused
    absl::Duration confirmed_at = absl::InfiniteDuration();
    absl::Duration released_at;
    std::optional<Lock> lock;
    Fate fate = Fate::kOpen;  // when it was last stored as finished
    bool may_have_letter = false, needs_letter = false;
    bool may_be_deleted = false;  // the write that finished it counted deleted records, and it may be one
  };
  struct Partition {
    Progress stored;
    absl::Duration since;  // replies to earlier requests may be from before a reset, a restore or a truncation
    std::map<int64_t, Row> rows;
  };
  // A broker may still read requests and the ends of connections that workers have given up.
  struct Line {
    absl::Duration ended_at;
    absl::Duration drained_at;
  };

  void See(const Changes& changes, bool restored);
  void SeeWrite(const PartitionId& id, const Progress& after);
  void SeeFinished(const PartitionId& id, int64_t offset, const Progress& before, const Progress& after);
  // Forgets what workers were told about the offsets from `from` on.
  void Restart(Partition* partition, int64_t from);
  void JudgeLetters();
  void JudgeLog(const PartitionId& id, std::string_view batches, int64_t start_offset);
  void Violated(const PartitionId& id, int64_t offset, const std::string& what);

  const RunParts parts_;
  const ShareGroupPlan plan_;
  const std::string topics_path_;
  const absl::Duration lock_duration_;
  const int64_t delivery_limit_;
  std::map<broker::TopicId, std::string> names_;
  std::map<PartitionId, Partition> partitions_;
  std::map<NodeNumber, Line> lines_;
};

}  // namespace synod::sim
