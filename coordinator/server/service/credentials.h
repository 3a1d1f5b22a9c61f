// From what a client presents to the identities that commands and reads are judged by.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/access/policy.h"
#include "coordinator/server/service/request.h"

namespace synod::service {

// The error message for a client whose credentials IdentitiesOf refuses.
inline constexpr std::string_view kCredentialRejected =
    "a credential is malformed or has an unknown scheme, or there are too many credentials";

// What one credential proves; maybe nothing new. nullopt: refused, AuthFailed (an unknown scheme, a malformed
// credential, or an identity longer than an ACL could name).
std::optional<access::IdentitySet> Prove(const Credential& credential);

// The identities of a connection or call: its address ("" for none) and all credentials. nullopt: one was refused, or
// they prove more than kMaxIdentities.
std::optional<access::IdentitySet> IdentitiesOf(const std::vector<Credential>& credentials, std::string_view address);

// For the requests of one gRPC message, which the client sent without seeing their replies: replaces those after an
// Authenticate that Prove refuses with refusals (kNoAuth), except for CloseSession. Writes keep their numbers.
void RefuseAfterFailedAuthentication(std::vector<Request>* requests);

// The credential of a verified client certificate with this subject (A8); none if the subject is empty. It is refused
// if the subject is too long for an identity.
std::vector<Credential> CertificateCredentials(const access::Policy& policy, const std::string& subject);

// What whoAmI shows (specs: ZooKeeper protocol, 7.4): of a digest the user alone, "super" for who bypasses every check,
// each once.
access::IdentitySet Displayed(const access::IdentitySet& identities, std::string_view super_digest);

// Whether the client says that it is a broker (access::kBrokerMark).
bool HasBrokerMark(const std::vector<Credential>& credentials);

}  // namespace synod::service
