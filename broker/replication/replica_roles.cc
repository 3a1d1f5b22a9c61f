#include "broker/replication/replica_roles.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/links/link_image.h"
#include "broker/cluster/reachability.h"
#include "broker/cluster/topic_config.h"
#include "broker/replication/replica_rewind.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// The leader that the state names, alive in the life in which it was elected.
bool LeaderIsRegistered(const cluster::ClusterImage& image, const cluster::PartitionState& state) {
  const cluster::BrokerInfo* leader = image.broker(state.leader);
  auto elected = state.registrations.find(state.leader);
  return leader != nullptr && elected != state.registrations.end() && leader->registration == elected->second;
}

}  // namespace

void ReplicaRoles::Set(Partition* partition, const cluster::PartitionInfo& info) {
  const LeaderEpoch epoch = partition->epoch();
  const int64_t start = partition->log()->start_offset();
  const int64_t end = partition->log()->end_offset();
  const std::optional<cluster::PartitionState>& state = info.state;
  // An unassigned member of the in-sync set reports nothing in a new epoch, or it could not erase its log in it (B21).
  const auto about_to_be_removed = [&] {
    return epoch != state->leader_epoch && !Contains(info.replicas, parts_.self) &&
           Contains(info.replicas, state->leader);
  };
  if (partition->leadership() != nullptr || (state.has_value() && state->leader == parts_.self))
    partition->SetIsolated(Contains(IsolatedReplicasOf(*partition, info), parts_.self));
  // NOLINTNEXTLINE(bugprone-branch-clone): the first and the last case rest for different reasons
  if (!state.has_value() || state->leader == kNoBroker || parts_.progress->registration().czxid == 0) {
    partition->Rest();
  } else if (state->leader_epoch < partition->log()->last_epoch()) {
    // The znode was removed or restored. Its leader may lack records, and batches of its epoch would read as damaged.
    if (parts_.progress->complete()) {
      SLOG_ERROR(
          "{} is offline: its state znode has leader epoch {}, but its log has the later epoch {}. See \"Quarantine\" "
          "in docs/runbooks.md",
          partition->name().ToString(), state->leader_epoch.value(), partition->log()->last_epoch().value());
    }
    partition->Rest();
  } else if (state->leader == parts_.self) {
    // What was given to an earlier life of this broker is not its own any more: others may have gone on since (B3).
    auto elected = state->registrations.find(state->leader);
    const bool mine = elected != state->registrations.end() && elected->second == parts_.progress->registration() &&
                      parts_.newer->Of(partition->name()) == nullptr;
    if (mine) parts_.fetchers->Remove(partition);
    mine ? Lead(partition, info) : partition->Rest();
  } else if (LeaderIsRegistered(*parts_.image, *state) && !about_to_be_removed()) {
    if (TakeStart(partition, *state)) partition->Follow(*state);
  } else {
    partition->Rest();
  }
  // Follow may have truncated corrupt records, and then the answer to a fetch in flight would leave a gap.
  const log::PartitionLog& log = *partition->log();
  parts_.fetchers->Update(partition,
                          partition->epoch() != epoch || log.start_offset() != start || log.end_offset() != end);
}

bool ReplicaRoles::TakeStart(Partition* partition, const cluster::PartitionState& state) {
  if (partition->start().OnState(state, cluster::IsInForce(*parts_.image, cluster::kAgreedStartFeature))) return true;
  partition->Rest();
  waiting_.insert(partition->name());
  return false;
}

void ReplicaRoles::Rest(Partition* partition) {
  partition->Rest();
  parts_.fetchers->Remove(partition);
}

void ReplicaRoles::Lead(Partition* partition, const cluster::PartitionInfo& info) {
  if (!TakeStart(partition, *info.state)) return;
  if (!Rewind(partition, info.state->leader_epoch)) {
    waiting_.insert(partition->name());
    return;
  }
  const cluster::JournalEntry& synced =
      partition->directory()->journal()->Synced({partition->topic_id(), partition->name().partition});
  Assignment assignment = AssignmentOf(*partition, info);
  assignment.journaled = synced.epoch == info.state->leader_epoch && synced.leader == parts_.self;
  if (assignment.journaled)
    std::erase_if(assignment.replicas, [&synced](BrokerId id) { return !Contains(synced.witnesses, id); });
  partition->Lead(*info.state, std::move(assignment));
}

// A permit comes with a higher epoch floor, so no follower has reported an offset in the epoch that truncates.
bool ReplicaRoles::Rewind(Partition* partition, LeaderEpoch epoch) const {
  const cluster::LinkedTopic* const topic = parts_.image->links().Following(partition->topic_id());
  if (topic == nullptr || epoch < topic->epoch_floor || epoch == partition->epoch()) return true;
  return partition->rewind().Apply(topic->partition(partition->name().partition), epoch);
}

// Those that are still to join count once they are in: copying a partition must not stop it.
int32_t ReplicaRoles::MinInsyncReplicasOf(const Partition& partition, const cluster::PartitionInfo& info) const {
  return cluster::MinInsyncReplicas(*parts_.hosted->SettingsOf(partition.name().topic),
                                    info.replicas.size() - info.adding.size());
}

std::vector<BrokerId> ReplicaRoles::IsolatedReplicasOf(const Partition& partition,
                                                       const cluster::PartitionInfo& info) const {
  return cluster::IsolatedReplicas(info, parts_.image->brokers(), *parts_.hosted->SettingsOf(partition.name().topic));
}

Assignment ReplicaRoles::AssignmentOf(const Partition& partition, const cluster::PartitionInfo& info) const {
  Assignment assignment{.replicas = info.replicas, .slow = info.slow};
  assignment.compares_logs = cluster::IsInForce(*parts_.image, cluster::kLogComparisonFeature);
  assignment.end_in_doubt = partition.log()->end_in_doubt();
  assignment.agrees_start = partition.start().is_agreed();
  assignment.linked = parts_.image->links().Following(partition.topic_id()) != nullptr;
  auto add = [&](BrokerId id) {
    const cluster::BrokerInfo* broker = parts_.image->broker(id);
    if (broker == nullptr || Contains(info.offline, id) ||
        !assignment.registered.emplace(id, broker->registration).second)
      return;
    if (broker->leaving) assignment.leaving.push_back(id);
  };
  for (BrokerId id : info.replicas) add(id);
  for (BrokerId id : info.state->isr) add(id);
  assignment.min_insync_replicas = MinInsyncReplicasOf(partition, info);
  const std::vector<BrokerId> isolated = IsolatedReplicasOf(partition, info);
  // The controller replaces an isolated leader by a member. Only the leader knows what the eligible replicas have.
  assignment.replaceable = info.state->isr.size() == 1 && Contains(isolated, parts_.self) &&
                           std::ranges::any_of(info.state->eligible, [&](const auto& eligible) {
                             return !Contains(isolated, eligible.first);
                           });
  return assignment;
}

void ReplicaRoles::CheckInvariants() const {
  parts_.hosted->ForEach([this](const Partition* partition) {
    if (partition->role() == Partition::Role::kNone) return;
    const TopicPartition& name = partition->name();
    const cluster::PartitionInfo* const info = parts_.image->partition(name);
    SYNOD_CHECK(info != nullptr && info->state.has_value() && parts_.image->trusted(name))
        << name.ToString() << " acts without a trusted state";
    const cluster::PartitionState& state = *info->state;
    SYNOD_CHECK(partition->epoch() == state.leader_epoch && partition->leader() == state.leader)
        << name.ToString() << " acts on another state than the image's";
    if (partition->role() == Partition::Role::kFollower) {
      SYNOD_CHECK(parts_.fetchers->IsFetched(partition)) << name.ToString() << " follows, but is not fetched";
      return;
    }
    const auto elected = state.registrations.find(parts_.self);
    SYNOD_CHECK(elected != state.registrations.end() && elected->second == parts_.progress->registration())
        << name.ToString() << " leads under an earlier registration";
  });
}

}  // namespace synod::broker::replication
