// The options of a broker as DescribeConfigs shows them: those of its file, which cannot be changed while it runs.
// Defaults for topics, which can, are in cluster/topic_setting_table.h.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/topic_setting_table.h"
#include "broker/model/options.h"

namespace synod::broker::handlers {

struct BrokerSetting {
  std::string name;
  cluster::ConfigType type = cluster::ConfigType::kInt;
  std::optional<std::string> value;  // nullopt: a secret
  bool is_default = false;           // it is what it would be without a word in the file
};

std::vector<BrokerSetting> BrokerSettings(const BrokerOptions& options);

}  // namespace synod::broker::handlers
