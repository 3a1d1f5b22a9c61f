// The settings that limit the rate of replication, as kafka-reassign-partitions --throttle writes them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/string_view.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

// Settings of a topic.
inline constexpr absl::string_view kLeaderThrottledReplicas = "leader.replication.throttled.replicas";
inline constexpr absl::string_view kFollowerThrottledReplicas = "follower.replication.throttled.replicas";

// Dynamic settings of a broker, in bytes per second. The third limits moves between the log directories of one broker.
inline constexpr absl::string_view kLeaderThrottledRate = "leader.replication.throttled.rate";
inline constexpr absl::string_view kFollowerThrottledRate = "follower.replication.throttled.rate";
inline constexpr absl::string_view kLogDirMoveRate = "replica.alter.log.dirs.io.max.bytes.per.second";
inline constexpr std::array<absl::string_view, 3> kThrottleRates = {kFollowerThrottledRate, kLeaderThrottledRate,
                                                                    kLogDirMoveRate};

bool IsThrottleRate(absl::string_view key);
// Nullopt: not a whole number of at least 0.
std::optional<int64_t> ParseThrottleRate(absl::string_view text);

struct ThrottledReplicas {
  bool all = false;
  std::set<std::pair<int32_t, BrokerId>> listed;  // partition and broker
  bool Contains(int32_t partition, BrokerId broker) const { return all || listed.contains({partition, broker}); }
};
// "*", or PARTITION:BROKER pairs separated by commas. Nullopt: neither.
std::optional<ThrottledReplicas> ParseThrottledReplicas(absl::string_view text);

}  // namespace synod::broker::cluster
