#include "broker/tools/cli/group_reset.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/result_warning.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/system_file.h"
#include "coordinator/base/text_file.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

struct ResetOptions {
  std::string group;
  std::vector<std::string> topics;   // TOPIC or TOPIC:0,2
  std::vector<LogPosition> targets;  // one is right
  std::optional<std::string> file;
  bool share = false;
  bool execute = false;
};

// Where a group stands. A share group's start offsets count as its commits.
struct GroupPositions {
  Offsets committed;
  std::set<TopicPartition> partitions;  // a share group also has some without a start offset
};

absl::StatusOr<GroupPositions> PositionsOfGroup(BrokerConnections& brokers, const std::string& name, bool share) {
  GroupPositions positions;
  if (share) {
    SYNOD_ASSIGN_OR_RETURN(const kafka::ShareOffsets offsets, ShareOffsetsOf(brokers, name));
    for (const auto& [partition, offset] : offsets.partitions) positions.partitions.insert(partition);
    positions.committed = offsets.Starts();
  } else {
    SYNOD_ASSIGN_OR_RETURN(positions.committed, CommittedOffsets(brokers, name));
    for (const auto& [partition, offset] : positions.committed) positions.partitions.insert(partition);
  }
  return positions;
}

// Lines of TOPIC,PARTITION,OFFSET, as `kafka-consumer-groups.sh --export` writes them for one group.
absl::StatusOr<Offsets> ReadOffsetsFile(const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, ReadSmallFile(path));
  SYNOD_ASSIGN_OR_RETURN(const std::string_view text, SkipByteOrderMark(bytes));
  Offsets offsets;
  int number = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::StrReplaceAll(Sv(text), {{"\r\n", "\n"}, {"\r", "\n"}}), '\n')) {
    ++number;
    // No topic has one of these in its name, so they can only be a spreadsheet's separators and quotes.
    std::vector<std::string> fields = absl::StrSplit(line, absl::ByAnyChar(",;\t"));
    for (std::string& field : fields) {
      std::erase(field, '"');
      absl::StripAsciiWhitespace(&field);
    }
    while (!fields.empty() && fields.back().empty()) fields.pop_back();
    if (fields.empty()) continue;
    TopicPartition partition{fields[0], -1};
    int64_t offset = -1;
    if (fields.size() != 3 || !absl::SimpleAtoi(fields[1], &partition.partition) ||
        !absl::SimpleAtoi(fields[2], &offset) || offset < 0)
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " must be TOPIC,PARTITION,OFFSET, got \"", line.substr(0, 300), "\""));
    if (!offsets.emplace(partition, offset).second)
      return absl::InvalidArgumentError(absl::StrCat("line ", number, " names ", ToString(partition), " again"));
  }
  if (offsets.empty()) return absl::InvalidArgumentError("it has no line of the form TOPIC,PARTITION,OFFSET");
  return offsets;
}

// The partitions that --topic names, or all of the group's.
absl::StatusOr<std::vector<TopicPartition>> Chosen(BrokerConnections& brokers, const std::vector<TopicChoice>& choices,
                                                   const std::set<TopicPartition>& all) {
  std::set<TopicPartition> chosen;
  if (choices.empty()) chosen = all;
  for (const TopicChoice& choice : choices) {
    auto topic = brokers.Topic(choice.topic);
    if (!topic.ok()) return topic.status();
    std::set<int32_t> there;
    for (const auto& [id, partition] : topic->partitions) there.insert(id);
    for (const int32_t id : choice.partitions.empty() ? there : choice.partitions) {
      if (there.count(id) == 0)
        return absl::FailedPreconditionError(absl::StrCat(choice.topic, " has no partition ", id));
      chosen.insert({choice.topic, id});
    }
  }
  return std::vector<TopicPartition>(chosen.begin(), chosen.end());
}

void PrintPlan(Environment& env, const ResetOptions& o, bool share, const Offsets& committed, const Offsets& plan) {
  std::vector<std::vector<std::string>> rows = {{"TOPIC", "PARTITION", share ? "START" : "COMMITTED", "NEW"}};
  for (const auto& [partition, offset] : plan) {
    const auto present = committed.find(partition);
    const bool known = present != committed.end();
    if (env.settings.json) {
      const JsonValue json = {{"topic", partition.topic},
                              {"partition", partition.partition},
                              {"committed", known ? JsonValue(present->second) : JsonValue()},
                              {"new", offset},
                              {"done", o.execute}};
      env.io.out << JsonText(json) << "\n";
    }
    rows.push_back({partition.topic, absl::StrCat(partition.partition), known ? absl::StrCat(present->second) : "-",
                    absl::StrCat(offset)});
  }
  if (!env.settings.json) env.io.out << AlignedTable(rows);
  env.io.out.flush();
}

int Reset(Environment& env, const ResetOptions& o) {
  if (o.targets.size() + (o.file ? 1 : 0) != 1)
    return env.UsageError(
        "group reset-offsets needs one of --to-earliest, --to-latest, --to-offset, --to-datetime, --shift-by, "
        "--from-file");
  std::vector<TopicChoice> choices;
  for (const std::string& text : o.topics) {
    auto choice = ParseTopicChoice(text);
    if (!choice.ok()) return env.UsageError(std::string(choice.status().message()));
    choices.push_back(*std::move(choice));
  }
  const absl::StatusOr<Offsets> listed = o.file ? ReadOffsetsFile(*o.file) : Offsets();
  if (!listed.ok()) return env.UsageError(absl::StrCat("--from-file ", *o.file, ": ", listed.status().message()));
  for (const auto& [partition, offset] : *listed) {
    if (choices.empty() || choices.back().topic != partition.topic) choices.push_back({partition.topic, {}});
    choices.back().partitions.insert(partition.partition);
  }
  LogPosition target = o.file ? LogPosition{LogPosition::Kind::kOffset} : o.targets[0];
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  auto group = DescribeGroup(*access.brokers, o.group);
  if (!group.ok()) return FailBrokers(env, group.status());
  if (!group->members.empty())
    return env.Refuse(absl::StrCat(o.group, " has ", group->members.size(),
                                   " active members; stop them before you reset its offsets"));
  if (group->members_hidden) return env.Refuse(o.group + " has active members; stop them before you reset its offsets");
  const auto positions = PositionsOfGroup(*access.brokers, o.group, group->is_share());
  if (!positions.ok()) return FailBrokers(env, positions.status());
  const Offsets& committed = positions->committed;
  const bool share = o.share || group->is_share();
  if (share && !group->is_share() && (group->state != "Dead" || !committed.empty()))
    return env.Refuse(absl::StrCat(
        o.group, " is not a share group; leave out --share, or first run `synod group delete ", o.group, "`"));
  auto partitions = Chosen(*access.brokers, choices, positions->partitions);
  if (!partitions.ok()) return FailBrokers(env, partitions.status());
  if (partitions->empty()) return env.Refuse(o.group + " has no committed offsets; name its topics with --topic");
  const bool by_time = target.kind == LogPosition::Kind::kTime;
  auto logs = LogsOf(*access.brokers, *partitions, by_time ? std::optional(target.value) : std::nullopt);
  if (!logs.ok()) return FailBrokers(env, logs.status());
  Offsets plan;
  for (const TopicPartition& partition : *partitions) {
    const auto log = logs->find(partition);
    if (log == logs->end())
      return env.Fail(absl::UnavailableError(ToString(partition) + " has no leader, so its offsets are unavailable"));
    const auto present = committed.find(partition);
    if (present != committed.end()) log->second.committed = present->second;
    if (o.file) target.value = listed->at(partition);
    const auto offset = Resolve(target, log->second);
    if (o.file && offset != target.value)
      WarnOfResult(env, "OffsetOutsideLog",
                   absl::StrCat(ToString(partition), " has no offset ", target.value, ", so the nearest one is taken"));
    if (!offset.has_value())
      return env.Refuse(absl::StrCat(o.group, " has no committed offset for ", ToString(partition), " to shift from"));
    plan[partition] = *offset;
  }
  if (o.execute) {
    const absl::Status done =
        share ? SetShareStarts(*access.brokers, o.group, plan) : CommitOffsets(*access.brokers, o.group, plan);
    if (!done.ok()) return FailChange(env, done);
  }
  PrintPlan(env, o, share, committed, plan);
  if (committed.empty() && !group->is_share())
    env.Notice(absl::StrCat(o.group, " is a new group", share ? "" : " (a consumer group, without --share)",
                            "; `synod group list` lists the existing ones"));
  if (by_time) env.Notice("these are the first offsets at or after " + WallTime(target.value));
  if (!o.execute) env.Notice("dry run: nothing was changed; add --execute to reset the offsets");
  return kExitOk;
}

}  // namespace

void AddResetOffsets(CLI::App& group, Environment& env, Run& run) {
  using Kind = LogPosition::Kind;
  auto o = std::make_shared<ResetOptions>();
  CLI::App* verb = group.add_subcommand("reset-offsets", "Reset the committed offsets of a group that has no members");
  verb->add_option("GROUP", o->group, "Group ID")->required();
  verb->add_option("--topic", o->topics,
                   "TOPIC, or TOPIC:0,2 for some partitions; repeatable (default: all with a committed offset)")
      ->allow_extra_args(false);
  const auto flag = [&](const char* name, const char* help, Kind kind) {
    verb->add_flag_callback(
        name,
        [o, kind] {
          o->targets.push_back({kind, 0});
        },
        help);
  };
  const auto number = [&](const char* name, const char* help, Kind kind) {
    verb->add_option_function<int64_t>(
        name,
        [o, kind](int64_t n) {
          o->targets.push_back({kind, n});
        },
        help);
  };
  flag("--to-earliest", "Reset to the log start offset", Kind::kBeginning);
  flag("--to-latest", "Reset to the log end offset", Kind::kEnd);
  number("--to-offset", "Reset to this offset, or to the nearest one in the log", Kind::kOffset);
  number("--shift-by", "Add this number, which may be negative, to the committed offset", Kind::kShift);
  verb->add_option_function<std::string>(
          "--to-datetime",
          [o](const std::string& text) {
            o->targets.push_back({Kind::kTime, ParseMoment(text, absl::Now()).value_or(0)});
          },
          "Reset to the first record at or after this time, such as 2026-12-19T08:30 (default zone: UTC) or -2h")
      ->check([](const std::string& text) {
        return ParseMoment(text, absl::Now()).has_value()
                   ? ""
                   : "expected a time such as 2026-12-19T08:30:00 or -2h, got " + text;
      });
  verb->add_option("--from-file", o->file, "Reset to the offsets in this file, whose lines are TOPIC,PARTITION,OFFSET")
      ->excludes("--topic");
  verb->add_flag("--share", o->share, "If the group does not exist, create a share group with these start offsets");
  verb->add_flag("--execute", o->execute, "Apply the new offsets; without it, they are only printed (dry run)");
  verb->callback([o, &env, &run] { run = [o, &env] { return Reset(env, *o); }; });
}

}  // namespace synod::cli
