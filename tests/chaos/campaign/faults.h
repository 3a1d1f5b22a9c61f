// The faults of a campaign: what came, and what comes next.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "coordinator/base/random.h"

namespace synod::testing {

struct Fault {
  std::string kind;    // the same word for all of its kind
  std::string detail;  // to whom
  int64_t begin = 0;
  int64_t end = 0;  // when all was mended, and everybody ready
};

inline constexpr char kFillDisk[] = "fill-disk";

// Whether the ensemble may refuse a write of this interval for lack of disk space (L11). Only one coordinator's disk is
// ever full, so a second fault must keep another coordinator away.
bool MayLackDiskSpace(const std::vector<Fault>& faults, int64_t begin, int64_t end);

// Draws kinds of fault: each comes once before any comes again, as far as it can come at that moment. One thread.
class FaultDeck {
 public:
  explicit FaultDeck(const std::vector<std::string>& kinds) {
    for (const std::string& kind : kinds) rounds_[kind] = 0;
  }
  void Remove(const std::string& kind) { rounds_.erase(kind); }
  // Nothing, if none is possible.
  std::string Draw(Random& random, absl::FunctionRef<bool(const std::string&)> possible);
  // Those that never came.
  std::vector<std::string> Missing() const;

 private:
  std::map<std::string, int> rounds_;  // in which one the kind came last, from 1 on
};

}  // namespace synod::testing
