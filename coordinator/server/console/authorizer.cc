#include "coordinator/server/console/authorizer.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/server/console/credentials.h"
#include "coordinator/server/console/json.h"
#include "coordinator/server/frontdoor/commands/authorize.h"
#include "coordinator/server/service/credentials.h"

namespace synod::console {
namespace {

constexpr absl::Duration kAuditPeriod = absl::Minutes(5);
constexpr size_t kMaxAuditedReads = 1024;

}  // namespace

std::optional<http::Response> Authorizer::Refusal(const std::string& operation, Call* call) {
  constexpr access::Channel kChannel = access::Channel::kHttpRoute;
  const access::Policy& policy = context_->facts->policy;
  call->credentials = CredentialsOf(policy, call->request);
  std::optional<access::IdentitySet> identities = service::IdentitiesOf(call->credentials, call->request.peer_address);
  if (!identities) return Failure(401, "Unauthenticated", service::kCredentialRejected);
  call->identities = *std::move(identities);
  call->administrator = policy.IsAdministrator(call->identities);

  const bool allowed = policy.Decide(kChannel, operation, call->identities) == access::Decision::kAllow;
  if (!allowed || (operation.starts_with("GET:") && IsFirstRead(operation, call->identities)))
    frontdoor::commands::Authorize(*context_, kChannel, operation, call->identities);
  if (allowed) return std::nullopt;
  if (!policy.NeedsAdministrator(kChannel, operation)) {
    return Failure(401, "Unauthenticated",
                   "authentication is required: sign in, or send an Authorization header, as a user whom "
                   "enforce.auth accepts");
  }
  const std::string message =
      absl::StrCat("this needs an administrator: sign in as one of adminUsers, or with the user:password in ",
                   access::kAdminTokenFile, " in this server's dataDir");
  const bool known = !call->credentials.empty() && policy.Accepts(call->identities);
  return known ? Failure(403, "NoAuth", message) : Failure(401, "Unauthenticated", message);
}

bool Authorizer::IsFirstRead(const std::string& operation, const access::IdentitySet& caller) {
  std::string key = operation;
  for (const access::Identity& identity : caller) absl::StrAppend(&key, "\n", identity.scheme, ":", identity.id);
  const absl::Duration now = context_->clock->Monotonic();
  const std::lock_guard lock(mutex_);
  if (now - period_start_ >= kAuditPeriod || audited_.size() >= kMaxAuditedReads) {
    audited_.clear();
    period_start_ = now;
  }
  return audited_.insert(std::move(key)).second;
}

}  // namespace synod::console
