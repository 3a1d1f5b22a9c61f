// DescribeTopicPartitions: what Metadata says about topics, in pages (KIP-966).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/handlers/metadata/metadata.h"

namespace synod::broker::handlers {

// The topics of the request, or all if it names none, in order from its cursor on. nullopt: the cursor is invalid.
std::optional<std::vector<std::string>> TopicsFromCursor(const cluster::ClusterImage& image,
                                                         const protocol::DescribeTopicPartitionsRequest& request);

// A page has at most 2,000 partitions. It waits for new topics and new leaders as Metadata does.
void DescribeTopicPartitions(const cluster::ClusterImage* image, Metadata* metadata, const RequestInfo& info,
                             const protocol::DescribeTopicPartitionsRequest& request,
                             Respond<protocol::DescribeTopicPartitionsResponse> respond);

}  // namespace synod::broker::handlers
