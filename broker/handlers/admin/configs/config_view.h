// What DescribeConfigs tells of one resource, and which resources there are.
#pragma once

#include "broker/handlers/admin/configs/config_resource.h"
#include "broker/handlers/admin/configs/process_settings.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

using DescribedConfig = protocol::DescribeConfigsResponse::Results::Configs;

// All settings of it, in the order of their names, with everything that any version may be told. It exists. Of "all
// brokers" only what is set. `process` may be null.
std::vector<DescribedConfig> DescribeResource(const AdminParts& parts, const ProcessSettings* process,
                                              const ConfigResource& resource);
// Of a topic with these settings of its own, whether it exists or not.
std::vector<DescribedConfig> DescribeTopicConfig(const cluster::TopicConfig& config, const cluster::ConfigText& own,
                                                 size_t replicas);

protocol::ListConfigResourcesResponse ListConfigResources(const cluster::ClusterImage& image, int16_t version,
                                                          const protocol::ListConfigResourcesRequest& request);

}  // namespace synod::broker::handlers
