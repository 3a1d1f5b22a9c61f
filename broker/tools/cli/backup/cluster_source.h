// Reads a Synod or Apache Kafka cluster for a backup, with the requests of a consumer.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/tools/backup/source.h"
#include "broker/tools/cli/backup/source_ensemble.h"
#include "broker/tools/cli/broker_connections.h"

namespace synod::cli {

class ClusterSource final : public topic_backup::Source {
 public:
  // The pointers outlive the object.
  ClusterSource(BrokerConnections* brokers, SourceEnsemble* ensemble, std::function<bool(const std::string&)> selects)
      : brokers_(*brokers), ensemble_(*ensemble), selects_(std::move(selects)) {}

  topic_backup::Identity Identify() override { return ensemble_.Identify(); }
  void ReportGaps(const std::vector<topic_backup::Gap>& gaps) override { ensemble_.ReportGaps(gaps); }
  absl::StatusOr<topic_backup::Sample> TakeSample(const std::set<std::string>& topics,
                                                  const std::set<std::string>& groups) override;
  absl::StatusOr<std::map<std::string, broker::TopicId>> TopicIds(const std::set<std::string>& topics) override;
  EpochEnds EndsOfEpochs(const Epochs& epochs) override;
  bool Fetch(std::span<const Wish> wishes, Take take) override;

 private:
  // The selected topics that are listed, and those of `known` of which the cluster does not say that they do not exist.
  absl::StatusOr<kafka::Topics> FindTopics(const std::set<std::string>& known);
  void ReadGroups(std::set<std::string> unlisted, topic_backup::Sample* sample);
  void ReadOffsets(topic_backup::Sample* sample);

  BrokerConnections& brokers_;
  SourceEnsemble& ensemble_;
  const std::function<bool(const std::string&)> selects_;
};

}  // namespace synod::cli
