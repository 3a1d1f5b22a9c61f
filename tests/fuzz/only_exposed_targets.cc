// Takes the place of targets.cc in CI's small sanitized tree, which builds only what these targets need.
#include <vector>

#include "tests/fuzz/targets.h"

namespace synod::fuzz {

const std::vector<Target>& Targets() {
  static const auto* const kTargets = new std::vector<Target>(ExposedTargets());
  return *kTargets;
}

}  // namespace synod::fuzz
