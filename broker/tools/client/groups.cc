#include "broker/tools/client/groups.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"
#include "broker/protocol/consumer_assignment.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"

namespace synod::kafka {
namespace {

// The versions of OffsetFetch before 8 have the same fields outside of a list of groups.
template <typename Group>
Committed CommittedOf(const Group& group) {
  Committed committed{group.error_code, {}, {}};
  for (const auto& topic : group.topics) {
    for (const auto& p : topic.partitions) {
      const broker::TopicPartition partition{topic.name, p.partition_index};
      if (p.error_code != 0) committed.errors[partition] = p.error_code;
      if (p.error_code == 0 && p.committed_offset >= 0) committed.offsets[partition] = p.committed_offset;
      if (p.metadata.has_value() && !p.metadata->empty()) committed.metadata[partition] = *p.metadata;
    }
  }
  return committed;
}

}  // namespace

absl::StatusOr<Coordinator> FindCoordinator(KafkaConnection& connection, CoordinatorType type, const std::string& key) {
  broker::protocol::FindCoordinatorRequest request;
  request.key = key;
  request.key_type = static_cast<int8_t>(type);
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  return Coordinator{response.error_code, response.node_id};
}

absl::StatusOr<std::map<std::string, Coordinator>> FindGroupCoordinators(KafkaConnection& connection,
                                                                         std::span<const std::string> groups) {
  using Request = broker::protocol::FindCoordinatorRequest;
  Request all;
  all.coordinator_keys.assign(groups.begin(), groups.end());
  SYNOD_ASSIGN_OR_RETURN(const bool batched, Serves(connection, all));
  std::vector<Request> requests(batched && !groups.empty() ? 1 : 0, all);
  for (size_t i = 0; !batched && i < groups.size(); ++i) requests.emplace_back().key = groups[i];
  std::map<std::string, Coordinator> found;
  const auto take = [&](size_t i, const Request::Response& response) {
    for (const auto& entry : response.coordinators) found[entry.key] = {entry.error_code, entry.node_id};
    if (!batched) found[groups[i]] = {response.error_code, response.node_id};
  };
  SYNOD_RETURN_IF_ERROR(CallEach(connection, requests, take).status());
  return found;
}

absl::StatusOr<ListedGroups> ListGroups(KafkaConnection& connection) {
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, broker::protocol::ListGroupsRequest()));
  if (response.error_code != 0)
    return absl::AbortedError(
        absl::StrCat("cannot list its groups now (error code ", response.error_code, "); try again"));
  ListedGroups groups;
  for (const auto& group : response.groups) {
    groups[group.group_id] = {group.group_state, group.protocol_type,
                              group.group_type.empty() ? kClassicProtocol : absl::AsciiStrToLower(group.group_type)};
  }
  return groups;
}

absl::StatusOr<std::map<std::string, GroupDescription>> DescribeGroups(KafkaConnection& coordinator,
                                                                       std::span<const std::string> groups,
                                                                       size_t max_bytes, size_t max_partitions) {
  broker::protocol::DescribeGroupsRequest request;
  request.groups.assign(groups.begin(), groups.end());
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(coordinator, request, {.max_bytes = max_bytes}));
  std::map<std::string, GroupDescription> found;
  for (const auto& described : response.groups) {
    GroupDescription& group = found[described.group_id] = {
        described.error_code, described.group_state, described.protocol_data, described.protocol_type, {}};
    for (const auto& m : described.members) {
      Member member{m.member_id, m.client_id, m.client_host, {}};
      if (group.type == kConsumerGroupType)
        member.partitions = broker::protocol::ReadConsumerAssignment(m.member_assignment, max_partitions);
      max_partitions -= member.partitions.size();
      group.members.push_back(std::move(member));
    }
  }
  return found;
}

absl::StatusOr<std::map<std::string, Committed>> FetchCommitted(KafkaConnection& coordinator,
                                                                std::span<const std::string> groups, size_t max_bytes,
                                                                bool require_stable) {
  using Request = broker::protocol::OffsetFetchRequest;
  constexpr size_t kGroupsPerRequest = 200;
  Request probe;
  probe.require_stable = require_stable;
  SYNOD_ASSIGN_OR_RETURN(const bool as_asked, Serves(coordinator, probe));
  probe.groups.resize(2);
  SYNOD_ASSIGN_OR_RETURN(const bool batched, Serves(coordinator, probe));
  std::vector<Request> requests;
  for (const std::string& group : groups) {
    if (!batched || requests.empty() || requests.back().groups.size() == kGroupsPerRequest) {
      requests.emplace_back().group_id = group;
      requests.back().require_stable = require_stable && (as_asked || batched);
    }
    requests.back().groups.emplace_back().group_id = group;
  }
  std::map<std::string, Committed> found;
  const auto take = [&](size_t i, const Request::Response& response) {
    for (const auto& group : response.groups) found[group.group_id] = CommittedOf(group);
    if (batched) return;
    (found[requests[i].group_id] = CommittedOf(response)).maybe_unstable = !as_asked;
  };
  SYNOD_RETURN_IF_ERROR(CallEach(coordinator, requests, take, max_bytes).status());
  return found;
}

absl::StatusOr<PartitionErrors> CommitOffsets(KafkaConnection& coordinator, const std::string& group,
                                              const Offsets& offsets, const OffsetMetadata& metadata,
                                              int32_t generation) {
  broker::protocol::OffsetCommitRequest request;
  request.group_id = group;
  request.generation_id_or_member_epoch = generation;
  PartitionErrors errors;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != partition.topic)
      request.topics.push_back({partition.topic, {}});
    request.topics.back().partitions.push_back(
        {partition.partition, offset, -1, -1, metadata.contains(partition) ? metadata.at(partition) : ""});
    errors[partition] = Code(broker::ErrorCode::kUnknownServerError);  // unless the response names it
  }
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(coordinator, request));
  for (const auto& topic : response.topics) {
    for (const auto& p : topic.partitions) errors[{topic.name, p.partition_index}] = p.error_code;
  }
  std::erase_if(errors, [](const auto& entry) { return entry.second == 0; });
  return errors;
}

absl::StatusOr<Outcome> DeleteOffsets(KafkaConnection& coordinator, const std::string& group, const std::string& topic,
                                      const std::vector<int32_t>& partitions) {
  broker::protocol::OffsetDeleteRequest request;
  request.group_id = group;
  request.topics.push_back({topic, {}});
  for (const int32_t partition : partitions) request.topics[0].partitions.push_back({partition});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(coordinator, request));
  if (response.error_code != 0) return Outcome{response.error_code};
  SYNOD_RETURN_IF_ERROR(CheckOneResult(response.topics.size()));
  for (const auto& partition : response.topics[0].partitions) {
    if (partition.error_code != 0) return Outcome{partition.error_code};
  }
  return Outcome();
}

absl::StatusOr<Outcome> DeleteGroup(KafkaConnection& coordinator, const std::string& group) {
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(coordinator, broker::protocol::DeleteGroupsRequest{{group}}));
  return OnlyOutcome(response.results);
}

}  // namespace synod::kafka
