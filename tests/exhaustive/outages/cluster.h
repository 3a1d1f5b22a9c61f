// Three simulated brokers with default settings on a stoppable ensemble, their one client, and the truth about them
// that the availability model needs. It judges nothing.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "tests/exhaustive/outages/plan.h"
#include "tests/exhaustive/outages/stoppable_ensemble.h"
#include "tests/sim/brokers/availability_model.h"
#include "tests/sim/brokers/calls.h"
#include "tests/sim/brokers/outdated_disks.h"
#include "tests/sim/brokers/sim_broker.h"
#include "tests/sim/brokers/wire.h"
#include "tests/sim/world.h"

namespace synod::sim {

class OutageCluster {
 public:
  using Log = std::map<int64_t, std::string>;  // values by offset
  struct Record {
    int64_t offset = 0;
    std::string value;
    bool IsIn(const Log& log) const { return log.contains(offset) && log.at(offset) == value; }
  };
  struct Replica {
    ReplicaFacts::Disk disk = ReplicaFacts::Disk::kIntact;
    Log synced;  // when it was last looked at
  };
  struct Partition {
    broker::TopicPartition name;
    int min_insync_replicas = 0;
    broker::cluster::PartitionState state;  // in the ensemble
    CountedReplicas counted;
    std::vector<Record> acknowledged;  // oldest first
    std::array<Replica, kOutageBrokers> replicas;
  };
  struct DiskCopy {
    std::vector<VolumeImage> volumes;
    std::vector<Log> synced;  // by partition
  };

  explicit OutageCluster(uint64_t seed);

  // Starts the brokers, and creates a topic with min.insync.replicas=2 and one with 1. False: they did not get leaders.
  [[nodiscard]] bool Form(int controller);
  void Start(int machine);
  // While a write is in flight. False: a clean stop did not end.
  [[nodiscard]] bool Stop(int machine, bool clean);
  DiskCopy CopyDisk(int id);
  // Both require that the broker is stopped.
  void RestoreDisk(int id, const DiskCopy& copy);
  void EmptyDisk(int id);

  // Sends a record to each of these partitions whose leader runs, and waits for the answers.
  void Write(const std::vector<const Partition*>& partitions, int16_t acks = -1);
  void WriteToAll(int16_t acks = -1);
  // What `synod topic recover --without` and an unclean election ask for.
  void RecoverWithout(const std::string& topic, const std::set<int32_t>& brokers);
  void ElectUncleanly(const std::vector<const Partition*>& partitions);

  void Run(absl::Duration time);
  bool RunUntil(absl::Duration within, const std::function<bool()>& done);

  // With these brokers running as well. Offsets are counted in acknowledged records.
  PartitionFacts FactsOf(const Partition& partition, const std::vector<int>& starting) const;
  // Updates Partition::replicas from the brokers that run.
  void LookAtReplicas();
  // Whether the state names it as in sync, under the registration of its running process.
  bool IsInSync(const Partition& partition, broker::BrokerId id) const;
  bool HasLeader(const Partition& partition) const { return IsInSync(partition, partition.state.leader); }
  // The brokers that /synod/recovery names for it.
  std::set<int32_t> AwaitedBrokers(const Partition& partition) const;
  Log LogOf(const Partition& partition, int id, bool only_synced = false) const;
  // Why a broker has stopped by itself; empty: none has.
  std::string Fatal() const;

  std::vector<Partition>& partitions() { return partitions_; }
  StoppableEnsemble& ensemble() { return ensemble_; }
  absl::Duration now() const { return world_.now(); }

 private:
  SimBroker& BrokerAt(int id) const { return *brokers_.at(id - 1); }
  Partition& Find(const broker::TopicPartition& name);
  std::vector<const Partition*> All() const;
  void CreateTopic(const std::string& topic, int min_insync_replicas);
  void Send(const std::vector<const Partition*>& partitions, int16_t acks);
  void LookAt(int id);
  void See(const broker::cluster::ZnodeChange& change);

  World world_;
  BrokerNetwork network_{&world_};
  StoppableEnsemble ensemble_{&world_};
  std::vector<std::unique_ptr<SimBroker>> brokers_;
  SimExecutor client_loop_{&world_};
  Calls client_;
  std::vector<Partition> partitions_;
  int values_ = 0;
  int unanswered_ = 0;
};

}  // namespace synod::sim
