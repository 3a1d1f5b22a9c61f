// The replicas whose logs are open, by name and by topic id, and the settings of their topics.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/topic_config.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {

// The settings under which no record is deleted.
TopicSettings WithoutCleanup(TopicSettings settings);

// Owned by Replicas; only ReplicaOpener adds and removes replicas. Loop thread only.
// Invariant: each replica is at the place of its name, and the index by topic id holds exactly these replicas.
class HostedReplicas {
 public:
  struct Topic {
    TopicSettings settings;
    std::vector<std::shared_ptr<Partition>> partitions;  // null: not hosted here
  };

  // Both must outlive it.
  HostedReplicas(const BrokerOptions* options, const cluster::ClusterImage* image)
      : image_(image), config_(options, image) {}
  HostedReplicas(const HostedReplicas&) = delete;

  // Null: not hosted here, or offline.
  Partition* Find(std::string_view topic, int32_t partition) const;
  Partition* Find(const TopicId& topic, int32_t partition) const;
  Partition* Find(const TopicPartition& name) const { return Find(name.topic, name.partition); }
  // In the order of topic and partition. `visit` adds and removes nothing.
  void ForEach(const std::function<void(Partition*)>& visit) const;
  void ForEachIn(const LogDirectory* directory,
                 const std::function<void(const std::shared_ptr<Partition>&)>& visit) const;
  const std::map<std::string, Topic, std::less<>>& topics() const { return topics_; }
  // Null: the topic has no entry.
  const TopicSettings* SettingsOf(std::string_view topic) const;

  // Gives the topic an entry unless it has one. The entry stays until the topic's last replica is removed.
  const TopicSettings& AddTopic(const std::string& topic);
  // Reads the topic's settings from the image, and gives them to its logs.
  void UpdateSettings(const std::string& topic);
  // Reads the other brokers' defaults from the image. True: they changed, so call UpdateSettings for every topic.
  bool UpdateOtherDefaults();
  // REQUIRES: its topic has an entry, and no replica has its name.
  Partition* Add(std::shared_ptr<Partition> partition);
  // REQUIRES: it is hosted.
  std::shared_ptr<Partition> Remove(const TopicPartition& name);

  // Includes those of every partition.
  void CheckInvariants() const;

 private:
  TopicSettings ReadSettings(const std::string& topic) const;

  const cluster::ClusterImage* const image_;
  const cluster::TopicConfig config_;
  cluster::TopicConfig::OtherDefaults other_defaults_;
  std::map<std::string, Topic, std::less<>> topics_;
  absl::flat_hash_map<std::pair<TopicId, int32_t>, Partition*> by_id_;
};

}  // namespace synod::broker::replication
