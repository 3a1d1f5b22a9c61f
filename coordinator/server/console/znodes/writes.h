// The operations of openapi.yaml that change znodes.
#pragma once

#include "coordinator/runtime/http/message.h"
#include "coordinator/server/console/znodes/tree_client.h"

namespace synod::console::znodes {

http::Response CreateZnode(const TreeClient& client);
http::Response SetZnode(const TreeClient& client);
http::Response SetZnodeAcl(const TreeClient& client);
http::Response DeleteZnode(const TreeClient& client);

}  // namespace synod::console::znodes
