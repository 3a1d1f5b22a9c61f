#include "broker/tools/cli/backup/restore_groups.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "broker/access/acl_table.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

using GroupErrors = std::map<std::string, int16_t>;  // by group; 0: it is done

// Calls `ask(connection, names)`, which returns GroupErrors, for a few groups of one coordinator at a time. It repeats
// those whose coordinator is gone, moving or loading. Returns the groups that the user has no right to.
template <typename Ask>
absl::StatusOr<std::vector<std::string>> AskCoordinatorsOf(BrokerConnections& brokers, const RestoredGroups& groups,
                                                           const Ask& ask) {
  constexpr size_t kGroupsAtOnce = 1000;
  std::set<std::string> open;
  for (const auto& [name, offsets] : groups) open.insert(name);
  std::vector<std::string> denied;
  absl::Status failure;
  const auto fail = [&failure](const absl::Status& status) {
    if (absl::IsAborted(failure)) failure = absl::IsUnavailable(status) ? absl::AbortedError(status.message()) : status;
  };
  const auto settle = [&](const std::string& group, int16_t error_code) {
    using enum broker::ErrorCode;
    const absl::Status status = BrokerStatus(error_code, "group " + group);
    if (error_code == Code(kGroupAuthorizationFailed)) denied.push_back(group);
    if (error_code == Code(kGroupAuthorizationFailed) || error_code == 0) return void(open.erase(group));
    if (error_code == Code(kUnknownMemberId))
      return fail(absl::FailedPreconditionError("group " + group + " has members; stop them"));
    if (error_code == Code(kGroupIdNotFound))
      return fail(absl::FailedPreconditionError(
          "group " + group +
          " is now a share group, which has no committed offsets; delete it, or leave out --groups"));
    // A coordinator may not know a new topic yet.
    fail(error_code == Code(kUnknownTopicOrPartition) ? absl::AbortedError(status.message()) : status);
  };
  return brokers.Retry([&]() -> absl::StatusOr<std::vector<std::string>> {
    if (open.empty()) return denied;
    failure = absl::AbortedError("a group's coordinator has not answered");
    const std::vector<std::string> keys(open.begin(), open.end());
    SYNOD_ASSIGN_OR_RETURN(
        const auto found,
        RetryIfUnavailable(brokers.AskAny([&](auto& to) { return kafka::FindGroupCoordinators(to, keys); })));
    std::map<int32_t, std::vector<std::string>> by_broker;
    for (const auto& [group, coordinator] : found)
      coordinator.error_code == 0 ? by_broker[coordinator.id].push_back(group) : settle(group, coordinator.error_code);
    for (const auto& [id, names] : by_broker) {
      for (size_t first = 0; first < names.size(); first += kGroupsAtOnce) {
        const auto some = std::span(names).subspan(first, std::min(kGroupsAtOnce, names.size() - first));
        const absl::StatusOr<GroupErrors> errors = brokers.Ask(id, [&](auto& to) { return ask(to, some); });
        if (!errors.ok()) fail(errors.status());
        for (const auto& [group, error_code] : errors.value_or(GroupErrors())) settle(group, error_code);
      }
    }
    if (open.empty()) return denied;
    return failure;
  });
}

broker::protocol::OffsetCommitRequest CommitRequestFor(const RestoredGroups::value_type& group) {
  broker::protocol::OffsetCommitRequest request;
  request.group_id = group.first;
  for (const auto& [name, committed] : group.second) {
    if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.push_back({name.topic, {}});
    request.topics.back().partitions.push_back({name.partition, committed.offset, -1, -1, committed.metadata});
  }
  return request;
}

}  // namespace

void AddGroupsOf(const RestoredTopic& topic, RestoredGroups* groups) {
  for (const auto& [group, offsets] : topic.copy.groups) {
    for (const auto& [partition, committed] : offsets) (*groups)[group][{topic.name, partition}] = committed;
  }
}

absl::StatusOr<GroupObstacles> FindGroupObstacles(BrokerConnections& brokers, const RestoredGroups& groups) {
  GroupObstacles obstacles;
  const auto describe = [&](kafka::KafkaConnection& to, auto names) -> absl::StatusOr<GroupErrors> {
    broker::protocol::DescribeGroupsRequest request;
    request.groups.assign(names.begin(), names.end());
    request.include_authorized_operations = true;
    SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(to, request));
    GroupErrors errors;
    for (const auto& group : response.groups) {
      const bool denied = group.error_code == 0 && group.authorized_operations >= 0 &&
                          (group.authorized_operations & broker::access::Bit(broker::access::AclOperation::kRead)) == 0;
      errors[group.group_id] = denied ? Code(broker::ErrorCode::kGroupAuthorizationFailed) : group.error_code;
      if (!group.members.empty()) obstacles.active.push_back(group.group_id);
    }
    return errors;
  };
  SYNOD_ASSIGN_OR_RETURN(obstacles.denied, AskCoordinatorsOf(brokers, groups, describe));
  for (auto* names : {&obstacles.denied, &obstacles.active}) std::ranges::sort(*names);
  return obstacles;
}

absl::StatusOr<std::map<std::string, Offsets>> CurrentOffsetsOf(BrokerConnections& brokers,
                                                                const RestoredGroups& groups) {
  std::map<std::string, Offsets> offsets;
  const auto fetch = [&](kafka::KafkaConnection& to, auto names) -> absl::StatusOr<GroupErrors> {
    SYNOD_ASSIGN_OR_RETURN(auto found, kafka::FetchCommitted(to, names));
    GroupErrors errors;
    for (auto& [group, committed] : found) {
      errors[group] = committed.error_code;
      if (committed.error_code == 0) offsets[group] = std::move(committed.offsets);
    }
    return errors;
  };
  SYNOD_RETURN_IF_ERROR(AskCoordinatorsOf(brokers, groups, fetch).status());
  return offsets;
}

absl::Status CommitRestoredGroups(BrokerConnections& brokers, const RestoredGroups& groups) {
  const auto commit = [&](kafka::KafkaConnection& to, auto names) -> absl::StatusOr<GroupErrors> {
    std::vector<broker::protocol::OffsetCommitRequest> requests;
    for (const std::string& name : names) requests.push_back(CommitRequestFor(*groups.find(name)));
    GroupErrors errors;
    const auto take = [&](size_t i, const broker::protocol::OffsetCommitResponse& response) {
      int16_t& error_code = errors[names[i]];
      for (const auto& topic : response.topics) {
        for (const auto& partition : topic.partitions) error_code = error_code != 0 ? error_code : partition.error_code;
      }
    };
    SYNOD_RETURN_IF_ERROR(kafka::CallEach(to, requests, take).status());
    return errors;
  };
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> denied, AskCoordinatorsOf(brokers, groups, commit));
  return denied.empty() ? absl::OkStatus()
                        : BrokerStatus(Code(broker::ErrorCode::kGroupAuthorizationFailed), "group " + denied.front());
}

}  // namespace synod::cli
