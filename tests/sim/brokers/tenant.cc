#include "tests/sim/brokers/tenant.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/access/acl.h"
#include "broker/protocol/messages.h"

namespace synod::sim {
namespace {

constexpr auto kTopicResource = static_cast<int8_t>(broker::access::ResourceType::kTopic);
constexpr auto kLiteralPattern = static_cast<int8_t>(broker::access::PatternType::kLiteral);
constexpr auto kAllOperations = static_cast<int8_t>(broker::access::AclOperation::kAll);
constexpr auto kAllowed = static_cast<int8_t>(broker::access::Permission::kAllow);
constexpr auto kDenied = static_cast<int8_t>(broker::access::Permission::kDeny);
constexpr absl::Duration kTenantTimeout = absl::Seconds(2);

}  // namespace

void Tenant::Start() {
  Change();
  Read();
}

void Tenant::Change() {
  using broker::protocol::CreateAclsResponse;
  if (stopped_) return;
  administrator_.After(absl::Milliseconds(administrator_.random().Between(1, 300)), [this] { Change(); });
  Calls& calls = administrator_.calls();
  const NodeNumber broker = administrator_.AnyBroker();
  if (administrator_.random().OneIn(3)) {
    broker::protocol::DeleteAclsRequest request;
    request.filters = {{kTopicResource, "*", kLiteralPattern, "User:tenant", "*", kAllOperations, kAllowed}};
    return calls.Call(broker, kWorkLane, request, 3, kTenantTimeout, [](const auto&) {});
  }
  const std::string user = absl::StrCat("User:u", ++last_user_);
  broker::protocol::CreateAclsRequest request;
  request.creations = {{kTopicResource, "beta", kLiteralPattern, user, "*", kAllOperations, kAllowed},
                       {kTopicResource, "beta", kLiteralPattern, "User:tenant", "*", kAllOperations, kDenied},
                       {kTopicResource, "*", kLiteralPattern, "User:tenant", "*", kAllOperations, kAllowed}};
  request.creations.push_back({static_cast<int8_t>(broker::access::ResourceType::kGroup), "*", kLiteralPattern,
                               "User:tenant", "*", kAllOperations, kAllowed});
  calls.Call(broker, kWorkLane, request, 3, kTenantTimeout,
             [this, user](const absl::StatusOr<const CreateAclsResponse*>& answer) {
               if (answer.ok() && !(*answer)->HasError()) acknowledged_.insert(user);
             });
}

void Tenant::Read() {
  if (stopped_) return;
  tenant_.After(absl::Milliseconds(tenant_.random().Between(10, 100)), [this] { Read(); });
  const bool as_follower = tenant_.random().OneIn(4);
  broker::protocol::FetchRequest request;
  request.replica_id = as_follower ? tenant_.AnyBroker() : -1;
  request.max_wait_ms = 50;
  for (const char* topic : {"alpha", "beta"}) request.topics.push_back({topic, {}, {{.partition_max_bytes = 1}}});
  fetcher_.Fetch(&tenant_, tenant_.AnyBroker(), kWorkLane, request, kTenantTimeout,
                 [this, as_follower](const absl::StatusOr<const broker::protocol::FetchResponse*>& answer) {
                   if (!answer.ok()) return;
                   for (const auto& topic : (*answer)->responses) {
                     const bool denied =
                         topic.partitions.at(0).error_code == Code(broker::ErrorCode::kTopicAuthorizationFailed);
                     ++(denied ? denied_ : allowed_);
                     if (denied || (!as_follower && topic.topic == "alpha")) continue;
                     violation_ = as_follower ? "the tenant fetched as a follower (A15)"
                                              : "the tenant fetched a topic that it is denied (A14)";
                   }
                 });
}

std::string Tenant::LostEntry(const std::string& znode) const {
  for (const std::string& user : acknowledged_) {
    if (!absl::StrContains(znode, absl::StrCat("\"", user, "\"")))
      return absl::StrCat("the ACL of ", user, " is lost (A14)");
  }
  return "";
}

}  // namespace synod::sim
