// The commands that wait for a server after its start.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// Why the wait goes on; empty when it is over. An error other than Unavailable ends it.
using WaitObstacle = std::function<absl::StatusOr<std::string>(const Interrupts& interrupts)>;

// Asks `obstacle` until the TIME `limit` has passed, and prints its answer now and then. `subject` is like "broker 2",
// and `state` like "in sync". Returns the exit code: 3 if the time ran out.
int WaitForServer(Environment& env, const std::string& subject, const std::string& state, const std::string& limit,
                  const WaitObstacle& obstacle);

}  // namespace synod::cli
