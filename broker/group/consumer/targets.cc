#include "broker/group/consumer/targets.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/access/authorizer.h"
#include "broker/cluster/offsets_topic.h"
#include "broker/group/consumer/assignors.h"
#include "re2/re2.h"

namespace synod::broker::group {
namespace {

// Each regex is matched against all topics, on the loop.
constexpr size_t kRegexBytesMax = 8192;
constexpr size_t kRegexesMax = 32;
constexpr int kRegexProgramMax = 10'000;

RE2::Options RegexOptions() {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(2 << 20);
  options.set_never_capture(true);
  return options;
}

bool MayDescribe(const BrokerOptions& options, const cluster::ClusterImage& image, const access::Subject& subject,
                 const std::string& topic) {
  const access::Authorizer authorizer(&options, &image.acls());
  return (authorizer.Granted(subject, access::ResourceType::kTopic, topic) &
          access::Bit(access::AclOperation::kDescribe)) != 0;
}

// Numbers the topics and the distinct sets of them that members may read.
class TopicResolver {
 public:
  TopicResolver(const BrokerOptions* options, const cluster::ClusterImage* image, RegexMatches* matches)
      : options_(options), image_(image), matches_(matches) {}

  // An index of `subscriptions`.
  size_t Resolve(const MemberProfile& member) {
    // Members are mostly alike.
    const bool alike = last_ != nullptr && last_->subscription == member.subscription &&
                       (!options_->authorizer ||
                        (last_->principal == member.principal && last_->facts.client_host == member.facts.client_host));
    if (alike) return last_index_;
    const auto [it, is_new] = subscription_indexes_.try_emplace(TopicsOf(member), subscriptions.size());
    if (is_new) subscriptions.push_back(it->first);
    last_ = &member;
    return last_index_ = it->second;
  }

  std::vector<const cluster::TopicInfo*> topics;
  std::map<TopicId, size_t> topic_indexes;
  std::vector<std::vector<size_t>> subscriptions;

 private:
  std::vector<size_t> TopicsOf(const MemberProfile& member) {
    const access::Subject subject = access::Subject::Of(member.principal, member.facts.client_host);
    std::set<size_t> indexes;
    for (const auto* names : {&member.subscription.topics, &matches_->Of(*image_, member.subscription.regex)}) {
      for (const std::string& name : *names) {
        const cluster::TopicInfo* const info = cluster::ReadableTopic(*image_, name);
        if (info == nullptr || info->deleting) continue;
        if (!member.principal.empty() && !MayDescribe(*options_, *image_, subject, name)) continue;
        const auto [it, is_new] = topic_indexes.try_emplace(info->id, topics.size());
        if (is_new) topics.push_back(info);
        indexes.insert(it->second);
      }
    }
    return {indexes.begin(), indexes.end()};
  }

  const BrokerOptions* const options_;
  const cluster::ClusterImage* const image_;
  RegexMatches* const matches_;
  std::map<std::vector<size_t>, size_t> subscription_indexes_;
  const MemberProfile* last_ = nullptr;
  size_t last_index_ = 0;
};

}  // namespace

std::string RegexProblem(const std::string& regex, const Roster& roster) {
  if (regex.empty()) return "";
  if (regex.size() > kRegexBytesMax)
    return absl::StrCat("the topic regex has ", regex.size(), " bytes; shorten it to ", kRegexBytesMax);
  std::set<std::string_view> used;
  for (const auto& [number, member] : roster.all()) {
    if (member.subscription.regex == regex) return "";
    if (!member.subscription.regex.empty()) used.insert(member.subscription.regex);
  }
  if (used.size() >= kRegexesMax)
    return absl::StrCat("the group already uses ", kRegexesMax, " different topic regexes; use one of them");
  const RE2 compiled(regex, RegexOptions());
  if (!compiled.ok()) return absl::StrCat("the topic regex `", regex, "` is not valid RE2 syntax: ", compiled.error());
  if (compiled.ProgramSize() > kRegexProgramMax)
    return absl::StrCat("the topic regex `", regex, "` is too complex; use fewer counted repetitions");
  return "";
}

const std::string& ChooseAssignor(const BrokerOptions& options, const Roster& roster) {
  return *std::ranges::max_element(options.consumer_groups.assignors, {}, [&roster](const std::string& name) {
    return std::ranges::count_if(roster.all(),
                                 [&](const auto& one) { return one.second.subscription.assignor == name; });
  });
}

const std::set<std::string>& RegexMatches::Of(const cluster::ClusterImage& image, const std::string& regex) {
  const auto [it, is_new] = entries_.try_emplace(regex);
  Entry& entry = it->second;
  if (is_new && !regex.empty()) {
    for (const auto& [name, info] : image.topics()) entry.untested.insert(entry.untested.end(), name);
  }
  if (entry.untested.empty()) return entry.matches;
  const RE2 compiled(regex, RegexOptions());
  for (const std::string& name : std::exchange(entry.untested, {})) {
    entry.matches.erase(name);
    if (image.topic(name) != nullptr && RE2::FullMatch(name, compiled)) entry.matches.insert(name);
  }
  return entry.matches;
}

void RegexMatches::OnTopics(const std::set<std::string>& names) {
  for (auto& [regex, entry] : entries_) {
    if (!regex.empty()) entry.untested.insert(names.begin(), names.end());
  }
}

void RegexMatches::Prune(const Roster& roster) {
  std::erase_if(entries_, [&roster](const auto& entry) {
    return std::ranges::none_of(roster.all(),
                                [&](const auto& one) { return one.second.subscription.regex == entry.first; });
  });
}

bool ComputeTargets(const BrokerOptions& options, const cluster::ClusterImage& image, RegexMatches* matches,
                    Roster* roster) {
  matches->Prune(*roster);
  std::vector<ConsumerMember*> members;
  members.reserve(roster->size());
  for (auto& [number, member] : roster->all()) members.push_back(&member);
  // Static members keep their ranges when their member ids change.
  std::ranges::sort(members, {}, [](const ConsumerMember* member) {
    const auto& instance = member->facts.identity.instance_id;
    return std::pair(!instance, std::string_view(instance ? *instance : member->id()));
  });

  TopicResolver resolver(&options, &image, matches);
  AssignmentProblem problem;
  for (const ConsumerMember* member : members) problem.members.push_back(resolver.Resolve(*member));
  problem.subscriptions = resolver.subscriptions;
  for (const cluster::TopicInfo* info : resolver.topics) problem.owners.emplace_back(info->partitions.size(), kNoOwner);
  bool changed = false;
  for (size_t index = 0; index < members.size(); ++index) {
    changed |= 0 < std::erase_if(members[index]->target, [&](const PartitionId& one) {
                 const auto topic = resolver.topic_indexes.find(one.topic);
                 const auto partition = static_cast<size_t>(one.partition);
                 if (topic == resolver.topic_indexes.end() || partition >= problem.owners[topic->second].size())
                   return true;
                 problem.owners[topic->second][partition] = index;
                 return false;
               });
  }

  const std::vector<std::vector<size_t>> before = problem.owners;
  ChooseAssignor(options, *roster) == "range" ? AssignRanges(&problem) : AssignUniformly(&problem);
  for (size_t topic = 0; topic < before.size(); ++topic) {
    for (size_t partition = 0; partition < before[topic].size(); ++partition) {
      const size_t from = before[topic][partition];
      const size_t to = problem.owners[topic][partition];
      if (from == to) continue;
      const PartitionId moved{resolver.topics[topic]->id, static_cast<int32_t>(partition)};
      if (from != kNoOwner) members[from]->target.erase(moved);
      members[to]->target.insert(moved);
      changed = true;
    }
  }
  return changed;
}

bool MayDescribeAssignments(const BrokerOptions& options, const cluster::ClusterImage& image, const Roster& roster,
                            const std::string& principal, const std::string& host) {
  if (!options.authorizer) return true;
  std::set<TopicId> topics;
  for (const auto& [number, member] : roster.all()) {
    for (const auto& [partition, epoch] : member.assigned) topics.insert(partition.topic);
    for (const PartitionId& partition : member.target) topics.insert(partition.topic);
  }
  const access::Subject subject = access::Subject::Of(principal, host);
  return std::ranges::all_of(topics, [&](const TopicId& id) {
    std::string name;
    return cluster::ReadableTopic(image, id, &name) == nullptr || MayDescribe(options, image, subject, name);
  });
}

}  // namespace synod::broker::group
