#include "tests/chaos/campaign/faults.h"

#include <algorithm>

namespace synod::testing {

bool MayLackDiskSpace(const std::vector<Fault>& faults, int64_t begin, int64_t end) {
  // A coordinator looks at its disk once a second, and then tells its peers.
  constexpr int64_t kNanosUntilSpaceIsNoticed = 2'000'000'000;
  bool full_disk = false, other_fault = false;
  for (const Fault& fault : faults) {
    if (fault.begin > end || fault.kind.starts_with("broker-")) continue;
    if (fault.kind == kFillDisk) {
      full_disk |= begin <= fault.end + kNanosUntilSpaceIsNoticed;
    } else {
      other_fault |= begin <= fault.end;
    }
  }
  return full_disk && other_fault;
}

std::string FaultDeck::Draw(Random& random, absl::FunctionRef<bool(const std::string&)> possible) {
  std::vector<std::string> next;
  int round = 0, last = 0;
  for (const auto& [kind, came] : rounds_) {
    last = std::max(last, came);
    if (!possible(kind)) continue;
    if (next.empty() || came < round) {
      next.clear();
      round = came;
    }
    if (came == round) next.push_back(kind);
  }
  if (next.empty()) return "";
  const std::string drawn = next[random.Below(next.size())];
  // One that was impossible for some rounds does not make up for them.
  rounds_[drawn] = std::max(round + 1, last);
  return drawn;
}

std::vector<std::string> FaultDeck::Missing() const {
  std::vector<std::string> missing;
  for (const auto& [kind, came] : rounds_) {
    if (came == 0) missing.push_back(kind);
  }
  return missing;
}

}  // namespace synod::testing
