// Logs in as a DIGEST-MD5 user of the servers' JAAS file, as ZooKeeper's client does with its section Client.
#pragma once

#include <string>

#include "coordinator/access/sasl_credential.h"
#include "coordinator/base/secret.h"
#include "coordinator/client/types.h"

namespace synod::client {

// For ClientOptions::credentials. A server without such users ignores it.
inline Credential OptionalSaslLogin(const std::string& user, const Secret& password) {
  return {access::kOptionalLoginScheme,
          access::kOptionalLoginPrefix + user + ":" + access::OptionalLoginToken(user, password.Reveal())};
}

}  // namespace synod::client
