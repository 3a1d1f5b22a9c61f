// The operations of openapi.yaml that read znodes.
#pragma once

#include "coordinator/runtime/http/message.h"
#include "coordinator/server/console/znodes/tree_client.h"

namespace synod::console::znodes {

http::Response GetZnode(const TreeClient& client);
http::Response GetRawData(const TreeClient& client);
http::Response ListChildren(const TreeClient& client);
http::Response CountDescendants(const TreeClient& client);
http::Response SearchNames(const TreeClient& client);
http::Response ListChanges(const TreeClient& client);

}  // namespace synod::console::znodes
