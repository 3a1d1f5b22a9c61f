#include "broker/cluster/throttle_settings.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace synod::broker::cluster {

bool IsThrottleRate(absl::string_view key) {
  return std::find(kThrottleRates.begin(), kThrottleRates.end(), key) != kThrottleRates.end();
}

std::optional<int64_t> ParseThrottleRate(absl::string_view text) {
  int64_t rate = 0;
  if (!absl::SimpleAtoi(text, &rate) || rate < 0) return std::nullopt;
  return rate;
}

std::optional<ThrottledReplicas> ParseThrottledReplicas(absl::string_view text) {
  ThrottledReplicas replicas;
  replicas.all = absl::StripAsciiWhitespace(text) == "*";
  if (replicas.all) return replicas;
  for (const absl::string_view item : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    const std::pair<absl::string_view, absl::string_view> pair = absl::StrSplit(item, absl::MaxSplits(':', 1));
    int32_t partition = 0;
    int32_t broker = 0;
    if (!absl::SimpleAtoi(pair.first, &partition) || !absl::SimpleAtoi(pair.second, &broker)) return std::nullopt;
    if (partition < 0 || broker < 0) return std::nullopt;
    replicas.listed.emplace(partition, BrokerId(broker));
  }
  return replicas;
}

}  // namespace synod::broker::cluster
