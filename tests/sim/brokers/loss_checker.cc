#include "tests/sim/brokers/loss_checker.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"

namespace synod::sim {

namespace cluster = broker::cluster;
using broker::TopicPartition;

LossChecker::LossChecker(const RunParts& parts, const ClusterFacts* facts) : parts_(parts), facts_(*facts) {
  parts.below->Observe([this](const std::vector<cluster::ZnodeChange>& changes) {
    for (const cluster::ZnodeChange& change : changes) {
      const cluster::ImagePath path = cluster::ParseImagePath(change.path);
      if (!change.data.has_value()) {
        if (path.kind == cluster::ImagePath::Kind::kPartitionState) deleted_.insert(path.name);
        continue;
      }
      if (path.kind == cluster::ImagePath::Kind::kPartitionState) SeeState({path.name, path.number});
      if (path.kind == cluster::ImagePath::Kind::kLoss)
        SeeLoss(cluster::DecodeLossOrUnreadable(path.name, *change.data, change.version));
    }
  });
}

void LossChecker::SeeLeader(const TopicPartition& partition, broker::BrokerId leader) {
  // Its peers go on reporting a silent broker for a while after it has answered again (B48).
  constexpr absl::Duration kReportedFor = absl::Seconds(10);
  const broker::BrokerId before = std::exchange(leader_.try_emplace(partition, leader).first->second, leader);
  if (before == leader || before == broker::kNoBroker) return;
  const absl::Duration since = parts_.world->now() - kReportedFor;
  if (parts_.network->WasBlockedSince(before.value(), since) || parts_.broker(before).WasPausedSince(since))
    replaced_while_silent_.emplace(partition, before);
}

void LossChecker::SeeState(const TopicPartition& partition) {
  const auto state = parts_.judge->states().states().find(partition);
  if (state == parts_.judge->states().states().end() || !parts_.judge->Exists(partition)) return;
  const std::vector<broker::BrokerId> before = std::exchange(in_sync_[partition], state->second.isr);
  SeeLeader(partition, state->second.leader);
  std::set<broker::BrokerId>& leaders = leaders_[partition];
  if (state->second.leader != broker::kNoBroker && state->second.unclean_epoch == state->second.leader_epoch) {
    if (facts_.forced(partition)) exposed_.insert(partition);
    const bool waited = facts_.HasWaited(partition);
    if (waited && parts_.broker(state->second.leader).tampered()) exposed_.insert(partition);
    if (waited || (before.size() == 1 && before.front() != state->second.leader))
      superseded_.try_emplace(partition, leaders.size() == 1 ? *leaders.begin() : broker::kNoBroker);
  }
  if (state->second.leader != broker::kNoBroker) leaders.insert(state->second.leader);
  for (const PartitionFacts& facts : {facts_.BeforeLastState(partition), facts_.Of(partition)}) {
    const auto complete = [](const ReplicaFacts& each) {
      return each.counted && each.disk == ReplicaFacts::Disk::kIntact;
    };
    if (std::ranges::any_of(facts.replicas, &ReplicaFacts::counted) && std::ranges::none_of(facts.replicas, complete))
      exposed_.insert(partition);
  }
}

bool LossChecker::MayHaveLost(const cluster::Loss& loss, const cluster::LostRange& range) {
  const TopicPartition& partition = range.partition;
  const std::string& kind = loss.kind;
  const auto sole = sole_copies_.find(partition);
  if (kind == cluster::kCorruptRecordsLoss && sole != sole_copies_.end() && range.from_offset >= sole->second)
    return true;
  if (kind == cluster::kTopicVanishedLoss) return restores_ || vanished_.contains(partition.topic);
  if (kind == cluster::kLeftOutLoss) return restores_;
  if (kind == cluster::kShortLogLoss && restores_ && deleted_.contains(partition.topic)) return true;
  if (kind == cluster::kUncleanElectionLoss && loss.acknowledged && given_up_(partition.topic)) return true;
  SeeState(partition);
  if (exposed_.contains(partition)) return true;
  if (kind != cluster::kTruncatedLoss) return false;
  if (restores_) return true;
  const bool was_silent = replaced_while_silent_.contains({partition, loss.broker});
  if (loss.possible && was_silent && parts_.truth->HasWritesWithoutReplicas(partition)) return true;
  const auto superseded = superseded_.find(partition);
  if (!loss.possible || superseded == superseded_.end()) return false;
  return !only_acks_all_ || superseded->second != loss.broker || parts_.broker(loss.broker).counts().crashes > 0;
}

void LossChecker::SeeLoss(const cluster::Loss& loss) {
  if (!entries_.insert_or_assign(loss.id, loss).second) return;
  const std::string text = absl::StrCat(loss.kind, " by broker ", loss.broker.value(), ", ",
                                        cluster::DescribeRanges(loss), ": ", loss.reason);
  parts_.loop->Say("a loss is reported: " + text);
  ++(*parts_.counts)["losses reported as " + loss.kind];
  const auto possible = [&](const cluster::LostRange& range) { return MayHaveLost(loss, range); };
  if (loss.ranges.empty() ? !restores_ : !std::ranges::all_of(loss.ranges, possible))
    parts_.loop->Fail("a loss is reported, but nothing can have been lost (B32): " + text);
}

std::optional<cluster::Loss> LossChecker::Find(const TopicPartition& partition, const std::string& kind) const {
  for (const auto& [id, loss] : entries_) {
    if ((kind.empty() || loss.kind == kind) &&
        std::ranges::count(loss.ranges, partition, &cluster::LostRange::partition) > 0)
      return loss;
  }
  return std::nullopt;
}

}  // namespace synod::sim
