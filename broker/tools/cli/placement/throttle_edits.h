// Adds replication throttles to the config of a topic or broker, and removes them without touching an operator's. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace synod::cli {

using DynamicConfig = std::map<std::string, std::string>;

struct ThrottleEdit {
  std::optional<std::string> before;  // nullopt: the key was not set
  std::string written;
  bool operator==(const ThrottleEdit&) const = default;
};
using ThrottleEdits = std::map<std::string, ThrottleEdit>;  // by config key

// PARTITION:BROKER entries of one topic.
struct ThrottledReplicaLists {
  std::set<std::string> leaders, followers;
  bool operator==(const ThrottledReplicaLists&) const = default;
};

// Adds the entries that the topic's lists do not cover yet.
ThrottleEdits ThrottleReplicas(const ThrottledReplicaLists& replicas, DynamicConfig* topic);
// Sets both rates of a broker, except where its own or the default for all brokers is already as low.
ThrottleEdits ThrottleBroker(int64_t rate, const DynamicConfig& defaults, DynamicConfig* broker);
// Restores what was there before. If somebody has changed a value since, a rate stays as it is, and a list loses only
// the entries that were added.
void UndoThrottles(const ThrottleEdits& edits, DynamicConfig* config);

}  // namespace synod::cli
