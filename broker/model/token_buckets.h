// Limits the rate of events, such as new connections, for each of many keys. Reads no clock.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "absl/time/time.h"

namespace synod::broker {

// A bucket holds `burst` times its rate, which is per second, and may be overdrawn. Full buckets take no memory. Beyond
// kKeysMax some others are forgotten too, which forgives their clients and harms nobody else.
class TokenBuckets {
 public:
  static constexpr size_t kKeysMax = 50'000;

  explicit TokenBuckets(absl::Duration burst) : burst_(burst) {}

  // Until the bucket has `tokens`; infinite if the rate is zero. `now` never goes back.
  absl::Duration Delay(const std::string& key, double rate, double tokens, absl::Duration now) const;
  void Take(const std::string& key, double rate, double tokens, absl::Duration now);
  size_t size() const { return buckets_.size(); }

 private:
  struct Bucket {
    double taken = 0;
    double rate = 0;
    absl::Duration at;

    double TakenAt(double refill_rate, absl::Duration now) const;
  };

  const absl::Duration burst_;
  std::map<std::string, Bucket> buckets_;
  size_t sweep_at_ = 0;  // a number of buckets
};

}  // namespace synod::broker
