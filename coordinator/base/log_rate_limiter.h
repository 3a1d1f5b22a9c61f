// Keeps a repeated event from flooding the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

namespace synod {

// A token bucket: a burst of kBurst lines, then one line per kInterval. Thread-safe.
class LogRateLimiter {
 public:
  static constexpr int kBurst = 10;
  static constexpr std::chrono::seconds kInterval{10};

  // Returns nullopt if the line must be dropped, and otherwise the number of lines dropped since the last admitted one.
  // `now` is read from a monotonic clock.
  std::optional<uint64_t> Admit(std::chrono::nanoseconds now);

 private:
  std::mutex mutex_;
  std::chrono::nanoseconds full_at_{0};  // when the bucket will hold kBurst tokens again
  uint64_t suppressed_ = 0;
};

}  // namespace synod
