// Computes the target assignment of a consumer group from its subscriptions and the cluster's topics and ACLs.
#pragma once

#include <set>
#include <string>

#include "broker/cluster/cluster_image.h"
#include "broker/group/consumer/roster.h"
#include "broker/model/options.h"

namespace synod::broker::group {

// Why a member of this group cannot subscribe to `regex`; empty: it can.
std::string RegexProblem(const std::string& regex, const Roster& roster);

// The one that most members ask for; in a tie, the first of group.consumer.assignors.
const std::string& ChooseAssignor(const BrokerOptions& options, const Roster& roster);

// The existing topics that some member subscribes to and may describe.
std::set<std::string> ResolveTopics(const BrokerOptions& options, const cluster::ClusterImage& image,
                                    const Roster& roster);

// Sets the target of each member. Returns whether any changed.
bool ComputeTargets(const BrokerOptions& options, const cluster::ClusterImage& image, Roster* roster);

// Whether a client may describe all topics that the members hold or are about to get (G8).
bool MayDescribeAssignments(const BrokerOptions& options, const cluster::ClusterImage& image, const Roster& roster,
                            const std::string& principal, const std::string& host);

}  // namespace synod::broker::group
