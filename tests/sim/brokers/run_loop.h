// Advances a broker simulation, and keeps its first failure.
#pragma once

#include <functional>
#include <string>

#include "absl/time/time.h"
#include "tests/sim/world.h"

namespace synod::sim {

// A broken invariant aborts the process. While this object lives, the message then also says when.
class RunLoop {
 public:
  // `after_event` runs the checkers. `world` must outlive the object.
  RunLoop(World* world, bool verbose, std::function<void()> after_event);
  RunLoop(const RunLoop&) = delete;
  ~RunLoop();

  // Returns after `within`, on a failure, or when `done`, which may be null and is asked after every `stride` events.
  void StepUntil(absl::Duration within, const std::function<bool()>& done, int stride = 200);
  // Steps until `why_not` is empty. If it is not in time, the run fails with `what` and the last reason. Returns ok().
  bool Await(absl::Duration within, const std::string& what, const std::function<std::string()>& why_not);

  // An empty reason is ignored.
  void Fail(const std::string& why);
  bool ok() const { return failure_.empty(); }
  const std::string& failure() const { return failure_; }
  // For the trace of --verbose.
  void Say(const std::string& what) const;

 private:
  World* const world_;
  const bool verbose_;
  const std::function<void()> after_event_;
  void (*const abort_handler_before_)(int);
  std::string failure_;
};

}  // namespace synod::sim
