#include "broker/tools/cli/kafka_topics.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"

namespace synod::cli {
namespace {

bool IsPassingError(int16_t error_code) {
  using enum broker::ErrorCode;
  constexpr std::array kPassing = {kUnknownTopicOrPartition, kLeaderNotAvailable, kNotLeaderOrFollower,
                                   kReplicaNotAvailable,     kKafkaStorageError,  kOffsetNotAvailable};
  return std::ranges::find(kPassing, static_cast<broker::ErrorCode>(error_code)) != kPassing.end();
}

// Aborted: a leader is gone, or has just changed.
absl::StatusOr<Offsets> OffsetsOfAllLed(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions,
                                        int64_t time, kafka::Isolation isolation) {
  SYNOD_ASSIGN_OR_RETURN(auto listed, RetryIfUnavailable(OffsetsFromLeaders(brokers, partitions, time, isolation)));
  if (listed.error_code == Code(broker::ErrorCode::kCorruptMessage))
    return absl::DataLossError("every replica has lost the records of that time; see `synod topic accept-gaps`");
  const absl::Status status = BrokerStatus(listed.error_code, "offsets");
  if (IsPassingError(listed.error_code)) return absl::AbortedError(status.message());
  SYNOD_RETURN_IF_ERROR(status);
  return std::move(listed.offsets);
}

}  // namespace

absl::Status OutcomeStatus(const kafka::Outcome& outcome, const std::string& subject) {
  const absl::Status status = BrokerStatus(outcome.error_code, subject);
  return outcome.message.empty() ? status : absl::Status(status.code(), absl::StrCat(subject, ": ", outcome.message));
}

BrokerConnections::Choice ControllerOf(const BrokerConnections& brokers) {
  return [&brokers]() -> absl::StatusOr<int32_t> {
    if (brokers.metadata().controller < 0) return absl::UnavailableError("the cluster has no controller");
    return brokers.metadata().controller;
  };
}

absl::Status ChangeTopic(BrokerConnections& brokers, const std::string& topic, const TopicChange& change) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Outcome outcome, brokers.SendOnce(ControllerOf(brokers), change));
  return OutcomeStatus(outcome, topic);
}

absl::StatusOr<kafka::Settings> SettingsOf(BrokerConnections& brokers, const std::string& topic) {
  return SettingsOfEach(brokers, {topic}).at(topic);
}

std::map<std::string, absl::StatusOr<kafka::Settings>> SettingsOfEach(BrokerConnections& brokers,
                                                                      const std::vector<std::string>& topics) {
  std::map<std::string, absl::StatusOr<kafka::Settings>> settings;
  if (topics.empty()) return settings;
  auto found = brokers.AskAny([&](auto& to) { return kafka::DescribeTopicSettings(to, topics); });
  for (const std::string& topic : topics) {
    const absl::Status status = found.ok() ? OutcomeStatus(found->at(topic).outcome, topic) : found.status();
    status.ok() ? settings.emplace(topic, std::move(found->at(topic).settings)) : settings.emplace(topic, status);
  }
  return settings;
}

absl::StatusOr<std::map<TopicPartition, LogRange>> LogsOf(BrokerConnections& brokers,
                                                          const std::vector<TopicPartition>& partitions,
                                                          std::optional<int64_t> time, kafka::Isolation isolation) {
  // A request must not name a partition twice.
  const std::set<TopicPartition> distinct(partitions.begin(), partitions.end());
  const std::vector<TopicPartition> asked(distinct.begin(), distinct.end());
  std::vector<std::string> topics;
  for (const TopicPartition& partition : asked) {
    if (topics.empty() || topics.back() != partition.topic) topics.push_back(partition.topic);
  }
  SYNOD_RETURN_IF_ERROR(brokers.Refresh(topics));
  const auto read = [&]() -> absl::StatusOr<std::map<TopicPartition, LogRange>> {
    SYNOD_ASSIGN_OR_RETURN(const Offsets first, OffsetsOfAllLed(brokers, asked, kafka::kEarliest, isolation));
    SYNOD_ASSIGN_OR_RETURN(const Offsets end, OffsetsOfAllLed(brokers, asked, kafka::kLatest, isolation));
    SYNOD_ASSIGN_OR_RETURN(const Offsets then, time ? OffsetsOfAllLed(brokers, asked, *time, isolation) : Offsets());
    std::map<TopicPartition, LogRange> logs;
    for (const auto& [partition, offset] : first) {
      if (!end.contains(partition)) continue;
      LogRange& log = logs[partition] = {offset, end.at(partition), std::nullopt, std::nullopt};
      if (then.contains(partition) && then.at(partition) >= 0) log.at_time = then.at(partition);
    }
    return logs;
  };
  return brokers.Retry(read);
}

absl::StatusOr<kafka::ListedOffsets> OffsetsFromLeaders(BrokerConnections& brokers,
                                                        const std::vector<TopicPartition>& partitions, int64_t time,
                                                        kafka::Isolation isolation) {
  kafka::ListedOffsets all;
  for (const auto& led : brokers.ByLeader(partitions)) {
    const auto query = [&](auto& leader) { return kafka::ListOffsets(leader, led.second, time, isolation); };
    SYNOD_ASSIGN_OR_RETURN(kafka::ListedOffsets listed, brokers.Ask(led.first, query));
    all.Merge(std::move(listed));
  }
  return all;
}

kafka::ListedOffsets OffsetsThatLeadersTell(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions,
                                            int64_t time) {
  const auto led = brokers.ByLeader(partitions);
  const auto list = [&](int32_t id, kafka::KafkaConnection& to) {
    return kafka::ListOffsets(to, led.at(id), time, kafka::Isolation::kReadUncommitted);
  };
  kafka::ListedOffsets offsets;
  for (auto& [id, listed] : brokers.AskEach(BrokersIn(led), list)) {
    if (listed.ok()) offsets.Merge(*std::move(listed));
  }
  return offsets;
}

absl::StatusOr<KnownOffsets> KnownOffsetsOf(BrokerConnections& brokers, const std::vector<TopicPartition>& partitions) {
  constexpr absl::Duration kNewLeaderWait = absl::Seconds(3);
  std::set<std::string> topics;
  for (const TopicPartition& partition : partitions) topics.insert(partition.topic);
  const absl::Duration deadline =
      client::MonotonicNow() + std::min(kNewLeaderWait, absl::Milliseconds(brokers.timeout_ms()));
  while (true) {
    KnownOffsets known;
    bool may_learn_more = false;
    for (const auto& [leader, led] : brokers.ByLeader(partitions)) {
      for (const int64_t time : {kafka::kEarliest, kafka::kLatest}) {
        auto listed = OffsetsFromLeaders(brokers, led, time);
        if (!listed.ok() && !absl::IsUnavailable(listed.status())) return listed.status();
        if (!listed.ok()) continue;
        may_learn_more |= IsPassingError(listed->error_code);
        (time == kafka::kEarliest ? known.first : known.end).Merge(*std::move(listed));
      }
    }
    if (!may_learn_more || client::MonotonicNow() >= deadline) return known;
    absl::SleepFor(absl::Milliseconds(100));
    SYNOD_RETURN_IF_ERROR(brokers.Refresh(std::vector(topics.begin(), topics.end())));
  }
}

}  // namespace synod::cli
