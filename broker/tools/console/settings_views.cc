#include "broker/tools/console/settings_views.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/tuning_keys.h"
#include "broker/model/error_code.h"
#include "broker/tools/client/acls.h"
#include "broker/tools/console/setting_descriptions.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

// Without an ID it asks any. The result's `outcome` is also checked, unless it is `tolerated`.
template <typename Result>
absl::StatusOr<Result> AskBroker(Cluster& cluster, std::optional<int32_t> id, Query<Result> query,
                                 broker::ErrorCode tolerated = broker::ErrorCode::kNone) {
  SYNOD_ASSIGN_OR_RETURN(const auto metadata, cluster.GetMetadata());
  const auto asked = id ? metadata->brokers.find(*id) : metadata->brokers.begin();
  if (asked == metadata->brokers.end())
    return absl::NotFoundError(id ? absl::StrCat("broker ", *id, " is not online") : "no broker is online");
  SYNOD_ASSIGN_OR_RETURN(Result result, cluster.connections().Submit(asked->second.address, std::move(query)).Take());
  const auto error = static_cast<broker::ErrorCode>(result.outcome.error_code);
  if (error == broker::ErrorCode::kNone || error == tolerated) return result;
  if (error == broker::ErrorCode::kClusterAuthorizationFailed)
    return absl::PermissionDeniedError(
        "a Kafka ACL denies this to the console; add one, or set admin.console.kafkaConfig");
  return absl::UnavailableError(absl::StrCat("the broker answered ", std::string(broker::ErrorCodeName(error))));
}

}  // namespace

absl::StatusOr<Json> BrokerSettingsView(Cluster& cluster, std::optional<int32_t> id) {
  const Query<kafka::DescribedSettings> describe = [id](auto& to) {
    return kafka::DescribeSettings(to, kafka::ConfigResource::kBroker, id ? absl::StrCat(*id) : "");
  };
  SYNOD_ASSIGN_OR_RETURN(const kafka::DescribedSettings found, AskBroker(cluster, id, describe));
  Json list = Json::array();
  for (const auto& [name, setting] : found.settings) {
    const char* const stored = setting.is_default ? "default" : "file";
    list.push_back({{"name", name},
                    {"value", setting.value ? Json(*setting.value) : Json()},
                    {"source", setting.is_shared ? "all brokers"
                               : setting.is_own  ? "this broker"
                                                 : stored},
                    {"read_only", setting.read_only || broker::cluster::TuningKeyType(name).has_value()},
                    {"description", BrokerSettingDescription(name)}});
    if (!setting.no_effect.empty()) list.back()["no_effect"] = setting.no_effect;
  }
  return Json{{"settings", std::move(list)}};
}

absl::StatusOr<Json> AclsView(Cluster& cluster) {
  constexpr size_t kMaxListed = 10'000;
  const Query<kafka::Acls> describe = [](auto& to) { return kafka::DescribeAcls(to, {}); };
  SYNOD_ASSIGN_OR_RETURN(const kafka::Acls found,
                         AskBroker(cluster, std::nullopt, describe, broker::ErrorCode::kSecurityDisabled));
  Json list = Json::array();
  for (const kafka::Acl& acl : found.acls) {
    if (list.size() == kMaxListed) break;
    list.push_back({{"resource_type", NameOf(acl.type)},
                    {"name", acl.name.value_or("")},
                    {"prefixed", acl.pattern == broker::access::PatternType::kPrefixed},
                    {"principal", acl.principal.value_or("")},
                    {"permission", NameOf(acl.permission)},
                    {"operation", NameOf(acl.operation)},
                    {"host", acl.host.value_or("")}});
  }
  return Json{{"enabled", found.outcome.error_code == 0},
              {"acls", std::move(list)},
              {"complete", found.acls.size() <= kMaxListed}};
}

}  // namespace synod::console::topics
