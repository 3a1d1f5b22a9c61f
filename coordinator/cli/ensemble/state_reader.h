// The whole state of an ensemble in this process's memory.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/cli/environment.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::cli {

// From the backup file at `backup_path`, or if that is empty from the ensemble of --servers, which needs an
// administrator. It writes no file. Cancelled after Ctrl-C. InvalidArgument with an empty message: a usage error, which
// has been printed.
absl::StatusOr<std::unique_ptr<statemachine::StateMachine>> LoadState(Environment& env, const std::string& backup_path,
                                                                      Interrupts* interrupts);

}  // namespace synod::cli
