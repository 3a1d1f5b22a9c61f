#include "broker/group/consumer/targets.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/access/authorizer.h"
#include "broker/cluster/offsets_topic.h"

namespace synod::broker::group {
namespace {

// In place of a member's subscription, while its regex is being matched.
constexpr size_t kUnresolved = SIZE_MAX;

bool IsResolving(const AssignmentProblem& problem) {
  return !problem.members.empty() && problem.members.back() == kUnresolved;
}

bool MayDescribe(const BrokerOptions& options, const cluster::ClusterImage& image, const access::Subject& subject,
                 const std::string& topic) {
  const access::Authorizer authorizer(&options, &image.acls());
  return (authorizer.Granted(subject, access::ResourceType::kTopic, topic) &
          access::Bit(access::AclOperation::kDescribe)) != 0;
}

bool MayDescribe(const BrokerOptions& options, const cluster::ClusterImage& image, const access::Subject& subject,
                 const TopicId& id) {
  std::string name;
  return cluster::ReadableTopic(image, id, &name) == nullptr || MayDescribe(options, image, subject, name);
}

}  // namespace

const std::string& ChooseAssignor(const BrokerOptions& options, const Roster& roster) {
  return *std::ranges::max_element(options.consumer_groups.assignors, {}, [&roster](const std::string& name) {
    return std::ranges::count_if(roster.all(),
                                 [&](const auto& one) { return one.second.subscription.assignor == name; });
  });
}

TargetComputation::TargetComputation(const BrokerOptions* options, const cluster::ClusterImage* image,
                                     RegexMatches* matches, Roster* roster)
    : options_(options), image_(image), matches_(matches), roster_(roster), targets_(roster->size()) {
  matches->Prune(*roster);
  std::vector<const ConsumerMember*> members;
  members.reserve(roster->size());
  for (const auto& [number, member] : roster->all()) members.push_back(&member);
  // Static members keep their ranges when their member ids change.
  std::ranges::sort(members, {}, [](const ConsumerMember* member) {
    const auto& instance = member->facts.identity.instance_id;
    return std::pair(!instance, std::string_view(instance ? *instance : member->id()));
  });
  numbers_.reserve(members.size());
  for (const ConsumerMember* member : members) numbers_.push_back(member->number);
}

ConsumerMember* TargetComputation::MemberAt(size_t index) const {
  const auto found = roster_->all().find(numbers_[index]);
  return found == roster_->all().end() ? nullptr : &found->second;
}

bool TargetComputation::Step(size_t* work) {
  *work += 10;
  if (problem_.members.size() < numbers_.size() || IsResolving(problem_)) {
    ResolveNextMember(work);
  } else if (targets_read_ < numbers_.size()) {
    ReadLastTarget(targets_read_++, work);
  } else if (assignor_ == nullptr) {
    const bool ranges = ChooseAssignor(*options_, *roster_) == "range";
    assignor_ = ranges ? MakeRangeAssignor(&problem_) : MakeUniformAssignor(&problem_);
  } else if (!assignor_->Step(work)) {
    if (topics_collected_ == topics_.size()) return false;
    CollectOwners(topics_collected_++, work);
  }
  return true;
}

// It works on a copy, so that a member that keeps changing its regex cannot hold up the others.
void TargetComputation::ResolveNextMember(size_t* work) {
  if (!IsResolving(problem_)) {
    const MemberProfile departed;
    const MemberProfile* member = MemberAt(problem_.members.size());
    if (member == nullptr) member = &departed;
    *work += 5 * member->subscription.topics.size();
    // Members are mostly alike.
    const bool alike = last_ && last_->subscription == member->subscription &&
                       (!options_->authorizer || (last_->principal == member->principal &&
                                                  last_->facts.client_host == member->facts.client_host));
    problem_.members.push_back(alike ? problem_.members.back() : kUnresolved);
    if (alike) return;
    last_ = *member;
  }
  const std::set<std::string>* const matches = matches_->Match(last_->subscription.regex, work);
  if (matches == nullptr) return;
  const auto [it, is_new] =
      subscription_indexes_.try_emplace(TopicsOf(*last_, *matches, work), problem_.subscriptions.size());
  if (is_new) problem_.subscriptions.push_back(it->first);
  problem_.members.back() = it->second;
}

std::vector<size_t> TargetComputation::TopicsOf(const MemberProfile& member, const std::set<std::string>& matches,
                                                size_t* work) {
  const access::Subject subject = access::Subject::Of(member.principal, member.facts.client_host);
  std::vector<size_t> indexes;
  for (const auto* names : {&member.subscription.topics, &matches}) {
    *work += 100 * names->size();
    for (const std::string& name : *names) {
      const cluster::TopicInfo* const info = cluster::ReadableTopic(*image_, name);
      if (info == nullptr || info->deleting) continue;
      if (!member.principal.empty() && !MayDescribe(*options_, *image_, subject, name)) continue;
      const auto [it, is_new] = topic_indexes_.try_emplace(info->id, topics_.size());
      if (is_new) {
        topics_.push_back(info->id);
        problem_.owners.emplace_back(info->partitions.size(), kNoOwner);
      }
      indexes.push_back(it->second);
    }
  }
  std::ranges::sort(indexes);
  indexes.erase(std::unique(indexes.begin(), indexes.end()), indexes.end());
  return indexes;
}

void TargetComputation::ReadLastTarget(size_t index, size_t* work) {
  const ConsumerMember* const member = MemberAt(index);
  if (member == nullptr) return;
  *work += 15 * member->target.size();
  for (const PartitionId& one : member->target) {
    const auto topic = topic_indexes_.find(one.topic);
    const auto partition = static_cast<size_t>(one.partition);
    if (topic != topic_indexes_.end() && partition < problem_.owners[topic->second].size())
      problem_.owners[topic->second][partition] = index;
  }
}

void TargetComputation::CollectOwners(size_t topic, size_t* work) {
  const std::vector<size_t>& owners = problem_.owners[topic];
  *work += 25 * owners.size();
  for (size_t partition = 0; partition < owners.size(); ++partition)
    targets_[owners[partition]].insert({topics_[topic], static_cast<int32_t>(partition)});
}

bool TargetComputation::Apply() {
  bool changed = false;
  for (size_t index = 0; index < numbers_.size(); ++index) {
    ConsumerMember* const member = MemberAt(index);
    if (member == nullptr || member->target == targets_[index]) continue;
    member->target.swap(targets_[index]);
    changed = true;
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
  return std::ranges::all_of(topics, [&](const TopicId& id) { return MayDescribe(options, image, subject, id); });
}

bool DropForbiddenTopics(const BrokerOptions& options, const cluster::ClusterImage& image, ConsumerMember* member) {
  if (!options.authorizer || member->principal.empty()) return false;
  const access::Subject subject = access::Subject::Of(member->principal, member->facts.client_host);
  std::map<TopicId, bool> allowed;
  return 0 < std::erase_if(member->target, [&](const PartitionId& one) {
           const auto [it, is_new] = allowed.try_emplace(one.topic);
           if (is_new) it->second = MayDescribe(options, image, subject, one.topic);
           return !it->second;
         });
}

}  // namespace synod::broker::group
