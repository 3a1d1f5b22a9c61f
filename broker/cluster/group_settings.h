// The settings of a consumer group (KIP-848): its own in /config/groups/G, or else the broker's.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/options.h"

namespace synod::broker::cluster {

struct GroupSettings {
  absl::Duration session_timeout;
  absl::Duration heartbeat_interval;
  absl::Duration assignment_interval;
};

// A stored value outside this broker's bounds counts as the nearest bound. One that is no number is ignored.
GroupSettings SettingsOfGroup(const BrokerOptions& options, const ClusterImage& image, std::string_view group);

struct GroupSetting {
  const char* suffix;
  GroupDuration ConsumerGroupOptions::*of_broker;
  absl::Duration GroupSettings::*of_group;
  const char* documentation;

  std::string Name() const { return std::string("consumer.") + suffix; }
  // `bound` is "", "min." or "max.".
  std::string BrokerKey(const char* bound = "") const { return std::string("group.consumer.") + bound + suffix; }
};
// In the order of their names.
inline constexpr GroupSetting kGroupSettings[] = {
    {"assignment.interval.ms", &ConsumerGroupOptions::assignment_interval, &GroupSettings::assignment_interval,
     "The shortest time between two assignments."},
    {"heartbeat.interval.ms", &ConsumerGroupOptions::heartbeat_interval, &GroupSettings::heartbeat_interval,
     "How often members send heartbeats."},
    {"session.timeout.ms", &ConsumerGroupOptions::session_timeout, &GroupSettings::session_timeout,
     "A member that is silent for this long is removed."},
};

// The keys of groups in ClusterImage::client_configs are this and the escaped group id.
inline constexpr std::string_view kGroupEntityPrefix = "groups/";
std::string GroupEntity(std::string_view group);

const std::map<std::string, std::string>& GroupConfig(const ClusterImage& image, std::string_view group);
std::optional<std::string> ProblemOfGroupConfig(const ConsumerGroupOptions& options,
                                                const std::map<std::string, std::string>& config);

}  // namespace synod::broker::cluster
