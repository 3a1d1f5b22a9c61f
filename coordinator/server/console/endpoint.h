// One operation of the JSON API (openapi.yaml), and what its handler is given.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/runtime/http/loop_caller.h"
#include "coordinator/runtime/http/message.h"
#include "coordinator/server/service/request.h"

namespace synod::console {

// admin.console.access. Each level includes the ones before it.
enum class Access : uint8_t {
  kOff,
  kStatus,  // the pages, and the health of the servers; no path, data, session or record
  kRead,
  kWrite,
};

// A request that has passed the host, origin, access level and policy checks. Znode ACLs are still to be checked.
struct Call {
  const http::Request& request;
  const http::LoopCaller& loop;
  std::vector<service::Credential> credentials;  // with request.peer_address, for the service
  access::IdentitySet identities;                // what both prove
  bool administrator = false;
};

struct Endpoint {
  std::string method;
  std::string path;  // "/api/v1/znode"; the access policy knows the operation as "GET:/api/v1/znode"
  Access access = Access::kRead;
  // Called on the HTTP threads, several at a time.
  std::function<http::Response(const Call&)> handle;
  bool streams = false;  // its response may last, so it counts against the limit on streams
};

}  // namespace synod::console
