// Quotas as ZooKeeper keeps them: two nodes per quota below /zookeeper/quota, whose data is text (specs: ZooKeeper
// protocol, section 18).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/quota_format.h"
#include "coordinator/client/types.h"

namespace synod::cli {

// "/app" -> "/zookeeper/quota/app/zookeeper_limits", "..._stats".
std::string QuotaNode(std::string_view path);
std::string QuotaLimitsNode(std::string_view path);
std::string QuotaStatsNode(std::string_view path);
// What sets the quota of `path`, as one multi: the chain of nodes, the limits, and, last, the node for the usage, which
// the servers fill.
std::vector<client::Operation> SetQuotaOperations(std::string_view path, const QuotaLimits& limits);

}  // namespace synod::cli
