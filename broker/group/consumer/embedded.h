// The subscriptions and assignments that classic consumers embed in JoinGroup and SyncGroup. They name topics, which
// are translated to ids; partitions that do not exist are left out.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/group/consumer/records.h"

namespace synod::broker::group {

struct EmbeddedSubscription {
  std::set<std::string> topics;
  Partitions owned;
  std::string rack;
};
// nullopt: malformed.
std::optional<EmbeddedSubscription> DecodeSubscription(const cluster::ClusterImage& image, std::string_view bytes);
std::string EncodeSubscription(const std::set<std::string>& topics);

// nullopt: malformed, or with user data, which only the client's own assignor can produce.
std::optional<Partitions> DecodeAssignment(const cluster::ClusterImage& image, std::string_view bytes);
std::string EncodeAssignment(const cluster::ClusterImage& image, const Grants& assigned);

struct PartitionsOfTopic {
  TopicId id;
  std::string name;
  std::vector<int32_t> partitions;
};
std::vector<PartitionsOfTopic> ByTopic(const cluster::ClusterImage& image, const Partitions& partitions);

}  // namespace synod::broker::group
