#include "coordinator/server/frontdoor/grpc/authorizer.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/access/external_schemes.h"
#include "coordinator/access/sasl_credential.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/server/frontdoor/grpc/peer_address.h"
#include "coordinator/server/service/admin/audit_records.h"
#include "coordinator/server/service/credentials.h"

namespace synod::frontdoor {
namespace {

constexpr size_t kLoggedAddressesMax = 10'000;
constexpr size_t kLoggedUserBytesMax = 100;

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

access::IdentitySet Authorizer::CheckPassword(std::string_view user_and_password, bool is_token,
                                              const std::string& address) const {
  const size_t colon = user_and_password.find(':');
  // Without a colon the text may be a password, which must not be logged.
  const std::string user(colon == std::string_view::npos ? "" : user_and_password.substr(0, colon));
  const Secret given(std::string(user_and_password.substr(colon + 1)));
  const auto known = sasl_.passwords.find(user);
  const bool exists = known != sasl_.passwords.end();
  const Secret& password = exists ? known->second : given;
  const bool same = given == (is_token ? Secret(access::OptionalLoginToken(user, password.Reveal())) : password);
  if (exists && same) return policy_.Establish({access::kSaslScheme, user});
  std::string detail = absl::StrCat("SASL password as \"", user.substr(0, kLoggedUserBytesMax),
                                    "\": ", exists ? "the password is wrong" : "the user is unknown");
  SLOG_WARN_LIMITED("gRPC client {} failed to authenticate with {}", address, Printable(detail));
  if (audit_ != nullptr)
    audit_->Write(
        {.operation = "login", .result = audit::Result::kDenied, .address = address, .detail = std::move(detail)});
  return {};
}

grpc::Status Authorizer::LogIn(std::vector<service::Credential>* credentials, const std::string& address) const {
  for (service::Credential& credential : *credentials) {
    std::string_view text = credential.credential;
    const bool optional =
        credential.scheme == access::kOptionalLoginScheme && text.starts_with(access::kOptionalLoginPrefix);
    if (optional ? sasl_.passwords.empty() : credential.scheme != access::kSaslScheme) continue;
    if (optional) text.remove_prefix(std::string_view(access::kOptionalLoginPrefix).size());
    access::IdentitySet identities =
        sasl_.passwords.empty() ? access::IdentitySet() : CheckPassword(text, optional, address);
    if (identities.empty() && optional && sasl_.allow_failed_clients) {
      credential.credential.clear();
      return grpc::Status::OK;  // one guess for each request
    }
    credential = {.established = std::move(identities)};
    if (!credential.established.empty()) continue;
    return {
        grpc::StatusCode::UNAUTHENTICATED,
        absl::StrCat(access::kAuthenticationRequired, ": ",
                     sasl_.passwords.empty() ? "this server has no DIGEST-MD5 users to check a sasl credential against"
                                             : "the SASL user is unknown, or the password is wrong")};
  }
  return grpc::Status::OK;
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

grpc::Status Authorizer::CheckMethod(std::string_view method, const std::vector<service::Credential>& presented,
                                     const std::string& address, access::IdentitySet* proved) {
  // Call is a request path, and no operation of the Coordination service needs an administrator.
  if (!policy_.enforced() && method.starts_with("synod.v1.Coordination.")) return grpc::Status::OK;
  std::vector<service::Credential> credentials = presented;
  if (grpc::Status login = LogIn(&credentials, address); !login.ok()) return login;
  const access::IdentitySet identities = service::IdentitiesOf(credentials, address).value_or(access::IdentitySet());
  if (proved != nullptr) *proved = identities;
  return Check(access::Channel::kGrpcMethod, method, identities, address);
}

}  // namespace synod::frontdoor
