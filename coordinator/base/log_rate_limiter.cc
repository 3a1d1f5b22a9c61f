#include "coordinator/base/log_rate_limiter.h"

#include <algorithm>
#include <utility>

namespace synod {

std::optional<uint64_t> LogRateLimiter::Admit(std::chrono::nanoseconds now) {
  const std::lock_guard lock(mutex_);
  const std::chrono::nanoseconds full_at = std::max(full_at_, now) + kInterval;
  if (full_at - now > kBurst * kInterval) {
    ++suppressed_;
    return std::nullopt;
  }
  full_at_ = full_at;
  return std::exchange(suppressed_, 0);
}

}  // namespace synod
