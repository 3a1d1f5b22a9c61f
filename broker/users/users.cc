#include "broker/users/users.h"

#include <memory>
#include <optional>
#include <utility>

#include "broker/access/authorizer.h"
#include "broker/cluster/group_settings.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/users/quota_keys.h"
#include "broker/users/quota_requests.h"
#include "broker/users/scram_requests.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/runtime/auth/kafka_entity.h"
#include "coordinator/runtime/auth/scram.h"

namespace synod::broker::users {
namespace {

constexpr char kDecoyKeyName[] = "key";
constexpr absl::Duration kDecoyKeyRetry = absl::Seconds(10);

void WarnOfUnusedSettings(const std::string& path, const EntityConfig& config) {
  for (const auto& [key, value] : config) {
    const std::optional<auth::ScramHash> hash = auth::ScramHashOf(key);
    const bool is_rate = IsQuotaKey(key, path.starts_with(kAddressEntityPrefix));
    if ((hash && auth::ParseScramCredential(*hash, value)) || (is_rate && ParseQuota(key, value))) continue;
    SLOG_WARN_LIMITED("/config/{}: {} has no effect: {}", path, Printable(key),
                      hash || is_rate ? "its value is invalid; set it again" : "it is not supported");
  }
}

}  // namespace

Users::Users(const Parts& parts, handlers::Dispatch* dispatch)
    : parts_(parts), entities_(parts.image, parts.store, parts.loop), throttler_(parts.clock, parts.quota_window) {
  using handlers::RequestInfo;
  dispatch->Serve<protocol::DescribeClientQuotasRequest>(
      {0, 1},
      [this](const RequestInfo&, const auto& request, auto respond) { respond(DescribeQuotas(entities_, request)); });
  dispatch->Serve<protocol::AlterClientQuotasRequest>({0, 1},
                                                      [this](const RequestInfo&, const auto& request, auto respond) {
                                                        AlterQuotas(&entities_, request, std::move(respond));
                                                      });
  dispatch->Serve<protocol::DescribeUserScramCredentialsRequest>(
      {0, 0}, [this](const RequestInfo&, const auto& request, auto respond) {
        respond(DescribeCredentials(entities_, request));
      });
  dispatch->Serve<protocol::AlterUserScramCredentialsRequest>(
      {0, 0}, [this](const RequestInfo&, const auto& request, auto respond) {
        AlterCredentials(&entities_, request, std::move(respond));
      });
  dispatch->SetQuotas([this](const handlers::Client& client, std::string_view client_id) {
    std::shared_ptr<handlers::RequestQuota> quota = throttler_.QuotaOfRequest(client.principal, client_id);
    if (quota != nullptr && IsBroker(client, client_id)) quota.reset();
    return quota;
  });
  for (const auto& [path, config] : entities_.configs()) Load(path);
}

// Without an authorizer anybody can claim to be one, but could also remove the quota.
bool Users::IsBroker(const handlers::Client& client, std::string_view client_id) const {
  if (client_id != "replica") return false;
  const access::Operations granted = access::Authorizer(parts_.options, &parts_.image->acls())
                                         .Granted(access::Subject::Of(client.principal, client.host),
                                                  access::ResourceType::kCluster, access::kClusterName);
  return (granted & access::Bit(access::AclOperation::kClusterAction)) != 0;
}

void Users::OnImage(const cluster::ImageDelta& delta) {
  for (const std::string& path : delta.client_configs) Load(path);
  if (!delta.client_configs.empty()) CreateDecoyKeyIfMissing();
  entities_.OnImage(delta);
}

void Users::Load(const std::string& path) {
  if (path.starts_with(cluster::kGroupEntityPrefix)) return;
  const auto found = entities_.configs().find(path);
  EntityConfig config = found == entities_.configs().end() ? EntityConfig() : found->second;
  if (path.starts_with(kAddressEntityPrefix)) return WarnOfUnusedSettings(path, config);
  if (path == auth::kDecoyKeyEntity) {
    if (parts_.scram_users != nullptr && !config[kDecoyKeyName].empty())
      parts_.scram_users->SetDecoyKey(Secret(config[kDecoyKeyName]));
    return;
  }
  const std::optional<auth::KafkaEntity> entity = auth::KafkaEntity::Parse(path);
  if (!entity) {
    if (!config.empty()) SLOG_WARN_LIMITED("/config/{} has no effect: its name is not URL-encoded", Printable(path));
    return;
  }
  WarnOfUnusedSettings(path, config);
  throttler_.Configure(*entity, config);
  const std::optional<std::string> user = auth::EntityName(entity->user);
  if (parts_.scram_users == nullptr || !user || !entity->client.empty()) return;
  for (const auth::ScramHash hash : auth::kScramHashes)
    parts_.scram_users->Set(*user, hash, auth::ParseScramCredential(hash, config[auth::ScramName(hash)]));
}

// Of the brokers that try at once one succeeds, and all take the key from the image.
void Users::CreateDecoyKeyIfMissing() {
  if (parts_.scram_users == nullptr || parts_.scram_users->empty() ||
      entities_.configs().contains(auth::kDecoyKeyEntity) || std::exchange(creating_decoy_key_, true))
    return;
  const cluster::Write create =
      cluster::Write::Create(cluster::ClientConfigPath(auth::kDecoyKeyEntity),
                             cluster::EncodeConfig({{kDecoyKeyName, auth::RandomScramText()}}));
  parts_.store->Commit({create}, scope_.Bind([this](const cluster::WriteOutcome&) {
    parts_.loop->PostAfter(kDecoyKeyRetry, scope_.Bind([this] {
      creating_decoy_key_ = false;
      CreateDecoyKeyIfMissing();
    }));
  }));
}

}  // namespace synod::broker::users
