#include "coordinator/server/console/znodes/endpoints.h"

#include "coordinator/server/console/znodes/lock.h"
#include "coordinator/server/console/znodes/reads.h"
#include "coordinator/server/console/znodes/tree_client.h"
#include "coordinator/server/console/znodes/watch.h"
#include "coordinator/server/console/znodes/writes.h"

namespace synod::console {

std::vector<Endpoint> ZnodeEndpoints(service::Service* service) {
  const auto with_client = [service](http::Response (*handler)(const znodes::TreeClient&)) {
    return [service, handler](const Call& call) { return handler(znodes::TreeClient(service, call)); };
  };
  return {
      {"GET", "/api/v1/znode", Access::kRead, with_client(znodes::GetZnode)},
      {"POST", "/api/v1/znode", Access::kWrite, with_client(znodes::CreateZnode)},
      {"PUT", "/api/v1/znode", Access::kWrite, with_client(znodes::SetZnode)},
      {"DELETE", "/api/v1/znode", Access::kWrite, with_client(znodes::DeleteZnode)},
      {"PUT", "/api/v1/znode/acl", Access::kWrite, with_client(znodes::SetZnodeAcl)},
      {"GET", "/api/v1/znode/data", Access::kRead, with_client(znodes::GetRawData)},
      {"GET", "/api/v1/znode/children", Access::kRead, with_client(znodes::ListChildren)},
      {"GET", "/api/v1/znode/count", Access::kRead, with_client(znodes::CountDescendants)},
      {"GET", "/api/v1/znode/search", Access::kRead, with_client(znodes::SearchNames)},
      {"GET", "/api/v1/znode/changes", Access::kRead, with_client(znodes::ListChanges)},
      {"GET", "/api/v1/znode/lock", Access::kRead, with_client(znodes::DescribeLock)},
      {"GET", "/api/v1/znode/watch", Access::kRead, with_client(znodes::WatchZnode), /*streams=*/true},
  };
}

}  // namespace synod::console
