#include "broker/tools/cli/kafka_groups.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/cluster/kept_offsets.h"
#include "broker/model/error_code.h"
#include "broker/tools/cli/kafka_topics.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

// Repeats `query` while the coordinator is gone, moving or loading. Its result has an error_code.
template <typename Query>
auto AskGroupCoordinator(BrokerConnections& brokers, const std::string& group, const Query& query,
                         int32_t* coordinator) {
  const auto ask = [&]() -> std::invoke_result_t<Query, kafka::KafkaConnection&> {
    SYNOD_ASSIGN_OR_RETURN(*coordinator, GroupCoordinator(brokers, group));
    SYNOD_ASSIGN_OR_RETURN(auto result, brokers.Ask(*coordinator, query));
    SYNOD_RETURN_IF_ERROR(BrokerStatus(result.error_code, "group " + group));
    return result;
  };
  return brokers.Retry([&] { return RetryIfUnavailable(ask()); });
}

template <typename Result>
absl::StatusOr<Result> OnlyGroup(absl::StatusOr<std::map<std::string, Result>> results) {
  SYNOD_RETURN_IF_ERROR(results.status());
  SYNOD_RETURN_IF_ERROR(kafka::CheckOneResult(results->size()));
  return std::move(results->begin()->second);
}

absl::Status FirstPartitionError(const kafka::PartitionErrors& errors) {
  return errors.empty() ? absl::OkStatus() : BrokerStatus(errors.begin()->second, ToString(errors.begin()->first));
}

}  // namespace

absl::StatusOr<int32_t> GroupCoordinator(BrokerConnections& brokers, const std::string& group) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Coordinator found, brokers.AskAny([&](auto& to) {
    return kafka::FindCoordinator(to, kafka::CoordinatorType::kGroup, group);
  }));
  SYNOD_RETURN_IF_ERROR(BrokerStatus(found.error_code, "group " + group));
  return found.id;
}

GroupList ListGroups(BrokerConnections& brokers) {
  GroupList out;
  for (const auto& [id, broker] : brokers.metadata().brokers) {
    auto groups = brokers.Ask(id, &kafka::ListGroups);
    if (groups.ok()) {
      for (const auto& [name, group] : *groups) out.coordinators.try_emplace(name, id);
      out.groups.merge(*groups);
    } else {
      out.failures.emplace_back(groups.status().message());
    }
  }
  for (auto& [name, group] : out.groups) {
    if (group.protocol_type.empty()) group.protocol_type = kafka::kConsumerGroupType;
  }
  return out;
}

absl::StatusOr<GroupDescription> DescribeGroup(BrokerConnections& brokers, const std::string& name) {
  bool share = false, members_hidden = false;
  const auto query = [&](kafka::KafkaConnection& to) {
    auto found = OnlyGroup(kafka::DescribeGroups(to, {&name, 1}));
    if (!found.ok() || found->error_code != 0 || found->state != "Dead") return found;
    found = OnlyGroup(kafka::DescribeShareGroups(to, {&name, 1}));
    members_hidden = found.ok() && found->error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed);
    if (members_hidden) found->error_code = 0;
    share = found.ok() && found->error_code == 0 && found->type == kafka::kShareProtocol;
    return found;
  };
  int32_t coordinator = -1;
  SYNOD_ASSIGN_OR_RETURN(kafka::GroupDescription group, AskGroupCoordinator(brokers, name, query, &coordinator));
  if (group.type.empty()) group.type = kafka::kConsumerGroupType;
  std::sort(group.members.begin(), group.members.end(),
            [](const auto& a, const auto& b) { return std::tie(a.client_id, a.id) < std::tie(b.client_id, b.id); });
  return GroupDescription{std::move(group), coordinator, share ? kafka::kShareProtocol : "", members_hidden};
}

absl::StatusOr<Offsets> CommittedOffsets(BrokerConnections& brokers, const std::string& group) {
  const auto query = [&](kafka::KafkaConnection& to) { return OnlyGroup(kafka::FetchCommitted(to, {&group, 1})); };
  int32_t coordinator = -1;
  SYNOD_ASSIGN_OR_RETURN(kafka::Committed committed, AskGroupCoordinator(brokers, group, query, &coordinator));
  SYNOD_RETURN_IF_ERROR(FirstPartitionError(committed.errors));
  return std::move(committed.offsets);
}

absl::Status CommitOffsets(BrokerConnections& brokers, const std::string& group, const Offsets& offsets,
                           const kafka::OffsetMetadata& metadata) {
  SYNOD_ASSIGN_OR_RETURN(
      const kafka::PartitionErrors errors,
      brokers.SendOnce([&] { return GroupCoordinator(brokers, group); },
                       [&](auto& to) { return kafka::CommitOffsets(to, group, offsets, metadata); }));
  return FirstPartitionError(errors);
}

absl::StatusOr<Offsets> CommitAbsentOffsets(BrokerConnections& brokers, const std::string& group,
                                            const Offsets& offsets, const kafka::OffsetMetadata& metadata) {
  const auto attempt = [&]() -> absl::StatusOr<Offsets> {
    // A broker of release 0.4 does not check the condition.
    SYNOD_ASSIGN_OR_RETURN(Offsets own, CommittedOffsets(brokers, group));
    std::erase_if(own, [&](const auto& entry) { return !offsets.contains(entry.first); });
    Offsets absent = offsets;
    std::erase_if(absent, [&](const auto& entry) { return own.contains(entry.first); });
    if (absent.empty()) return own;
    SYNOD_ASSIGN_OR_RETURN(const int32_t coordinator, GroupCoordinator(brokers, group));
    SYNOD_ASSIGN_OR_RETURN(const kafka::PartitionErrors errors, brokers.Ask(coordinator, [&](auto& to) {
      return kafka::CommitOffsets(to, group, absent, metadata, broker::cluster::kCommitIfAbsentGeneration);
    }));
    for (const auto& [partition, code] : errors) {
      const auto error = static_cast<broker::ErrorCode>(code);
      if (error == broker::ErrorCode::kUnknownMemberId)
        return absl::FailedPreconditionError("it has members; stop them");
      if (error == broker::ErrorCode::kGroupIdNotFound) return absl::FailedPreconditionError("it is now a share group");
      if (error == broker::ErrorCode::kOperationNotAttempted)
        return absl::AbortedError("it is committing an offset for " + ToString(partition));
      if (error == broker::ErrorCode::kUnknownTopicOrPartition)
        return absl::AbortedError("its coordinator does not know " + ToString(partition));
    }
    SYNOD_RETURN_IF_ERROR(FirstPartitionError(errors));
    return own;
  };
  return brokers.Retry([&] { return RetryIfUnavailable(attempt()); });
}

absl::Status DeleteOffsets(BrokerConnections& brokers, const std::string& group, const std::string& topic,
                           const std::vector<int32_t>& partitions) {
  using enum broker::ErrorCode;
  SYNOD_ASSIGN_OR_RETURN(
      const kafka::Outcome outcome,
      brokers.SendOnce([&] { return GroupCoordinator(brokers, group); },
                       [&](auto& to) { return kafka::DeleteOffsets(to, group, topic, partitions); }));
  const auto error = static_cast<broker::ErrorCode>(outcome.error_code);
  if (error == kGroupSubscribedToTopic || error == kNonEmptyGroup)
    return absl::FailedPreconditionError(
        absl::StrCat("group ", group, " has members that may read ", topic, "; stop them first"));
  absl::Status status = BrokerStatus(outcome.error_code, absl::StrCat("group ", group, ", topic ", topic));
  if (error != kGroupAuthorizationFailed && error != kTopicAuthorizationFailed) return status;
  return {status.code(), absl::StrCat(status.message(), "; this user needs Delete on the group and Read on the topic")};
}

absl::Status DeleteGroup(BrokerConnections& brokers, const std::string& group) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome,
                         brokers.SendOnce([&] { return GroupCoordinator(brokers, group); },
                                          [&](auto& to) { return kafka::DeleteGroup(to, group); }));
  absl::Status status = BrokerStatus(outcome.error_code, "group " + group);
  if (outcome.error_code != Code(broker::ErrorCode::kNonEmptyGroup)) return status;
  return {status.code(),
          "group " + group + " is not empty: stop its members, and let transactions that have sent it offsets end"};
}

absl::StatusOr<kafka::ShareOffsets> ShareOffsetsOf(BrokerConnections& brokers, const std::string& group) {
  const auto query = [&](kafka::KafkaConnection& to) { return OnlyGroup(kafka::FetchShareOffsets(to, {&group, 1})); };
  int32_t coordinator = -1;
  return AskGroupCoordinator(brokers, group, query, &coordinator);
}

absl::Status SetShareStarts(BrokerConnections& brokers, const std::string& group, const Offsets& starts) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome,
                         brokers.SendOnce([&] { return GroupCoordinator(brokers, group); },
                                          [&](auto& to) { return kafka::AlterShareOffsets(to, group, starts); }));
  return OutcomeStatus(outcome, "group " + group);
}

absl::Status DeleteShareTopic(BrokerConnections& brokers, const std::string& group, const std::string& topic) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome,
                         brokers.SendOnce([&] { return GroupCoordinator(brokers, group); },
                                          [&](auto& to) { return kafka::DeleteShareOffsets(to, group, topic); }));
  return OutcomeStatus(outcome, absl::StrCat("group ", group, ", topic ", topic));
}

}  // namespace synod::cli
