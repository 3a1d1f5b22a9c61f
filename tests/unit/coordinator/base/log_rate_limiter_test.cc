#include "coordinator/base/log_rate_limiter.h"

#include <gtest/gtest.h>

namespace synod {
namespace {

TEST(LogRateLimiter, AdmitsABurstThenOneLinePerIntervalWithTheSuppressedCount) {
  LogRateLimiter limiter;
  const std::chrono::seconds start(1000);
  for (int i = 0; i < LogRateLimiter::kBurst; ++i) EXPECT_EQ(limiter.Admit(start), 0U);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(limiter.Admit(start), std::nullopt);
  EXPECT_EQ(limiter.Admit(start + LogRateLimiter::kInterval), 3U);
  EXPECT_EQ(limiter.Admit(start + LogRateLimiter::kInterval), std::nullopt);
}

TEST(LogRateLimiter, ALongSilenceRestoresOneBurstOnly) {
  LogRateLimiter limiter;
  EXPECT_EQ(limiter.Admit(std::chrono::seconds(0)), 0U);
  int admitted = 0;
  for (int i = 0; i < 100; ++i) admitted += limiter.Admit(std::chrono::hours(5)).has_value() ? 1 : 0;
  EXPECT_EQ(admitted, LogRateLimiter::kBurst);
}

}  // namespace
}  // namespace synod
