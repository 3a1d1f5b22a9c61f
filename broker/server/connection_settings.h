// Reads the keys that limit connections, from the broker's file and from its dynamic settings.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "broker/cluster/topic_config.h"
#include "broker/frontdoor/connection_quotas.h"

namespace synod::broker::server {

bool IsConnectionKey(std::string_view key);

struct ConnectionSettings {
  frontdoor::ConnectionPolicy policy;
  std::map<std::string, size_t> named_overrides;  // those of max.connections.per.ip.overrides that are host names

  // Requires IsConnectionKey. After an error, which does not name the key, nothing has changed.
  absl::Status Set(const std::string& key, const std::string& value);
  // Skips other keys, and invalid values with a warning.
  void SetAll(const cluster::ConfigText& config);
  absl::Status CheckSomeAddressIsAllowed() const;
};

}  // namespace synod::broker::server
