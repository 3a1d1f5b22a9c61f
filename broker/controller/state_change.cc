#include "broker/controller/state_change.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "broker/cluster/reachability.h"

namespace synod::broker::controller {
namespace {

// Why a broker can no longer be the leader or in sync; `otherwise` if it still can.
std::string CauseOfRemoval(BrokerId id, const cluster::PartitionInfo& partition, const Brokers& brokers,
                           const char* otherwise) {
  const auto broker = brokers.find(id);
  if (broker == brokers.end()) return absl::StrCat("broker ", id.value(), " lost");
  if (Contains(partition.offline, id)) return absl::StrCat("offline log directory of broker ", id.value());
  if (!InSyncNow(partition, broker->second)) return absl::StrCat("broker ", id.value(), " restarted");
  if (broker->second.leaving) return absl::StrCat("controlled shutdown of broker ", id.value());
  if (!Contains(partition.replicas, id)) return "reassignment";
  if (Contains(partition.slow, id)) return absl::StrCat("slow log directory of broker ", id.value());
  if (cluster::HasCutLink(partition, brokers, id)) return absl::StrCat("broker ", id.value(), " is unreachable");
  return broker->second.maintenance ? absl::StrCat("maintenance of broker ", id.value()) : otherwise;
}

std::string LeaderName(BrokerId id) { return id == kNoBroker ? "none" : absl::StrCat(id.value()); }

}  // namespace

bool IsUncleanElection(const cluster::PartitionInfo& partition, const cluster::PartitionState& next) {
  if (!partition.state.has_value() || partition.state->unused || next.leader == kNoBroker) return false;
  if (next.alone_at.offset > 0 || !next.eligible.empty()) return false;  // an unclean election clears both
  const auto before = partition.state->registrations.find(next.leader);
  return !Contains(partition.state->isr, next.leader) || before == partition.state->registrations.end() ||
         before->second.log_dir_id != next.registrations.at(next.leader).log_dir_id;
}

std::vector<LogEvent> DescribeStateChange(const TopicPartition& name, const cluster::PartitionInfo& partition,
                                          const cluster::PartitionState& next, const Brokers& brokers) {
  const std::string subject = name.ToString();
  const std::string result =
      absl::StrCat(LeaderName(next.leader), ", leader epoch ", next.leader_epoch.value(), ", ISR ", ToString(next.isr));
  if (!partition.state.has_value()) return {{subject, "first leader elected", "leader " + result}};
  const cluster::PartitionState& old = *partition.state;
  const std::string detail = absl::StrCat("leader ", LeaderName(old.leader), " -> ", result);
  if (IsUncleanElection(partition, next)) return {{subject, "leader changed (unclean election)", detail, true}};
  if (old.leader == kNoBroker && next.leader == kNoBroker) return {};
  if (next.leader != kNoBroker && !old.unused && !Contains(old.isr, next.leader)) {
    if (old.isr.size() > 1 || !old.eligible.empty() || !next.eligible.empty())
      return {{subject, "leader changed (a replica outside the ISR has every committed record)", detail}};
    return {{subject,
             absl::StrCat("leader changed (the log of broker ", old.isr.front().value(),
                          " is outdated, and records that only it had are lost)"),
             detail, true}};
  }
  if (old.leader == kNoBroker && next.unclean_epoch == next.leader_epoch)
    return {{subject, "leader changed (an absent in-sync replica is not waited for any longer)", detail}};
  if (old.leader == kNoBroker) return {{subject, "leader changed (an in-sync replica is available)", detail}};
  const std::string cause = CauseOfRemoval(old.leader, partition, brokers, "preferred leader election");
  if (next.leader == kNoBroker && HasMemberWithItsDisk(partition, brokers)) {
    return {
        {subject, absl::StrCat("offline until the logs of its restarted replicas are compared (", cause, ")"), detail}};
  }
  if (next.leader == kNoBroker) {
    return {{subject, absl::StrCat("offline, no in-sync replica is available (", cause, ")"), detail, true}};
  }
  if (next.leader != old.leader) return {{subject, absl::StrCat("leader changed (", cause, ")"), detail}};
  if (!InSyncNow(partition, brokers.at(next.leader))) {
    return {{subject, absl::StrCat("leader re-elected (", cause, ")"), detail}};
  }
  std::vector<LogEvent> events;
  for (const BrokerId id : old.isr) {
    if (Contains(next.isr, id)) continue;
    events.push_back({subject, absl::StrCat("ISR shrank (", CauseOfRemoval(id, partition, brokers, "unavailable"), ")"),
                      absl::StrCat("removed replica ", id.value(), ", leader ", result)});
  }
  return events;
}

}  // namespace synod::broker::controller
