#include "tests/sim/brokers/groups/checker.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/consumer/embedded.h"

namespace synod::sim {

GroupChecker::GroupChecker(std::string group, EnsembleBelow* below, RecordTruth* truth, RunCounts* counts)
    : group_(std::move(group)),
      state_path_(broker::cluster::GroupStatePath(group_)),
      members_path_(broker::group::MembersPath(group_) + "/"),
      truth_(truth),
      counts_(counts) {
  below->Observe([this](const Changes& changes) { Observe(changes); });
}

// The restored members must not count again, so they are not followed.
void GroupChecker::OnRestore() {
  state_.reset();
  members_.clear();
  had_classic_members_ = false;
}

void GroupChecker::Observe(const Changes& changes) {
  bool concerned = false;
  for (const broker::cluster::ZnodeChange& change : changes) {
    if (change.path == state_path_ && change.data) {
      TakeState(*change.data);
      concerned = true;
    } else if (change.path.starts_with(members_path_)) {
      members_.erase(change.path);
      if (auto member = broker::group::DecodeMember(change.data.value_or("")); member.ok())
        members_[change.path] = *std::move(member);
      concerned = true;
    } else if (change.data && (change.path == "/brokers/topics/alpha" || change.path == "/brokers/topics/beta")) {
      topics_.Apply({change}, change.mzxid);
    }
  }
  if (!concerned || !state_) return;
  CheckMembers();
  for (const Belief& belief : beliefs_) Check(belief);
}

void GroupChecker::TakeState(const std::string& data) {
  const int32_t before = epoch_;
  if (const auto state = broker::group::DecodeConsumerState(data); state.ok()) {
    if (std::exchange(had_classic_members_, false)) Count("running groups converted to the consumer protocol");
    state_ = *state;
    epoch_ = state->epoch;
  } else {
    const broker::group::Generation generation = *broker::group::DecodeGeneration(data);
    had_classic_members_ = !generation.members.empty();
    // Without a leader it is the result of the conversion itself, not of a later rebalance.
    if (state_ && had_classic_members_ && generation.leader.empty()) {
      Count("running groups converted to the classic protocol");
      for (const broker::group::MemberFacts& facts : generation.members) {
        const broker::group::MemberRecord* const was = Stored(facts.identity.member_id);
        if (was == nullptr || !was->revoking.empty() || was->epoch != generation.number ||
            broker::group::DecodeAssignment(topics_, facts.assignment) != PartitionsOf(was->assigned))
          Violated("the conversion changed the epoch or partitions of " + facts.identity.member_id + " (G9)");
      }
    }
    state_.reset();
    epoch_ = generation.number;
  }
  if (epoch_ < before) Violated(absl::StrCat("its epoch fell from ", before, " to ", epoch_, " (G3)"));
}

void GroupChecker::CheckMembers() {
  broker::group::Partitions held;
  std::set<std::string> instances;
  for (const auto& [path, member] : members_) {
    if (member.set != state_->set) continue;
    for (const auto* grants : {&member.assigned, &member.revoking}) {
      for (const auto& [partition, epoch] : *grants) {
        if (!held.insert(partition).second) Violated(member.id() + " holds another member's partition (G1)");
      }
    }
    if (!instances.insert(member.facts.identity.instance_id.value_or(member.id())).second)
      Violated(member.id() + " is the second member of its instance (G5)");
  }
}

void GroupChecker::Check(const Belief& belief) {
  const broker::group::MemberRecord* const stored = Stored(belief.member_id);
  if (stored == nullptr) return;
  // A classic group tells its generation before it stores it.
  if (belief.epoch > epoch_ && !stored->classic())
    Violated(belief.member_id + " knows an epoch that is not stored (G2)");
  for (const broker::group::PartitionId& partition : belief.owned) {
    if (!stored->assigned.contains(partition) && !stored->revoking.contains(partition))
      Violated(belief.member_id + " reads a partition that is not stored as its own (G2, G9)");
  }
}

const broker::group::MemberRecord* GroupChecker::Stored(const std::string& member_id) const {
  for (const auto& [path, member] : members_) {
    if (state_ && member.set == state_->set && member.id() == member_id) return &member;
  }
  return nullptr;
}

broker::group::Partitions GroupChecker::AllPartitions() const {
  broker::group::Partitions all;
  for (const auto& [name, topic] : topics_.topics()) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) all.insert({topic.id, static_cast<int32_t>(i)});
  }
  return all;
}

}  // namespace synod::sim
