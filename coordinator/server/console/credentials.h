// How a caller of the admin port says who it is.
#pragma once

#include <vector>

#include "coordinator/access/policy.h"
#include "coordinator/runtime/http/message.h"
#include "coordinator/server/service/request.h"

namespace synod::console {

// The client certificate, and "Authorization: Basic BASE64" or, as ZooKeeper has it, "Authorization: digest
// user:password".
std::vector<service::Credential> CredentialsOf(const access::Policy& policy, const http::Request& request);

// Adds WWW-Authenticate.
http::Response AskForCredentials(http::Response response);

}  // namespace synod::console
