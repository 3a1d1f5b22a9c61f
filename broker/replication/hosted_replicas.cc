#include "broker/replication/hosted_replicas.h"

#include <algorithm>

#include "coordinator/base/check.h"

namespace synod::broker::replication {

TopicSettings WithoutCleanup(TopicSettings settings) {
  settings.retention_ms = settings.retention_bytes = -1;
  settings.min_compaction_lag_ms = INT64_MAX;
  return settings;
}

Partition* HostedReplicas::Find(std::string_view topic, int32_t partition) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || partition < 0) return nullptr;
  const auto& partitions = found->second.partitions;
  const auto index = static_cast<size_t>(partition);
  return index < partitions.size() ? partitions[index].get() : nullptr;
}

Partition* HostedReplicas::Find(const TopicId& topic, int32_t partition) const {
  const auto found = by_id_.find(std::pair(topic, partition));
  return found == by_id_.end() ? nullptr : found->second;
}

void HostedReplicas::ForEach(const std::function<void(Partition*)>& visit) const {
  for (const auto& [name, topic] : topics_) {
    for (const auto& partition : topic.partitions) {
      if (partition != nullptr) visit(partition.get());
    }
  }
}

void HostedReplicas::ForEachIn(const LogDirectory* directory,
                               const std::function<void(const std::shared_ptr<Partition>&)>& visit) const {
  for (const auto& [name, topic] : topics_) {
    for (const auto& partition : topic.partitions) {
      if (partition != nullptr && partition->directory() == directory) visit(partition);
    }
  }
}

const TopicSettings* HostedReplicas::SettingsOf(std::string_view topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second.settings;
}

TopicSettings HostedReplicas::ReadSettings(const std::string& topic) const {
  const TopicSettings settings = config_.LenientSettings(topic, other_defaults_);
  // The defaults must not delete what the topic's own settings, which are lost, may have kept (B9).
  const bool lost = !image_->has_topic_config(topic) || image_->cluster_id_lost();
  return lost ? WithoutCleanup(settings) : settings;
}

const TopicSettings& HostedReplicas::AddTopic(const std::string& topic) {
  const auto [entry, is_new] = topics_.try_emplace(topic);
  if (is_new) entry->second.settings = ReadSettings(topic);
  return entry->second.settings;
}

void HostedReplicas::UpdateSettings(const std::string& topic) {
  const auto entry = topics_.find(topic);
  if (entry == topics_.end()) return;
  entry->second.settings = ReadSettings(topic);
  for (const auto& partition : entry->second.partitions) {
    if (partition != nullptr) partition->log()->SetSettings(entry->second.settings);
  }
}

bool HostedReplicas::UpdateOtherDefaults() {
  const cluster::TopicConfig::OtherDefaults before = std::exchange(other_defaults_, config_.OtherExpiryDefaults());
  return before != other_defaults_;
}

Partition* HostedReplicas::Add(std::shared_ptr<Partition> partition) {
  Partition* const added = partition.get();
  const TopicPartition& name = added->name();
  auto& partitions = topics_.find(name.topic)->second.partitions;
  const auto index = static_cast<size_t>(name.partition);
  if (partitions.size() <= index) partitions.resize(index + 1);
  partitions[index] = std::move(partition);
  by_id_[{added->topic_id(), name.partition}] = added;
  return added;
}

std::shared_ptr<Partition> HostedReplicas::Remove(const TopicPartition& name) {
  const auto topic = topics_.find(name.topic);
  auto& partitions = topic->second.partitions;
  std::shared_ptr<Partition> partition = std::move(partitions[static_cast<size_t>(name.partition)]);
  by_id_.erase({partition->topic_id(), name.partition});
  // From the end, because the partitions of a deleted topic are removed in ascending order.
  if (std::all_of(partitions.rbegin(), partitions.rend(), [](const auto& other) { return other == nullptr; }))
    topics_.erase(topic);
  return partition;
}

void HostedReplicas::CheckInvariants() const {
  size_t count = 0;
  ForEach([&](const Partition* partition) {
    const TopicPartition& name = partition->name();
    SYNOD_CHECK(Find(name) == partition) << name.ToString() << " is not at the place of its name";
    SYNOD_CHECK(Find(partition->topic_id(), name.partition) == partition) << name.ToString() << " is not indexed";
    partition->CheckInvariants();
    ++count;
  });
  SYNOD_CHECK_EQ(by_id_.size(), count);
}

}  // namespace synod::broker::replication
