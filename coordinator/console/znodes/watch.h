// GET /znode/watch: a Watch stream as JSON lines.
#pragma once

#include "coordinator/console/znodes/tree_client.h"
#include "coordinator/runtime/http/message.h"

namespace synod::console::znodes {

http::Response WatchZnode(const TreeClient& client);

}  // namespace synod::console::znodes
