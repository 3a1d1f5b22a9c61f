// DescribeLogDirs: which replicas this broker has in which log directory.
#pragma once

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Answers within the call. Unknown partitions are left out, as Kafka does.
void DescribeLogDirs(const DataParts& parts, const protocol::DescribeLogDirsRequest& request,
                     Respond<protocol::DescribeLogDirsResponse> respond);

}  // namespace synod::broker::handlers
