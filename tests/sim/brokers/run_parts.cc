#include "tests/sim/brokers/run_parts.h"

#include "tests/sim/brokers/memory_below.h"
#include "tests/sim/brokers/synod_below.h"

namespace synod::sim {

std::unique_ptr<EnsembleBelow> MakeBelow(uint64_t seed, World* world) {
  if (seed % 2 == 0) return std::make_unique<SynodBelow>(world);
  return std::make_unique<MemoryBelow>(world);
}

void FailOnViolation(const RunParts& parts) {
  parts.loop->Fail(parts.judge->violation());
  parts.loop->Fail(parts.truth->violation());
  parts.loop->Fail(parts.below->Violation());
  for (const auto& each : *parts.brokers) {
    if (each->fatal().has_value()) parts.loop->Fail(*each->fatal());
  }
}

}  // namespace synod::sim
