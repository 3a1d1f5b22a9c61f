// DescribeLogDirs and AlterReplicaLogDirs: which replicas this broker has in which log directory.
#pragma once

#include "broker/handlers/data_parts.h"
#include "broker/handlers/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Answers within the call. Unknown partitions are left out, as Kafka does.
void DescribeLogDirs(const DataParts& parts, const protocol::DescribeLogDirsRequest& request,
                     Respond<protocol::DescribeLogDirsResponse> respond);

// Calls `move` for each partition and its new directory, and collects the results.
protocol::AlterReplicaLogDirsResponse AlterReplicaLogDirs(
    const protocol::AlterReplicaLogDirsRequest& request,
    const std::function<ErrorCode(const TopicPartition&, const std::string&)>& move);

}  // namespace synod::broker::handlers
