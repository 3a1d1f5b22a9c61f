#include "broker/controller/election.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/reachability.h"
#include "broker/cluster/topic_config.h"

namespace synod::broker::controller {

using cluster::BrokerInfo;
using cluster::PartitionInfo;
using cluster::PartitionState;

namespace {

// Null: the broker is not registered, or its replica is offline (B23).
const BrokerInfo* HostOf(const PartitionInfo& partition, const Brokers& brokers, BrokerId id) {
  const auto found = brokers.find(id);
  return found == brokers.end() || Contains(partition.offline, id) ? nullptr : &found->second;
}

// What an election knows of each broker of one partition.
class Candidates {
 public:
  Candidates(const PartitionInfo& partition, const Brokers& brokers, const ElectionRules& rules)
      : partition_(partition), state_(*partition.state), brokers_(brokers), rules_(rules) {}

  BrokerId ChooseLeader() const {
    const BrokerId first = partition_.replicas.front();
    if (rules_.preferred && IsLiveMember(first) && Reluctance(first) == 0) return first;
    const BrokerId now = state_.leader;
    const bool stays = IsLiveMember(now);
    BrokerId best = stays ? now : kNoBroker;
    for (const BrokerId id : InOrder()) {
      // A leader that could stay hands over only to a broker that is in sync this very moment.
      const bool may_lead = IsLiveMember(id) || (!stays && MayLeadAfterRestart(id));
      if (may_lead && (best == kNoBroker || Reluctance(id) < Reluctance(best))) best = id;
    }
    const BrokerId ready = state_.successor_is_ready ? state_.successor : kNoBroker;
    const bool as_good = best != now && IsLiveMember(ready) && Reluctance(ready) <= Reluctance(best);
    return as_good ? ready : best;
  }

  bool IsLiveMember(BrokerId id) const { return InSync(id) && Unchanged(id); }

  // From outside the in-sync set, or from inside with a new disk.
  BrokerId ChooseUnclean() const {
    BrokerId best = kNoBroker;
    const auto cost = [this](BrokerId id) { return (Leaving(id) ? 1 : 0) + (InSync(id) ? 2 : 0); };
    for (const BrokerId id : partition_.replicas) {
      if (Registered(id) == nullptr) continue;
      if (best == kNoBroker || cost(id) < cost(best)) best = id;
    }
    return best;
  }

  // The leader, and who was in sync and is still the same. Who is going, or is no replica any more, need not be waited
  // for.
  std::vector<BrokerId> InSyncSetUnder(BrokerId leader) const {
    std::vector<BrokerId> members;
    for (const BrokerId id : InOrder()) {
      const bool unwanted = (Leaving(id) && !Leaving(leader)) || (!Assigned(id) && Assigned(leader));
      if (id == leader || (IsLiveMember(id) && !unwanted)) members.push_back(id);
    }
    // That a broker is registered does not prove that it lives, or still has its disk. Nobody is left alone on that
    // word: a leader that lives takes out the others itself.
    return members.size() == 1 ? WithTheAbsent(leader) : members;
  }

  const BrokerInfo* Registered(BrokerId id) const { return HostOf(partition_, brokers_, id); }
  bool Unchanged(BrokerId id) const {
    const BrokerInfo* broker = Registered(id);
    const auto then = state_.registrations.find(id);
    return broker != nullptr && then != state_.registrations.end() && then->second == broker->registration;
  }
  bool SameDisk(BrokerId id) const {
    const BrokerInfo* broker = Registered(id);
    return broker != nullptr && HasSameDisk(state_, *broker);
  }

 private:
  bool MayLeadAfterRestart(BrokerId id) const {
    if (!rules_.current.empty()) return Contains(rules_.current, id);
    return (!rules_.compare_logs || !cluster::HasLogsToCompare(partition_)) && InSync(id) && SameDisk(id);
  }
  std::vector<BrokerId> WithTheAbsent(BrokerId leader) const {
    std::vector<BrokerId> members;
    for (const BrokerId id : InOrder()) {
      const bool known = state_.registrations.count(id) > 0;  // always, unless somebody edited the state
      // A replica that marked itself as lost (B10) keeps its mark: the leader may turn out to have no records either.
      const bool stays = known && (Registered(id) == nullptr || SameDisk(id) || state_.registrations.at(id).czxid == 0);
      if (id == leader || (InSync(id) && stays)) members.push_back(id);
    }
    return members;
  }
  bool InSync(BrokerId id) const { return Contains(state_.isr, id); }
  bool Assigned(BrokerId id) const { return Contains(partition_.replicas, id); }
  bool Leaving(BrokerId id) const {
    const BrokerInfo* broker = Registered(id);
    return broker != nullptr && broker->leaving;
  }
  // Of a registered broker. Among equals the leader stays, so nothing moves while all disks are slow.
  int Reluctance(BrokerId id) const {
    const bool slow = Contains(partition_.slow, id) || Contains(rules_.passed_over, id);
    // No leadership moves to either end of a cut link if there is a choice. A leader makes way only for a move.
    const bool cut = id == state_.leader ? cluster::IsCutFromNewReplica(partition_, brokers_, id)
                                         : cluster::HasCutLink(partition_, brokers_, id);
    return (Assigned(id) ? 0 : 64) + (Leaving(id) ? 32 : 0) + (Contains(rules_.isolated, id) ? 16 : 0) +
           (slow ? 8 : 0) + (Unchanged(id) ? 0 : 4) + (Registered(id)->maintenance ? 2 : 0) + (cut ? 1 : 0);
  }
  // The replicas by preference, then those in sync that are none any more (a reassignment was cancelled).
  std::vector<BrokerId> InOrder() const {
    std::vector<BrokerId> order = partition_.replicas;
    for (const BrokerId id : state_.isr) {
      if (!Assigned(id)) order.push_back(id);
    }
    return order;
  }

  const PartitionInfo& partition_;
  const PartitionState& state_;
  const Brokers& brokers_;
  const ElectionRules& rules_;
};

bool SameMembers(std::vector<BrokerId> a, std::vector<BrokerId> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

}  // namespace

std::optional<PartitionState> FirstState(const PartitionInfo& partition, const Brokers& brokers, LeaderEpoch epoch) {
  PartitionState state;
  state.leader_epoch = epoch;
  bool leader_leaves = true;
  for (const BrokerId id : partition.replicas) {
    const BrokerInfo* const broker = HostOf(partition, brokers, id);
    if (broker == nullptr) continue;
    const bool leaves = broker->leaving || broker->maintenance;
    state.isr.push_back(id);
    state.registrations[id] = broker->registration;
    if (state.leader == kNoBroker || (leader_leaves && !leaves)) {
      state.leader = id;
      leader_leaves = leaves;
    }
  }
  if (state.isr.empty()) return std::nullopt;
  state.unused = state.isr.size() == 1;
  return state;
}

std::optional<PartitionState> NextState(const PartitionInfo& partition, const Brokers& brokers,
                                        const ElectionRules& rules) {
  const PartitionState& now = *partition.state;
  const Candidates candidates(partition, brokers, rules);
  PartitionState next = now;
  next.leader_epoch = std::max(now.leader_epoch + 1, rules.epoch_floor);
  next.successor = kNoBroker;
  next.successor_is_ready = false;
  std::erase_if(next.eligible, [&](const auto& replica) { return !Contains(partition.replicas, replica.first); });
  next.leader = candidates.ChooseLeader();
  if (next.leader == kNoBroker && now.unused) {
    if (std::optional<PartitionState> anew = FirstState(partition, brokers, next.leader_epoch)) return anew;
  }
  if (next.leader != kNoBroker) {
    // From outside the set it was chosen by a comparison of logs.
    next.isr = Contains(now.isr, next.leader) ? candidates.InSyncSetUnder(next.leader) : std::vector{next.leader};
  } else if (rules.unclean && candidates.ChooseUnclean() != kNoBroker) {
    next.leader = candidates.ChooseUnclean();
    next.isr = {next.leader};
    next.unclean_epoch = next.leader_epoch;
    next.unclean_accepted = rules.requested;
    next.alone_at = {};
    next.eligible.clear();
  } else {
    if (now.leader == kNoBroker && !rules.new_epoch) return std::nullopt;
    // A directory that is mounted again may be an older copy, so its replica counts as restarted (B26).
    for (auto& [id, registration] : next.registrations) {
      if (rules.compare_logs && cluster::HasLogsToCompare(partition) && Contains(partition.offline, id))
        registration.czxid = 0;
    }
    return next;
  }
  if (!rules.new_epoch && next.leader == now.leader && candidates.Unchanged(now.leader) &&
      SameMembers(next.isr, now.isr)) {
    return std::nullopt;
  }
  // The members that stay may be dead, with sessions that have yet to expire. A leader that lives removes the entry.
  for (const BrokerId id : now.isr) {
    if (rules.compare_logs && !Contains(next.isr, id) && Contains(partition.replicas, id) && candidates.SameDisk(id) &&
        !candidates.Unchanged(id))
      next.eligible[id] = now.registrations.at(id).log_dir_id;
  }
  next.eligible.erase(next.leader);
  // A leader of release 0.4 would commit without them.
  if (!candidates.Registered(next.leader)->features.contains(cluster::kEligibleReplicasFeature)) next.eligible.clear();
  if (next.eligible.empty()) next.eligible_offset = 0;
  next.registrations.clear();
  for (const BrokerId id : next.isr) {
    next.registrations[id] = id == next.leader ? candidates.Registered(id)->registration : now.registrations.at(id);
  }
  return next;
}

// A broker names only one of its gaps, so a gap in any of its partitions counts.
std::optional<std::string> GapObstacle(const PartitionInfo& partition, const Brokers& brokers,
                                       std::vector<BrokerId> removed) {
  const auto has_gap = [&](BrokerId id) { return brokers.contains(id) && brokers.at(id).disks.gaps.replicas > 0; };
  std::erase_if(removed, [&](BrokerId id) { return brokers.contains(id) && InSyncNow(partition, brokers.at(id)); });
  if (removed.empty() || std::ranges::none_of(partition.replicas, has_gap)) return std::nullopt;
  return absl::StrCat("the replicas ", ToString(removed),
                      " would be removed, but may have records that the others have lost; bring them back, or give "
                      "the records up with `synod topic accept-gaps`. `synod health` names the partition");
}

std::optional<std::string> ReassignmentObstacle(const PartitionInfo& partition, const Brokers& brokers,
                                                const TopicSettings& settings) {
  std::vector<BrokerId> offline_new, missing, stopping;  // all of the target
  bool copying = false;
  int32_t in_sync_now = 0;
  int32_t in_sync_after = 0;
  for (const BrokerId id : partition.replicas) {
    const BrokerInfo* const host = HostOf(partition, brokers, id);
    const bool in_sync = host != nullptr && InSyncNow(partition, *host);
    const bool counts = in_sync && !host->leaving;
    in_sync_now += counts ? 1 : 0;
    if (Contains(partition.removing, id)) continue;
    in_sync_after += counts ? 1 : 0;
    if (!counts) (in_sync ? stopping : missing).push_back(id);
    if (in_sync || !Contains(partition.adding, id)) continue;
    copying = true;
    if (host == nullptr) offline_new.push_back(id);
  }
  constexpr char kAdvice[] = "; bring them back, or reassign the partition to other brokers";
  if (!offline_new.empty()) return absl::StrCat("the new replicas ", ToString(offline_new), " are offline", kAdvice);
  if (copying) return "";
  if (std::optional<std::string> gap = GapObstacle(partition, brokers, partition.removing)) return gap;
  if (!missing.empty() && partition.removing.size() > partition.adding.size())
    return absl::StrCat("it lowers the replication factor, and replicas ", ToString(missing), " are not in sync",
                        kAdvice);

  const size_t replicas = partition.replicas.size();
  const int32_t needed_now = cluster::MinInsyncReplicas(settings, replicas - partition.adding.size());
  const int32_t needed_after = cluster::MinInsyncReplicas(settings, replicas - partition.removing.size());
  // Waiting is useless for a partition that takes no writes and loses no in-sync replica, as when a dead broker is
  // replaced.
  if (in_sync_after >= needed_after || (in_sync_now < needed_now && in_sync_after == in_sync_now)) return std::nullopt;
  missing.insert(missing.end(), stopping.begin(), stopping.end());
  return absl::StrCat("completing it would leave the ISR below min.insync.replicas=", needed_after,
                      ", because replicas ", ToString(missing), " are not in sync",
                      stopping.empty() ? "" : " or are shutting down", kAdvice);
}

std::optional<PartitionInfo> FinishReassignment(const PartitionInfo& partition, const Brokers& brokers,
                                                const TopicSettings& settings,
                                                const std::vector<BrokerId>& passed_over) {
  if (!partition.state.has_value() || (partition.adding.empty() && partition.removing.empty())) return std::nullopt;
  PartitionInfo after = partition;
  after.adding.clear();
  after.removing.clear();
  std::erase_if(after.replicas, [&](BrokerId id) { return Contains(partition.removing, id); });
  const auto in_sync = [&](BrokerId id) { return brokers.contains(id) && InSyncNow(partition, brokers.at(id)); };
  if (std::ranges::none_of(after.replicas, in_sync) || ReassignmentObstacle(partition, brokers, settings).has_value())
    return std::nullopt;
  ElectionRules rules;
  rules.new_epoch = !partition.removing.empty();
  rules.passed_over = passed_over;
  rules.isolated = cluster::IsolatedReplicas(partition, brokers, settings);
  // Only the caller that runs the handover knows whom it has passed over. The others must reach the same choice.
  if (partition.state->successor_is_ready && Contains(partition.removing, partition.state->leader)) {
    rules.passed_over = partition.state->isr;
    std::erase(rules.passed_over, partition.state->successor);
  }
  rules.compare_logs = true;  // one that stays is in sync, so no restarted broker is needed
  if (std::optional<PartitionState> next = NextState(after, brokers, rules)) after.state = std::move(next);
  return after;
}

bool HasSameDisk(const PartitionState& state, const BrokerInfo& broker) {
  const auto then = state.registrations.find(broker.id);
  return then != state.registrations.end() && then->second.log_dir_id == broker.registration.log_dir_id;
}

bool HasMemberWithItsDisk(const PartitionInfo& partition, const Brokers& brokers) {
  return std::ranges::any_of(partition.state->isr, [&](BrokerId id) {
    const BrokerInfo* const broker = HostOf(partition, brokers, id);
    return broker != nullptr && HasSameDisk(*partition.state, *broker);
  });
}

bool InSyncNow(const PartitionInfo& partition, const BrokerInfo& broker) {
  if (!partition.state.has_value() || !Contains(partition.state->isr, broker.id)) return false;
  if (Contains(partition.offline, broker.id)) return false;
  const auto then = partition.state->registrations.find(broker.id);
  return then != partition.state->registrations.end() && then->second == broker.registration;
}

}  // namespace synod::broker::controller
