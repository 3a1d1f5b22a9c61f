// group list, describe, delete; reset-offsets is in group_reset.cc, and config in group_config.cc.
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/model/group_lag.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/group_config.h"
#include "broker/tools/cli/group_reset.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/client/list_offsets.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

constexpr char kNobody[] = "Dead";  // a group's state when there is none of its name

std::string Number(std::optional<int64_t> number) { return number.has_value() ? absl::StrCat(*number) : "-"; }

int NoSuchGroup(Environment& env, const std::string& group) {
  return env.Refuse("group " + group + " does not exist; `synod group list` lists the groups");
}

int ListGroups(Environment& env) {
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  const GroupList list = ListGroups(*access.brokers);
  std::vector<std::vector<std::string>> rows = {{"GROUP", "STATE", "TYPE", "PROTOCOL"}};
  for (const auto& [name, group] : list.groups) {
    if (env.settings.json) {
      env.io.out << JsonText({{"group", name},
                              {"state", group.state},
                              {"type", group.protocol_type},
                              {"group_protocol", group.group_protocol}})
                 << "\n";
    }
    rows.push_back({name, group.state, group.protocol_type, group.group_protocol});
  }
  if (!env.settings.json && rows.size() > 1) env.io.out << AlignedTable(rows);
  env.io.out.flush();
  if (!list.failures.empty())
    return env.Fail(absl::UnavailableError("the list of groups is incomplete: " + absl::StrJoin(list.failures, "; ")));
  if (rows.size() == 1) env.Notice("there are no groups yet; `synod consume TOPIC --group GROUP` creates one");
  return kExitOk;
}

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
  std::optional<kafka::ShareTotals> share;
};

// DescribeGroups shows every group in the classic form. The protocol stays unknown while the coordinator loads groups.
void AddGroupProtocol(BrokerConnections& brokers, const std::string& name, GroupDescription* group) {
  const auto listed = brokers.Ask(group->coordinator, &kafka::ListGroups);
  if (!listed.ok() || !listed->contains(name)) return;
  group->group_protocol = listed->at(name).group_protocol;
  if (group->group_protocol != kafka::kClassicProtocol) group->state = listed->at(name).state;
}

absl::StatusOr<GroupProgress> ProgressOf(BrokerConnections& brokers, const GroupDescription& group,
                                         const Offsets& committed) {
  GroupProgress progress;
  for (const auto& [partition, offset] : committed) progress.rows[partition].committed = offset;
  for (const kafka::Member& member : group.members) {
    for (const TopicPartition& partition : member.partitions) progress.rows[partition].member = &member;
  }
  std::vector<TopicPartition> partitions;
  std::set<std::string> topics;
  for (const auto& [partition, row] : progress.rows) {
    partitions.push_back(partition);
    topics.insert(partition.topic);
  }
  SYNOD_RETURN_IF_ERROR(brokers.Refresh(std::vector(topics.begin(), topics.end())));
  SYNOD_ASSIGN_OR_RETURN(const KnownOffsets known, KnownOffsetsOf(brokers, partitions));
  const auto& [starts, ends] = known;
  std::set<std::string> deleted;
  for (const auto& [name, topic] : brokers.metadata().topics) {
    absl::Status status = BrokerStatus(topic.error_code, name);
    if (absl::IsUnavailable(status)) return status;
    if (absl::IsNotFound(status)) deleted.insert(name);
    for (const auto& [id, partition] : topic.partitions)
      progress.lag.unassigned += progress.rows.contains({name, id}) ? 0 : 1;
  }
  for (auto& [partition, row] : progress.rows) {
    if (starts.offsets.contains(partition) && ends.offsets.contains(partition)) {
      row.start = starts.offsets.at(partition);
      row.end = ends.offsets.at(partition);
      row.lag = broker::LagOf(row.committed, *row.start, ends.EndOfRecords(partition));
    }
    if (!deleted.contains(partition.topic)) progress.lag.Add(row.lag, row.committed.has_value());
  }
  return progress;
}

// The coordinator counts a share group's lag, because records after the start offset may be finished.
absl::StatusOr<GroupProgress> ShareProgressOf(BrokerConnections& brokers, const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::ShareOffsets offsets, ShareOffsetsOf(brokers, name));
  Offsets all;
  for (const auto& [partition, offset] : offsets.partitions) all[partition] = 0;
  SYNOD_ASSIGN_OR_RETURN(GroupProgress progress, ProgressOf(brokers, {}, all));  // for the ends of the logs
  for (auto& [partition, row] : progress.rows) {
    row.share = offsets.partitions.at(partition);
    row.committed = row.share.start;
    row.lag.reset();
  }
  progress.share = offsets.Totals();
  progress.lag = progress.share->lag;
  return progress;
}

std::string DescriptionJson(const std::string& name, const GroupDescription& group, const GroupProgress& progress) {
  JsonValue partitions = JsonValue::array();
  for (const auto& [partition, row] : progress.rows) {
    partitions.push_back({{"topic", partition.topic},
                          {"partition", partition.partition},
                          {"committed", NumberOrNull(row.committed)},
                          {"end_offset", NumberOrNull(row.end)},
                          {"lag", NumberOrNull(row.unread())},
                          {"member", row.member == nullptr ? JsonValue() : JsonValue(row.member->id)},
                          {"start_offset", NumberOrNull(row.start)},
                          {"deleted_unread", NumberOrNull(row.deleted())}});
    if (!progress.share) continue;
    partitions.back()["on_loan"] = NumberOrNull(row.share.on_loan);
    partitions.back()["given_up"] = NumberOrNull(row.share.given_up);
  }
  JsonValue members = JsonValue::array();
  for (const kafka::Member& member : group.members) {
    members.push_back({{"member", member.id},
                       {"client_id", member.client_id},
                       {"host", member.host},
                       {"partitions", member.partitions.size()}});
  }
  JsonValue json = {{"group", name},
                    {"state", group.state},
                    {"assignor", group.assignor},
                    {"type", group.type},
                    {"group_protocol", group.group_protocol.empty() ? JsonValue() : JsonValue(group.group_protocol)},
                    {"coordinator", group.coordinator},
                    {"partitions", partitions},
                    {"members", members},
                    {"lag", NumberOrNull(progress.lag.total())},
                    {"lag_details",
                     {{"known", progress.lag.unread},
                      {"deleted_unread", progress.lag.deleted},
                      {"unknown_partitions", progress.lag.unknown},
                      {"uncommitted_partitions", progress.lag.uncommitted},
                      {"unassigned_partitions", progress.lag.unassigned}}}};
  if (progress.share) {
    json["on_loan"] = NumberOrNull(progress.share->on_loan);
    json["given_up"] = NumberOrNull(progress.share->given_up);
  }
  return JsonText(json);
}

std::string CountedAs(int64_t count, const char* singular, const char* plural) {
  return absl::StrCat(Grouped(static_cast<uint64_t>(count)), " ", count == 1 ? singular : plural);
}

// What the total does not say.
std::string LagNotes(const broker::GroupLag& lag, const std::optional<kafka::ShareTotals>& share) {
  std::string notes;
  const auto note = [&notes](int64_t count, const char* singular, const char* plural, const char* rest) {
    if (count > 0) absl::StrAppend(&notes, CountedAs(count, singular, plural), rest, "\n");
  };
  const kafka::ShareTotals totals = share.value_or(kafka::ShareTotals());
  note(totals.given_up.value_or(0), "record was", "records were",
       " given up at the delivery limit; the leaders' logs have the offsets.");
  note(lag.deleted, "record was", "records were",
       share ? " deleted before the group had finished." : " deleted before the group read that far.");
  note(totals.failed, "partition is", "partitions are",
       " not delivered, because the stored progress cannot be read; use `synod group reset-offsets`.");
  note(lag.unknown - totals.failed, "partition has", "partitions have",
       " an unknown lag, because no leader told the offsets; see `synod health`.");
  note(lag.uncommitted, "partition has", "partitions have",
       share ? " no start offset yet; share.auto.offset.reset will choose it."
             : " no commit yet; the lag there is the whole log.");
  note(lag.unassigned, "partition of these topics has", "partitions of these topics have",
       " neither a commit nor a member; the lag there is not counted.");
  return notes;
}

void PrintDescription(Environment& env, const std::string& name, const GroupDescription& group,
                      const GroupProgress& progress) {
  const auto& rows = progress.rows;
  std::vector<std::vector<std::string>> table = {{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER"}};
  if (progress.share) table[0] = {"TOPIC", "PARTITION", "START", "END", "LAG", "ON-LOAN", "GIVEN-UP", "DELETED"};
  for (const auto& [partition, row] : rows) {
    table.push_back({partition.topic, absl::StrCat(partition.partition), Number(row.committed), Number(row.end),
                     Number(row.unread())});
    if (progress.share) {
      table.back().insert(table.back().end(),
                          {Number(row.share.on_loan), Number(row.share.given_up), Number(row.deleted())});
    } else {
      table.back().push_back(row.member == nullptr ? "-" : row.member->id);
    }
  }
  if (!rows.empty()) env.io.out << AlignedTable(table) << "\n";
  table = {{"MEMBER", "CLIENT", "HOST", "PARTITIONS"}};
  for (const kafka::Member& member : group.members)
    table.push_back({member.id, member.client_id, member.host, absl::StrCat(member.partitions.size())});
  if (!group.members.empty()) env.io.out << AlignedTable(table) << "\n";
  env.io.out << LagNotes(progress.lag, progress.share) << env.Shown(name) << ": " << group.state << ", "
             << group.members.size() << (group.members.size() == 1 ? " member" : " members");
  if (!group.assignor.empty()) env.io.out << " (" << env.Shown(group.assignor) << ")";
  env.io.out << (group.group_protocol == kafka::kConsumerProtocol ? ", group.protocol=consumer, " : ", ");
  if (progress.share) env.io.out << "share group, ";
  if (!progress.share && group.type != kafka::kConsumerGroupType) {
    env.io.out << "protocol type " << env.Shown(group.type);
  } else if (rows.empty()) {
    env.io.out << (progress.share ? "no topics" : "nothing committed yet");
  } else {
    env.io.out << (progress.lag.unknown > 0 ? "at least " : "") << CountedAs(progress.lag.unread, "record", "records")
               << " behind";
    if (progress.lag.unassigned > 0)
      env.io.out << " in " << CountedAs(progress.lag.partitions, "partition", "partitions");
  }
  env.io.out << "; coordinated by broker " << group.coordinator << "." << std::endl;
}

int Describe(Environment& env, const std::string& name) {
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  auto group = DescribeGroup(*access.brokers, name);
  if (!group.ok()) return FailBrokers(env, group.status());
  const bool share = group->is_share();
  const absl::StatusOr<Offsets> committed = share ? Offsets() : CommittedOffsets(*access.brokers, name);
  if (!committed.ok()) return FailBrokers(env, committed.status());
  if (group->state == kNobody && committed->empty()) return NoSuchGroup(env, name);
  const auto progress =
      share ? ShareProgressOf(*access.brokers, name) : ProgressOf(*access.brokers, *group, *committed);
  if (!progress.ok()) return FailBrokers(env, progress.status());
  if (!share) AddGroupProtocol(*access.brokers, name, &*group);
  if (env.settings.json) {
    env.io.out << DescriptionJson(name, *group, *progress) << std::endl;
  } else {
    PrintDescription(env, name, *group, *progress);
  }
  return kExitOk;
}

struct DeleteOptions {
  std::string group;
  std::optional<std::string> topic;
  bool force = false;
};

int DeleteTopicProgress(Environment& env, BrokerConnections& brokers, const DeleteOptions& o,
                        const std::string& topic) {
  const auto group = DescribeGroup(brokers, o.group);
  if (!group.ok()) return FailBrokers(env, group.status());
  if (group->state == kNobody) return NoSuchGroup(env, o.group);
  if (!group->is_share()) return env.Refuse(o.group + " is not a share group, so --topic does not apply to it");
  const std::string what = absl::StrCat("the progress of ", o.group, " in ", topic);
  if (env.io.in_is_terminal && !o.force && !env.Confirm("Delete " + what + "?"))
    return env.Refuse("nothing was deleted");
  if (const absl::Status deleted = DeleteShareTopic(brokers, o.group, topic); !deleted.ok())
    return FailChange(env, deleted);
  env.io.out << (env.settings.json ? JsonText({{"group", o.group}, {"topic", topic}, {"deleted", true}})
                                   : env.Shown("Deleted " + what))
             << std::endl;
  return kExitOk;
}

int Delete(Environment& env, const DeleteOptions& o) {
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  if (o.topic) return DeleteTopicProgress(env, *access.brokers, o, *o.topic);
  if (env.io.in_is_terminal && !o.force && !env.Confirm("Delete the group " + o.group + " and its committed offsets?"))
    return env.Refuse("nothing was deleted");
  const absl::Status deleted = DeleteGroup(*access.brokers, o.group);
  if (absl::IsNotFound(deleted)) return NoSuchGroup(env, o.group);
  if (!deleted.ok()) return FailChange(env, deleted);
  if (env.settings.json) {
    env.io.out << JsonText({{"group", o.group}, {"deleted", true}}) << std::endl;
  } else {
    env.io.out << "Deleted " << env.Shown(o.group) << std::endl;
  }
  return kExitOk;
}

}  // namespace

void AddGroup(CLI::App& app, Environment& env, Run& run) {
  CLI::App* group =
      app.add_subcommand("group", "List, describe, configure, reset and delete consumer groups and share groups");
  group->require_subcommand(1);
  group->footer(
      "Examples:\n  synod group list\n  synod group describe billing\n"
      "  synod group reset-offsets billing --to-datetime 2026-12-19T08:30\n"
      "  synod group reset-offsets billing --topic orders:0,2 --shift-by -100 --execute\n"
      "  synod group reset-offsets jobs --share --topic orders --to-earliest --execute\n"
      "  synod group config jobs --config share.record.lock.duration.ms=45s\n  synod group delete billing");
  group->add_subcommand("list", "List the groups with their states and protocol types")->callback([&env, &run] {
    run = [&env] { return ListGroups(env); };
  });
  auto described = std::make_shared<std::string>();
  CLI::App* describe =
      group->add_subcommand("describe", "Print the members of a group and its committed offset and lag per partition");
  describe->add_option("GROUP", *described, "Group ID")->required();
  describe->callback([described, &env, &run] { run = [described, &env] { return Describe(env, *described); }; });
  AddResetOffsets(*group, env, run);
  AddGroupConfigVerb(*group, env, run);
  auto deleted = std::make_shared<DeleteOptions>();
  CLI::App* remove = group->add_subcommand("delete", "Delete a group that has no members, and its committed offsets");
  remove->add_option("GROUP", deleted->group, "Group ID")->required();
  remove->add_option("--topic", deleted->topic, "Keep this share group, and delete only its progress in this topic");
  remove->add_flag("-f,--force", deleted->force, "Do not ask for confirmation on a terminal");
  remove->callback([deleted, &env, &run] { run = [deleted, &env] { return Delete(env, *deleted); }; });
}

}  // namespace synod::cli
