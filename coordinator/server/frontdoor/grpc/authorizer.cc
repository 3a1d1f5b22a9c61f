#include "coordinator/server/frontdoor/grpc/authorizer.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/log.h"
#include "coordinator/server/frontdoor/grpc/peer_address.h"
#include "coordinator/server/service/admin/audit_records.h"
#include "coordinator/server/service/credentials.h"

namespace synod::frontdoor {
namespace {

constexpr size_t kLoggedAddressesMax = 10'000;

}  // namespace

GrpcCaller Authorizer::CallerOf(std::string peer) {
  if (!peer.starts_with("unix")) {
    std::string address = AddressOfPeer(peer);
    return {std::move(peer), std::move(address), {}};
  }
  const absl::MutexLock lock(&mutex_);
  const auto relay = relays_.find(peer.substr(peer.find(':') + 1));
  return relay != relays_.end() ? relay->second : GrpcCaller{std::move(peer), "", {service::Credential()}};
}

void Authorizer::AddRelay(const std::string& name, GrpcCaller caller) {
  const absl::MutexLock lock(&mutex_);
  relays_.emplace(name, std::move(caller));
}

void Authorizer::RemoveRelay(const std::string& name) {
  const absl::MutexLock lock(&mutex_);
  relays_.erase(name);
}

grpc::Status Authorizer::Check(access::Channel channel, std::string_view operation,
                               const access::IdentitySet& identities, const std::string& address) {
  const access::Decision decision = policy_.Decide(channel, operation, identities);
  if (decision == access::Decision::kDeny && audit_ != nullptr) {
    audit::Record record = service::AuditRecord(operation, audit::Result::kDenied, identities);
    record.address = address;
    record.detail = policy_.Accepts(identities) ? "not an administrator" : "no accepted identity";
    audit_->Write(std::move(record));
  }
  if (decision == access::Decision::kDeny && policy_.NeedsAdministrator(channel, operation) &&
      policy_.Accepts(identities)) {
    return {grpc::StatusCode::PERMISSION_DENIED,
            absl::StrCat(std::string(operation), " needs an administrator; pass --auth-file DATA_DIR/",
                         access::kAdminTokenFile,
                         " with this server's token, or authenticate as the super user or a user in adminUsers")};
  }
  if (decision == access::Decision::kDeny) {
    return {grpc::StatusCode::UNAUTHENTICATED,
            absl::StrCat(access::kAuthenticationRequired, ": the caller has no identity that this server accepts (",
                         absl::StrJoin(policy_.schemes, " or "), "); present credentials, for example with --auth")};
  }
  if (decision == access::Decision::kAllowAndWarn) {
    const absl::MutexLock lock(&mutex_);
    if (logged_addresses_.size() < kLoggedAddressesMax && logged_addresses_.insert(address).second) {
      SLOG_WARN("gRPC client {} has no accepted identity; {} is allowed only because of enforce.auth.grpc=warn",
                address, operation);
    }
  }
  return grpc::Status::OK;
}

grpc::Status Authorizer::CheckMethod(std::string_view method, const std::vector<service::Credential>& credentials,
                                     const std::string& address, access::IdentitySet* proved) {
  // Call is a request path, and no operation of the Coordination service needs an administrator.
  if (!policy_.enforced() && method.starts_with("synod.v1.Coordination.")) return grpc::Status::OK;
  const access::IdentitySet identities = service::IdentitiesOf(credentials, address).value_or(access::IdentitySet());
  if (proved != nullptr) *proved = identities;
  return Check(access::Channel::kGrpcMethod, method, identities, address);
}

}  // namespace synod::frontdoor
