// Compares the roster with the configuration, for operators.
#pragma once

#include <cstddef>

#include "coordinator/raft/node/node.h"
#include "coordinator/server/service/admin/reconfigure.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

RosterStatus RosterStatusOf(ServerId self, const node::NodeStatus& status, const statemachine::StateMachine& state);

// The servers of the target, or else of the roster, that lack the place in the configuration that they are listed for.
size_t CountPending(const node::NodeStatus& status);

}  // namespace synod::service
