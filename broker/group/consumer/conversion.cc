#include "broker/group/consumer/conversion.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/consumer/embedded.h"
#include "broker/group/consumer/targets.h"
#include "broker/group/subscription.h"

namespace synod::broker::group {
namespace {

absl::Status NotConvertible(const std::string& why) {
  return absl::FailedPreconditionError(absl::StrCat("the running classic group cannot be converted, because ", why,
                                                    "; stop its members first, or set group.protocol=classic"));
}

MemberFacts FactsWithAssignment(const ConsumerGroup& group, const ConsumerMember& member) {
  MemberFacts facts = member.facts;
  facts.assignment = EncodeAssignment(group.image(), member.assigned);
  return facts;
}

}  // namespace

absl::StatusOr<std::vector<MemberRecord>> ToConsumerMembers(const BrokerOptions& options,
                                                            const cluster::ClusterImage& image, const Group& classic,
                                                            const ConsumerState& state) {
  std::vector<MemberRecord> records;
  if (classic.members().empty()) return records;
  if (!options.consumer_groups.upgrade) return NotConvertible("group.consumer.migration.policy forbids it");
  if (classic.protocol_type() != kConsumerProtocolType) return NotConvertible("its members are not consumers");
  if (classic.members().size() > static_cast<size_t>(options.consumer_groups.max_size))
    return NotConvertible("it exceeds group.consumer.max.size");
  Partitions held;
  for (const auto& [id, member] : classic.members().by_id()) {
    if (member.is_new || member.facts.protocols.empty()) continue;  // it owns nothing, and may not know its id
    auto subscription = DecodeSubscription(image, member.facts.protocols[0].metadata);
    const std::optional<Partitions> assigned = DecodeAssignment(image, member.facts.assignment);
    if (!subscription || !assigned) return NotConvertible("its assignor exchanges data of its own");
    MemberRecord& record =
        records.emplace_back(MemberRecord{{member.facts, "", subscription->rack, {std::move(subscription->topics)}},
                                          state.set,
                                          state.epoch,
                                          state.epoch});
    record.facts.assignment.clear();
    for (const PartitionId& partition : *assigned) {
      if (!held.insert(partition).second) return NotConvertible("its assignor gives a partition to several members");
      record.assigned.emplace(partition, state.epoch);
    }
    for (const PartitionId& partition : subscription->owned) record.revoking.emplace(partition, state.epoch);
  }
  for (MemberRecord& record : records) {
    // In a cooperative rebalance, a partition is in no assignment while its owner gives it up.
    std::erase_if(record.revoking, [&held](const auto& grant) { return !held.insert(grant.first).second; });
    if (EncodeMember(record).size() > kMaxMemberBytes) return NotConvertible("a member is too large to store");
  }
  return records;
}

bool ShouldBecomeClassic(const ConsumerGroup& group) {
  const Roster& roster = group.roster();
  return roster.only_classic() && roster.size() > 0 && !group.assigning() &&
         group.options().consumer_groups.downgrade &&
         roster.size() <= static_cast<size_t>(group.options().group_max_size) &&
         std::ranges::all_of(roster.all(), [&group](const auto& entry) {
           return entry.second.epoch == group.epoch() && entry.second.revoking.empty();
         });
}

Generation ToGeneration(const ConsumerGroup& group) {
  Members members;
  for (const auto& [number, member] : group.roster().all()) members.Add({FactsWithAssignment(group, member)});
  Generation generation{group.epoch(), std::string(kConsumerProtocolType), members.empty() ? "" : members.Choose()};
  for (auto& [id, member] : members.by_id()) generation.members.push_back(std::move(member.facts));
  return generation;
}

Generation DescribeAsClassic(const ConsumerGroup& group) {
  Generation generation{group.epoch(), std::string(kConsumerProtocolType)};
  if (group.roster().size() > 0) generation.protocol = ChooseAssignor(group.options(), group.roster());
  for (const auto& [number, member] : group.roster().all()) {
    MemberFacts& facts = generation.members.emplace_back(FactsWithAssignment(group, member));
    facts.protocols = {{generation.protocol, EncodeSubscription(member.subscription.topics)}};
    if (!member.classic()) facts.session_timeout = group.settings().session_timeout;
  }
  return generation;
}

}  // namespace synod::broker::group
