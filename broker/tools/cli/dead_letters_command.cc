// group dead-letters: prints the dead letters of a share group, and sends their records back to the queue.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "broker/model/dead_letter.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/partition_records.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/system_clock.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"

namespace synod::cli {
namespace {

constexpr size_t kLetterPreviewBytes = 60;
// A larger record has a batch of its own, so that it fits as it did before.
constexpr size_t kResentBatchBytes = 16 << 10;
// For letters without a topic id: a record that is so much younger than its letter is probably another one.
constexpr int64_t kLetterClockSlackMs = 10'000;

struct DeadLetterOptions {
  std::string group, topic;
  bool all = false, resend = false;
};

struct DeadLetter {
  TopicPartition source;
  int64_t offset = -1;
  OwnedRecord record;
};

class DeadLetters {
 public:
  DeadLetters(Environment* env, BrokerConnections* brokers, const DeadLetterOptions& options)
      : env_(*env), brokers_(*brokers), o_(options), bookmark_group_(options.group + ".dead-letters") {}

  absl::Status Run() {
    SYNOD_ASSIGN_OR_RETURN(const std::string topic, FindTopic());
    SYNOD_RETURN_IF_ERROR(brokers_.Refresh());
    const std::vector<TopicPartition> partitions = PartitionsOfTopics(brokers_, {topic});
    if (partitions.empty())
      return absl::NotFoundError("the dead-letter topic " + topic + " does not exist, or is hidden");
    SYNOD_ASSIGN_OR_RETURN(Offsets starts, AllOffsets(brokers_, partitions, kafka::kEarliest));
    SYNOD_ASSIGN_OR_RETURN(const Offsets ends, AllOffsets(brokers_, partitions, kafka::kLatest));
    SYNOD_ASSIGN_OR_RETURN(Offsets resent, o_.all ? Offsets() : CommittedOffsets(brokers_, bookmark_group_));
    if (o_.resend) {
      SYNOD_ASSIGN_OR_RETURN(queue_, ShareOffsetsOf(brokers_, o_.group));
    }
    for (const TopicPartition& partition : partitions) {
      // A bookmark beyond the end is that of an earlier log.
      const int64_t bookmark = resent[partition] <= ends.at(partition) ? resent[partition] : 0;
      SYNOD_RETURN_IF_ERROR(Read(partition, std::max(starts.at(partition), bookmark), ends.at(partition)));
    }
    if (shown_ == 0)
      env_.Notice(o_.all ? "there are no dead letters" : "there are no dead letters that have not been sent back");
    if (o_.resend && shown_ > 0) env_.Notice("sent back " + Counted(shown_ - lost_, "record"));
    if (lost_ == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(Counted(lost_, "record") +
                                         " could not be sent back; --all still shows the letters");
  }

 private:
  absl::StatusOr<std::string> FindTopic() {
    if (!o_.topic.empty()) return o_.topic;
    const auto describe = [this](auto& to) {
      return kafka::DescribeSettings(to, kafka::ConfigResource::kGroup, o_.group);
    };
    SYNOD_ASSIGN_OR_RETURN(auto described, brokers_.AskAny(describe));
    SYNOD_RETURN_IF_ERROR(OutcomeStatus(described.outcome, "group " + o_.group));
    std::string topic = described.settings[broker::kDeadLetterTopicSetting].value.value_or("");
    if (!topic.empty()) return topic;
    return absl::NotFoundError(absl::StrCat("group ", o_.group, " has no dead-letter topic; set ",
                                            broker::kDeadLetterTopicSetting,
                                            " with `synod group config`, or give --topic"));
  }

  absl::Status Read(const TopicPartition& partition, int64_t offset, int64_t end) {
    // Without the right to commit, every run would repeat its records.
    if (offset < end) SYNOD_RETURN_IF_ERROR(Flush(partition, offset));
    while (offset < end) {
      SYNOD_ASSIGN_OR_RETURN(FetchedRecords fetched,
                             FetchRecords(brokers_, partition, offset, kafka::Isolation::kReadUncommitted));
      if (fetched.end <= offset)
        return absl::UnavailableError(
            absl::StrCat(ToString(partition), " has lost offset ", offset, "; run the command again"));
      for (auto each = fetched.records.lower_bound(offset); each != fetched.records.lower_bound(end); ++each)
        SYNOD_RETURN_IF_ERROR(Take(partition, each->first, std::move(each->second)));
      offset = std::min(fetched.end, end);
      SYNOD_RETURN_IF_ERROR(Flush(partition, offset));
    }
    return absl::OkStatus();
  }

  // Sends the records of all letters before that offset, and moves the bookmark there.
  absl::Status Flush(const TopicPartition& partition, int64_t offset) {
    if (!o_.resend) return absl::OkStatus();
    outgoing_bytes_ = 0;
    const auto appended =
        AppendRecords(brokers_, outgoing_to_, std::exchange(outgoing_, {}), SystemClock().WallMillis());
    SYNOD_RETURN_IF_ERROR(WithWayOut(appended.status(), partition));
    const absl::Status status = CommitOffsets(brokers_, bookmark_group_, {{partition, offset}});
    return {status.code(),
            absl::StrCat("cannot commit the offsets of group ", bookmark_group_, ": ", status.message())};
  }

  absl::Status WithWayOut(const absl::Status& status, const TopicPartition& partition) const {
    return {status.code(),
            absl::StrCat(status.message(),
                         ". Repair that and run the command again, or pass a letter with `synod group reset-offsets ",
                         bookmark_group_, " --topic ", partition.topic, ":", partition.partition,
                         " --shift-by 1 --execute`")};
  }

  absl::Status Take(const TopicPartition& partition, int64_t offset, OwnedRecord record) {
    DeadLetter letter{{record.Header(broker::kLetterTopicHeader), -1}};
    const size_t content = std::hash<std::string>()(record.key.value_or("") + record.value.value_or(""));
    if (record.Header(broker::kLetterGroupHeader) != o_.group ||
        !absl::SimpleAtoi(record.Header(broker::kLetterPartitionHeader), &letter.source.partition) ||
        !absl::SimpleAtoi(record.Header(broker::kLetterOffsetHeader), &letter.offset) ||
        !seen_.emplace(letter.source, letter.offset, content).second)
      return absl::OkStatus();
    letter.record = std::move(record);
    Print(letter);
    if (!o_.resend) return absl::OkStatus();
    absl::StatusOr<std::optional<OwnedRecord>> original = OriginalOf(letter);
    if (!original.ok()) {
      SYNOD_RETURN_IF_ERROR(Flush(partition, offset));
      return WithWayOut(original.status(), partition);
    }
    if (!original->has_value()) return absl::OkStatus();
    size_t bytes = (*original)->key.value_or("").size() + (*original)->value.value_or("").size();
    for (const auto& [name, value] : (*original)->headers) bytes += name.size() + value.value_or("").size();
    if (!outgoing_.empty() && (outgoing_to_ != letter.source || outgoing_bytes_ + bytes > kResentBatchBytes))
      SYNOD_RETURN_IF_ERROR(Flush(partition, offset));
    outgoing_to_ = letter.source;
    outgoing_bytes_ += bytes;
    outgoing_.push_back(**std::move(original));
    return absl::OkStatus();
  }

  // Only the queue's own record has its headers. nullopt: it can never be sent, which has been said.
  absl::StatusOr<std::optional<OwnedRecord>> OriginalOf(const DeadLetter& letter) {
    const std::string source = Printable(ToString(letter.source));
    // Whoever may write to the dead-letter topic must not choose where this command writes.
    if (!queue_.partitions.contains(letter.source))
      return absl::FailedPreconditionError(
          absl::StrCat("group ", o_.group, " does not read ", source, ", or you may not describe that topic"));
    const auto& records = cached_.records;
    if (cached_source_ != letter.source || records.empty() || letter.offset < records.begin()->first ||
        letter.offset >= cached_.end) {
      SYNOD_ASSIGN_OR_RETURN(cached_,
                             FetchRecords(brokers_, letter.source, letter.offset, kafka::Isolation::kReadCommitted));
      if (cached_source_ != letter.source) {
        SYNOD_ASSIGN_OR_RETURN(const kafka::Topic topic, brokers_.Topic(letter.source.topic));
        std::ranges::copy(topic.id, cached_topic_id_.bytes.begin());
      }
      cached_source_ = letter.source;
      if (cached_.undecided)
        return absl::UnavailableError(
            absl::StrCat(source, " has an open transaction at or before offset ", letter.offset));
    }
    const bool has_copy = letter.record.key.has_value() || letter.record.value.has_value();
    const auto found = records.find(letter.offset);
    if (found != records.end() &&
        (!has_copy || (found->second.key == letter.record.key && found->second.value == letter.record.value))) {
      if (found->second.aborted) return Skip(letter, "its transaction was aborted");
      const std::string topic_id = letter.record.Header(broker::kLetterTopicIdHeader);
      // An undelete or a restore changes the id too.
      const int64_t latest_ms = letter.record.time_ms + (topic_id.empty() ? kLetterClockSlackMs : 0);
      if (!has_copy && topic_id != cached_topic_id_.ToString() && found->second.time_ms > latest_ms)
        return Skip(letter, "the record there is younger than its letter, so the topic was probably created again");
      return std::optional(found->second);
    }
    if (has_copy) return std::optional(OwnedRecord{0, letter.record.key, letter.record.value, {}});
    return Skip(letter, "its topic no longer has it, and the letter has no copy");
  }

  std::optional<OwnedRecord> Skip(const DeadLetter& letter, const char* why) {
    ++lost_;
    env_.Notice(
        absl::StrCat("offset ", letter.offset, " of ", Printable(ToString(letter.source)), " is not sent back: ", why));
    return std::nullopt;
  }

  void Print(const DeadLetter& letter) {
    ++shown_;
    const OwnedRecord& record = letter.record;
    const std::string reason = record.Header(broker::kLetterMessageHeader);
    int64_t deliveries = -1;
    if (!absl::SimpleAtoi(record.Header(broker::kLetterDeliveriesHeader), &deliveries)) deliveries = -1;
    if (env_.settings.json) {
      env_.io.out << JsonText({{"topic", letter.source.topic},
                               {"partition", letter.source.partition},
                               {"offset", letter.offset},
                               {"time_ms", record.time_ms},
                               {"deliveries", NullIfNegative(deliveries)},
                               {"reason", reason},
                               {"key", DataJson(record.key)},
                               {"value", DataJson(record.value)}})
                  << "\n";
      return;
    }
    const std::string value = record.value.value_or("");
    env_.io.out << Printable(absl::StrCat(WallTime(record.time_ms), "  ", ToString(letter.source), " offset ",
                                          letter.offset, ", delivery ", deliveries, ": ", reason,
                                          value.empty() ? "" : "  ", value.substr(0, kLetterPreviewBytes),
                                          value.size() > kLetterPreviewBytes ? "..." : ""))
                << "\n";
  }

  Environment& env_;
  BrokerConnections& brokers_;
  const DeadLetterOptions& o_;
  const std::string bookmark_group_;  // its offsets say how far the letters were sent back
  kafka::ShareOffsets queue_;
  // A failover can repeat a letter. The hash of its copy tells it from that of a topic that was created again.
  std::set<std::tuple<TopicPartition, int64_t, size_t>> seen_;
  TopicPartition outgoing_to_;
  std::vector<OwnedRecord> outgoing_;
  size_t outgoing_bytes_ = 0;
  TopicPartition cached_source_;
  broker::TopicId cached_topic_id_;
  FetchedRecords cached_;
  size_t shown_ = 0, lost_ = 0;
};

}  // namespace

void AddDeadLettersVerb(CLI::App& group, Environment& env, Run& run) {
  const auto o = std::make_shared<DeadLetterOptions>();
  CLI::App* const verb =
      group.add_subcommand("dead-letters", "Print the dead letters of a share group, or send their records back");
  verb->add_option("GROUP", o->group, "Group ID")->required();
  verb->add_option("--topic", o->topic, "The dead-letter topic; default: the one in the group's configs");
  CLI::Option* const all = verb->add_flag("--all", o->all, "Also print the letters that have been sent back");
  verb->add_flag("--resend", o->resend, "Append each record to its partition again, where every group reads it")
      ->excludes(all);
  verb->footer(
      "The offsets of the consumer group GROUP.dead-letters record how far the letters have been sent back.\n"
      "Examples:\n"
      "  synod group dead-letters workers\n"
      "  synod group dead-letters workers --resend");
  verb->callback([o, &env, &run] {
    run = [o, &env] {
      const BrokerAccess access = ConnectToBrokers(env);
      if (access.brokers == nullptr) return access.code;
      const absl::Status status = DeadLetters(&env, access.brokers.get(), *o).Run();
      env.io.out.flush();
      return status.ok() ? int{kExitOk} : FailChange(env, status);
    };
  });
}

}  // namespace synod::cli
