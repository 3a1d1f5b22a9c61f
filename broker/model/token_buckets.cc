#include "broker/model/token_buckets.h"

#include <algorithm>

namespace synod::broker {

double TokenBuckets::Bucket::TakenAt(double refill_rate, absl::Duration now) const {
  return std::max(0.0, taken - refill_rate * absl::ToDoubleSeconds(now - at));
}

absl::Duration TokenBuckets::Delay(const std::string& key, double rate, double tokens, absl::Duration now) const {
  if (rate <= 0) return absl::InfiniteDuration();
  if (const auto found = buckets_.find(key); found != buckets_.end()) tokens += found->second.TakenAt(rate, now);
  return std::max(absl::Seconds(tokens / rate) - burst_, absl::ZeroDuration());
}

void TokenBuckets::Take(const std::string& key, double rate, double tokens, absl::Duration now) {
  if (buckets_.size() >= sweep_at_) {
    std::erase_if(buckets_, [now](const auto& entry) { return entry.second.TakenAt(entry.second.rate, now) == 0; });
    while (buckets_.size() > kKeysMax / 2) buckets_.erase(buckets_.begin());
    sweep_at_ = 2 * buckets_.size();
  }
  Bucket& bucket = buckets_[key];
  bucket = {bucket.TakenAt(rate, now) + tokens, rate, now};
}

}  // namespace synod::broker
