// The parts of administrative requests that both their handlers and their authorization read.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "broker/access/acl.h"
#include "broker/model/error_code.h"
#include "broker/model/ids.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Kafka's numbers. There are no resources of the type kClientMetrics.
enum class ConfigResourceType : int8_t { kTopic = 2, kBroker = 4, kLogger = 8, kClientMetrics = 16, kGroup = 32 };

// The parts of an ACL in a request or response.
template <typename Acl>
access::ResourcePattern AclResourceOf(const Acl& acl, int8_t pattern_type) {
  return {static_cast<access::ResourceType>(acl.resource_type), static_cast<access::PatternType>(pattern_type),
          acl.resource_name};
}

template <typename Acl>
access::AclEntry AclEntryOf(const Acl& acl) {
  return {acl.principal, acl.host, static_cast<access::AclOperation>(acl.operation),
          static_cast<access::Permission>(acl.permission_type)};
}

// Calls `move` for each partition and its new directory, and collects the results.
inline protocol::AlterReplicaLogDirsResponse AlterReplicaLogDirs(
    const protocol::AlterReplicaLogDirsRequest& request,
    const std::function<ErrorCode(const TopicPartition&, const std::string&)>& move) {
  std::map<std::string, std::map<int32_t, const std::string*>> wanted;  // as in Kafka, the last mention counts
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      auto& partitions = wanted[topic.name];
      for (const int32_t partition : topic.partitions) partitions[partition] = &directory.path;
    }
  }
  protocol::AlterReplicaLogDirsResponse response;
  for (const auto& [topic, partitions] : wanted) {
    response.results.emplace_back().topic_name = topic;
    for (const auto& [partition, path] : partitions)
      response.results.back().partitions.push_back({partition, static_cast<int16_t>(move({topic, partition}, *path))});
  }
  return response;
}

}  // namespace synod::broker::handlers
