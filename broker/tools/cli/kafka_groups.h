// What can be done to consumer groups and share groups.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/groups.h"
#include "broker/tools/client/share_groups.h"

namespace synod::cli {

// For the commands that bring topics without the progress of their share groups.
inline constexpr char kShareStartAdvice[] =
    "So that a share group skips nothing, run `synod group reset-offsets GROUP --share --topic TOPIC --to-earliest "
    "--execute` (or --to-datetime) before its workers start";

// Asks once. Unavailable: it has none now. FailedPrecondition: the user may not describe the group.
absl::StatusOr<int32_t> GroupCoordinator(BrokerConnections& brokers, const std::string& group);

struct GroupList {
  kafka::ListedGroups groups;
  std::map<std::string, int32_t> coordinators;  // of each of the groups
  std::vector<std::string> failures;            // of brokers whose groups are missing
};
GroupList ListGroups(BrokerConnections& brokers);

// The members are sorted by client id and id.
struct GroupDescription : kafka::GroupDescription {
  int32_t coordinator = -1;
  std::string group_protocol = {};  // empty: unknown
  bool members_hidden = false;      // they read a topic that the user may not describe; the state is then unknown too

  bool is_share() const { return group_protocol == kafka::kShareProtocol; }
};
absl::StatusOr<GroupDescription> DescribeGroup(BrokerConnections& brokers, const std::string& name);

// What the group has committed; a partition without a commit is missing.
absl::StatusOr<Offsets> CommittedOffsets(BrokerConnections& brokers, const std::string& group);
// Commits in the group's name. FailedPrecondition: it has members, whose own commits count.
absl::Status CommitOffsets(BrokerConnections& brokers, const std::string& group, const Offsets& offsets,
                           const kafka::OffsetMetadata& metadata = {});
// The same for the partitions for which the group has no offset. Returns the offsets that it has for the others.
absl::StatusOr<Offsets> CommitAbsentOffsets(BrokerConnections& brokers, const std::string& group,
                                            const Offsets& offsets, const kafka::OffsetMetadata& metadata);
// FailedPrecondition: a member subscribes to the topic, or a right is missing.
absl::Status DeleteOffsets(BrokerConnections& brokers, const std::string& group, const std::string& topic,
                           const std::vector<int32_t>& partitions);
// With all it has committed. NotFound; FailedPrecondition: it has members.
absl::Status DeleteGroup(BrokerConnections& brokers, const std::string& group);

absl::StatusOr<kafka::ShareOffsets> ShareOffsetsOf(BrokerConnections& brokers, const std::string& group);
// FailedPrecondition for both: the group has members. The first creates the share group if there is none.
absl::Status SetShareStarts(BrokerConnections& brokers, const std::string& group, const Offsets& starts);
absl::Status DeleteShareTopic(BrokerConnections& brokers, const std::string& group, const std::string& topic);

}  // namespace synod::cli
