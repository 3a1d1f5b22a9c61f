// What strikes a simulated ensemble: crashes, pauses, partitions, bad weather, damaged, full, slow and lost disks,
// jumping clocks, and what operators do. Some wait for a moment at which they hurt.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cast.h"
#include "tests/sim/fault_plan.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_run.h"

namespace synod::sim {

class EnsembleFaults {
 public:
  using Say = std::function<void(const std::string&)>;
  // All must outlive it. What it did is counted.
  EnsembleFaults(World* world, SimNetwork* network, const Cast* cast, FaultPlan* plan, RunCounts* counts, Say say);

  void Begin();
  // In some seeds, a minority of the machines goes away for good shortly before the faults end after `busy`. From then
  // on no operator helps.
  void PlanDeparture(absl::Duration busy);
  bool departed() const { return departed_; }
  // Something happened in a server that is worth an interruption.
  void OnMoment(SimServer* server, Moment moment);
  // After every event: a process that vanished is cleared away, and started again later.
  void LookAfter();
  // No further faults, and the present ones end.
  void End();

 private:
  using Strike = void (EnsembleFaults::*)();
  struct Kind {
    Strike strike;
    uint64_t weight;
  };

  // How often each kind comes in this seed; some never do.
  void DrawKinds();
  void Next(int number);
  void StrikeAny();
  void Interrupt(SimServer& server, Moment moment);

  // ---- processes ----
  enum class Death : uint8_t { kAny, kPower, kKill };
  void Stop(SimServer& server, uint64_t down_ms, Death death = Death::kAny);
  void CrashAny() { Stop(Any(), dice_.Between(50, 2500)); }
  void CrashLeader();
  void CutPower();
  void Depart();
  void VanishAny();
  void StopAnyInOrder();
  void Pause(SimServer& server, uint64_t most_ms);
  void PauseAny();
  void SlowDown();
  void TransferAway();
  void TakeSnapshot();
  // ---- the roster ----
  void ChangeRoster();
  void RequestRoster(SimServer& server, const std::vector<node::Seed>& target);
  void SupersedeStalledChange();
  // ---- clients ----
  void SendClientAway();
  void ReturnLate();
  void ResetClient();
  void LoseClients();
  void ExpireSession();
  // ---- the network ----
  void Partition();
  void CutOff(ServerId server);
  void Flap();
  void Toggle(ServerId a, ServerId b, bool both, int times, Random dice);
  void ResetPeers();
  void ChangeWeather();
  void RaceSnapshot();
  // ---- disks and clocks ----
  void WipeAny();
  bool WipeLastOlderServer();
  bool MayWipe() const;
  void Wipe(SimServer& server);
  void SpoilAny();
  void SpoilRunning();
  void SpoilAll();
  void SpoilWhatIsKeptBy(SimServer& keeper);
  void FailRead();
  void FailSync();
  void FillDisk();
  void JumpClock();

  // Is to come, or nobody may have seen it yet: the ensemble only looks healthy.
  bool RotIsPending() const { return spoiling_all_ || !rotting_.expired(); }
  SimServer& Any() { return *cast_->servers[dice_.Below(cast_->servers.size())]; }
  uint64_t& Count(const std::string& what) { return (*counts_)[what]; }

  World* const world_;
  SimNetwork* const network_;
  const Cast* const cast_;
  FaultPlan* const plan_;
  RunCounts* const counts_;
  const Say say_;
  std::vector<Kind> kinds_;
  // This seed leaves time to recover from lost and damaged disks.
  bool slow_pace_ = false;
  // How many of the moments are interrupted: one in so many; 0: none.
  uint64_t one_moment_in_ = 0;
  int moments_ = 0;
  Random dice_;                   // of the fault that strikes
  SimServer* fragile_ = nullptr;  // lost something and has not been seen whole again
  bool spoiling_all_ = false;     // is about to
  std::weak_ptr<void> rotting_;   // the process under which a log rots
  bool departed_ = false;
  bool ended_ = false;
};

}  // namespace synod::sim
