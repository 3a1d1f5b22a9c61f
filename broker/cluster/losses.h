// The cluster's list of data losses: /synod/losses/ID (B32, docs/internals/formats/cluster_znodes.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

struct ImageDelta;
struct ZnodeChange;

// Values of Loss::kind. A reader must accept others, which later releases add.
inline constexpr char kUncleanElectionLoss[] = "unclean-election";    // a leader that may lack acknowledged records
inline constexpr char kTruncatedLoss[] = "truncated";                 // records that the leader lacks were set aside
inline constexpr char kReplicasLostLoss[] = "replicas-lost";          // every replica is gone
inline constexpr char kShortLogLoss[] = "short-log";                  // the only log lost its end
inline constexpr char kOutdatedDiskLoss[] = "outdated-disk";          // the leader's disk is an earlier copy
inline constexpr char kCorruptRecordsLoss[] = "corrupt-records";      // there is no other copy
inline constexpr char kLeftOutLoss[] = "left-out";                    // a log that a recovery did not use
inline constexpr char kTopicVanishedLoss[] = "topic-vanished";        // quarantined without a tombstone
inline constexpr char kMetadataRollbackLoss[] = "metadata-rollback";  // the ensemble lost committed writes
inline constexpr char kRestoreLoss[] = "restore";
inline constexpr char kFailoverLoss[] = "failover";
inline constexpr char kNotCopiedLoss[] = "not-copied";   // a link's source deleted records before the link had them
inline constexpr char kOverflowLoss[] = "overflow";      // stands for entries that did not fit; also its id
inline constexpr char kUnreadableLoss[] = "unreadable";  // LossList's stand-in for a znode that does not parse

// Where records were lost.
struct LostRange {
  TopicPartition partition;
  int64_t from_offset = -1;  // the first one; -1: unknown
  int64_t end_offset = -1;   // after the last one; -1: unknown
  TopicId topic_id = {};     // only of corrupt records, and not from release 0.5
  bool operator==(const LostRange&) const = default;
};

// One event, which may concern many partitions. Texts may come from users: escape them for display.
struct Loss {
  static constexpr size_t kMaxRanges = 20;
  static constexpr size_t kMaxReasonBytes = 600;

  std::string id = {};                 // the name of its znode, from LossId
  std::string kind = {};               // what
  BrokerId broker = kNoBroker;         // whose data; kNoBroker: no single broker's
  int64_t time_ms = 0;                 // when it was noticed
  std::string reason = {};             // why, and what can be done; the same for all its partitions
  std::vector<LostRange> ranges = {};  // the first kMaxRanges; empty: it is not about partitions
  int64_t omitted = 0;                 // further partitions; of the overflow entry: the entries that it replaces
  bool acknowledged = false;
  int32_t version = 0;    // of the znode
  bool possible = false;  // nobody can tell whether an acknowledged record is missing

  // Lists the range, or counts it in `omitted`.
  void Add(LostRange range);
  bool operator==(const Loss&) const = default;
};

// 12 hexadecimal digits. `event` must be equal for repeated reports of one event, and differ between events: name a
// topic id, a leader epoch or a zxid in it, never the time of the report.
std::string LossId(std::string_view kind, std::string_view event);

// Cuts the reason and the ranges to their limits. Neither `id` nor `version` is in the data.
std::string EncodeLoss(const Loss& loss);
absl::StatusOr<Loss> DecodeLoss(std::string_view id, std::string_view data, int32_t version);
// For a reader of the list: data that does not parse gives an unacknowledged entry of kUnreadableLoss.
Loss DecodeLossOrUnreadable(std::string_view id, std::string_view data, int32_t version);

// Creates the entry and its parents. It leaves an existing entry as it is, so it never makes a transaction fail, and
// never undoes an acknowledgement. REQUIRES: `loss.id` is set.
Write RecordLoss(const Loss& loss);
// Fails if the entry has changed since it was read.
Write AcknowledgeLoss(Loss loss);

// "orders-0 offsets 10 to 19, orders-1, and 300 more partitions"; empty without ranges. Not escaped.
std::string DescribeRanges(const Loss& loss);

// The list as the cluster image has it. Pure.
class LossList {
 public:
  static constexpr size_t kMaxEntries = 100;

  void Take(std::string_view id, const ZnodeChange& change, ImageDelta* delta);

  const std::map<std::string, Loss>& entries() const { return entries_; }  // by id
  size_t unacknowledged() const;
  // One transaction toward kMaxEntries; empty if the list is within it. Acknowledged entries go first, the oldest
  // first. Then the newest unacknowledged ones are replaced by a count in the unacknowledged overflow entry.
  std::vector<Write> Trim() const;

 private:
  std::map<std::string, Loss> entries_;
};

// Where the parts of a broker report. Loop thread only.
class LossSink {
 public:
  // `loss.id` identifies the report, and one that was made before is ignored, also after a restart. The sink sets the
  // time. Reports with the same kind, broker, reason and acknowledgement that come together share one entry.
  // Returns whether the report is durable yet. A caller that is about to destroy the evidence repeats it until then.
  virtual bool Report(Loss loss) = 0;

 protected:
  ~LossSink() = default;
};

}  // namespace synod::broker::cluster
