#include "broker/tools/console/groups.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

constexpr size_t kGroupsPerRequest = 50;
constexpr size_t kMaxSummaryTopics = 100;
constexpr size_t kMaxViewedGroups = 16;
constexpr size_t kMaxSampledGroups = 2000;
constexpr std::chrono::minutes kHistoryTime{15};
constexpr int64_t kHistoryMs = std::chrono::milliseconds(kHistoryTime).count();
constexpr int64_t kMinSampleGapMs = 1500;
constexpr std::chrono::seconds kFullSampleInterval{10};

constexpr size_t kMaxAssignedPartitions = 100'000;  // of all members in one response

void AddAssigned(const GroupDescription& group, std::set<TopicPartition>* partitions) {
  for (const Member& member : group.members) partitions->insert(member.partitions.begin(), member.partitions.end());
}

void KeepFirstTopics(GroupSummary* group) {
  group->topic_count = group->topics.size();
  while (group->topics.size() > kMaxSummaryTopics) group->topics.erase(std::prev(group->topics.end()));
}

// `partitions` have a commit or a member. Those that no longer exist do not count.
broker::GroupLag TotalLag(const Metadata& metadata, const std::set<TopicPartition>& partitions,
                          const Offsets& committed, const LogBounds& logs) {
  broker::GroupLag total;
  std::string_view topic;
  for (const TopicPartition& partition : partitions) {
    if (metadata.Find(partition) == nullptr) continue;
    if (std::exchange(topic, partition.topic) != partition.topic)
      total.unassigned += std::ssize(metadata.topics.at(partition.topic).partitions);
    --total.unassigned;
    total.Add(logs.LagOf(partition, committed), committed.contains(partition));
  }
  return total;
}

// Keeps no group's offsets. It returns what it has before the caller stops waiting.
absl::StatusOr<GroupSummaryMap> Summarize(KafkaConnection& coordinator, const std::vector<std::string>& names,
                                          const Metadata& metadata, const LogBounds& logs,
                                          const std::string& only_topic, Time deadline) {
  GroupSummaryMap groups;
  for (size_t first = 0; first < names.size() && Now() < deadline; first += kGroupsPerRequest) {
    const auto batch = std::span(names).subspan(first, std::min(kGroupsPerRequest, names.size() - first));
    std::map<std::string, std::set<TopicPartition>> assigned;
    SYNOD_ASSIGN_OR_RETURN(auto described,
                           kafka::DescribeGroups(coordinator, batch, kMaxResponseBytes, kMaxAssignedPartitions));
    for (const auto& [name, found] : described) {
      if (found.error_code != 0) continue;
      groups[name].members = found.members.size();
      AddAssigned(found, &assigned[name]);
    }
    described.clear();
    SYNOD_ASSIGN_OR_RETURN(const auto fetched, kafka::FetchCommitted(coordinator, batch, kMaxResponseBytes));
    for (const auto& [name, found] : fetched) {
      if (found.error_code != 0) continue;
      const Offsets& committed = found.offsets;
      GroupSummary& group = groups[name];
      std::set<TopicPartition> partitions = std::move(assigned[name]);
      for (const auto& [partition, offset] : committed) partitions.insert(partition);
      if (!only_topic.empty()) std::erase_if(partitions, [&](const auto& one) { return one.topic != only_topic; });
      group.lag = TotalLag(metadata, partitions, committed, logs);
      for (const TopicPartition& partition : partitions) group.topics.insert(partition.topic);
      KeepFirstTopics(&group);
    }
  }
  return groups;
}

// The same for share groups, whose coordinator counts the lag.
absl::StatusOr<GroupSummaryMap> SummarizeShares(KafkaConnection& coordinator, const std::vector<std::string>& names,
                                                const std::string& only_topic, Time deadline) {
  GroupSummaryMap groups;
  for (size_t first = 0; first < names.size() && Now() < deadline; first += kGroupsPerRequest) {
    const auto batch = std::span(names).subspan(first, std::min(kGroupsPerRequest, names.size() - first));
    SYNOD_ASSIGN_OR_RETURN(auto described,
                           kafka::DescribeShareGroups(coordinator, batch, kMaxResponseBytes, /*max_partitions=*/0));
    SYNOD_ASSIGN_OR_RETURN(auto fetched, kafka::FetchShareOffsets(coordinator, batch, kMaxResponseBytes));
    for (auto& [name, found] : fetched) {
      if (found.error_code != 0 || described[name].error_code != 0) continue;
      if (!only_topic.empty())
        std::erase_if(found.partitions, [&](const auto& one) { return one.first.topic != only_topic; });
      GroupSummary& group = groups[name];
      group.members = described[name].members.size();
      group.share = found.Totals();
      group.lag = group.share->lag;
      for (const auto& [partition, offset] : found.partitions) group.topics.insert(partition.topic);
      KeepFirstTopics(&group);
    }
  }
  return groups;
}

template <typename Results>
absl::Status CheckAnswered(const Results& all, const std::string& name) {
  if (all.contains(name) && all.at(name).error_code == 0) return absl::OkStatus();
  return absl::AbortedError("it is loading the group, or no longer coordinates it");
}

absl::StatusOr<GroupDetails> DescribeOneShareGroup(KafkaConnection& coordinator, const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(
      auto described, kafka::DescribeShareGroups(coordinator, {&name, 1}, kMaxResponseBytes, kMaxAssignedPartitions));
  SYNOD_ASSIGN_OR_RETURN(auto fetched, kafka::FetchShareOffsets(coordinator, {&name, 1}, kMaxResponseBytes));
  SYNOD_RETURN_IF_ERROR(CheckAnswered(described, name));
  SYNOD_RETURN_IF_ERROR(CheckAnswered(fetched, name));
  GroupDetails details;
  details.description = std::move(described[name]);
  details.committed = fetched[name].Starts();
  details.share = std::move(fetched[name]);
  return details;
}

absl::StatusOr<GroupDetails> DescribeOne(KafkaConnection& coordinator, const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(auto described,
                         kafka::DescribeGroups(coordinator, {&name, 1}, kMaxResponseBytes, kMaxAssignedPartitions));
  SYNOD_ASSIGN_OR_RETURN(auto fetched, kafka::FetchCommitted(coordinator, {&name, 1}, kMaxResponseBytes));
  SYNOD_RETURN_IF_ERROR(CheckAnswered(described, name));
  SYNOD_RETURN_IF_ERROR(CheckAnswered(fetched, name));
  GroupDetails details;
  details.description = std::move(described[name]);
  details.committed = std::move(fetched[name].offsets);
  return details;
}

absl::StatusOr<GroupDetails> DescribeWithSettings(KafkaConnection& coordinator, const std::string& name,
                                                  const std::string& protocol) {
  const auto describe = protocol == kafka::kShareProtocol ? DescribeOneShareGroup : DescribeOne;
  SYNOD_ASSIGN_OR_RETURN(GroupDetails details, describe(coordinator, name));
  size_t assigned = 0;
  for (const Member& member : details.description.members) assigned += member.partitions.size();
  details.assignments_complete = assigned < kMaxAssignedPartitions;
  if (protocol == kafka::kClassicProtocol) return details;  // its members choose their own
  SYNOD_ASSIGN_OR_RETURN(auto found, kafka::DescribeSettings(coordinator, kafka::ConfigResource::kGroup, name));
  std::erase_if(found.settings, [&](const auto& entry) { return !entry.first.starts_with(protocol + "."); });
  details.settings = std::move(found.settings);
  return details;
}

}  // namespace

std::optional<broker::PartitionLag> LogBounds::LagOf(const TopicPartition& partition, const Offsets& committed) const {
  const auto first = start.find(partition), commit = committed.find(partition);
  if (first == start.end() || !end.offsets.contains(partition)) return std::nullopt;
  return broker::LagOf(commit == committed.end() ? std::nullopt : std::optional(commit->second), first->second,
                       end.EndOfRecords(partition));
}

LogBounds Groups::BoundsOf(const Metadata& metadata, const std::vector<TopicPartition>& partitions) {
  LogBounds logs;
  logs.start = cluster_.OffsetsAt(metadata, partitions, kEarliest).offsets;
  // A leader that was silent is not waited for again.
  std::vector<TopicPartition> told;
  told.reserve(logs.start.size());
  for (const auto& [partition, offset] : logs.start) told.push_back(partition);
  logs.end = cluster_.OffsetsAt(metadata, told, kLatest);
  return logs;
}

Shared<Groups::Listing> Groups::List(const Metadata& metadata, std::chrono::milliseconds max_age) {
  if (metadata.has_brokers && metadata.brokers.empty())
    return absl::UnavailableError("no broker is online; start the brokers to see their groups");
  const auto load = [&] {
    std::map<int32_t, Pending<kafka::ListedGroups>> asked;
    for (const auto& [id, broker] : metadata.brokers)
      asked.emplace(id, cluster_.connections().Submit<kafka::ListedGroups>(broker.address, kafka::ListGroups));
    Listing listing;
    for (auto& [id, pending] : asked) {
      absl::StatusOr<kafka::ListedGroups> groups = pending.Take();
      listing.complete = listing.complete && groups.ok();
      if (groups.ok()) listing.by_coordinator[id] = *std::move(groups);
    }
    return listing;
  };
  return listing_.Get(load, max_age);
}

Shared<GroupSummaries> Groups::Summaries() {
  return summaries_.Get([this] { return LoadSummaries(""); });
}

Shared<GroupSummaries> Groups::ConsumersOf(const std::string& topic) {
  return consumers_.Get(topic, [&]() -> absl::StatusOr<GroupSummaries> {
    SYNOD_RETURN_IF_ERROR(cluster_.FindTopic(topic).status());
    SYNOD_ASSIGN_OR_RETURN(GroupSummaries all, LoadSummaries(topic));
    std::erase_if(all.groups, [](const auto& entry) { return entry.second.topics.empty(); });
    return all;
  });
}

absl::StatusOr<GroupSummaries> Groups::LoadSummaries(const std::string& only_topic) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster_.GetMetadata());
  SYNOD_ASSIGN_OR_RETURN(const auto listing, List(*metadata, kCacheTime));
  GroupSummaries all;
  all.complete = listing->complete;
  std::map<std::string, std::vector<std::string>> by_address, shares_by_address;
  for (const auto& [id, states] : listing->by_coordinator) {
    const auto broker = metadata->brokers.find(id);
    for (const auto& [name, listed] : states) {
      all.groups[name].state = listed.state;
      all.groups[name].group_protocol = listed.group_protocol;
      auto& names = listed.group_protocol == kafka::kShareProtocol ? shares_by_address : by_address;
      if (broker != metadata->brokers.end()) names[broker->second.address].push_back(name);
    }
  }
  if (by_address.empty() && shares_by_address.empty()) return all;
  std::vector<TopicPartition> partitions;
  for (const auto& [name, topic] : metadata->topics) {
    if (by_address.empty() || (!only_topic.empty() && name != only_topic)) continue;
    for (const auto& [id, partition] : topic.partitions) partitions.push_back({name, id});
  }
  const auto logs = std::make_shared<const LogBounds>(BoundsOf(*metadata, partitions));
  const Time deadline = Now() + kBrokerWait * 3 / 4;
  std::list<Pending<GroupSummaryMap>> asked;
  for (auto& entry : by_address) {
    asked.push_back(cluster_.connections().Submit<GroupSummaryMap>(
        entry.first,
        [names = std::move(entry.second), metadata, logs, only_topic, deadline](KafkaConnection& coordinator) {
          return Summarize(coordinator, names, *metadata, *logs, only_topic, deadline);
        }));
  }
  for (auto& entry : shares_by_address) {
    asked.push_back(cluster_.connections().Submit<GroupSummaryMap>(
        entry.first, [names = std::move(entry.second), only_topic, deadline](KafkaConnection& coordinator) {
          return SummarizeShares(coordinator, names, only_topic, deadline);
        }));
  }
  size_t described = 0;
  for (Pending<GroupSummaryMap>& pending : asked) {
    for (auto& [name, group] : pending.Take().value_or(GroupSummaryMap())) {
      if (only_topic.empty()) AddSample(name, group.lag.total());
      group.state = all.groups[name].state;
      group.group_protocol = all.groups[name].group_protocol;
      all.groups[name] = std::move(group);
      ++described;
    }
  }
  all.complete = all.complete && described >= all.groups.size();
  return all;
}

// The name is compared with the brokers' own, byte for byte, so one that does not exist is never sent to them.
absl::StatusOr<int32_t> Groups::CoordinatorOf(const Metadata& metadata, const std::string& name,
                                              kafka::ListedGroup* listed) {
  bool complete = true;
  for (const auto max_age : {kCacheTime, std::chrono::milliseconds(0)}) {
    SYNOD_ASSIGN_OR_RETURN(const auto listing, List(metadata, max_age));
    for (const auto& [id, states] : listing->by_coordinator) {
      if (!states.contains(name) || !metadata.brokers.contains(id)) continue;
      *listed = states.at(name);
      return id;
    }
    complete = listing->complete;
  }
  const std::string group = absl::StrCat("group \"", Printable(name), "\"");
  if (complete) return absl::NotFoundError(group + " does not exist, or a Kafka ACL hides it from the console");
  return absl::UnavailableError(group + " was not found, but not all brokers have listed their groups; try again");
}

Shared<GroupDetails> Groups::Details(const std::string& name) {
  return details_.Get(name, [&] { return LoadDetails(name); });
}

absl::StatusOr<GroupDetails> Groups::LoadDetails(const std::string& name) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster_.GetMetadata());
  kafka::ListedGroup listed;
  SYNOD_ASSIGN_OR_RETURN(const int32_t coordinator, CoordinatorOf(*metadata, name, &listed));
  const Query<GroupDetails> query = [name, protocol = listed.group_protocol](KafkaConnection& broker) {
    return DescribeWithSettings(broker, name, protocol);
  };
  auto details = cluster_.connections().Submit(metadata->brokers.at(coordinator).address, query).Take();
  if (!details.ok()) {
    return absl::UnavailableError(absl::StrCat("broker ", coordinator, " did not describe the group (",
                                               details.status().message(), "); try again"));
  }
  details->coordinator = coordinator;
  details->group_protocol = listed.group_protocol;
  // DescribeGroups knows only the states of classic groups.
  if (listed.group_protocol != kafka::kClassicProtocol) details->description.state = listed.state;
  std::set<TopicPartition> partitions;
  for (const auto& [partition, offset] : details->committed) partitions.insert(partition);
  AddAssigned(details->description, &partitions);
  if (details->share) {
    for (const auto& [partition, offset] : details->share->partitions) partitions.insert(partition);
  }
  details->logs = BoundsOf(*metadata, {partitions.begin(), partitions.end()});
  details->lag = details->share ? details->share->Totals().lag
                                : TotalLag(*metadata, partitions, details->committed, details->logs);
  AddSample(name, details->lag.total());
  return details;
}

Shared<GroupDetails> Groups::View(const std::string& name) {
  Shared<GroupDetails> details = Details(name);
  if (!details.ok()) return details;
  const std::lock_guard lock(mutex_);
  viewed_[name] = Now();
  if (viewed_.size() > kMaxViewedGroups) {
    viewed_.erase(std::min_element(viewed_.begin(), viewed_.end(),
                                   [](const auto& a, const auto& b) { return a.second < b.second; }));
  }
  return details;
}

void Groups::AddSample(const std::string& name, std::optional<int64_t> lag) {
  if (!lag) return;
  const int64_t now = absl::ToUnixMillis(absl::Now());
  const std::lock_guard lock(mutex_);
  if (history_.size() >= kMaxSampledGroups && !history_.contains(name) && !viewed_.contains(name)) return;
  std::vector<LagSample>& samples = history_[name];
  // The wall clock may have been set back.
  while (!samples.empty() && samples.back().time_ms > now + kMinSampleGapMs) samples.pop_back();
  if (samples.empty() || now - samples.back().time_ms >= kMinSampleGapMs) samples.push_back({now, *lag});
}

std::vector<LagSample> Groups::History(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto found = history_.find(name);
  return found == history_.end() ? std::vector<LagSample>() : found->second;
}

void Groups::Sample() {
  std::map<std::string, Time> viewed;
  {
    const int64_t oldest = absl::ToUnixMillis(absl::Now()) - kHistoryMs;
    const std::lock_guard lock(mutex_);
    for (auto& [name, samples] : history_)
      std::erase_if(samples, [oldest](const LagSample& sample) { return sample.time_ms < oldest; });
    std::erase_if(history_, [](const auto& entry) { return entry.second.empty(); });
    std::erase_if(viewed_, [](const auto& entry) { return Now() - entry.second > kHistoryTime; });
    viewed = viewed_;
  }
  for (const auto& [name, time] : viewed) Details(name).IgnoreError();
  if (const Time start = Now(); start >= next_full_sample_) {
    Summaries().IgnoreError();
    // In a large cluster this takes at most a twentieth of the time.
    next_full_sample_ = start + std::max<Time::duration>(kFullSampleInterval, (Now() - start) * 20);
  }
}

}  // namespace synod::console::topics
