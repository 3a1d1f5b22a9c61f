// Who leads a partition whose state is not trusted (K12). Pure.
//
// A broker syncs its journal before it commits in an epoch or admits a replica, and the next leader is always one of
// the brokers that this entry names. So if all brokers named by the newest entry have stopped and know nothing newer,
// its leader was the last one, and has every acknowledged record.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/recovery_records.h"
#include "broker/controller/election.h"
#include "broker/model/ids.h"

namespace synod::broker::controller {

// By registered broker that has reported on the partition. Null: it has neither a log nor a journal entry.
using ReplicaReports = std::map<BrokerId, const cluster::ReplicaReport*>;

// The reports that count for the partition's present state.
ReplicaReports ReportsOn(const cluster::ClusterImage& image, const TopicPartition& name);
// The brokers that `synod topic recover --without` has named for the topic.
std::vector<BrokerId> GivenUpFor(const cluster::ClusterImage& image, const std::string& topic);
// Those of them that the partition waited for at that time. If it has had a leader since, it may have newer records.
std::vector<BrokerId> GivenUpFor(const cluster::ClusterImage& image, const TopicPartition& name);

struct RecoveryDecision {
  std::optional<cluster::PartitionInfo> partition;  // the new assignment and state; nullopt: it waits
  std::map<BrokerId, std::string> waits_for;        // with the reason
  std::vector<BrokerId> left_out;                   // of `without`: those that it would have waited for
};

// `without`: the operator has given up on these brokers. `floor`: the lowest leader epoch for the new state.
RecoveryDecision DecideRecovery(const cluster::PartitionInfo& restored, const ReplicaReports& reports,
                                const Brokers& brokers, const std::vector<BrokerId>& without, LeaderEpoch floor);

// Settings that delete a record only if both would.
cluster::Cleanup SaferCleanup(const cluster::Cleanup& a, const cluster::Cleanup& b);

}  // namespace synod::broker::controller
