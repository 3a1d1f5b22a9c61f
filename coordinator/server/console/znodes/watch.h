// GET /znode/watch: a Watch stream as JSON lines.
#pragma once

#include "coordinator/runtime/http/message.h"
#include "coordinator/server/console/znodes/tree_client.h"

namespace synod::console::znodes {

http::Response WatchZnode(const TreeClient& client);

}  // namespace synod::console::znodes
