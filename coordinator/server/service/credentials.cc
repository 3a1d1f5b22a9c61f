#include "coordinator/server/service/credentials.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "coordinator/access/schemes.h"
#include "coordinator/access/tenant_limits.h"

namespace synod::service {

std::optional<access::IdentitySet> Prove(const Credential& credential) {
  if (!credential.established.empty()) return credential.established;
  std::optional<access::IdentitySet> proved = access::Authenticate(credential.scheme, credential.credential);
  if (!proved) return std::nullopt;
  for (const access::Identity& identity : *proved) {
    if (identity.scheme.size() > access::kMaxAclTextBytes || identity.id.size() > access::kMaxAclTextBytes)
      return std::nullopt;
  }
  return proved;
}

std::optional<access::IdentitySet> IdentitiesOf(const std::vector<Credential>& credentials, std::string_view address) {
  access::IdentitySet identities;
  if (!address.empty()) {
    if (std::optional<access::Identity> ip = access::IpIdentity(address)) access::Insert(*std::move(ip), &identities);
  }
  for (const Credential& credential : credentials) {
    std::optional<access::IdentitySet> proved = Prove(credential);
    if (!proved) return std::nullopt;
    for (access::Identity& identity : *proved) {
      if (!access::Insert(std::move(identity), &identities)) return std::nullopt;
    }
  }
  return identities;
}

void RefuseAfterFailedAuthentication(std::vector<Request>* requests) {
  bool failed = false;
  for (Request& request : *requests) {
    if (!failed) {
      const auto* authenticate = std::get_if<Authenticate>(&request.operation);
      failed = authenticate != nullptr && !Prove(authenticate->credential);
    } else if (!std::holds_alternative<CloseSession>(request.operation)) {
      request.operation = Unintelligible{tree::Error::kNoAuth, IsWrite(request.operation),
                                         "not executed, because an earlier Authenticate of the same message failed"};
    }
  }
}

std::vector<Credential> CertificateCredentials(const access::Policy& policy, const std::string& subject) {
  if (subject.empty()) return {};
  return {{"x509", "", policy.Establish({"x509", subject})}};
}

access::IdentitySet Displayed(const access::IdentitySet& identities, std::string_view super_digest) {
  access::IdentitySet shown;
  for (const access::Identity& identity : identities) {
    std::string id = identity.scheme == "digest" ? identity.id.substr(0, identity.id.find(':')) : identity.id;
    access::Insert({identity.scheme, std::move(id)}, &shown);
  }
  if (access::IsSuper(identities, super_digest)) access::Insert({"super", ""}, &shown);
  return shown;
}

bool HasBrokerMark(const std::vector<Credential>& credentials) {
  return std::any_of(credentials.begin(), credentials.end(), [](const Credential& credential) {
    return credential.scheme == access::kBrokerMarkScheme && credential.credential == access::kBrokerMark;
  });
}

}  // namespace synod::service
