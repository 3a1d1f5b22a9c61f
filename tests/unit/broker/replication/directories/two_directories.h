// Brokers with the log directories /a and /b, and real elections.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/admin/brokers/log_dirs.h"
#include "broker/handlers/authorization/admin_requests.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::replication {

class TwoDirectories : public ReplicaCluster {
 public:
  explicit TwoDirectories(int32_t brokers, BrokerOptions common = {})
      : ReplicaCluster(1, brokers, WithDirectories(std::move(common))) {
    UseRealElections();
    Put(std::string(cluster::kFeaturesPath),
        cluster::EncodeFeatures(cluster::SupportedFeatures(options.features_held_back)));
  }

  void Put(std::string path, std::string data) {
    cluster::Write write = cluster::Write::Put(std::move(path), std::move(data));
    write.make_parents = true;
    ensemble.Commit({std::move(write)});
    Run(absl::Milliseconds(50));
  }
  // On empty disks, the first replica goes to /a and the second to /b.
  void Create(const std::string& topic, const std::vector<int32_t>& replicas, int32_t partitions = 1) {
    CreateTopic(topic, replicas, partitions);
    Run(absl::Milliseconds(100));
  }
  void Assign(const std::vector<int32_t>& replicas) {
    cluster::TopicInfo topic = *cluster::DecodeTopic(ensemble.Get(cluster::TopicPath("t"))->data);
    topic.partitions[0].replicas = std::vector<BrokerId>(replicas.begin(), replicas.end());
    Put(cluster::TopicPath("t"), cluster::EncodeTopic(topic));
  }
  // Whether a record of a kilobyte is acknowledged within half a second.
  [[nodiscard]] bool Write(const std::string& topic = "t") {
    const auto sent = Send(std::to_string(++sent_) + std::string(1000, 'x'), -1, -1, topic);
    if (!RunUntil([&] { return sent->answered; }, absl::Milliseconds(500)) || !sent->acknowledged()) return false;
    if (topic == "t") acknowledged[sent->offset] = sent->value;
    return true;
  }
  // Empty: the replica is not open.
  std::string Home(int32_t id, const std::string& topic = "t", int32_t partition = 0) {
    const Partition* const replica = Replica(id, topic, partition);
    return replica == nullptr ? "" : replica->directory()->path();
  }
  // These two ask broker 1.
  ErrorCode Move(const std::string& path, const std::string& topic = "t") {
    const auto response = handlers::AlterReplicaLogDirs(
        {{{path, {{topic, {0}}}}}},
        [this](const TopicPartition& name, const std::string& to) { return at(1).replicas->Move(name, to); });
    return static_cast<ErrorCode>(response.results.at(0).partitions.at(0).error_code);
  }
  protocol::DescribeLogDirsResponse::Results Describe(size_t directory) {
    protocol::DescribeLogDirsResponse answer;
    handlers::DescribeLogDirs({.replicas = at(1).replicas.get()}, {std::nullopt},
                              [&](const auto& response) { answer = response; });
    return answer.results.at(directory);
  }

  std::map<int64_t, std::string> acknowledged;  // of t-0, by offset

 private:
  static BrokerOptions WithDirectories(BrokerOptions common) {
    common.log_dirs = {"/a", "/b"};
    common.topic_defaults = {{"segment.bytes", "4000"}};
    return common;
  }
  int sent_ = 0;
};

}  // namespace synod::broker::replication
