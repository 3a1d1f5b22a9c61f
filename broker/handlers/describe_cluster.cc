#include "broker/handlers/describe_cluster.h"

#include "broker/handlers/metadata_view.h"

namespace synod::broker::handlers {

protocol::DescribeClusterResponse DescribeCluster(const cluster::ClusterImage& image, const RequestInfo& info,
                                                  const protocol::DescribeClusterRequest& request) {
  constexpr int8_t kBrokers = 1;
  protocol::DescribeClusterResponse response;
  response.endpoint_type = kBrokers;
  if (request.endpoint_type != kBrokers) {
    response.error_code = static_cast<int16_t>(ErrorCode::kInvalidRequest);
    response.error_message = "Synod has no separate controller endpoints: request the broker endpoints";
    return response;
  }
  const protocol::MetadataResponse cluster = MetadataView(image, info.listener, info.version).Cluster();
  response.cluster_id = cluster.cluster_id.value_or("");
  response.controller_id = cluster.controller_id;
  for (const auto& broker : cluster.brokers) {
    auto& out = response.brokers.emplace_back();
    out.broker_id = broker.node_id;
    out.host = broker.host;
    out.port = broker.port;
    out.rack = broker.rack;
  }
  if (request.include_cluster_authorized_operations) response.cluster_authorized_operations = kClusterOperations;
  return response;
}

}  // namespace synod::broker::handlers
