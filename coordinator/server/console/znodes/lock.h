// GET /znode/lock: who holds a lock or leads an election, and who waits.
#pragma once

#include "coordinator/runtime/http/message.h"
#include "coordinator/server/console/znodes/tree_client.h"

namespace synod::console::znodes {

http::Response DescribeLock(const TreeClient& client);

}  // namespace synod::console::znodes
