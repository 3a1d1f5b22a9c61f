// What a broker publishes about expiry, so that one wrong setting or clock deletes nothing and is named (B42, B43).
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/options.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::cluster {

// In WrongClocks, the broker's own host.
inline constexpr char kOwnClock[] = "self";

// For ExpiryReport::defaults. `topic` are the settings of a topic that has none of its own.
std::map<std::string, std::string> ExpiryDefaults(const TopicSettings& topic, const BrokerOptions& options);

// Changes `settings` so that they delete nothing that a broker with these defaults keeps. `own` are the topic's own
// settings, which hold on every broker.
void KeepWhatItKeeps(const std::map<std::string, std::string>& defaults, const std::map<std::string, std::string>& own,
                     TopicSettings* settings);

// Nothing may expire, because a running broker has clocks that disagree and no majority among them.
bool TimeIsDisputed(const ClusterImage& image);

// Offsets that were committed up to this time have expired. The longest offsets.retention.minutes of the running
// brokers counts, because any of them may coordinate a group. The stored time of a commit is a coordinator's, so the
// error of one that was behind is added.
int64_t OffsetsExpiredUpTo(const ClusterImage& image, const BrokerOptions& options, int64_t now_ms);

// "192h ahead of", "5m behind".
std::string DescribeClockError(int64_t minutes);

// A sentence for each clock and each setting that disagrees with the majority. `reports` are by broker id.
std::vector<std::string> WrongClockWarnings(const std::map<int32_t, ExpiryReport>& reports);
std::vector<std::string> OddSettingWarnings(const std::map<int32_t, ExpiryReport>& reports);

}  // namespace synod::broker::cluster
