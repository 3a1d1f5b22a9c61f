// Converts between classic groups and consumer groups. Every member keeps its partitions and its epoch (G9).
#pragma once

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/group/consumer/consumer_group.h"
#include "broker/group/group.h"

namespace synod::broker::group {

// The members of `classic` as members of a new consumer group with this state. An error says why it is not possible.
absl::StatusOr<std::vector<MemberRecord>> ToConsumerMembers(const BrokerOptions& options,
                                                            const cluster::ClusterImage& image, const Group& classic,
                                                            const ConsumerState& state);

// Whether only classic members are left, and all have reached the group's epoch, which can thus be their generation.
bool ShouldBecomeClassic(const ConsumerGroup& group);
// The group has only classic members, if any. The result has no leader, so a Group made of it rebalances.
Generation ToGeneration(const ConsumerGroup& group);

// For tools that know only classic groups.
Generation DescribeAsClassic(const ConsumerGroup& group);

}  // namespace synod::broker::group
