// How far groups have read: their offsets beside those of the logs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "broker/model/group_lag.h"
#include "broker/tools/cli/kafka_groups.h"

namespace synod::cli {

// A partition that the group has committed, or that a member reads.
struct PartitionRow {
  std::optional<int64_t> committed, start, end;
  std::optional<broker::PartitionLag> lag;
  const kafka::Member* member = nullptr;
  kafka::ShareOffset share;  // in place of `lag` and `member`; its start offset is also `committed`

  std::optional<int64_t> unread() const { return lag.has_value() ? std::optional(lag->unread) : share.lag; }
  std::optional<int64_t> deleted() const { return lag.has_value() ? std::optional(lag->deleted) : share.deleted; }
};
struct GroupProgress {
  std::map<TopicPartition, PartitionRow> rows;
  broker::GroupLag lag;
  int64_t hidden = 0;  // partitions of topics that the user may not describe; they count as unknown
  std::optional<kafka::ShareTotals> share;
};

// The rows point into `group`. Both refresh `brokers` with the group's topics.
absl::StatusOr<GroupProgress> ProgressOf(BrokerConnections& brokers, const GroupDescription& group,
                                         const Offsets& committed);
absl::StatusOr<GroupProgress> ShareProgressOf(BrokerConnections& brokers, const std::string& name);

// The lag of each listed group, without a round trip for each. An error stands for a lag of which nothing is known.
using GroupLags = std::map<std::string, absl::StatusOr<broker::GroupLag>>;
GroupLags LagsOf(BrokerConnections& brokers, const GroupList& list);

}  // namespace synod::cli
