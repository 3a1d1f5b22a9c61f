// How a gRPC client, which has no SASL exchange, logs in as a user of the server's JAAS section (A10).
//
// The credential {"sasl", "USER:PASSWORD"} is refused by a server that cannot check it. An optional login is ignored by
// such a server, as ZooKeeper without SASL ignores a client's login. It travels as {"ip", "sasl:USER:TOKEN"},
// because releases up to 0.2 refuse unknown schemes but accept any text for that one.
#pragma once

#include <string>

#include "coordinator/access/schemes.h"

namespace synod::access {

inline constexpr char kOptionalLoginScheme[] = "ip";
inline constexpr char kOptionalLoginPrefix[] = "sasl:";

// A hash, because an existing JAAS file must not begin to put its password on the wire. It can still be replayed.
inline std::string OptionalLoginToken(const std::string& user, const std::string& password) {
  const std::string id = DigestId("login:" + user + ":" + password);
  return id.substr(id.find(':') + 1);
}

}  // namespace synod::access
