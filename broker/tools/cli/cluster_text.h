// What there is to say about a cluster, from its metadata.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/client/metadata.h"

namespace synod::cli {

// Of the partitions of one topic or more.
struct ReplicaCounts {
  int partitions = 0;
  int replicas = 0;        // of the partition that has most
  int not_in_sync = 0;     // partitions that lack replicas in sync
  int without_leader = 0;  // partitions that nobody can write to or read from
};
ReplicaCounts CountReplicas(const kafka::Topics& topics);
// "All 12 partitions have a leader and all replicas in sync." or what is missing.
std::string HealthText(const ReplicaCounts& counts);

struct BrokerLoad {
  int leads = 0, follows = 0;  // partitions
  int not_in_sync = 0;         // of those it follows
};
// By broker id; a broker without partitions is missing.
std::map<int32_t, BrokerLoad> CountLoads(const kafka::Topics& topics);

// For a new topic with one replica, in a cluster of several `brokers`.
std::string OneReplicaAdvice(const std::string& topic, size_t brokers);

// "1,2,3"; "-" for none.
std::string IdList(const std::vector<int32_t>& ids);

// The message for a --throttle that does not parse.
std::string NotAThrottle(const std::string& text);

struct TopicChoice {
  std::string topic;
  std::set<int32_t> partitions;  // empty: all of them
};
// "orders" or "orders:0,2". InvalidArgument: neither.
absl::StatusOr<TopicChoice> ParseTopicChoice(const std::string& text);

}  // namespace synod::cli
