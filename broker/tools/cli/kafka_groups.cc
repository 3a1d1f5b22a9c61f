#include "broker/tools/cli/kafka_groups.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_connections.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

using OffsetsQuestion = Owned<rd_kafka_ListConsumerGroupOffsets_t, rd_kafka_ListConsumerGroupOffsets_destroy>;
using OffsetsChange = Owned<rd_kafka_AlterConsumerGroupOffsets_t, rd_kafka_AlterConsumerGroupOffsets_destroy>;
using GroupDeletion = Owned<rd_kafka_DeleteGroup_t, rd_kafka_DeleteGroup_destroy>;

std::string TextOf(const char* text) { return text == nullptr ? "" : text; }

// Of an answer about one group.
absl::Status OutcomeOf(const rd_kafka_group_result_t** results, size_t count, const std::string& group) {
  if (count != 1)
    return absl::InternalError(
        absl::StrCat(group, ": expected one result, but the broker's response has ", count, " groups"));
  const rd_kafka_error_t* error = rd_kafka_group_result_error(results[0]);
  return error == nullptr ? absl::OkStatus() : KafkaStatus(rd_kafka_error_code(error), "group " + group);
}

std::vector<TopicPartition> PartitionsOf(const rd_kafka_MemberDescription_t* member) {
  std::vector<TopicPartition> partitions;
  const rd_kafka_MemberAssignment_t* assignment = rd_kafka_MemberDescription_assignment(member);
  const auto* list = assignment == nullptr ? nullptr : rd_kafka_MemberAssignment_partitions(assignment);
  for (int i = 0; list != nullptr && i < list->cnt; ++i)
    partitions.push_back({list->elems[i].topic, list->elems[i].partition});
  std::sort(partitions.begin(), partitions.end());
  return partitions;
}

void SortMembers(GroupDescription* group) {
  std::sort(group->members.begin(), group->members.end(),
            [](const auto& a, const auto& b) { return std::tie(a.client_id, a.id) < std::tie(b.client_id, b.id); });
}

// librdkafka's admin API hides groups of other protocol types; only its older call shows them.
absl::StatusOr<std::map<std::string, GroupDescription>> NonConsumerGroups(KafkaClient& client, const char* name) {
  const rd_kafka_group_list* answer = nullptr;
  const auto error = rd_kafka_list_groups(client.handle(), name, &answer, client.timeout_ms());
  const Owned<const rd_kafka_group_list, rd_kafka_group_list_destroy> list(answer);
  if (error == RD_KAFKA_RESP_ERR__PARTIAL) return absl::UnavailableError("not all brokers listed their groups in time");
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(error, "listing groups");
  std::map<std::string, GroupDescription> groups;
  for (int i = 0; i < list->group_cnt; ++i) {
    const rd_kafka_group_info& info = list->groups[i];
    const std::string type = TextOf(info.protocol_type);
    if (type.empty() || type == kConsumerGroupType) continue;
    GroupDescription group{TextOf(info.state), TextOf(info.protocol), type, info.broker.id, {}};
    for (int m = 0; m < info.member_cnt; ++m) {
      const rd_kafka_group_member_info& member = info.members[m];
      group.members.push_back({TextOf(member.member_id), TextOf(member.client_id), TextOf(member.client_host), {}});
    }
    SortMembers(&group);
    groups[TextOf(info.group)] = std::move(group);
  }
  return groups;
}

absl::StatusOr<GroupDescription> DescribeNonConsumerGroup(KafkaClient& client, const std::string& group,
                                                          const rd_kafka_error_t* refusal) {
  auto groups = NonConsumerGroups(client, group.c_str());
  if (!groups.ok()) return groups.status();
  if (groups->empty()) return absl::FailedPreconditionError(rd_kafka_error_string(refusal));
  return std::move(groups->begin()->second);
}

}  // namespace

absl::StatusOr<GroupList> ListGroups(KafkaClient& client) {
  SYNOD_ASSIGN_OR_RETURN(BrokerConnections brokers, BrokerConnections::Create(client));
  GroupList out;
  for (const KafkaBroker& broker : brokers.brokers()) {
    auto groups = brokers.Ask(broker.id, &kafka::ListGroups);
    if (groups.ok()) {
      out.groups.merge(*groups);
    } else {
      out.failures.emplace_back(groups.status().message());
    }
  }
  for (auto& [name, group] : out.groups) {
    if (group.protocol_type.empty()) group.protocol_type = kConsumerGroupType;
  }
  return out;
}

absl::StatusOr<GroupDescription> DescribeGroup(KafkaClient& client, const std::string& group) {
  auto event = client.Ask([&group](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    const char* all[] = {group.c_str()};
    rd_kafka_DescribeConsumerGroups(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_DescribeConsumerGroups_result(event->get());
  const rd_kafka_ConsumerGroupDescription_t** groups = rd_kafka_DescribeConsumerGroups_result_groups(answer, &count);
  if (count != 1)
    return absl::InternalError(
        absl::StrCat(group, ": expected one result, but the broker's response has ", count, " groups"));
  if (const rd_kafka_error_t* error = rd_kafka_ConsumerGroupDescription_error(groups[0]); error != nullptr) {
    if (rd_kafka_error_code(error) == RD_KAFKA_RESP_ERR__INVALID_ARG)
      return DescribeNonConsumerGroup(client, group, error);
    return KafkaStatus(rd_kafka_error_code(error), "group " + group);
  }
  GroupDescription out;
  out.state = rd_kafka_consumer_group_state_name(rd_kafka_ConsumerGroupDescription_state(groups[0]));
  out.assignor = TextOf(rd_kafka_ConsumerGroupDescription_partition_assignor(groups[0]));
  const rd_kafka_Node_t* coordinator = rd_kafka_ConsumerGroupDescription_coordinator(groups[0]);
  if (coordinator != nullptr) out.coordinator = rd_kafka_Node_id(coordinator);
  for (size_t i = 0; i < rd_kafka_ConsumerGroupDescription_member_count(groups[0]); ++i) {
    const rd_kafka_MemberDescription_t* member = rd_kafka_ConsumerGroupDescription_member(groups[0], i);
    out.members.push_back({TextOf(rd_kafka_MemberDescription_consumer_id(member)),
                           TextOf(rd_kafka_MemberDescription_client_id(member)),
                           TextOf(rd_kafka_MemberDescription_host(member)), PartitionsOf(member)});
  }
  SortMembers(&out);
  return out;
}

absl::StatusOr<Offsets> CommittedOffsets(KafkaClient& client, const std::string& group) {
  const OffsetsQuestion question(rd_kafka_ListConsumerGroupOffsets_new(group.c_str(), nullptr));
  auto event = client.Ask([&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_ListConsumerGroupOffsets_t* all[] = {question.get()};
    rd_kafka_ListConsumerGroupOffsets(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_ListConsumerGroupOffsets_result(event->get());
  const rd_kafka_group_result_t** results = rd_kafka_ListConsumerGroupOffsets_result_groups(answer, &count);
  if (auto outcome = OutcomeOf(results, count, group); !outcome.ok()) return outcome;
  Offsets offsets;
  const rd_kafka_topic_partition_list_t* list = rd_kafka_group_result_partitions(results[0]);
  for (int i = 0; list != nullptr && i < list->cnt; ++i) {
    const rd_kafka_topic_partition_t& p = list->elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(p.err, ToString({p.topic, p.partition}));
    if (p.offset >= 0) offsets[{p.topic, p.partition}] = p.offset;
  }
  return offsets;
}

absl::Status CommitOffsets(KafkaClient& client, const std::string& group, const Offsets& offsets) {
  const PartitionList list = ToList(offsets);
  const OffsetsChange change(rd_kafka_AlterConsumerGroupOffsets_new(group.c_str(), list.get()));
  auto event = client.Ask([&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_AlterConsumerGroupOffsets_t* all[] = {change.get()};
    rd_kafka_AlterConsumerGroupOffsets(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_AlterConsumerGroupOffsets_result(event->get());
  const rd_kafka_group_result_t** results = rd_kafka_AlterConsumerGroupOffsets_result_groups(answer, &count);
  if (auto outcome = OutcomeOf(results, count, group); !outcome.ok()) return outcome;
  const rd_kafka_topic_partition_list_t* done = rd_kafka_group_result_partitions(results[0]);
  for (int i = 0; done != nullptr && i < done->cnt; ++i) {
    const rd_kafka_topic_partition_t& p = done->elems[i];
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR) return KafkaStatus(p.err, ToString({p.topic, p.partition}));
  }
  return absl::OkStatus();
}

absl::Status DeleteGroup(KafkaClient& client, const std::string& group) {
  const GroupDeletion deletion(rd_kafka_DeleteGroup_new(group.c_str()));
  auto event = client.Ask([&](rd_kafka_t* rk, const rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* queue) {
    rd_kafka_DeleteGroup_t* all[] = {deletion.get()};
    rd_kafka_DeleteGroups(rk, all, 1, options, queue);
  });
  if (!event.ok()) return event.status();
  size_t count = 0;
  const auto* answer = rd_kafka_event_DeleteGroups_result(event->get());
  const rd_kafka_group_result_t** groups = rd_kafka_DeleteGroups_result_groups(answer, &count);
  return OutcomeOf(groups, count, group);
}

}  // namespace synod::cli
