// Takes the place of targets.cc in CI's small sanitized tree, which does not build the coordinator.
#include <vector>

#include "tests/fuzz/targets.h"

namespace synod::fuzz {

const std::vector<Target>& Targets() {
  static const auto* const kTargets = new std::vector<Target>(KafkaTargets());
  return *kTargets;
}

}  // namespace synod::fuzz
