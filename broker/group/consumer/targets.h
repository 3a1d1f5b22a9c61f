// Computes the target assignment of a consumer group from its subscriptions and the cluster's topics and ACLs.
#pragma once

#include <map>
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

// The topics that a group's regexes match. Each name is matched once.
class RegexMatches {
 public:
  const std::set<std::string>& Of(const cluster::ClusterImage& image, const std::string& regex);
  // These topics were created, changed or deleted.
  void OnTopics(const std::set<std::string>& names);
  // Forgets the regexes that no member uses.
  void Prune(const Roster& roster);

 private:
  struct Entry {
    std::set<std::string> matches;
    std::set<std::string> untested;
  };
  std::map<std::string, Entry> entries_;
};

// Sets the target of each member. Returns whether any changed.
bool ComputeTargets(const BrokerOptions& options, const cluster::ClusterImage& image, RegexMatches* matches,
                    Roster* roster);

// Whether a client may describe all topics that the members hold or are about to get (G8).
bool MayDescribeAssignments(const BrokerOptions& options, const cluster::ClusterImage& image, const Roster& roster,
                            const std::string& principal, const std::string& host);

}  // namespace synod::broker::group
