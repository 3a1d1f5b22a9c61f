#include "broker/handlers/admin/configs/config_resource.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/group_settings.h"
#include "broker/cluster/offsets_topic.h"
#include "broker/cluster/throttle_settings.h"
#include "broker/cluster/tuning_keys.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "broker/handlers/metadata/topic_name.h"

namespace synod::broker::handlers {
namespace {

constexpr char kAllBrokers[] = "<default>";
constexpr size_t kConfiguredGroupBytesMax = 4096;

}  // namespace

bool ConfigResource::IsOfOtherBroker(BrokerId self) const {
  return (type == Type::kBroker || type == Type::kLogger) && !name.empty() && name != absl::StrCat(self.value());
}

std::string ConfigResource::Path() const {
  if (type == Type::kGroup) return cluster::ClientConfigPath(cluster::GroupEntity(name));
  return is_topic() ? cluster::TopicConfigPath(name) : cluster::BrokerConfigPath(name.empty() ? kAllBrokers : name);
}

const cluster::ConfigText& ConfigResource::Own(const cluster::ClusterImage& image) const {
  if (type == Type::kGroup) return cluster::GroupConfig(image, name);
  return is_topic() ? image.topic_config(name) : image.broker_config(name.empty() ? kAllBrokers : name);
}

std::optional<std::string> ConfigResource::ProblemOf(const BrokerOptions& options,
                                                     const cluster::ConfigText& config) const {
  if (is_topic()) return cluster::ProblemOfTopicConfig(config);
  if (type == Type::kGroup) return cluster::ProblemOfGroupConfig(options, config);
  cluster::ConfigText topic_defaults;
  for (const auto& [key, value] : config) {
    if (ProcessKey::Parse(key)) continue;  // ProcessSettings checks it
    if (cluster::TuningKeyType(key)) {
      if (auto problem = cluster::ProblemOfTuningValue(key, value)) return problem;
    } else if (!cluster::IsThrottleRate(key)) {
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
      const cluster::TopicInfo* const topic = cluster::ReadableTopic(*parts.image, name);
      if (topic != nullptr && !topic->deleting) return {};
      return {ErrorCode::kUnknownTopicOrPartition, absl::StrCat("topic '", name, "' does not exist")};
    }
    case ConfigResource::Type::kBroker: {
      int32_t id = -1;
      const bool is_id = absl::SimpleAtoi(name, &id) && absl::StrCat(id) == name;
      if (name.empty() || (is_id && parts.image->broker(BrokerId(id)) != nullptr)) return {};
      return {ErrorCode::kInvalidRequest, absl::StrCat("broker '", name, "' is not registered")};
    }
    case ConfigResource::Type::kLogger:
      if (name == absl::StrCat(parts.options->id.value())) return {};
      return {ErrorCode::kInvalidRequest, absl::StrCat("this is broker ", parts.options->id.value(), ": ask broker '",
                                                       name, "' about its loggers")};
    case ConfigResource::Type::kGroup:
      if (!name.empty() && name.size() <= kConfiguredGroupBytesMax) return {};
      return {ErrorCode::kInvalidRequest,
              absl::StrCat("the id of a group with settings must have 1 to ", kConfiguredGroupBytesMax, " bytes")};
    case ConfigResource::Type::kClientMetrics:
      return {ErrorCode::kInvalidRequest, "client metrics (KIP-714) are not supported"};
  }
  return {ErrorCode::kInvalidRequest,
          absl::StrCat("resource type ", type,
                       " is not supported: use topic (2), broker (4), broker logger (8) or group (32)")};
}

}  // namespace synod::broker::handlers
