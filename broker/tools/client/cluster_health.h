// One sentence on the health of the brokers and partitions, and what to do. The console, `synod top` and `synod health`
// all say this. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/link_report.h"

namespace synod::kafka {

struct HealthVerdict {
  std::string level;  // ok, warning, or critical: some partition cannot be read or written
  std::string summary;
  std::string advice;  // empty if there is nothing to do
};

// What keeps a broker from leading.
struct BrokerCondition {
  bool maintenance = false;
  std::map<std::string, std::string> directories = {};  // by path, those that are "slow", "full" or "offline"
};
using BrokerConditions = std::map<int32_t, BrokerCondition>;

struct ClusterHealth {
  struct Duties {
    size_t leads = 0, replicas = 0;
  };

  // A partition that has a leader, and is under-replicated.
  struct Degraded {
    std::string topic;
    size_t replicas = 0, in_sync = 0;
  };

  // Call it after `online` is complete: a leader or an in-sync replica that is not online does not count. `leader` is
  // negative if there is none. `adding` replicas are being copied by a reassignment, and need not be in sync.
  void AddPartition(const std::string& topic, int32_t leader, const std::vector<int32_t>& replicas,
                    const std::vector<int32_t>& in_sync, const std::vector<int32_t>& adding = {});
  // Counts the degraded partitions of `leader` that refuse acks=all. `values`: its min.insync.replicas, by topic, where
  // that is set.
  void ApplyMinInsync(int32_t leader, const std::map<std::string, int32_t>& values);
  // The brokers that are not online and have replicas.
  std::set<int32_t> Down() const;
  // The known brokers that are not online and have none, such as one that was drained. They are no fault.
  std::set<int32_t> Stopped() const;
  // Names the worst problem, then a faulty log directory, the links, the brokers in maintenance, and the
  // topics with one replica, which are no fault.
  HealthVerdict Assess() const;

  std::set<int32_t> online;
  std::set<int32_t> known;                     // they have registered once, and were not retired
  std::map<int32_t, std::string> unreachable;  // online, but silent; with the reason, if one is known
  bool has_controller = true;
  bool has_cluster_id = true;
  BrokerConditions conditions;
  broker::cluster::LinkReports links;
  // A partition without a leader whose recovery, or comparison of logs, waits for a broker.
  struct Wait {
    std::string partition;
    std::string reason;  // completes "broker N, which ..."
  };
  std::map<int32_t, Wait> waits;  // by broker, its first

  // Counted by AddPartition.
  std::map<int32_t, Duties> duties;
  std::map<int32_t, std::vector<Degraded>> degraded;  // by leader
  size_t partitions = 0;
  size_t without_leader = 0;
  size_t under_replicated = 0;                // as in Kafka's metrics, not those without a leader
  std::set<int32_t> awaited;                  // offline brokers that can lead a partition which has no leader
  std::set<std::string> unreplicated_topics;  // some partition has one replica
  std::string stranded_topic;                 // the first with a partition that has no leader, and no such broker

  size_t below_min_insync = 0;  // counted by ApplyMinInsync

 private:
  HealthVerdict AssessReplicas() const;
};

// "broker 1", "brokers 1, 2".
std::string BrokerNames(const std::set<int32_t>& ids);

}  // namespace synod::kafka
