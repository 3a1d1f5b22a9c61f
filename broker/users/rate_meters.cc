#include "broker/users/rate_meters.h"

#include <algorithm>

namespace synod::broker::users {

void RateMeters::Charge(uint64_t key, int64_t bytes, absl::Duration now) {
  const size_t room = by_key_.contains(key) ? capacity_ : capacity_ - 1;
  while (!meters_.empty() &&
         (meters_.size() > room || Expired(meters_.front().samples.back(), NumberAt(meters_.front(), now)))) {
    by_key_.erase(meters_.front().key);
    meters_.pop_front();
  }
  const auto [entry, added] = by_key_.try_emplace(key);
  if (added) entry->second = meters_.insert(meters_.end(), {key, now, {}});
  meters_.splice(meters_.end(), meters_, entry->second);
  Meter& meter = *entry->second;
  const int64_t current = NumberAt(meter, now);
  if (meter.samples.empty() || meter.samples.back().number != current) {
    std::erase_if(meter.samples, [&](const Sample& sample) { return Expired(sample, current); });
    meter.samples.push_back({current, 0});
  }
  meter.samples.back().bytes += bytes;
}

absl::Duration RateMeters::Delay(uint64_t key, double rate, absl::Duration now) const {
  const auto entry = by_key_.find(key);
  if (entry == by_key_.end()) return absl::ZeroDuration();
  const Meter& meter = *entry->second;
  const int64_t current = NumberAt(meter, now);
  int64_t bytes = 0;
  for (const Sample& sample : meter.samples) bytes += Expired(sample, current) ? 0 : sample.bytes;
  absl::Duration span = Earlier();
  if (window_.samples > 1) span += (now - meter.origin) % window_.sample;
  return std::max(absl::Seconds(static_cast<double>(bytes) / rate) - span, absl::ZeroDuration());
}

}  // namespace synod::broker::users
