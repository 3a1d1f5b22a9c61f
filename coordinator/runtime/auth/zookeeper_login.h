// The SASL mechanism that the Server section of a ZooKeeper JAAS file describes, and the names of its users (A10).
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/kerberos.h"

namespace synod::auth {

struct ZooKeeperLoginOptions {
  KerberosOptions kerberos = {};
  std::string auth_to_local = {};  // security.auth_to_local
  bool remove_host = false;        // kerberos.removeHostFromPrincipal
  bool remove_realm = false;       // kerberos.removeRealmFromPrincipal
  Secret super_password = {};      // SASLAuthenticationProvider.superPassword
};

struct ZooKeeperLogin {
  std::string name = {};  // "DIGEST-MD5" or "GSSAPI"
  // Step::user is the id of the client's sasl identity. A principal that no rule maps keeps its host and realm.
  std::shared_ptr<const Mechanism> server = nullptr;
  std::map<std::string, Secret> passwords = {};  // of DIGEST-MD5's users, for logins over gRPC
};

// ZooKeeper's protocol cannot negotiate a mechanism: a section with a Krb5LoginModule serves GSSAPI, and any other
// DIGEST-MD5 with its user_NAME options. Appends to `warnings` what has no effect.
absl::StatusOr<ZooKeeperLogin> MakeZooKeeperLogin(const std::vector<JaasEntry>& section,
                                                  const ZooKeeperLoginOptions& options,
                                                  std::vector<std::string>* warnings);

}  // namespace synod::auth
