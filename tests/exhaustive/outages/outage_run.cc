#include "tests/exhaustive/outages/outage_run.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"
#include "tests/sim/apart.h"

namespace synod::sim {
namespace {

using Serve = Obligation::Serve;

// Four starts take less than a session timeout.
constexpr absl::Duration kStartInterval = absl::Milliseconds(1500);
// For reports, an election, a follower's catching up and a write.
constexpr absl::Duration kElectionTime = absl::Seconds(2);
constexpr absl::Duration kProbeInterval = absl::Milliseconds(400);

}  // namespace

std::string OutageRun::ShutDown(const Shutdown& shutdown) {
  if (!cluster_.Form(shutdown.controller)) return "the new cluster has no leaders. " + cluster_.Fatal();
  cluster_.WriteToAll();
  for (int id = 1; id <= kOutageBrokers; ++id) old_copies_[id] = cluster_.CopyDisk(id);
  cluster_.WriteToAll();
  for (const Partition& partition : cluster_.partitions()) {
    if (partition.acknowledged.size() != 2) return partition.name.ToString() + " takes no writes before the outage";
  }
  for (const int machine : shutdown.order) {
    const bool is_broker = machine != kEnsembleMachine;
    if (is_broker) recent_copies_[machine] = cluster_.CopyDisk(machine);
    cluster_.WriteToAll();
    cluster_.WriteToAll(/*acks=*/1);  // lengthens a log that can commit nothing any more
    if (!cluster_.Stop(machine, is_broker && shutdown.clean.at(machine - 1)))
      return absl::StrCat("broker ", machine, " does not stop");
  }
  return cluster_.Fatal();
}

RunResult OutageRun::StartAgain(const Restart& restart) {
  const int id = restart.broker;
  if (restart.disk == Restart::Disk::kEmpty) cluster_.EmptyDisk(id);
  if (restart.disk == Restart::Disk::kOldCopy) cluster_.RestoreDisk(id, old_copies_.at(id));
  if (restart.disk == Restart::Disk::kRecentCopy) cluster_.RestoreDisk(id, recent_copies_.at(id));
  for (const Restart::Phase& phase : restart.phases) {
    if (result_.failure.empty()) RunPhase(phase);
  }
  if (result_.failure.empty()) CheckConvergence();
  if (!cluster_.Fatal().empty()) result_.failure = cluster_.Fatal();
  return result_;
}

void OutageRun::RunPhase(const Restart::Phase& phase) {
  for (const int id : phase.crashes) SYNOD_CHECK(cluster_.Stop(id, /*clean=*/false));
  cluster_.LookAtReplicas();
  std::vector<Duty> duties;
  for (Partition& partition : cluster_.partitions()) {
    const PartitionFacts facts = cluster_.FactsOf(partition, phase.starts);
    duties.push_back({&partition, facts, ObligationOf(facts)});
  }
  for (const int machine : phase.starts) {
    if (machine != phase.starts.front()) cluster_.Run(kStartInterval);
    cluster_.Start(machine);
  }
  AwaitWrites(duties);
  std::vector<Duty> waiting;
  for (const Duty& duty : duties) {
    if (!cluster_.HasLeader(*duty.partition)) {
      waiting.push_back(duty);
      continue;
    }
    ++result_.counts[duty.obligation.serve == Serve::kAtOnce         ? "due at once"
                     : duty.obligation.serve == Serve::kAfterTimeout ? "due after a timeout"
                                                                     : "led without an obligation"];
    CheckRecords(duty, duty.obligation.keeps);
  }
  if (result_.failure.empty() && !waiting.empty()) CheckWaiting(waiting);
}

// Until all partitions have taken a write, or the longest wait is over.
void OutageRun::AwaitWrites(const std::vector<Duty>& duties) {
  const absl::Duration longest_wait = StoppableEnsemble::kSessionTimeout + kElectionTime;
  for (absl::Duration since = cluster_.now(); result_.failure.empty();) {
    cluster_.Run(kProbeInterval);
    if (cluster_.ensemble().HoldsSessionsOfDeadBrokers()) since = cluster_.now();
    std::vector<const Partition*> probed;
    for (const Duty& duty : duties) {
      if (!duty.served()) probed.push_back(duty.partition);
    }
    cluster_.Write(probed);
    const absl::Duration waited = cluster_.now() - since;
    for (const Duty& duty : duties) {
      const absl::Duration limit = duty.obligation.serve == Serve::kAtOnce ? kElectionTime : longest_wait;
      if (!duty.served() && duty.obligation.serve != Serve::kMayWait && waited > limit)
        Fail(*duty.partition, absl::StrCat("takes no write within ", absl::FormatDuration(limit)));
    }
    if (waited > longest_wait || std::ranges::all_of(duties, &Duty::served)) return;
  }
}

// Records that the model allows to be lost, and that are, are forgotten.
void OutageRun::CheckRecords(const Duty& duty, int64_t keeps) {
  Partition& partition = *duty.partition;
  const OutageCluster::Log log = cluster_.LogOf(partition, partition.state.leader.value());
  for (int64_t i = 0; i < std::ssize(partition.acknowledged); ++i) {
    const OutageCluster::Record& record = partition.acknowledged[i];
    if (record.IsIn(log)) continue;
    if (i < keeps || i >= duty.facts.acknowledged_end)
      return Fail(partition, absl::StrCat("has lost the acknowledged record at offset ", record.offset));
    loss_has_evidence_ |= std::ranges::any_of(duty.facts.replicas, [i](const auto& other) { return other.end > i; });
  }
  if (std::erase_if(partition.acknowledged, [&log](const auto& record) { return !record.IsIn(log); }) > 0)
    ++result_.counts["permitted losses"];
}

void OutageRun::CheckWaiting(const std::vector<Duty>& waiting) {
  result_.counts["waiting"] += waiting.size();
  for (const Duty& duty : waiting) {
    if (cluster_.AwaitedBrokers(*duty.partition).empty())
      return Fail(*duty.partition, "has no leader, and /synod/recovery names no broker");
  }
  for (const Remedy remedy : {Remedy::kWithout, Remedy::kUncleanElection}) {
    const auto force = [&](const RunOptions&) {
      Force(waiting, remedy);
      return RunResult{.failure = cluster_.Fatal().empty() ? result_.failure : cluster_.Fatal()};
    };
    const std::string failure = RunApart(force, {}).failure;
    if (failure.empty()) continue;
    result_.failure = (remedy == Remedy::kWithout ? "after --without, " : "after an unclean election, ") + failure;
    return;
  }
}

void OutageRun::Force(const std::vector<Duty>& waiting, Remedy remedy) {
  std::vector<const Partition*> partitions;
  std::map<std::string, std::set<int32_t>> awaited;  // by topic
  for (const Duty& duty : waiting) {
    partitions.push_back(duty.partition);
    awaited[duty.partition->name.topic].merge(cluster_.AwaitedBrokers(*duty.partition));
  }
  if (remedy == Remedy::kUncleanElection) {
    cluster_.ElectUncleanly(partitions);
  } else {
    for (const auto& [topic, brokers] : awaited) cluster_.RecoverWithout(topic, brokers);
  }
  cluster_.RunUntil(kElectionTime, [&] {
    return std::ranges::all_of(partitions, [this](const Partition* each) { return cluster_.HasLeader(*each); });
  });
  for (const Duty& duty : waiting) {
    if (!cluster_.HasLeader(*duty.partition)) return Fail(*duty.partition, "has no leader");
    CheckRecords(duty, duty.obligation.keeps_if_forced);
  }
}

void OutageRun::CheckConvergence() {
  const auto lags = [this](const Partition& partition) {
    const auto in_sync = [&](broker::BrokerId id) { return cluster_.IsInSync(partition, id); };
    return cluster_.HasLeader(partition) && std::ranges::count_if(partition.state.isr, in_sync) < kOutageBrokers;
  };
  const absl::Duration end = cluster_.now() + StoppableEnsemble::kSessionTimeout + kElectionTime;
  do {
    cluster_.Run(kProbeInterval);
  } while (cluster_.now() < end && std::ranges::any_of(cluster_.partitions(), lags));
  for (const Partition& partition : cluster_.partitions()) {
    if (!cluster_.HasLeader(partition)) continue;
    if (lags(partition)) return Fail(partition, "does not get all its replicas in sync");
    const OutageCluster::Log log = cluster_.LogOf(partition, partition.state.leader.value());
    if (!std::ranges::all_of(partition.acknowledged, [&log](const auto& record) { return record.IsIn(log); }))
      return Fail(partition, "has lost an acknowledged record when all brokers returned");
    for (int id = 1; id <= kOutageBrokers; ++id) {
      if (cluster_.LogOf(partition, id) != log) return Fail(partition, absl::StrCat("differs on broker ", id));
    }
  }
  if (!loss_has_evidence_) return;
  ++result_.counts["losses with evidence"];
  const auto recorded = [this] {
    return !cluster_.ensemble().znodes().tree().Children(std::string(broker::cluster::kLossesPath)).empty();
  };
  if (!cluster_.RunUntil(kElectionTime, recorded))
    result_.failure = "a broker has returned with lost records, and no loss is recorded";
}

void OutageRun::Fail(const Partition& partition, const std::string& why) {
  if (!result_.failure.empty()) return;
  result_.failure = absl::StrCat(partition.name.ToString(), " ", why, "; its state is ",
                                 broker::cluster::EncodePartitionState(partition.state));
}

}  // namespace synod::sim
