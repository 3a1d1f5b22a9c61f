// The operations under /api/v1/znode, except /znode/watchers.
#pragma once

#include <vector>

#include "coordinator/server/console/endpoint.h"

namespace synod::service {
class Service;
}

namespace synod::console {

// `service` is not owned. It is used only on the loop, and not after the requests' LoopCaller is closed.
std::vector<Endpoint> ZnodeEndpoints(service::Service* service);

}  // namespace synod::console
