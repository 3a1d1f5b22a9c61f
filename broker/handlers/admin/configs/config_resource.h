// Whose settings a request about settings means.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "broker/handlers/authorization/admin_requests.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/metadata/admin_parts.h"

namespace synod::broker::handlers {

struct ConfigResource {
  using Type = ConfigResourceType;
  Type type = Type::kTopic;
  std::string name;  // of the topic or group; id of the broker, empty for all brokers

  bool is_topic() const { return type == Type::kTopic; }
  // It names one broker, and not this one.
  bool IsOfOtherBroker(BrokerId self) const;
  // Where its settings are: /config/topics/T, /config/brokers/1, /config/brokers/<default>, /config/groups/G. Those of
  // loggers are not stored.
  std::string Path() const;
  // What the image has there.
  const cluster::ConfigText& Own(const cluster::ClusterImage& image) const;
  std::optional<std::string> ProblemOf(const BrokerOptions& options, const cluster::ConfigText& config) const;
  auto operator<=>(const ConfigResource&) const = default;
};

// INVALID_REQUEST: settings of that kind do not exist, or no such broker. INVALID_TOPIC_EXCEPTION,
// UNKNOWN_TOPIC_OR_PARTITION.
EntryResult CheckResource(const AdminParts& parts, int8_t type, const std::string& name);

}  // namespace synod::broker::handlers
