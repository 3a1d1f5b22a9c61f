#include "broker/tools/cli/links/fence.h"

#include <algorithm>
#include <map>

#include "broker/cluster/links/link_rules.h"
#include "broker/model/topic_settings.h"
#include "broker/tools/cli/links/link_command.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/cli/security/kafka_acls.h"
#include "broker/tools/client/call.h"
#include "broker/tools/client/configs.h"

namespace synod::cli {
namespace {

constexpr auto kFencedResource = static_cast<int8_t>(kafka::ConfigResource::kTopic);
// A KRaft controller takes 10,000, but a broker with ZooKeeper writes them one by one, within our timeout.
constexpr size_t kFencesPerRequest = 1000;
constexpr char kFenceByHand[] = "stop the producers yourself, and add --fenced to `synod link promote`";

// Removes the setting if there is no `value`. Returns the error codes of the topics that refuse.
absl::StatusOr<std::map<std::string, int16_t>> ChangeSetting(BrokerConnections& brokers,
                                                             const std::vector<std::string>& topics, const char* key,
                                                             const std::optional<std::string>& value,
                                                             bool validate_only) {
  constexpr int8_t kSet = 0, kDelete = 1;
  broker::protocol::IncrementalAlterConfigsRequest request{.validate_only = validate_only};
  for (const std::string& topic : topics)
    request.resources.push_back({kFencedResource, topic, {{key, value.has_value() ? kSet : kDelete, value}}});
  SYNOD_ASSIGN_OR_RETURN(const auto response, brokers.AskAny([&](auto& to) { return kafka::Call(to, request); }));
  std::map<std::string, int16_t> errors;
  for (const auto& result : response.responses) {
    if (result.error_code != 0) errors[result.resource_name] = result.error_code;
  }
  return errors;
}

}  // namespace

KafkaAcl FenceAclOf(std::optional<std::string> topic) {
  const broker::access::AclEntry deny = broker::cluster::FenceAcl();
  return {broker::access::ResourceType::kTopic,
          broker::access::PatternType::kLiteral,
          std::move(topic),
          deny.principal,
          deny.host,
          deny.operation,
          deny.permission};
}

absl::StatusOr<SourceFence> SourceFence::Choose(BrokerConnections* source, std::vector<std::string> topics) {
  SYNOD_ASSIGN_OR_RETURN(const auto errors, ChangeSetting(*source, {topics.front()}, broker::kReadOnlySetting, "true",
                                                          /*validate_only=*/true));
  if (!errors.empty()) {
    const absl::Status listed = ListKafkaAcls(*source, {.type = broker::access::ResourceType::kCluster}).status();
    if (!listed.ok())
      return absl::FailedPreconditionError(
          absl::StrCat("cannot fence the source: a Synod source needs AlterConfigs on the topics, and Kafka an ACL (",
                       listed.message(), "). Grant the rights, or else ", kFenceByHand));
  }
  return SourceFence(source, std::move(topics), errors.empty());
}

// With allow.everyone.if.no.acl.found, a topic's first ACL denies all that it does not allow.
absl::Status SourceFence::CheckReaders() const {
  using broker::access::ResourceType;
  if (by_setting_) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const std::vector<KafkaAcl> acls, ListKafkaAcls(*source_, {.type = ResourceType::kTopic}));
  std::set<std::string> literal, prefixes;
  for (const KafkaAcl& acl : acls)
    (acl.pattern == broker::access::PatternType::kPrefixed ? prefixes : literal).insert(*acl.name);
  if (literal.contains(std::string(broker::access::kWildcard))) return absl::OkStatus();
  std::vector<std::string> open = topics_;
  std::erase_if(open, [&](const std::string& topic) {
    return literal.contains(topic) ||
           std::ranges::any_of(prefixes, [&topic](const std::string& prefix) { return topic.starts_with(prefix); });
  });
  if (open.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the source has no ACL for ", SomeNames(open),
                                                    ", so a first one could lock out all readers; ", kFenceByHand));
}

absl::StatusOr<std::set<std::string>> SourceFence::FencedOn(kafka::KafkaConnection& connection) const {
  std::set<std::string> fenced;
  if (by_setting_) {
    broker::protocol::DescribeConfigsRequest request;
    for (const std::string& topic : topics_)
      request.resources.push_back({kFencedResource, topic, std::vector<std::string>{broker::kReadOnlySetting}});
    SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request));
    for (const auto& result : response.results) {
      if (!result.configs.empty() && result.configs[0].value == "true") fenced.insert(result.resource_name);
    }
    return fenced;
  }
  const broker::access::AclEntry deny = broker::cluster::FenceAcl();
  const broker::protocol::DescribeAclsRequest request{.resource_type_filter = kFencedResource,
                                                      .principal_filter = deny.principal,
                                                      .host_filter = deny.host,
                                                      .operation = static_cast<int8_t>(deny.operation),
                                                      .permission_type = static_cast<int8_t>(deny.permission)};
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::Call(connection, request));
  for (const auto& resource : response.resources) fenced.insert(resource.resource_name);
  return fenced;
}

absl::StatusOr<std::vector<std::string>> SourceFence::Unfenced() const {
  std::set<std::string> unfenced;
  const auto ask = [this](int32_t, kafka::KafkaConnection& to) { return FencedOn(to); };
  for (const auto& [id, fenced] : source_->AskEach(OnlineBrokers(*source_), ask)) {
    SYNOD_RETURN_IF_ERROR(fenced.status());
    for (const std::string& topic : topics_) {
      if (!fenced->contains(topic)) unfenced.insert(topic);
    }
  }
  return std::vector(unfenced.begin(), unfenced.end());
}

// Only the source's ensemble lists its links. But its brokers refuse to change a setting that a link copies, so this
// has them validate such a change, to a value that no topic has already.
absl::StatusOr<std::vector<std::string>> SourceFence::Following() const {
  std::vector<std::string> following;
  if (!by_setting_) return following;
  SYNOD_ASSIGN_OR_RETURN(const auto errors, ChangeSetting(*source_, topics_, "retention.bytes",
                                                          absl::StrCat(INT64_MAX - 1), /*validate_only=*/true));
  for (const auto& [topic, error] : errors) {
    if (error == Code(broker::ErrorCode::kPolicyViolation)) following.push_back(topic);
  }
  return following;
}

absl::Status SourceFence::Set(bool fenced) const {
  if (by_setting_) {
    const auto value = fenced ? std::optional<std::string>("true") : std::nullopt;
    SYNOD_ASSIGN_OR_RETURN(const auto errors,
                           ChangeSetting(*source_, topics_, broker::kReadOnlySetting, value, /*validate_only=*/false));
    if (errors.empty()) return absl::OkStatus();
    return kafka::Refusal("cannot change synod.read.only at the source", errors.begin()->second);
  }
  if (!fenced) {
    const SourceFence other(source_, topics_, /*by_setting=*/true);
    SYNOD_ASSIGN_OR_RETURN(const auto left, source_->AskAny([&other](auto& to) { return other.FencedOn(to); }));
    if (!left.empty())
      return absl::PermissionDeniedError("cannot remove synod.read.only from topic " + *left.begin() +
                                         "; this needs AlterConfigs, and topics that the source still has");
  }
  std::vector<KafkaAcl> acls;
  absl::Status status;
  for (size_t i = 0; status.ok() && i < topics_.size(); ++i) {
    acls.push_back(FenceAclOf(topics_[i]));
    if (acls.size() == kFencesPerRequest || i + 1 == topics_.size())
      (fenced ? CreateKafkaAcls : DeleteKafkaAcls)(*source_, std::exchange(acls, {}), &status);
  }
  return status;
}

}  // namespace synod::cli
