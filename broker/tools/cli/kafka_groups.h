// What can be done to consumer groups.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/client/list_groups.h"

namespace synod::cli {

// The protocol type of ordinary groups. Others, such as Kafka Connect's "connect", are not assigned partitions.
inline constexpr char kConsumerGroupType[] = "consumer";

struct GroupList {
  kafka::ListedGroups groups;
  std::vector<std::string> failures;  // of brokers whose groups are missing
};
absl::StatusOr<GroupList> ListGroups(KafkaClient& client);

struct GroupMember {
  std::string id, client_id, host;
  std::vector<TopicPartition> partitions;
};
struct GroupDescription {
  std::string state;     // Stable, Empty, PreparingRebalance, ...; Dead: there is no such group
  std::string assignor;  // range, cooperative-sticky, ...
  std::string type = kConsumerGroupType;
  int32_t coordinator = -1;
  std::vector<GroupMember> members;  // by client id and id
  std::string group_protocol = {};   // empty: unknown
};
absl::StatusOr<GroupDescription> DescribeGroup(KafkaClient& client, const std::string& group);

// What the group has committed; a partition without a commit is missing.
absl::StatusOr<Offsets> CommittedOffsets(KafkaClient& client, const std::string& group);
// Commits in the group's name. FailedPrecondition: it has members, whose own commits count.
absl::Status CommitOffsets(KafkaClient& client, const std::string& group, const Offsets& offsets);
// With all it has committed. NotFound; FailedPrecondition: it has members.
absl::Status DeleteGroup(KafkaClient& client, const std::string& group);

}  // namespace synod::cli
