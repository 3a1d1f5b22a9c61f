// The form in which settings are stored in /config (docs/internals/formats/cluster_znodes.md). Brokers of Synod 0.1
// take an empty cleanup.policy or a retention size below -1 for unset, and would delete records that are to be
// kept.
#pragma once

#include <map>
#include <string>

namespace synod::broker::cluster {

// Replaces such values by ones that keep the records on every release, and adds what was given under other names.
std::map<std::string, std::string> ToStoredConfig(const std::map<std::string, std::string>& given);
// The inverse. If an older broker or a person has changed one of the replacements since, they hold as they are stored.
std::map<std::string, std::string> FromStoredConfig(const std::map<std::string, std::string>& stored);

}  // namespace synod::broker::cluster
