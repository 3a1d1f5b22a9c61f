// What Metadata tells of the cluster image. Pure: who waits, and what is created, is metadata.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/newer_leaders.h"
#include "broker/model/error_code.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Every operation that there is on a topic, and on the cluster, as bits of Kafka's AclOperation. The authorizer
// removes those that are denied.
inline constexpr int32_t kTopicOperations = 0b1101'1111'1000;
inline constexpr int32_t kClusterOperations = 0b1'1111'1010'0000;

// The address of a broker on the listener by which the client came; null: it has none there.
const cluster::Endpoint* EndpointOf(const cluster::BrokerInfo& broker, std::string_view listener);
// The broker to which clients send administrative requests: the controller, or any other while there is none. -1: no
// broker is registered.
int32_t ControllerForClients(const cluster::ClusterImage& image, std::string_view listener);

// Whether lists of all topics have the built-in __consumer_offsets: it is served, and the controller has assigned
// slots.
bool ListsOffsetsTopic(const cluster::ClusterImage& image);

using MetadataTopic = protocol::MetadataResponse::Topics;

class MetadataView {
 public:
  // `version` is that of the Metadata request. The others must outlive the view; `newer` may be null.
  MetadataView(const cluster::ClusterImage& image, std::string_view listener, int16_t version,
               const cluster::NewerLeaders* newer = nullptr)
      : image_(image), listener_(listener), version_(version), newer_(newer) {}

  // Brokers, cluster id and controller.
  protocol::MetadataResponse Cluster() const;
  // LEADER_NOT_AVAILABLE and no partitions if the topic is so new that the controller has not come to it.
  MetadataTopic Topic(const std::string& name, const cluster::TopicInfo& topic) const;
  // Says only why nothing is told.
  static MetadataTopic Refusal(std::optional<std::string> name, ErrorCode error);

 private:
  using Partition = MetadataTopic::Partitions;
  Partition Describe(const TopicPartition& name, const cluster::PartitionInfo& partition) const;

  const cluster::ClusterImage& image_;
  const std::string_view listener_;
  const int16_t version_;
  const cluster::NewerLeaders* const newer_;
};

}  // namespace synod::broker::handlers
