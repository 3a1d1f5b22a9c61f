#include "broker/handlers/config_view.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/cluster/stored_config.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/handlers/broker_settings.h"

namespace synod::broker::handlers {
namespace {

using cluster::ConfigLayer;
using cluster::ConfigSource;
using cluster::SettingEffect;
using cluster::TopicSetting;

DescribedConfig Describe(const TopicSetting& setting, absl::string_view name, const std::vector<ConfigLayer>& layers) {
  DescribedConfig out;
  out.name = std::string(name);
  out.value = layers.front().value;
  out.config_source = static_cast<int8_t>(layers.front().source);
  out.is_default = layers.front().source == ConfigSource::kDefault;
  out.read_only = setting.effect == SettingEffect::kFixed;
  out.config_type = static_cast<int8_t>(setting.type);
  out.documentation = std::string(setting.documentation);
  for (const ConfigLayer& layer : layers) {
    auto& synonym = out.synonyms.emplace_back();
    synonym.name = layer.name;
    synonym.value = layer.value;
    synonym.source = static_cast<int8_t>(layer.source);
  }
  return out;
}

// Rates have no default: only those that are set are listed.
std::vector<DescribedConfig> DescribeThrottleRates(const cluster::ConfigText& of_broker,
                                                   const cluster::ConfigText& of_all) {
  std::vector<DescribedConfig> out;
  for (const absl::string_view key : cluster::kThrottleRates) {
    const std::string name(key);
    std::vector<ConfigLayer> layers;
    if (of_broker.contains(name)) layers.push_back({name, of_broker.at(name), ConfigSource::kBroker});
    if (of_all.contains(name)) layers.push_back({name, of_all.at(name), ConfigSource::kAllBrokers});
    const TopicSetting setting{key, cluster::ConfigType::kLong, "", key, "Limit for throttled replicas, in bytes/s."};
    if (!layers.empty()) out.push_back(Describe(setting, key, layers));
  }
  return out;
}

std::vector<DescribedConfig> DescribeBroker(const AdminParts& parts, const cluster::ConfigText& own) {
  const ConfigResource all_brokers{ConfigResource::Type::kBroker, ""};
  std::vector<DescribedConfig> out = DescribeThrottleRates(own, all_brokers.Own(*parts.image));
  for (const TopicSetting& setting : cluster::TopicSettingTable()) {
    if (setting.broker_key.empty()) continue;
    out.push_back(Describe(setting, setting.broker_key, parts.config->Layers(setting, {}, 0)));
  }
  for (const BrokerSetting& setting : BrokerSettings(*parts.options)) {
    DescribedConfig& config = out.emplace_back();
    config.name = std::string(setting.name);
    config.value = setting.value;
    config.read_only = true;
    config.is_default = setting.is_default;
    config.config_source = static_cast<int8_t>(setting.is_default ? ConfigSource::kDefault : ConfigSource::kFile);
    config.config_type = static_cast<int8_t>(setting.type);
  }
  return out;
}

std::vector<DescribedConfig> DescribeAllBrokers(const cluster::ConfigText& own) {
  std::vector<DescribedConfig> out = DescribeThrottleRates({}, own);
  for (const auto& [name, value] : own) {
    const TopicSetting* const setting = cluster::FindTopicSettingOfBroker(name);
    if (setting != nullptr) out.push_back(Describe(*setting, name, {{name, value, ConfigSource::kAllBrokers}}));
  }
  return out;
}

}  // namespace

std::vector<DescribedConfig> DescribeTopicConfig(const cluster::TopicConfig& config, const cluster::ConfigText& own,
                                                 size_t replicas) {
  std::vector<DescribedConfig> out;
  for (const TopicSetting& setting : cluster::TopicSettingTable()) {
    if (setting.effect == SettingEffect::kBrokerOnly) continue;
    out.push_back(Describe(setting, setting.name, config.Layers(setting, own, replicas)));
    // The first version of the API knows only this of sources, and tools take it for "not set by the topic".
    out.back().is_default = out.back().config_source != static_cast<int8_t>(ConfigSource::kTopic);
  }
  return out;
}

std::vector<DescribedConfig> DescribeResource(const AdminParts& parts, const ConfigResource& resource) {
  const cluster::ConfigText own = cluster::FromStoredConfig(resource.Own(*parts.image));
  if (resource.is_topic()) {
    const cluster::TopicInfo* const topic = parts.image->topic(resource.name);
    return DescribeTopicConfig(*parts.config, own, topic->partitions.front().replicas.size());
  }
  std::vector<DescribedConfig> out = resource.name.empty() ? DescribeAllBrokers(own) : DescribeBroker(parts, own);
  std::sort(out.begin(), out.end(), [](const DescribedConfig& a, const DescribedConfig& b) { return a.name < b.name; });
  return out;
}

}  // namespace synod::broker::handlers
