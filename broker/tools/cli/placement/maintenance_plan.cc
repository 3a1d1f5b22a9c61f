#include "broker/tools/cli/placement/maintenance_plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/topic_config.h"

namespace synod::cli {
namespace {

// Null if the replica counts.
const char* WhyReplicaDoesNotCount(const StoredCluster& cluster, const broker::cluster::PartitionInfo& partition,
                                   broker::BrokerId id) {
  const auto running = cluster.brokers.find(id);
  if (running == cluster.brokers.end()) return "is down";
  if (cluster.health.unreachable.contains(id.value())) return "does not respond";
  if (running->second.leaving) return "is shutting down";
  if (running->second.maintenance) return "is in maintenance";
  if (Contains(partition.offline, id)) return "has it in an offline log directory";
  if (Contains(partition.slow, id)) return "has it in a slow log directory";
  const auto joined = partition.state->registrations.find(id);
  const bool in_sync = Contains(partition.state->isr, id) && joined != partition.state->registrations.end() &&
                       joined->second == running->second.registration;
  return in_sync ? nullptr : "is not in sync";
}

int32_t StrictestMinInsync(const MinInsyncSettings& min_insync, const std::string& topic, size_t factor) {
  broker::TopicSettings settings;
  if (!min_insync.contains(topic)) return broker::cluster::MinInsyncReplicas(settings, factor);
  int32_t required = 1;
  for (const int32_t value : min_insync.at(topic)) {
    settings.min_insync_replicas = std::max(value, 0);
    required = std::max(required, broker::cluster::MinInsyncReplicas(settings, factor));
  }
  return required;
}

}  // namespace

std::vector<StopRisk> RisksOfStopping(const StoredCluster& cluster, broker::BrokerId id,
                                      const MinInsyncSettings& min_insync) {
  std::vector<StopRisk> risks;
  for (const auto& [name, partition] : cluster.partitions) {
    if (!Contains(partition.state->isr, id) || Contains(partition.offline, id)) continue;
    const size_t factor = partition.replicas.size() - partition.adding.size();
    StopRisk risk = {name, 0, StrictestMinInsync(min_insync, name.topic, factor), ""};
    for (const broker::BrokerId other : partition.replicas) {
      if (other == id) continue;
      if (const char* why = WhyReplicaDoesNotCount(cluster, partition, other)) {
        absl::StrAppend(&risk.reason, risk.reason.empty() ? "" : "; ", "broker ", other.value(), " ", why);
      } else {
        ++risk.remaining;
      }
    }
    if (risk.remaining >= risk.required) continue;
    if (risk.reason.empty()) risk.reason = absl::StrCat("the replication factor is ", factor);
    risks.push_back(std::move(risk));
  }
  return risks;
}

std::vector<broker::TopicPartition> LeadershipsToGiveUp(const StoredCluster& cluster, broker::BrokerId id) {
  std::vector<broker::TopicPartition> names;
  for (const auto& entry : cluster.partitions) {
    const broker::cluster::PartitionInfo& partition = entry.second;
    const auto can_lead = [&](broker::BrokerId other) {
      return other != id && WhyReplicaDoesNotCount(cluster, partition, other) == nullptr;
    };
    if (partition.state->leader == id && std::ranges::any_of(partition.replicas, can_lead))
      names.push_back(entry.first);
  }
  return names;
}

std::vector<broker::TopicPartition> LeadershipsToTakeBack(const StoredCluster& cluster, broker::BrokerId id) {
  std::vector<broker::TopicPartition> names;
  for (const auto& [name, partition] : cluster.partitions) {
    if (partition.replicas.empty() || partition.replicas.front() != id || partition.state->leader == id) continue;
    if (WhyReplicaDoesNotCount(cluster, partition, id) == nullptr) names.push_back(name);
  }
  return names;
}

}  // namespace synod::cli
