// An administrator who limits the clients' rates again and again, down to next to nothing (L16, L17). It is one fault
// of the plan, and like the others it ends: then the limits are deleted.
#pragma once

#include "coordinator/access/tenant_limits.h"
#include "coordinator/base/random.h"
#include "tests/sim/cast.h"
#include "tests/sim/fault_plan.h"

namespace synod::sim {

inline constexpr int kLimitsFault = 9'998;
constexpr bool SeedHasLimits(uint64_t seed) { return seed % 8 == 1; }

class SimLimits {
 public:
  // All must outlive it.
  SimLimits(World* world, const Cast* cast, FaultPlan* plan, RunCounts* counts)
      : world_(world), cast_(cast), plan_(plan), counts_(counts), dice_(plan->Dice(kLimitsFault)) {}

  void Begin();
  void End() { ended_ = true; }

 private:
  void Next();
  access::LimitChange DrawChange();
  void Send(SimServer& server, const access::LimitChange& change);

  World* const world_;
  const Cast* const cast_;
  FaultPlan* const plan_;
  RunCounts* const counts_;
  Random dice_;
  bool ended_ = false;
};

}  // namespace synod::sim
