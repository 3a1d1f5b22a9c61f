#include "broker/server/static_settings.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/host_port.h"

namespace synod::broker::server {
namespace {

using cluster::ConfigType;

// For the keys that have no declared type.
ConfigType TypeOfText(const std::string& text) {
  if (absl::EqualsIgnoreCase(text, "true") || absl::EqualsIgnoreCase(text, "false")) return ConfigType::kBoolean;
  int64_t number = 0;
  if (!absl::SimpleAtoi(text, &number)) return ConfigType::kString;
  return number > INT32_MAX ? ConfigType::kLong : ConfigType::kInt;
}

void AppendListener(const std::string& name, const std::string& host, uint16_t port, std::string* list) {
  absl::StrAppend(list, list->empty() ? "" : ",", name, "://", HostPort(host, port));
}

}  // namespace

std::vector<handlers::BrokerSetting> ListStaticSettings(const BrokerConfig& config, BrokerId id) {
  std::string listeners;
  std::string advertised;
  for (const Listener& at : config.listeners) AppendListener(at.name, at.address, at.port, &listeners);
  for (const cluster::Endpoint& at : config.endpoints) AppendListener(at.listener, at.host, at.port, &advertised);
  const std::string unlimited = absl::StrCat(INT32_MAX);
  // With the values that they have if the file does not set them.
  std::vector<handlers::BrokerSetting> settings = {
      {"advertised.listeners", ConfigType::kList, advertised},
      {"authorizer.class.name", ConfigType::kString, ""},
      {"connections.max.idle.ms", ConfigType::kLong,
       absl::StrCat(absl::ToInt64Milliseconds(config.connections_max_idle))},
      {"controlled.shutdown.enable", ConfigType::kBoolean, "true"},
      {"group.consumer.migration.policy", ConfigType::kString, "bidirectional"},
      {"inter.broker.listener.name", ConfigType::kString, config.endpoints[0].listener},
      {"listeners", ConfigType::kList, listeners},
      {"log.retention.hours", ConfigType::kInt, "168"},
      {"log.roll.hours", ConfigType::kInt, "168"},
      {"max.connection.creation.rate", ConfigType::kInt, unlimited},
      {"max.connections", ConfigType::kInt, unlimited},
      {"max.connections.per.ip", ConfigType::kInt, unlimited},
      {"max.connections.per.ip.overrides", ConfigType::kString, ""},
      {"node.id", ConfigType::kInt, absl::StrCat(id.value())},
  };
  std::map<std::string, std::optional<std::string>> rest = config.effective;
  for (handlers::BrokerSetting& setting : settings) {
    const auto given = rest.extract(setting.name);
    setting.is_default = given.empty();
    if (!given.empty()) setting.value = given.mapped();
  }
  for (const auto& [name, value] : rest) settings.push_back({name, TypeOfText(value.value_or("")), value});
  return settings;
}

}  // namespace synod::broker::server
