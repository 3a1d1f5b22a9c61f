#include "broker/tools/cli/backup/cluster_source.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "broker/cluster/links/link_rules.h"
#include "broker/cluster/restoring.h"
#include "broker/model/dead_letter.h"
#include "broker/tools/cli/backup/call_all.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/client/verified_fetch.h"

namespace synod::cli {
namespace {

absl::Status FetchRefusal(int16_t error_code) {
  if (error_code == Code(broker::ErrorCode::kOffsetOutOfRange))
    return absl::OutOfRangeError(kafka::Refusal("Fetch", error_code).message());
  std::string advice;
  if (error_code == Code(broker::ErrorCode::kCorruptMessage))
    advice = "; every replica has lost the next records, see `synod topic accept-gaps`";
  if (error_code == Code(broker::ErrorCode::kKafkaStorageError))
    advice = "; the leader cannot read the next records, see `synod health`";
  return absl::FailedPreconditionError(absl::StrCat(kafka::Refusal("Fetch", error_code).message(), advice));
}

using topic_backup::Sample;

constexpr int32_t kBackupFetchBytes = 8 << 20;
constexpr int32_t kBackupPartitionBytes = 2 << 20;
constexpr int32_t kThrottleMsMax = 10'000;

absl::Status FillSampledTopic(const kafka::Topic& topic, const absl::StatusOr<kafka::Settings>& settings,
                              topic_backup::SampledTopic* sampled) {
  if (topic.error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed))
    return absl::PermissionDeniedError(
        "an ACL hides it, so it is not copied; allow Read and DescribeConfigs on it, or use --exclude");
  if (topic.error_code != 0) return kafka::Refusal("Metadata", topic.error_code);
  if (topic.partitions.empty() || topic.partitions.begin()->first != 0 ||
      topic.partitions.rbegin()->first + 1 != std::ssize(topic.partitions))
    return absl::UnavailableError("the cluster does not list all of its partitions");
  if (!settings.ok())
    return {settings.status().code(), absl::StrCat("DescribeConfigs for ", settings.status().message())};
  sampled->restoring = settings->contains(broker::cluster::kRestoringSetting);
  if (sampled->restoring) return absl::FailedPreconditionError("it is being restored");
  for (const auto& [key, setting] : *settings) {
    const bool default_may_differ = key != broker::kTakesDeadLettersSetting;
    const bool wanted =
        setting.is_own || (default_may_differ && std::ranges::count(broker::cluster::CopiedSettings(), key) > 0);
    if (wanted && setting.value.has_value() && !topic_backup::BelongsToAnOperation(key))
      sampled->settings[key] = *setting.value;
  }
  sampled->replicas = INT16_MAX;
  for (const auto& [index, partition] : topic.partitions) {
    // The fewest, because a partition that is being moved has more.
    sampled->replicas = std::min(sampled->replicas, static_cast<int32_t>(partition.replicas.size()));
    sampled->partitions.push_back({.epoch = broker::LeaderEpoch(partition.leader_epoch)});
  }
  return absl::OkStatus();
}

absl::Status AddSampledGroup(const std::string& group, kafka::Committed committed, Sample* sample) {
  // A share group has no such offsets.
  if (committed.error_code != 0 && committed.error_code != Code(broker::ErrorCode::kGroupIdNotFound))
    return kafka::Refusal("group " + group, committed.error_code);
  for (const auto& [partition, error] : committed.errors) {
    if (sample->topics.contains(partition.topic)) return kafka::Refusal("group " + group, error);
  }
  sample->groups.insert(group);
  for (const auto& [partition, offset] : committed.offsets) {
    if (sample->topics.contains(partition.topic))
      sample->topics[partition.topic].groups[group][partition.partition] = {offset, committed.metadata[partition]};
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<kafka::Topics> ClusterSource::FindTopics(const std::set<std::string>& known) {
  SYNOD_RETURN_IF_ERROR(brokers_.Refresh());
  kafka::Topics topics = brokers_.metadata().topics;
  std::erase_if(topics, [this](const auto& entry) { return !selects_(entry.first); });
  // Brokers refuse to tell whether a hidden topic exists. The ensemble tells, also of those that were never visible.
  const std::optional<std::set<std::string>> existing = ensemble_.Topics();
  std::vector<std::string> unlisted;
  std::ranges::copy_if(existing.has_value() ? *existing : known, std::back_inserter(unlisted),
                       [&](const std::string& name) { return selects_(name) && !topics.contains(name); });
  if (unlisted.empty()) return topics;
  // The list of all topics leaves out those that an ACL hides, and may come from a broker that is behind.
  const auto ask = [&unlisted](kafka::KafkaConnection& to) { return kafka::GetMetadata(to, unlisted); };
  const int32_t controller = brokers_.metadata().controller;
  absl::StatusOr<kafka::Metadata> named = brokers_.Ask(controller, ask);
  if (!named.ok()) named = brokers_.AskAny(ask);
  SYNOD_RETURN_IF_ERROR(named.status());
  for (const std::string& name : unlisted) {
    const auto answer = named->topics.find(name);
    const int16_t error = answer == named->topics.end() ? 0 : answer->second.error_code;
    if (error != Code(broker::ErrorCode::kUnknownTopicOrPartition)) topics[name].error_code = error;
  }
  return topics;
}

absl::StatusOr<std::map<std::string, broker::TopicId>> ClusterSource::TopicIds(const std::set<std::string>& topics) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Topics found, FindTopics(topics));
  std::map<std::string, broker::TopicId> ids;
  for (const auto& [name, topic] : found) ids[name] = IdOfTopic(topic);
  return ids;
}

absl::StatusOr<Sample> ClusterSource::TakeSample(const std::set<std::string>& topics,
                                                 const std::set<std::string>& groups) {
  SYNOD_ASSIGN_OR_RETURN(const kafka::Topics found, FindTopics(topics));
  Sample sample{.cluster_id = brokers_.metadata().cluster_id};
  std::vector<std::string> names;
  names.reserve(found.size());
  for (const auto& entry : found) names.push_back(entry.first);
  for (const auto& [name, settings] : SettingsOfEach(brokers_, names)) {
    topic_backup::SampledTopic& topic = sample.topics[name];
    topic.id = IdOfTopic(found.at(name));
    topic.problem = FillSampledTopic(found.at(name), settings, &topic);
  }
  for (const auto& [name, topic] : brokers_.metadata().topics) {
    if (!selects_(name)) sample.unselected.insert(name);
  }
  std::ranges::copy_if(topics, std::inserter(sample.unselected, sample.unselected.end()), std::not_fn(selects_));
  ReadGroups(groups, &sample);
  ReadOffsets(&sample);
  return sample;
}

void ClusterSource::ReadGroups(std::set<std::string> unlisted, Sample* sample) {
  std::map<int32_t, std::vector<std::string>> coordinated;
  const auto list = [](int32_t, kafka::KafkaConnection& to) { return kafka::ListGroups(to); };
  for (const auto& [id, listed] : brokers_.AskEach(OnlineBrokers(brokers_), list)) {
    sample->group_problem.Update(listed.status());
    for (const auto& [name, group] : listed.value_or(kafka::ListedGroups())) {
      unlisted.erase(name);
      coordinated[id].push_back(name);
    }
  }
  // Each was deleted, or has no coordinator now.
  const std::optional<std::set<std::string>> existing = unlisted.empty() ? std::nullopt : ensemble_.Groups();
  std::vector<std::string> sought;
  for (const std::string& name : unlisted)
    existing.has_value() && !existing->contains(name) ? void(sample->groups.insert(name)) : sought.push_back(name);
  if (!sought.empty()) {
    const auto found = brokers_.AskAny([&sought](auto& to) { return kafka::FindGroupCoordinators(to, sought); });
    sample->group_problem.Update(found.status());
    for (const auto& [name, coordinator] : found.value_or(std::map<std::string, kafka::Coordinator>())) {
      if (coordinator.error_code == Code(broker::ErrorCode::kGroupAuthorizationFailed))
        sample->group_problem.Update(absl::PermissionDeniedError(
            "an ACL hides the group " + name + "; allow Describe on it, or drop it by one backup with --full"));
      coordinator.error_code == 0
          ? coordinated[coordinator.id].push_back(name)
          : sample->group_problem.Update(kafka::Refusal("group " + name, coordinator.error_code));
    }
  }
  const auto fetch = [&](int32_t id, kafka::KafkaConnection& to) {
    return kafka::FetchCommitted(to, coordinated.at(id));
  };
  for (auto& [id, found] : brokers_.AskEach(BrokersIn(coordinated), fetch)) {
    sample->group_problem.Update(found.status());
    if (!found.ok()) continue;
    for (const std::string& name : coordinated.at(id))
      sample->group_problem.Update(found->contains(name) ? AddSampledGroup(name, std::move(found->at(name)), sample)
                                                         : absl::UnavailableError("the response lacks group " + name));
  }
}

void ClusterSource::ReadOffsets(Sample* sample) {
  std::vector<std::string> names;
  for (const auto& [name, topic] : sample->topics) {
    if (topic.problem.ok()) names.push_back(name);
  }
  const std::vector<TopicPartition> partitions = PartitionsOfTopics(brokers_, names);
  const kafka::ListedOffsets first = OffsetsThatLeadersTell(brokers_, partitions, kafka::kEarliest);
  const Offsets& starts = first.offsets;
  const Offsets ends = OffsetsThatLeadersTell(brokers_, partitions, kafka::kLatest).offsets;
  for (const TopicPartition& name : partitions) {
    if (!starts.contains(name) || !ends.contains(name) || starts.at(name) < 0 || ends.at(name) < starts.at(name) ||
        ends.at(name) > broker::cluster::kSourceOffsetMax)
      continue;
    topic_backup::SampledPartition& partition = sample->topics[name.topic].partitions[name.partition];
    partition.start = starts.at(name);
    partition.end = ends.at(name);
    if (first.deleted_below.contains(name)) partition.deleted_below = first.deleted_below.at(name);
  }
}

ClusterSource::EpochEnds ClusterSource::EndsOfEpochs(const Epochs& epochs) {
  std::map<int32_t, broker::protocol::OffsetForLeaderEpochRequest> requests;
  EpochEnds ends;
  for (const auto& [name, epoch] : epochs) {
    ends[name] = absl::UnavailableError("its leader does not tell where its last leader epoch ends");
    const kafka::Partition* const known = brokers_.metadata().Find(name);
    if (known == nullptr) continue;
    requests[known->leader].replica_id = -1;
    auto& topics = requests[known->leader].topics;
    if (topics.empty() || topics.back().topic != name.topic) topics.push_back({name.topic, {}});
    topics.back().partitions.push_back({name.partition, known->leader_epoch, epoch.value()});
  }
  CallAll(brokers_, requests, [&ends](int32_t, const auto& response) {
    if (!response.ok()) return;
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions) {
        ends[{topic.topic, answer.partition}] = answer.error_code == 0
                                                    ? absl::StatusOr<int64_t>(answer.end_offset)
                                                    : kafka::Refusal("OffsetForLeaderEpoch", answer.error_code);
      }
    }
  });
  return ends;
}

bool ClusterSource::Fetch(std::span<const Wish> wishes, Take take) {
  std::map<int32_t, broker::protocol::FetchRequest> requests;
  std::map<int32_t, std::map<TopicPartition, size_t>> open;  // by leader
  std::map<std::pair<int32_t, std::string>, size_t> places;  // of the topics in their requests
  for (size_t i = 0; i < wishes.size(); ++i) {
    const TopicPartition& name = wishes[i].name;
    const int32_t leader = brokers_.LeaderOf(name);
    open[leader][name] = i;
    broker::protocol::FetchRequest& request = requests[leader];
    request.max_bytes = kBackupFetchBytes;
    const auto [place, added] = places.try_emplace({leader, name.topic}, request.topics.size());
    if (added) request.topics.push_back({.topic = name.topic});
    request.topics[place->second].partitions.push_back({.partition = name.partition,
                                                        .current_leader_epoch = wishes[i].epoch.value(),
                                                        .fetch_offset = wishes[i].offset,
                                                        .partition_max_bytes = kBackupPartitionBytes});
  }
  int32_t throttle_ms = 0;
  CallAll(brokers_, requests, [&](int32_t leader, absl::StatusOr<broker::protocol::FetchResponse> response) {
    std::string frame;
    if (response.ok()) {
      response = brokers_.Ask(leader, [&](kafka::KafkaConnection& to) {
        return kafka::RefetchIfCorrupt(to, requests.at(leader), *std::move(response), {kCallAllBytesMax, &frame});
      });
    }
    absl::Status status = response.status();
    if (status.ok() && response->error_code != 0) status = kafka::Refusal("Fetch", response->error_code);
    if (!status.ok()) {
      for (const auto& [name, i] : open[leader]) take(i, status);
      return;
    }
    throttle_ms = std::max(throttle_ms, response->throttle_time_ms);
    for (const auto& topic : response->responses) {
      for (const auto& answer : topic.partitions) {
        const auto asked = open[leader].extract({topic.topic, answer.partition_index});
        if (asked.empty()) continue;
        answer.error_code != 0 ? take(asked.mapped(), FetchRefusal(answer.error_code))
                               : take(asked.mapped(), answer.records.value_or(""));
      }
    }
  });
  absl::SleepFor(absl::Milliseconds(std::min(throttle_ms, kThrottleMsMax)));
  return throttle_ms > 0;
}

}  // namespace synod::cli
