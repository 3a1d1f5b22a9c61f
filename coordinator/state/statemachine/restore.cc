#include "coordinator/state/statemachine/restore.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/state/statemachine/clock_floor.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {
namespace {

void EndAllSessions(const tree::ChangeContext& context, State* state) {
  std::vector<SessionId> ids;
  state->sessions.ForEach([&](const sessions::Session& session) { ids.push_back(session.id()); });
  for (const SessionId id : ids) {
    state->tree->DeleteEphemerals(context, id, SIZE_MAX);
    state->tree->TakeEvents();
    sessions::Session* session = state->sessions.FindMutable(id);
    state->identities.Release(session->identities());
    state->sessions.Remove(session);
  }
}

}  // namespace

uint32_t DefaultCounterGap(int64_t state_wall_ms, int64_t now_wall_ms) {
  constexpr int64_t kMsPerStep = 10;
  const int64_t steps = now_wall_ms / kMsPerStep - state_wall_ms / kMsPerStep;
  return kCounterGapMin + static_cast<uint32_t>(std::clamp<int64_t>(steps, 0, INT32_MAX));
}

absl::Status CheckRestore(const StateMachine& machine, const RestorePlan& plan) {
  if (machine.settings().mirror.active()) {
    return absl::FailedPreconditionError(
        "this state is an unfinished mirror of a ZooKeeper ensemble, which still holds the data: start an empty "
        "ensemble and run synod migrate again");
  }
  if (plan.floor <= machine.last_zxid()) {
    return absl::FailedPreconditionError(absl::StrCat("the zxid floor ", plan.floor.value(),
                                                      " is not above the restored zxid ", machine.last_zxid().value()));
  }
  if (plan.floor > kMaxFloor) {
    return absl::InvalidArgumentError(
        absl::StrCat("the zxid floor ", plan.floor.value(), " is above the limit of ", kMaxFloor.value()));
  }
  const tree::DataTree::CounterRoom room = machine.tree().FindCounterRoom();
  if (plan.counter_gap <= room.gap) return absl::OkStatus();
  return absl::OutOfRangeError(absl::StrCat("a counter gap of ", plan.counter_gap,
                                            " would overflow a 32-bit version or sequence number of ",
                                            Printable(room.path), "; the largest gap that fits is ", room.gap));
}

absl::Status StateMachine::Restore(const RestorePlan& plan) {
  SYNOD_RETURN_IF_ERROR(CheckRestore(*this, plan));
  State& state = *state_;
  const tree::ChangeContext context{.zxid = plan.floor, .log_clock_us = state.counters.log_clock_us};
  EndAllSessions(context, &state);
  state.tree->AdvanceAll(context, plan.counter_gap);
  state.acls.Collect();
  state.identities.Collect();
  state.window.BeginAfter(plan.floor);
  state.counters.zxid = plan.floor;
  state.counters.next_session = std::max(state.counters.next_session, SessionId(plan.floor.value() + 1));
  // An older server would ignore the restore point, and repeat sequence numbers.
  state.counters.version = std::max(state.counters.version, kOperationsVersion);
  state.SetSetting(std::string(kHistoryFloorSetting), absl::StrCat(plan.floor.value()));
  state.SetSetting(std::string(kRestorePointSetting),
                   absl::StrCat(plan.floor.value(), " ", state.settings().restore_gaps + plan.counter_gap));
  if (Setting(kRosterSetting).has_value()) state.SetSetting(std::string(kRosterSetting), "");
  return absl::OkStatus();
}

}  // namespace synod::statemachine
