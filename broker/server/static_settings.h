// The broker's file as DescribeConfigs shows it.
#pragma once

#include <vector>

#include "broker/handlers/admin/configs/broker_settings.h"
#include "broker/server/config.h"

namespace synod::broker::server {

// See handlers::ProcessSettings::StaticSettings.
std::vector<handlers::BrokerSetting> ListStaticSettings(const BrokerConfig& config, BrokerId id);

}  // namespace synod::broker::server
