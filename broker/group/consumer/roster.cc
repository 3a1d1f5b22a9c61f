#include "broker/group/consumer/roster.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "coordinator/base/check.h"

namespace synod::broker::group {

bool ConsumerMember::HasHeldSince(const PartitionId& partition, int32_t since) const {
  for (const Grants* grants : {&assigned, &revoking}) {
    if (const auto it = grants->find(partition); it != grants->end()) return it->second <= since;
  }
  return false;
}

ConsumerMember* Roster::Find(std::string_view member_id) {
  const auto it = by_id_.find(member_id);
  return it == by_id_.end() ? nullptr : it->second;
}

ConsumerMember* Roster::FindStatic(const std::optional<std::string>& instance_id) {
  const auto it = instance_id ? by_instance_.find(*instance_id) : by_instance_.end();
  return it == by_instance_.end() ? nullptr : it->second;
}

ErrorCode Roster::Identify(const MemberIdentity& identity, ConsumerMember** member) {
  *member = identity.instance_id ? FindStatic(identity.instance_id) : Find(identity.member_id);
  if (*member == nullptr) return ErrorCode::kUnknownMemberId;
  return (*member)->id() == identity.member_id ? ErrorCode::kNone : ErrorCode::kFencedInstanceId;
}

ConsumerMember* Roster::Add(uint64_t number, MemberRecord record) {
  Partitions held = PartitionsOf(record.assigned);
  held.merge(PartitionsOf(record.revoking));
  if (Find(record.id()) != nullptr || FindStatic(record.facts.identity.instance_id) != nullptr ||
      held.size() != record.assigned.size() + record.revoking.size() ||
      std::ranges::any_of(held, [this](const PartitionId& partition) { return held_.contains(partition); }))
    return nullptr;
  held_.merge(held);
  ConsumerMember& member = members_[number] = {std::move(record), number};
  member.target = PartitionsOf(member.assigned);
  Index(&member);
  return &member;
}

void Roster::SetProfile(ConsumerMember* member, MemberProfile profile) {
  MemberProfile& current = *member;
  if (current == profile) return;
  Unindex(*member);
  current = std::move(profile);
  member->changed = true;
  Index(member);
}

void Roster::Remove(ConsumerMember* member) {
  for (const Grants* grants : {&member->assigned, &member->revoking}) {
    for (const auto& [partition, epoch] : *grants) held_.erase(partition);
  }
  Unindex(*member);
  members_.erase(members_.find(member->number));
}

void Roster::Index(ConsumerMember* member) {
  by_id_[member->id()] = member;
  if (const auto& instance = member->facts.identity.instance_id) by_instance_[*instance] = member;
  if (member->classic()) ++classic_;
}

void Roster::Unindex(const ConsumerMember& member) {
  by_id_.erase(member.id());
  if (const auto& instance = member.facts.identity.instance_id) by_instance_.erase(*instance);
  if (member.classic()) --classic_;
}

void Roster::Revoke(ConsumerMember* member) {
  member->changed |= 0 < std::erase_if(member->assigned, [member](const auto& grant) {
                       return !member->target.contains(grant.first) && member->revoking.insert(grant).second;
                     });
}

void Roster::Release(ConsumerMember* member, const Partitions& owned) {
  member->changed |= 0 < std::erase_if(member->revoking, [&](const auto& grant) {
                       return !owned.contains(grant.first) && held_.erase(grant.first) > 0;
                     });
  if (member->revoking.empty()) member->revoke_by = absl::InfiniteDuration();
}

void Roster::Grant(ConsumerMember* member) {
  if (member->assigned.size() == member->target.size()) return;
  for (const PartitionId& partition : member->target) {
    if (!held_.insert(partition).second) continue;
    member->assigned.emplace(partition, member->epoch);
    member->changed = true;
  }
}

bool Roster::CanGrant(const ConsumerMember& member) const {
  return std::ranges::any_of(member.target, [this](const PartitionId& one) { return !held_.contains(one); });
}

void Roster::CheckInvariants() const {
  size_t statics = 0;
  size_t classic = 0;
  absl::InlinedVector<PartitionId, 32> held;
  absl::InlinedVector<PartitionId, 32> targets;
  for (const auto& [number, member] : members_) {
    SYNOD_CHECK_EQ(member.number, number);
    const auto by_id = by_id_.find(member.id());
    SYNOD_CHECK(by_id != by_id_.end() && by_id->second == &member) << member.id();
    if (const auto& instance = member.facts.identity.instance_id) {
      ++statics;
      const auto by_instance = by_instance_.find(*instance);
      SYNOD_CHECK(by_instance != by_instance_.end() && by_instance->second == &member) << member.id() << " (G5)";
    }
    classic += member.classic() ? 1 : 0;
    for (const Grants* grants : {&member.assigned, &member.revoking}) {
      for (const auto& [partition, epoch] : *grants) held.push_back(partition);
    }
    targets.insert(targets.end(), member.target.begin(), member.target.end());
  }
  SYNOD_CHECK_EQ(by_id_.size(), members_.size());
  SYNOD_CHECK_EQ(by_instance_.size(), statics);
  SYNOD_CHECK_EQ(classic_, classic);
  std::ranges::sort(held);
  SYNOD_CHECK(std::ranges::equal(held, held_)) << "a partition has two holders, or is not indexed as held (G1)";
  std::ranges::sort(targets);
  SYNOD_CHECK(std::ranges::adjacent_find(targets) == targets.end()) << "a partition is in two targets";
}

}  // namespace synod::broker::group
