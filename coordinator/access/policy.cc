#include "coordinator/access/policy.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/access/schemes.h"
#include "coordinator/base/absl_view.h"

namespace synod::access {
namespace {

struct OperationGroup {
  Channel channel;
  Requirement requirement;
  std::string_view operations;  // separated by spaces
};

constexpr OperationGroup kOperationTable[] = {
    // createSession, closeSession, ping, auth, sasl
    {Channel::kZooKeeperOpcode, Requirement::kNone, "-10 -11 11 100 102"},
    {Channel::kZooKeeperOpcode, Requirement::kIdentity,
     "1 2 3 4 5 6 7 8 9 12 13 14 15 16 17 18 19 20 21 22 101 103 104 105 106 107 "
     "500 501 502 503 504 505 506"},

    // A Session stream can authenticate after it has connected, so its requests are checked instead. gRPC's own health
    // and reflection services are open.
    {Channel::kGrpcMethod, Requirement::kNone, "synod.v1.Coordination.Session"},
    {Channel::kGrpcMethod, Requirement::kIdentity,
     "synod.v1.Coordination.Call synod.v1.Coordination.Watch synod.v1.Ensemble.Status synod.v1.Ensemble.Members "
     "synod.v1.Ensemble.Digest"},
    // Like opcode 16, it then needs an administrator or WRITE on /zookeeper/config, which the service checks.
    {Channel::kGrpcMethod, Requirement::kIdentity, "synod.v1.Ensemble.Reconfigure"},
    {Channel::kGrpcMethod, Requirement::kOperator, "synod.v1.Ensemble.Transfer synod.v1.Ensemble.Snapshot"},
    {Channel::kGrpcMethod, Requirement::kAdministrator,
     "synod.v1.Backup.Begin synod.v1.Backup.ReadChunk synod.v1.Backup.Finish synod.v1.Backup.ReadLog"},
    {Channel::kGrpcMethod, Requirement::kAdministrator,
     "synod.v1.Migration.Begin synod.v1.Migration.Apply synod.v1.Migration.Finish synod.v1.Migration.Describe"},
    {Channel::kGrpcMethod, Requirement::kIdentity, "synod.v1.Inspection.Overview"},
    {Channel::kGrpcMethod, Requirement::kOperator,
     "synod.v1.Inspection.Load synod.v1.Inspection.Subtrees synod.v1.Inspection.Slow synod.v1.Inspection.ListSessions "
     "synod.v1.Inspection.GetSession synod.v1.Inspection.ListLimits"},
    {Channel::kGrpcMethod, Requirement::kAdministrator,
     "synod.v1.Inspection.ExpireSession synod.v1.Inspection.SetLimits"},

    {Channel::kGrpcRequest, Requirement::kNone, "authenticate close_session"},
    {Channel::kGrpcRequest, Requirement::kIdentity,
     "create delete set_data check multi set_acl delete_tree txn exists get_data get_children get_acl list multi_read "
     "get_ephemerals count_descendants sync add_watch remove_watch check_watch who_am_i raise_sequence jump_zxid "
     "set_stat raise_zxid"},

    {Channel::kHttpRoute, Requirement::kNone, "/live /ready /metrics /status"},
    {Channel::kHttpRoute, Requirement::kOperator, "/log/level /slow"},

    // The console. admin.console.access and znode ACLs apply as well.
    {Channel::kHttpRoute, Requirement::kNone,
     "/ui GET:/api/v1/openapi.yaml GET:/api/v1/console GET:/api/v1/overview GET:/api/v1/history"},
    {Channel::kHttpRoute, Requirement::kIdentity,
     "GET:/api/v1/znode POST:/api/v1/znode PUT:/api/v1/znode DELETE:/api/v1/znode GET:/api/v1/znode/data "
     "GET:/api/v1/znode/children GET:/api/v1/znode/count GET:/api/v1/znode/search GET:/api/v1/znode/changes "
     "GET:/api/v1/znode/watch GET:/api/v1/znode/lock PUT:/api/v1/znode/acl"},
    {Channel::kHttpRoute, Requirement::kOperator,
     "GET:/api/v1/load GET:/api/v1/subtrees GET:/api/v1/slow GET:/api/v1/sessions GET:/api/v1/session "
     "GET:/api/v1/znode/watchers GET:/api/v1/brokers GET:/api/v1/topics GET:/api/v1/topic GET:/api/v1/topic/records "
     "GET:/api/v1/topic/tail GET:/api/v1/groups GET:/api/v1/group GET:/api/v1/topic/record GET:/api/v1/topic/offsets "
     "GET:/api/v1/topic/consumers GET:/api/v1/traffic GET:/api/v1/transactions GET:/api/v1/acls "
     "GET:/api/v1/links GET:/api/v1/link GET:/api/v1/users GET:/api/v1/quotas GET:/api/v1/setting/value "
     "GET:/api/v1/broker/settings GET:/api/v1/limits GET:/api/v1/time GET:/api/v1/schemas GET:/api/v1/schema"},
    // The brokers see the console's identity, not the visitor's.
    {Channel::kHttpRoute, Requirement::kAdministrator,
     "POST:/api/v1/topic POST:/api/v1/topic/settings POST:/api/v1/topic/records POST:/api/v1/group/offsets "
     "DELETE:/api/v1/topic POST:/api/v1/topic/partitions DELETE:/api/v1/topic/records POST:/api/v1/topic/election "
     "DELETE:/api/v1/group DELETE:/api/v1/transaction POST:/api/v1/broker/settings POST:/api/v1/acls "
     "DELETE:/api/v1/acls"},
    // Expiry deletes ephemeral znodes whatever their ACLs say.
    {Channel::kHttpRoute, Requirement::kAdministrator, "DELETE:/api/v1/session"},

    // What is open shows no znode path, session or client address, and changes nothing.
    {Channel::kAdminCommand, Requirement::kNone,
     "configuration dirs environment is_read_only last_snapshot leader monitor observers ruok server_stats stats "
     "voting_view watch_summary zabstate"},
    {Channel::kAdminCommand, Requirement::kIdentity,
     "connection_stat_reset initial_configuration stat_reset system_properties"},
    {Channel::kAdminCommand, Requirement::kOperator, "connections dump watches watches_by_path"},

    {Channel::kFourLetterWord, Requirement::kNone, "conf dirs envi isro mntr ruok srvr stat wchs"},
    {Channel::kFourLetterWord, Requirement::kIdentity, "crst srst"},
    {Channel::kFourLetterWord, Requirement::kOperator, "cons dump wchc wchp"},
};

bool IsListed(const std::vector<Identity>& list, const Identity& identity) {
  if (IsExternalScheme(identity.scheme)) return std::find(list.begin(), list.end(), identity) != list.end();
  const Scheme* scheme = FindScheme(identity.scheme);
  return scheme != nullptr && std::any_of(list.begin(), list.end(), [&](const Identity& entry) {
           return entry.scheme == identity.scheme && scheme->matches(identity.id, entry.id);
         });
}

bool IsAllowedIdentity(const Policy& policy, const Identity& identity) {
  if (std::find(policy.schemes.begin(), policy.schemes.end(), identity.scheme) == policy.schemes.end()) return false;
  return policy.allowed.empty() || IsListed(policy.allowed, identity);
}

}  // namespace

std::optional<Requirement> RequirementOf(Channel channel, std::string_view operation) {
  for (const OperationGroup& group : kOperationTable) {
    if (group.channel != channel) continue;
    for (const absl::string_view name : absl::StrSplit(Sv(group.operations), ' ')) {
      if (name == Sv(operation)) return group.requirement;
    }
  }
  return std::nullopt;
}

IdentitySet Policy::Establish(const Identity& identity) const {
  IdentitySet identities;
  if (identity.id.empty() || !Insert(identity, &identities)) return {};
  if (IsListed(super_users, identity)) Insert({"super", ""}, &identities);
  return identities;
}

bool Policy::Accepts(const IdentitySet& identities) const {
  return !enforced() || IsAdministrator(identities) ||
         std::any_of(identities.begin(), identities.end(),
                     [this](const Identity& identity) { return IsAllowedIdentity(*this, identity); });
}

bool Policy::IsAdministrator(const IdentitySet& identities) const {
  return IsSuper(identities, super_digest) || IsSuper(identities, token_digest) ||
         std::any_of(identities.begin(), identities.end(),
                     [this](const Identity& identity) { return IsListed(admin_users, identity); });
}

bool Policy::MayBeBroker(const IdentitySet& identities) const {
  return broker_users.empty() || std::any_of(identities.begin(), identities.end(),
                                             [this](const Identity& one) { return IsListed(broker_users, one); });
}

bool Policy::NeedsAdministrator(Channel channel, std::string_view operation) const {
  const std::optional<Requirement> requirement = RequirementOf(channel, operation);
  return requirement == Requirement::kAdministrator || (requirement == Requirement::kOperator && !admin_users.empty());
}

Decision Policy::Decide(Channel channel, std::string_view operation, const IdentitySet& identities) const {
  if (NeedsAdministrator(channel, operation)) return IsAdministrator(identities) ? Decision::kAllow : Decision::kDeny;
  if (!enforced()) return Decision::kAllow;
  const std::optional<Requirement> requirement = RequirementOf(channel, operation);
  if (!requirement) return Decision::kDeny;
  if (*requirement == Requirement::kNone || Accepts(identities)) return Decision::kAllow;
  const bool grpc = channel == Channel::kGrpcMethod || channel == Channel::kGrpcRequest;
  return grpc && grpc_warns_only ? Decision::kAllowAndWarn : Decision::kDeny;
}

}  // namespace synod::access
