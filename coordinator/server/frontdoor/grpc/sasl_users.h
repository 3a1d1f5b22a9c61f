// The users as which gRPC clients can log in (access/sasl_credential.h).
#pragma once

#include <map>
#include <string>

#include "coordinator/base/secret.h"

namespace synod::frontdoor {

struct SaslUsers {
  std::map<std::string, Secret> passwords = {};  // empty: SASL is off, or uses Kerberos
  bool allow_failed_clients = false;             // an optional login that fails is ignored
};

}  // namespace synod::frontdoor
