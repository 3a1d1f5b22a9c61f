// What a new topic, or new partitions of one, are to be: checked against the cluster and completed before anything is
// written.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/links/link_znodes.h"
#include "broker/controller/assignment.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

// A topic as somebody asks for it.
struct TopicWish {
  std::string name;
  int32_t partitions = -1;          // -1: num.partitions
  int32_t replication_factor = -1;  // -1: default.replication.factor
  // Places by the asker's own choice: partition, its brokers. Empty: ours.
  std::vector<std::pair<int32_t, controller::Replicas>> assignment;
  cluster::ConfigText config;
};

// How many replicas the cluster may still get: so many that it could not carry them would slow down every election and
// restart (max.broker.partitions; KIP-578). One object per request, so that its topics count
// together.
class PartitionBudget {
 public:
  explicit PartitionBudget(const AdminParts& parts);
  // Takes them, or says why there is no room (POLICY_VIOLATION).
  EntryResult Take(size_t partitions, size_t replication_factor);

 private:
  int64_t used_ = 0;
  int64_t max_ = 0;
};

struct TopicPlan {
  EntryResult outcome;  // not ok: refused with this, and the rest is empty
  std::string name;
  cluster::TopicInfo topic;  // with an id of its own
  cluster::ConfigText config;
  std::optional<cluster::LinkedTopic> linked = {};  // it takes only copied batches
};

// Errors: specification section 8.2, CreateTopics. Changes nothing but `budget`.
TopicPlan PlanTopic(const AdminParts& parts, const TopicWish& wish, PartitionBudget* budget);

// Whether these are places for `expected` partitions: as many replicas each as `replication_factor` (0: as the first
// has), none twice, all on brokers of the cluster, at least one of them running. Else INVALID_REPLICA_ASSIGNMENT.
EntryResult CheckPlaces(const cluster::ClusterImage& image, const std::vector<controller::Replicas>& places,
                        size_t replication_factor);

// Gives the topic partitions until it has `count`, at `places` (one entry for each new one; nullopt: ours). Errors:
// specification section 8.2, CreatePartitions.
EntryResult GrowTopic(const AdminParts& parts, int32_t count,
                      const std::optional<std::vector<controller::Replicas>>& places, cluster::TopicInfo* topic);

// The writes that make it; the controller does the rest.
std::vector<cluster::Write> CreationOf(const TopicPlan& plan);

}  // namespace synod::broker::handlers
