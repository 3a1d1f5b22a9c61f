#include "broker/group/members.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::broker::group {
namespace {

bool Knows(const MemberFacts& member, std::string_view protocol) {
  return std::any_of(member.protocols.begin(), member.protocols.end(),
                     [&](const Protocol& known) { return known.name == protocol; });
}

}  // namespace

Member* Members::Find(std::string_view member_id) {
  const auto it = by_id_.find(member_id);
  return it == by_id_.end() ? nullptr : &it->second;
}

Member* Members::FindStatic(std::string_view instance_id) {
  const auto it = static_ids_.find(instance_id);
  return it == static_ids_.end() ? nullptr : Find(it->second);
}

ErrorCode Members::Identify(const MemberIdentity& identity, Member** member) {
  if (identity.instance_id) {
    const auto it = static_ids_.find(*identity.instance_id);
    if (it == static_ids_.end()) return ErrorCode::kUnknownMemberId;
    if (it->second != identity.member_id) return ErrorCode::kFencedInstanceId;
  }
  *member = Find(identity.member_id);
  return *member == nullptr ? ErrorCode::kUnknownMemberId : ErrorCode::kNone;
}

Member* Members::Add(Member member) {
  const MemberIdentity identity = member.facts.identity;
  if (identity.instance_id) {
    const bool is_new = static_ids_.emplace(*identity.instance_id, identity.member_id).second;
    SYNOD_CHECK(is_new) << "instance " << *identity.instance_id << " twice";
  }
  const auto [it, is_new] = by_id_.emplace(identity.member_id, std::move(member));
  SYNOD_CHECK(is_new) << "member " << identity.member_id << " twice";
  return &it->second;
}

void Members::Remove(const std::string& member_id) {
  const auto it = by_id_.find(member_id);
  if (it == by_id_.end()) return;
  if (const auto& instance_id = it->second.facts.identity.instance_id) static_ids_.erase(*instance_id);
  by_id_.erase(it);
}

Member* Members::Rename(const std::string& member_id, const std::string& new_id) {
  auto node = by_id_.extract(member_id);
  SYNOD_CHECK(!node.empty()) << "no member " << member_id;
  node.key() = new_id;
  node.mapped().facts.identity.member_id = new_id;
  if (const auto& instance_id = node.mapped().facts.identity.instance_id) static_ids_[*instance_id] = new_id;
  return &by_id_.insert(std::move(node)).position->second;
}

void Members::ForgetUntil(absl::Duration now) {
  for (auto it = promised_.begin(); it != promised_.end();)
    it = it->second <= now ? promised_.erase(it) : std::next(it);
}

bool Members::Suit(const std::vector<Protocol>& protocols, const Member* except) const {
  return std::any_of(protocols.begin(), protocols.end(), [&](const Protocol& protocol) {
    return std::all_of(by_id_.begin(), by_id_.end(), [&](const auto& entry) {
      return &entry.second == except || Knows(entry.second.facts, protocol.name);
    });
  });
}

std::string Members::Choose() const {
  std::map<std::string, size_t> votes;
  if (by_id_.empty()) return {};
  for (const Protocol& protocol : by_id_.begin()->second.facts.protocols) {
    if (Suit({protocol}, nullptr)) votes[protocol.name] = 0;
  }
  for (const auto& [id, member] : by_id_) {
    const auto& protocols = member.facts.protocols;
    const auto liked = std::find_if(protocols.begin(), protocols.end(),
                                    [&](const Protocol& protocol) { return votes.count(protocol.name) > 0; });
    if (liked != protocols.end()) ++votes[liked->name];
  }
  const auto best =
      std::max_element(votes.begin(), votes.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  return best == votes.end() ? std::string() : best->first;
}

absl::Duration Members::LongestRebalanceTimeout() const {
  absl::Duration longest = absl::ZeroDuration();
  for (const auto& [id, member] : by_id_) longest = std::max(longest, member.facts.rebalance_timeout);
  return longest;
}

absl::Duration Members::FirstExpiry() const {
  absl::Duration first = absl::InfiniteDuration();
  for (const auto& [id, member] : by_id_) first = std::min({first, member.expires, member.sync_by});
  for (const auto& [id, until] : promised_) first = std::min(first, until);
  return first;
}

std::string MetadataFor(const MemberFacts& member, std::string_view protocol) {
  for (const Protocol& known : member.protocols) {
    if (known.name == protocol) return known.metadata;
  }
  return {};
}

void Members::CheckInvariants() const {
  size_t statics = 0;
  for (const auto& [id, member] : by_id_) {
    SYNOD_CHECK_EQ(id, member.facts.identity.member_id);
    if (!member.facts.identity.instance_id) continue;
    ++statics;
    const auto indexed = static_ids_.find(*member.facts.identity.instance_id);
    SYNOD_CHECK(indexed != static_ids_.end() && indexed->second == id) << id;
  }
  SYNOD_CHECK_EQ(static_ids_.size(), statics);
}

}  // namespace synod::broker::group
