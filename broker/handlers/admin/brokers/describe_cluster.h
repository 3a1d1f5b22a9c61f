// What clients learn about the cluster as a whole: its brokers, its controller and its features.
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// MISMATCHED_ENDPOINT_TYPE: asks for the endpoints of controllers, which are brokers here. Fenced brokers are those
// that are known and stopped; their addresses are not stored.
protocol::DescribeClusterResponse DescribeCluster(const cluster::ClusterImage& image, const RequestInfo& info,
                                                  const protocol::DescribeClusterRequest& request);

// Adds the cluster's features to a successful ApiVersions response. Replaces it with an error if the client expected
// another cluster or broker at this address (KIP-1242).
void CompleteApiVersions(const cluster::ClusterImage& image, BrokerId self, const protocol::ApiVersionsRequest& request,
                         protocol::ApiVersionsResponse* response);

}  // namespace synod::broker::handlers
