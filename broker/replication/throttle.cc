#include "broker/replication/throttle.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"

namespace synod::broker::replication {
namespace {

// Copying resumes once this long's worth of bytes was earned, so that it is not done in tiny fetches.
constexpr double kThrottleStepSeconds = 0.02;
constexpr absl::Duration kShortestThrottleDelay = absl::Milliseconds(1);
constexpr absl::Duration kLongestThrottleDelay = absl::Milliseconds(100);

}  // namespace

std::optional<int64_t> Throttle::ReadRate() const {
  constexpr std::array kKeys = {cluster::kLeaderThrottledRate, cluster::kFollowerThrottledRate,
                                cluster::kLogDirMoveRate};
  const std::string key(kKeys[static_cast<size_t>(side_)]);
  for (const std::string& entity : {absl::StrCat(options_->id.value()), std::string("<default>")}) {
    const auto& config = image_->broker_config(entity);
    const auto found = config.find(key);
    if (found == config.end()) continue;
    if (const std::optional<int64_t> rate = cluster::ParseThrottleRate(found->second)) return rate;
  }
  return std::nullopt;
}

void Throttle::Refresh() {
  const absl::Duration now = clock_->Monotonic();
  const auto rate = static_cast<double>(rate_.value_or(0));
  balance_ = rate_ ? std::min(rate, balance_ + rate * absl::ToDoubleSeconds(now - refreshed_at_)) : 0;
  refreshed_at_ = now;
  if (zxid_ == image_->zxid()) return;
  zxid_ = image_->zxid();
  rate_ = ReadRate();
  topics_.clear();
}

bool Throttle::Limits(const TopicPartition& partition, BrokerId follower) {
  if (zxid_ != image_->zxid()) Refresh();
  if (!rate_) return false;
  const cluster::PartitionInfo* const info = image_->partition(partition);
  if (info == nullptr || !info->state || Contains(info->state->isr, follower)) return false;
  const auto [topic, is_new] = topics_.try_emplace(partition.topic);
  if (is_new) {
    const auto& config = image_->topic_config(partition.topic);
    const auto found = config.find(
        std::string(side_ == Side::kLeader ? cluster::kLeaderThrottledReplicas : cluster::kFollowerThrottledReplicas));
    if (found != config.end())
      topic->second = cluster::ParseThrottledReplicas(found->second).value_or(cluster::ThrottledReplicas());
  }
  return topic->second.Contains(partition.partition, options_->id);
}

double Throttle::Threshold() const {
  return std::max(1.0, static_cast<double>(rate_.value_or(0)) * kThrottleStepSeconds);
}

size_t Throttle::Allowance() {
  Refresh();
  return balance_ < Threshold() ? 0 : static_cast<size_t>(std::min<double>(balance_, INT32_MAX));
}

absl::Duration Throttle::Delay() {
  Refresh();
  if (rate_.value_or(0) == 0) return kLongestThrottleDelay;
  const absl::Duration delay = absl::Seconds((Threshold() - balance_) / static_cast<double>(*rate_));
  return std::clamp(absl::Ceil(delay, kShortestThrottleDelay), kShortestThrottleDelay, kLongestThrottleDelay);
}

void Throttle::Charge(int64_t bytes) {
  Refresh();
  balance_ -= static_cast<double>(bytes);
}

}  // namespace synod::broker::replication
