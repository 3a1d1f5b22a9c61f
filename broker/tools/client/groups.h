// Kafka's requests about the groups that one broker coordinates.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

// The values of a consumer's group.protocol.
inline constexpr char kClassicProtocol[] = "classic";
inline constexpr char kConsumerProtocol[] = "consumer";
// The protocol type of ordinary groups. Others, such as Kafka Connect's "connect", are not assigned partitions.
inline constexpr char kConsumerGroupType[] = "consumer";

using Offsets = std::map<broker::TopicPartition, int64_t>;
using PartitionErrors = std::map<broker::TopicPartition, int16_t>;     // only of the partitions that have one
using OffsetMetadata = std::map<broker::TopicPartition, std::string>;  // likewise

// The numbers are those of the protocol.
enum class CoordinatorType : int8_t { kGroup, kTransaction };
struct Coordinator {
  int16_t error_code = 0;
  int32_t id = -1;
};
// Any broker answers it.
absl::StatusOr<Coordinator> FindCoordinator(KafkaConnection& connection, CoordinatorType type, const std::string& key);
absl::StatusOr<std::map<std::string, Coordinator>> FindGroupCoordinators(KafkaConnection& connection,
                                                                         std::span<const std::string> groups);

struct ListedGroup {
  std::string state;          // empty before Kafka 2.6
  std::string protocol_type;  // "consumer", "connect"; empty: it never had members
  std::string group_protocol;
};
using ListedGroups = std::map<std::string, ListedGroup>;  // by name

// Aborted: the broker cannot list all of them now. Other errors are those of kafka::Call.
absl::StatusOr<ListedGroups> ListGroups(KafkaConnection& connection);

struct Member {
  std::string id, client_id, host;
  std::vector<broker::TopicPartition> partitions;
};
struct GroupDescription {
  int16_t error_code = 0;
  std::string state;     // Stable, Empty, PreparingRebalance, ...; Dead: there is no such group
  std::string assignor;  // range, cooperative-sticky, ...
  std::string type;      // as ListedGroup::protocol_type
  std::vector<Member> members;
};
// A member whose assignment would bring the total above `max_partitions` gets none.
absl::StatusOr<std::map<std::string, GroupDescription>> DescribeGroups(KafkaConnection& coordinator,
                                                                       std::span<const std::string> groups,
                                                                       size_t max_bytes = kMaxResponseBytes,
                                                                       size_t max_partitions = 10'000'000);

struct Committed {
  int16_t error_code = 0;
  Offsets offsets;  // a partition without a commit is missing
  PartitionErrors errors;
  OffsetMetadata metadata = {};
  bool maybe_unstable = false;  // despite `require_stable`, which Kafka serves from 2.5 on
};
// For any number of groups, in every version, without a round trip for each. `max_bytes` limits each response.
absl::StatusOr<std::map<std::string, Committed>> FetchCommitted(KafkaConnection& coordinator,
                                                                std::span<const std::string> groups,
                                                                size_t max_bytes = kMaxResponseBytes,
                                                                bool require_stable = false);

// Commits in the name of a group that has no members.
absl::StatusOr<PartitionErrors> CommitOffsets(KafkaConnection& coordinator, const std::string& group,
                                              const Offsets& offsets, const OffsetMetadata& metadata = {},
                                              int32_t generation = -1);
// The outcome is the group's error, or else that of the first partition that has one.
absl::StatusOr<Outcome> DeleteOffsets(KafkaConnection& coordinator, const std::string& group, const std::string& topic,
                                      const std::vector<int32_t>& partitions);
absl::StatusOr<Outcome> DeleteGroup(KafkaConnection& coordinator, const std::string& group);

}  // namespace synod::kafka
