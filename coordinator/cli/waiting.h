// The loop in which commands wait for the cluster.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {

// Returns why the wait goes on, or an empty text when it is over. Unavailable and Aborted also say why it goes on,
// unless TLS has failed with every coordinator. Any other error ends it.
using WaitObstacle = std::function<absl::StatusOr<std::string>(const Interrupts& interrupts)>;

struct Wait {
  absl::Duration limit;
  // The error when the limit has passed.
  std::function<absl::Status(const std::string& why)> overdue;
  // Shows the obstacle now and then. By default it is a notice.
  std::function<void(const std::string& why)> tell = nullptr;
  absl::Duration first_told = absl::Seconds(3), told_every = absl::Seconds(15);
  absl::Duration longest_pause = absl::Seconds(1);
  bool limit_is_for_each_obstacle = false;  // otherwise for the whole wait
  Progress* bar = nullptr;                  // is wiped before the obstacle is shown
};

// Asks `obstacle` at once, and then at growing intervals. Cancelled: the command was interrupted.
absl::Status WaitUntilClear(Environment& env, const Wait& wait, const WaitObstacle& obstacle);

// The whole of a command that waits for a server, for at most the TIME `limit`. `subject` is like "broker 2", and
// `state` like "in sync". Returns the exit code: 3 if the time ran out.
int WaitForServer(Environment& env, const std::string& subject, const std::string& state, const std::string& limit,
                  const WaitObstacle& obstacle);

}  // namespace synod::cli
