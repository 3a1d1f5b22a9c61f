// What the settings of topics, brokers and groups mean, in a sentence each.
#pragma once

#include <string>

namespace synod::console::topics {

// Empty: it is unknown.
std::string TopicSettingDescription(const std::string& name);
std::string BrokerSettingDescription(const std::string& name);
std::string GroupSettingDescription(const std::string& name);

}  // namespace synod::console::topics
