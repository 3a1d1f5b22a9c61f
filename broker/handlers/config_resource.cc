#include "broker/handlers/config_resource.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/topic_name.h"

namespace synod::broker::handlers {
namespace {

constexpr char kAllBrokers[] = "<default>";

}  // namespace

std::string ConfigResource::Path() const {
  return is_topic() ? cluster::TopicConfigPath(name) : cluster::BrokerConfigPath(name.empty() ? kAllBrokers : name);
}

const cluster::ConfigText& ConfigResource::Own(const cluster::ClusterImage& image) const {
  return is_topic() ? image.topic_config(name) : image.broker_config(name.empty() ? kAllBrokers : name);
}

std::optional<std::string> ConfigResource::ProblemOf(const cluster::ConfigText& config) const {
  if (is_topic()) return cluster::ProblemOfTopicConfig(config);
  cluster::ConfigText topic_defaults;
  for (const auto& [key, value] : config) {
    if (!cluster::IsThrottleRate(key)) {
      topic_defaults.emplace(key, value);
    } else if (!cluster::ParseThrottleRate(value)) {
      return absl::StrCat(key, " must be a whole number of bytes per second, got '", value, "'");
    }
  }
  return cluster::ProblemOfBrokerConfig(topic_defaults);
}

EntryResult CheckResource(const AdminParts& parts, int8_t type, const std::string& name) {
  switch (static_cast<ConfigResource::Type>(type)) {
    case ConfigResource::Type::kTopic: {
      if (auto problem = ProblemOfTopicName(name)) return {ErrorCode::kInvalidTopicException, *std::move(problem)};
      const cluster::TopicInfo* const topic = parts.image->topic(name);
      if (topic != nullptr && !topic->deleting) return {};
      return {ErrorCode::kUnknownTopicOrPartition, absl::StrCat("topic '", name, "' does not exist")};
    }
    case ConfigResource::Type::kBroker: {
      int32_t id = -1;
      const bool is_id = absl::SimpleAtoi(name, &id) && absl::StrCat(id) == name;
      if (name.empty() || (is_id && parts.image->broker(BrokerId(id)) != nullptr)) return {};
      return {ErrorCode::kInvalidRequest, absl::StrCat("broker '", name, "' is not registered")};
    }
  }
  return {ErrorCode::kInvalidRequest,
          absl::StrCat("resource type ", type, " is not supported: use topic (2) or broker (4)")};
}

}  // namespace synod::broker::handlers
