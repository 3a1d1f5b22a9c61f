// Who leads a partition, and with which in-sync set (B3). Pure: a state, the brokers registered now, and out comes the
// next state.
//
// A member of the in-sync set has every acknowledged record on its disk (B6). It counts on while its registration is
// the one in the state. Registered anew with the same log directory it has to earn its membership again, and may lead,
// under a new epoch, once its log is known to be current (B26); with another directory it may not lead at all.
//
// The in-sync set loses its dead here as long as two members stay. The last two are for the leader to judge
// (replication/leadership.h), because one that is registered may be dead as well, and come back with an empty disk.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::controller {

using Brokers = std::map<BrokerId, cluster::BrokerInfo>;

struct ElectionRules {
  bool preferred = false;  // the first replica shall lead if it is in sync
  bool unclean = false;    // if nobody in the in-sync set can lead, any replica may; for brokers that report no logs
  bool new_epoch = false;  // even if nothing else changes: a replica that was unassigned waits for it (B21)
  // Where there are logs to compare, a restarted broker leads only if it is among `current` (comparison_rule.h). Those
  // may lead from outside the in-sync set too.
  bool compare_logs = false;
  std::vector<BrokerId> current = {};
  LeaderEpoch epoch_floor = kNoEpoch;      // of a linked topic (C2)
  bool requested = false;                  // an operator asked for an unclean election
  std::vector<BrokerId> passed_over = {};  // they did not catch up in this handover, and count as slow (B41)
  std::vector<BrokerId> isolated = {};     // see cluster::IsolatedReplicas (B50)
};

// How a new partition begins: with those of its replicas that are registered. nullopt: none is; it waits for one. A
// single one may be dead as well, and its disk lost: while the state is `unused`, NextState begins anew without it.
std::optional<cluster::PartitionState> FirstState(const cluster::PartitionInfo& partition, const Brokers& brokers,
                                                  LeaderEpoch epoch);

// What follows for a partition that has a state. nullopt: it is good as it is. The leader stays if it can. The next one
// is the first in the order of the assignment that is in the in-sync set, registered, and has the log directory named
// there; brokers that restarted since, are in maintenance, slow, cut off, leaving, or no replicas any more, come last.
// Without any the partition has no leader and keeps its in-sync set. Epoch + 1 in every case; version and controller
// epoch are as before.
std::optional<cluster::PartitionState> NextState(const cluster::PartitionInfo& partition, const Brokers& brokers,
                                                 const ElectionRules& rules);

// Why the replicas `removed` must stay assigned: one that is not in sync may fill a gap (B45). nullopt: they may go.
std::optional<std::string> GapObstacle(const cluster::PartitionInfo& partition, const Brokers& brokers,
                                       std::vector<BrokerId> removed);

// Why a reassignment in progress cannot complete yet (B21), as a message for the operator. Empty: its new replicas are
// still copying. nullopt: nothing holds it up. A replica that stays is waited for if the replication factor falls, as
// in Kafka, and also if the partition needs it to reach min.insync.replicas.
std::optional<std::string> ReassignmentObstacle(const cluster::PartitionInfo& partition, const Brokers& brokers,
                                                const TopicSettings& settings);

// The partition after its reassignment, with the state that goes with it; nullopt: none is under way, or it must wait.
std::optional<cluster::PartitionInfo> FinishReassignment(const cluster::PartitionInfo& partition,
                                                         const Brokers& brokers, const TopicSettings& settings,
                                                         const std::vector<BrokerId>& passed_over = {});

// Whether the state names the log directory that `broker` has now.
bool HasSameDisk(const cluster::PartitionState& state, const cluster::BrokerInfo& broker);
// Whether a member of the in-sync set is registered with that directory, and its replica is not offline.
bool HasMemberWithItsDisk(const cluster::PartitionInfo& partition, const Brokers& brokers);

// Whether `broker` is in the partition's in-sync set with its present registration, and its replica is not offline.
bool InSyncNow(const cluster::PartitionInfo& partition, const cluster::BrokerInfo& broker);

}  // namespace synod::broker::controller
