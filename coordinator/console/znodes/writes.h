// The operations of openapi.yaml that change znodes.
#pragma once

#include "coordinator/console/znodes/tree_client.h"
#include "coordinator/runtime/http/message.h"

namespace synod::console::znodes {

http::Response CreateZnode(const TreeClient& client);
http::Response SetZnode(const TreeClient& client);
http::Response DeleteZnode(const TreeClient& client);

}  // namespace synod::console::znodes
