#include "broker/cluster/group_settings.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::cluster {
namespace {

GroupSettings ResolveGroupConfig(const ConsumerGroupOptions& options,
                                 const std::map<std::string, std::string>& config) {
  GroupSettings settings;
  for (const GroupSetting& setting : kGroupSettings) {
    const GroupDuration& of_broker = options.*setting.of_broker;
    const auto own = config.empty() ? config.end() : config.find(setting.Name());
    int32_t ms = 0;
    const bool is_set = own != config.end() && absl::SimpleAtoi(own->second, &ms);
    settings.*setting.of_group =
        is_set ? std::clamp(absl::Milliseconds(ms), of_broker.min, of_broker.max) : of_broker.value;
  }
  return settings;
}

}  // namespace

std::string GroupEntity(std::string_view group) { return std::string(kGroupEntityPrefix) + EscapeName(group); }

const std::map<std::string, std::string>& GroupConfig(const ClusterImage& image, std::string_view group) {
  static const auto* const kEmpty = new std::map<std::string, std::string>();
  const auto found = image.client_configs().find(GroupEntity(group));
  return found == image.client_configs().end() ? *kEmpty : found->second;
}

GroupSettings SettingsOfGroup(const BrokerOptions& options, const ClusterImage& image, std::string_view group) {
  return ResolveGroupConfig(options.consumer_groups, GroupConfig(image, group));
}

std::optional<std::string> ProblemOfGroupConfig(const ConsumerGroupOptions& options,
                                                const std::map<std::string, std::string>& config) {
  for (const auto& entry : config) {
    const GroupSetting* const setting =
        std::find_if(std::begin(kGroupSettings), std::end(kGroupSettings),
                     [&](const GroupSetting& known) { return known.Name() == entry.first; });
    if (setting == std::end(kGroupSettings)) {
      return absl::StrCat(
          "unknown group setting '", entry.first,
          "': use consumer.session.timeout.ms, consumer.heartbeat.interval.ms or consumer.assignment.interval.ms");
    }
    const int64_t min = absl::ToInt64Milliseconds((options.*setting->of_broker).min);
    const int64_t max = absl::ToInt64Milliseconds((options.*setting->of_broker).max);
    if (int32_t ms = 0; !absl::SimpleAtoi(entry.second, &ms) || ms < min || ms > max) {
      return absl::StrCat(entry.first, " must be from ", min, " (", setting->BrokerKey("min."), ") to ", max, " (",
                          setting->BrokerKey("max."), "), got '", entry.second, "'");
    }
  }
  const GroupSettings settings = ResolveGroupConfig(options, config);
  if (settings.heartbeat_interval < settings.session_timeout) return std::nullopt;
  return absl::StrCat("consumer.heartbeat.interval.ms (", absl::ToInt64Milliseconds(settings.heartbeat_interval),
                      ") must be less than consumer.session.timeout.ms (",
                      absl::ToInt64Milliseconds(settings.session_timeout), ")");
}

}  // namespace synod::broker::cluster
