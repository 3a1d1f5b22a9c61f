// Who may lead when every available member of the in-sync set has restarted, and so may have an outdated log (B26).
// Pure.
//
// A member that is not outdated has every committed record. So the most recent of two members' logs has them all,
// unless both are outdated. A single member has nobody to compare with, but its state says where its log ended when the
// last follower left.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/election.h"
#include "broker/controller/recovery_rule.h"
#include "broker/model/ids.h"

namespace synod::broker::controller {

struct Comparison {
  std::vector<BrokerId> current;              // they have the most recent log; empty: the partition waits
  std::map<BrokerId, std::string> waits_for;  // with the reason
  std::vector<BrokerId> left_out;             // of `without`: those that it would have waited for
  bool unclean = false;                       // a log that was not compared may have committed records that theirs lack
};

// `without`: the operator has given up on these brokers. `unclean`: only reports that are about to come are waited for.
// nullopt: no member of the in-sync set is back with its disk, so no comparison can give a leader.
// REQUIRES cluster::HasLogsToCompare.
std::optional<Comparison> CompareLogs(const cluster::PartitionInfo& partition, const ReplicaReports& reports,
                                      const Brokers& brokers, const std::vector<BrokerId>& without, bool unclean);

}  // namespace synod::broker::controller
