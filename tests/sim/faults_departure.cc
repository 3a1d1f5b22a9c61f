// Machines that never return.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/faults.h"

namespace synod::sim {
namespace {

constexpr int kDepartureFault = 9'999;

}  // namespace

void EnsembleFaults::PlanDeparture(absl::Duration busy) {
  Random dice = plan_->Dice(kDepartureFault);
  if (cast_->servers.size() < 3 || !dice.OneIn(4)) return;
  // Late, because most disk faults wait for a complete ensemble.
  const absl::Duration before_end = absl::Milliseconds(dice.Between(1, 3000));
  world_->At(std::max(busy - before_end, absl::ZeroDuration()), [this, dice] {
    if (ended_ || !plan_->Strikes(kDepartureFault)) return;
    dice_ = dice;
    Depart();
  });
}

void EnsembleFaults::Depart() {
  departed_ = true;
  ++Count("minorities gone for good");
  SimServer* const leader = cast_->Leader();
  if (dice_.OneIn(3)) CutPower();
  for (uint64_t left = (cast_->servers.size() - 1) / 2; left > 0; --left) {
    SimServer& server = leader != nullptr && !leader->retired() && dice_.OneIn(2) ? *leader : Any();
    say_(absl::StrCat("server ", server.id().value(), " never returns"));
    Stop(server, 1);
    server.Retire();
  }
  for (const auto& server : cast_->servers) server->LeaveUnattended();
}

}  // namespace synod::sim
