// Reads a Synod or Apache Kafka cluster for a backup, with the requests of a consumer.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/cluster/link_rules.h"
#include "broker/tools/backup/source.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

class ClusterSource final : public topic_backup::Source {
 public:
  // `brokers` outlives the object.
  ClusterSource(BrokerConnections* brokers, broker::cluster::LinkSelection selection)
      : brokers_(*brokers), selection_(std::move(selection)) {}

  absl::StatusOr<topic_backup::Sample> TakeSample(const std::set<std::string>& groups) override;
  absl::StatusOr<std::map<std::string, broker::TopicId>> TopicIds() override;
  absl::StatusOr<int64_t> EndOfEpoch(const TopicPartition& partition, broker::LeaderEpoch epoch) override;
  bool Fetch(std::span<const Wish> wishes, Take take) override;

 private:
  absl::Status Describe(const std::string& name, const kafka::Topic& topic, topic_backup::SampledTopic* sampled);
  void ReadGroups(std::set<std::string> unlisted, topic_backup::Sample* sample);
  absl::Status ReadGroup(int32_t coordinator, const std::string& group, topic_backup::Sample* sample);
  void ReadOffsets(topic_backup::Sample* sample);

  BrokerConnections& brokers_;
  const broker::cluster::LinkSelection selection_;
};

}  // namespace synod::cli
