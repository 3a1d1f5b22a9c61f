// Warns in the log about work that should be quick and is not.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/log_rate_limiter.h"

namespace synod {

// Tracks the operations of one kind, such as disk syncs; they may overlap. A slow operation is reported when it ends,
// and one that hangs is reported by ReportHang. Each tracker has its own rate limit. Thread-safe.
class StallTracker {
 public:
  // An operation counts as hanging after this time, and the warning is repeated at this interval.
  static constexpr absl::Duration kHanging = absl::Seconds(5);

  // One operation, from construction to destruction. Does nothing if `tracker` is null.
  class Operation {
   public:
    explicit Operation(StallTracker* tracker);
    ~Operation();
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;

   private:
    StallTracker* const tracker_;
    const absl::Duration start_;
  };

  // An operation is slow if it takes `slow` or longer. The warnings read "<subject> stalled for 1200 ms; <advice>". The
  // tracker must outlive its operations.
  StallTracker(const Clock* clock, absl::Duration slow, std::string subject, std::string advice);

  // Warns if the oldest running operation hangs. Call it periodically from a thread that runs none of the operations.
  void ReportHang();

 private:
  absl::Duration Begin();
  void End(absl::Duration start);
  void Warn(const char* verb, absl::Duration start, absl::Duration now);

  const Clock* const clock_;
  const absl::Duration slow_;
  const std::string subject_;
  const std::string advice_;
  LogRateLimiter limiter_;
  std::mutex mutex_;                     // guards the following
  std::vector<absl::Duration> running_;  // start times, oldest first
  absl::Duration hang_reported_at_ = -absl::InfiniteDuration();
};

// Calls `function` as one operation of `tracker`, which may be null.
template <typename Function>
auto RunTracked(StallTracker* tracker, Function& function) {
  const StallTracker::Operation operation(tracker);
  return function();
}

}  // namespace synod
