// An administrator who limits the ephemeral znodes of a simulated ensemble, and the judge of that limit (L15).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tests/sim/cast.h"
#include "tests/sim/world.h"

namespace synod::sim {

// It sets the default, so each address is a tenant. Watches and connections get a limit that is never reached, under
// which Service::CheckInvariants recomputes those counts.
class CountLimits {
 public:
  CountLimits(World* world, const Cast* cast, uint64_t seed);

  // Asks one server after another until the limits are stored, or until Stop.
  void Start();
  void Stop() { stopped_ = true; }
  // What is wrong: a count has grown beyond the limit. Call at any time.
  std::optional<std::string> Judge();

 private:
  World* const world_;
  const Cast* const cast_;
  Random random_;
  const uint64_t limit_;
  bool stopped_ = false;
  // Of the newest state with the limit that Judge has seen. They may be above the limit, which takes nothing away.
  Zxid seen_;
  std::optional<std::map<access::IdentitySet, uint64_t>> counts_;  // by address
};

}  // namespace synod::sim
