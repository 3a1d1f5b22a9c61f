// What strikes the brokers of a simulation: crashes, pauses, partitions, slow, full, damaged, outdated and lost disks,
// a lack of descriptors, one wrong clock, and whatever the ensemble below has in store.
//
// Each broker has one to three log directories. In three seeds of five they also meet these events:
// - The troubles of sim_volume.h, or a single failed call. A closed directory may lose unsynced data before it returns.
//   Nothing may be written to the path of an unmounted one.
// - Replicas move between directories, sometimes throttled, and sometimes with a crash or an error at a random sync.
// - A broker in maintenance gives up its leaderships for a while.
//
// A directory is replaced by an empty one only while other in-sync copies hold all acknowledged records. In a third of
// the seeds, directories return as they were earlier (outdated_disks.h), whenever B26 promises that nothing is lost.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/brokers/cluster_judge.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/brokers/outdated_disks.h"
#include "tests/sim/brokers/restores.h"
#include "tests/sim/brokers/sim_broker.h"
#include "tests/sim/brokers/wire.h"
#include "tests/sim/fault_plan.h"
#include "tests/sim/sim_run.h"

namespace synod::sim {

class BrokerFaults {
 public:
  using Say = std::function<void(const std::string&)>;
  // All must outlive it. What it did is counted.
  BrokerFaults(World* world, BrokerNetwork* network, EnsembleBelow* below, ClusterJudge* judge,
               ClusterJudge::Brokers* brokers, FaultPlan* plan, RunCounts* counts, Say say);

  // From now on the ensemble is also backed up and restored. It must outlive this object.
  void AddRestores(Restores* restores) { restores_ = restores; }
  // Whether disks return as they were earlier in this run.
  bool outdates() const { return outdates_; }
  void Begin() { Next(1); }
  // After every event: a process that vanished or left in order is cleared away, and started again later.
  void LookAfter();
  // No further faults, and the present ones end.
  void End();
  // From now on its clock is days behind, and all others are right.
  void LeaveClockBehind(SimBroker& broker);
  // It starts again by itself.
  void CrashOne(SimBroker& broker, CrashKind kind);
  // What docs/disks.md tells the operator to do about a corrupt last copy. Returns its partition, if there was one.
  std::optional<broker::TopicPartition> GiveUpCorruptLastCopy();

 private:
  void Next(int number);
  void Strike();
  void CutPower();
  void CrashController();
  void PauseOne(SimBroker& broker);
  void Partition();
  void MoveClock();
  void CorrectClocks();
  void FillDisk(SimBroker& broker);
  void TakeDescriptors(SimBroker& broker);
  void RestoreEnsemble();
  void SpoilDisk();
  void Spoil(SimBroker& broker);
  // faults_directories.cc
  void StrikeDirectory();
  // The trouble lasts for up to `stretch` times four seconds.
  void Disturb(SimBroker& broker, SimVolume& volume, SimVolume::Trouble trouble, const char* name, int64_t stretch = 1);
  void FailReads(SimBroker& broker, SimVolume& volume);
  void FailOnce(SimBroker& broker, SimVolume& volume);
  void MoveReplicas(SimBroker& broker, SimVolume& target);
  void Maintain(SimBroker& broker);
  // outdated_disks.cc
  void OutdateDisks();
  void TakeImages();
  void RollBack(SimBroker& broker);

  SimVolume& AnyVolume(SimBroker& broker) { return *broker.volumes()[random_.Below(broker.volumes().size())]; }
  void StartLater(SimBroker& broker, uint64_t most_ms);
  SimBroker& Any() { return *(*brokers_)[random_.Below(brokers_->size())]; }
  SimBroker* Controller();
  uint64_t& Count(const std::string& what) { return (*counts_)[what]; }

  World* const world_;
  BrokerNetwork* const network_;
  EnsembleBelow* const below_;
  ClusterJudge* const judge_;
  ClusterJudge::Brokers* const brokers_;
  FaultPlan* const plan_;
  RunCounts* const counts_;
  const Say say_;
  Random random_;  // the dice of the fault that strikes
  // Frequent restarts would hide a directory that does not recover by itself, so some seeds have few other faults.
  enum class Mix : uint8_t { kNoDirectories, kBoth, kMostlyDirectories };
  const Mix mix_ = static_cast<Mix>(random_.Below(5) / 2);
  SimBroker* fragile_ = nullptr;  // lost something, and not everybody is in sync again
  // Only one broker may be fragile, so outdated disks have their own seeds, and do not crowd out the other losses.
  const bool outdates_ = random_.OneIn(3);
  SimBroker* imaged_ = nullptr;
  std::string imaged_id_;            // its log directory id then
  std::vector<VolumeImage> images_;  // one for each of its directories
  Restores* restores_ = nullptr;
  bool clock_is_wrong_ = false;
  bool clock_stays_wrong_ = false;
  bool ended_ = false;
};

}  // namespace synod::sim
