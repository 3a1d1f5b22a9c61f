#include "broker/cluster/image_parts.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/maps.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/rollback_mark.h"
#include "broker/cluster/znode_codec.h"
#include "coordinator/base/check.h"

namespace synod::broker::cluster {
namespace {

// -1: the znode is gone. Of one that can't be understood the version is kept, so that it can be written anew.
int32_t VersionOf(const ZnodeChange& change) { return change.data.has_value() ? change.version : -1; }

}  // namespace

template <typename T>
std::optional<T> ClusterImage::Parts::ValueOf(const ZnodeChange& change, absl::StatusOr<T> decoded) {
  if (!change.data.has_value()) return std::nullopt;
  if (!decoded.ok()) {
    problems[change.path] = std::string(decoded.status().message());
    return std::nullopt;
  }
  return *std::move(decoded);
}

void ClusterImage::Parts::TakeBroker(const ZnodeChange& change, BrokerId id, ImageDelta* delta) {
  std::optional<BrokerInfo> broker = ValueOf(change, DecodeBroker(change.data.value_or(""), id, change.czxid));
  if (broker.has_value()) broker->maintenance = mzxids.contains(MaintenancePath(id));
  const BrokerInfo* known = Find(brokers, id);
  if (broker.has_value() ? known != nullptr && *known == *broker : known == nullptr) return;
  delta->brokers.insert(id);
  disks.Set(id, broker.has_value() ? broker->disks : DiskReport(), &topics, delta);
  SetOrErase(&brokers, id, std::move(broker));
}

void ClusterImage::Parts::TakeMaintenance(const ZnodeChange& change, BrokerId id, ImageDelta* delta) {
  const auto broker = brokers.find(id);
  const bool wanted = change.data.has_value();
  if (broker != brokers.end() && std::exchange(broker->second.maintenance, wanted) != wanted) delta->brokers.insert(id);
}

void ClusterImage::Parts::RemoveTopic(const std::string& name, ImageDelta* delta) {
  const auto known = topics.find(name);
  if (known == topics.end()) return;
  delta->topics.insert(name);
  for (size_t i = 0; i < known->second.partitions.size(); ++i) {
    TopicPartition partition{name, static_cast<int32_t>(i)};
    std::optional<PartitionState>& state = known->second.partitions[i].state;
    if (state.has_value()) homeless[partition] = *std::move(state);
    delta->partitions.insert(std::move(partition));
  }
  if (!tombstones.contains(known->second.id)) vanished[name] = known->second.id;
  names.erase(known->second.id);
  topics.erase(known);
}

void ClusterImage::Parts::TakeTopic(const ZnodeChange& change, const std::string& name, ImageDelta* delta) {
  std::optional<TopicInfo> topic = ValueOf(change, DecodeTopic(change.data.value_or("")));
  TopicInfo* known = topics.count(name) == 0 ? nullptr : &topics[name];
  if (change.data.has_value() && !topic.has_value()) {
    unreadable.insert(name);
    if (known != nullptr) known->version = change.version;
    return;
  }
  if (unreadable.erase(name) > 0) delta->topics.insert(name);
  if (known != nullptr &&
      (!topic.has_value() || known->id != topic->id || known->partitions.size() > topic->partitions.size())) {
    RemoveTopic(name, delta);
    known = nullptr;
  }
  if (!topic.has_value()) return;
  topic->version = change.version;
  topic->deleting = deletions.count(name) != 0;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const TopicPartition partition{name, static_cast<int32_t>(i)};
    PartitionInfo& now = topic->partitions[i];
    disks.Apply(topic->id, partition.partition, &now);
    if (known != nullptr && i < known->partitions.size()) {
      now.state = known->partitions[i].state;
      if (now == known->partitions[i]) continue;
      if (now.Unassigns(known->partitions[i])) delta->unassigned.insert(partition);
    } else if (const auto found = homeless.find(partition); found != homeless.end()) {
      now.state = std::move(found->second);
      homeless.erase(found);
    }
    delta->partitions.insert(partition);
  }
  if (known != nullptr && *known == *topic) return;
  delta->topics.insert(name);
  vanished.erase(name);
  names[topic->id] = name;
  topics[name] = *std::move(topic);
}

void ClusterImage::Parts::TakeState(const ZnodeChange& change, const TopicPartition& partition, ImageDelta* delta) {
  std::optional<PartitionState> state = ValueOf(change, DecodePartitionState(change.data.value_or(""), change.version));
  const auto topic = topics.find(partition.topic);
  const bool unreadable = change.data.has_value() && !state.has_value();
  if (topic == topics.end() || partition.partition >= static_cast<int32_t>(topic->second.partitions.size())) {
    return SetOrErase(&homeless, partition, std::move(state));
  }
  std::optional<PartitionState>& known = topic->second.partitions[partition.partition].state;
  if (unreadable && known.has_value()) {
    state = known;
    state->version = change.version;
  }
  if (known == state) return;
  known = std::move(state);
  delta->partitions.insert(partition);
}

bool ClusterImage::Parts::TakeConfig(const ZnodeChange& change, const std::string& name,
                                     std::map<std::string, Config>* configs) {
  std::optional<Config> config = ValueOf(change, DecodeConfig(change.data.value_or("")));
  const Config* known = Find(*configs, name);
  if (change.data.has_value() && !config.has_value()) {
    if (known != nullptr || configs != &topic_configs) return false;
    // Nothing of the topic may go by settings that it perhaps does not have.
    config = Config{{"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "-1"}};
  }
  if (config.has_value() ? known != nullptr && *known == *config : known == nullptr) return false;
  SetOrErase(configs, name, std::move(config));
  return true;
}

void ClusterImage::Parts::TakeController(const ZnodeChange& change, Kind kind, ImageDelta* delta) {
  const ControllerInfo before = controller;
  if (kind == Kind::kController) {
    const std::optional<BrokerId> broker = ValueOf(change, DecodeController(change.data.value_or("")));
    controller.broker = broker.value_or(kNoBroker);
    controller.czxid = broker.has_value() ? change.czxid : 0;
  } else {
    const std::optional<int64_t> epoch = ValueOf(change, DecodeNumber(change.data.value_or("")));
    controller.epoch = static_cast<int32_t>(epoch.value_or(0));
    controller.epoch_version = VersionOf(change);
  }
  delta->controller |= before != controller;
}

void ClusterImage::Parts::TakeDeletion(const ZnodeChange& change, const std::string& name, ImageDelta* delta) {
  const bool asked = change.data.has_value();
  const bool changed = asked ? deletions.insert(name).second : deletions.erase(name) > 0;
  if (!changed) return;
  if (const auto topic = topics.find(name); topic != topics.end()) topic->second.deleting = asked;
  delta->topics.insert(name);
  delta->admin = true;
}

void ClusterImage::Parts::TakeSlot(const ZnodeChange& change, int32_t slot, ImageDelta* delta) {
  if (slot >= kGroupSlots) return;
  GroupSlot now = ValueOf(change, DecodeGroupSlot(change.data.value_or(""), change.version)).value_or(GroupSlot{});
  now.version = VersionOf(change);
  if (slots[slot] == now) return;
  slots[slot] = now;
  delta->group_slots.insert(slot);
}

void ClusterImage::Parts::TakeEpochFloor(const ZnodeChange& change) {
  const std::optional<int64_t> floor = ValueOf(change, DecodeNumber(change.data.value_or("")));
  epoch_floor = LeaderEpoch(static_cast<int32_t>(floor.value_or(0)));
  epoch_floor_version = VersionOf(change);
}

void ClusterImage::Parts::TakeTombstone(const ZnodeChange& change, const std::string& id_text, ImageDelta* delta) {
  TopicId id;
  if (!TopicId::Parse(id_text, &id)) return;
  SetOrErase(&tombstones, id, ValueOf(change, DecodeTombstone(change.data.value_or(""))));
  if (tombstones.contains(id)) tombstones[id].version = change.version;
  if (tombstones.contains(id)) std::erase_if(vanished, [&id](const auto& topic) { return topic.second == id; });
  delta->quarantine = true;
}

void ClusterImage::Parts::TakeReport(const ZnodeChange& change, const ImagePath& path, ImageDelta* delta) {
  TopicId id;
  if (!TopicId::Parse(path.name, &id)) return;
  SetOrErase(&reports, {BrokerId(path.number), id}, ValueOf(change, DecodeQuarantineReport(change.data.value_or(""))));
  delta->quarantine = true;
}

void ClusterImage::Parts::TakeRecovery(const ZnodeChange& change, const ImagePath& path, ImageDelta* delta) {
  delta->recoveries.insert(path.name);
  const std::string data = change.data.value_or("");
  if (path.kind == Kind::kRecoveryReport) {
    SetOrErase(&history.reports[path.name], BrokerId(path.number), ValueOf(change, DecodeRecoveryReport(data)));
    if (history.reports[path.name].empty()) history.reports.erase(path.name);
    return;
  }
  history.statuses[path.name] = ValueOf(change, DecodeRecoveryStatus(data)).value_or(RecoveryStatus());
  history.statuses[path.name].version = change.version;
  if (!change.data.has_value()) history.statuses.erase(path.name);
}

void ClusterImage::Parts::TouchTopic(const std::string& name, ImageDelta* delta) const {
  const TopicInfo* topic = Find(topics, name);
  if (topic == nullptr) return;
  delta->topics.insert(name);
  for (size_t i = 0; i < topic->partitions.size(); ++i) delta->partitions.insert({name, static_cast<int32_t>(i)});
}

void ClusterImage::Parts::Take(const ZnodeChange& change, ImageDelta* delta) {
  const ImagePath path = ParseImagePath(change.path);
  if (path.kind == Kind::kOther) return;
  const auto known = mzxids.find(change.path);
  if (change.data.has_value()) {
    // Older than what is known; or, of a znode that is gone, than its end, since all up to `zxid` was seen.
    if (change.mzxid < (known != mzxids.end() ? known->second : zxid)) return;
    mzxids[change.path] = change.mzxid;
  } else {
    if (known == mzxids.end()) return;
    mzxids.erase(known);
  }
  problems.erase(change.path);
  switch (path.kind) {
    case Kind::kOther:
      break;
    case Kind::kAcl:
      return acls.Take(change);
    case Kind::kLink:
    case Kind::kLinkedTopic:
      if (const absl::Status read = links.Take(change, path, names, delta); !read.ok())
        problems[change.path] = std::string(read.message());
      break;
    case Kind::kLoss:
      return losses.Take(path.name, change, delta);
    case Kind::kDiskCounter:  // no delta, because only its broker reads it, when it opens the directory
      return SetOrErase(&disk_counters, change.path, ValueOf(change, DecodeDiskCounter(change.data.value_or(""))));
    case Kind::kClusterId:
      cluster_id = ValueOf(change, DecodeClusterId(change.data.value_or(""))).value_or("");
      if (expected_cluster_id.empty()) expected_cluster_id = cluster_id;
      if (change.data.has_value()) history.floor = HistoryFloorOf(*change.data);
      if (change.data.has_value() && std::exchange(history.id, change.mzxid) != change.mzxid) {
        for (const auto& [name, topic] : topics) TouchTopic(name, delta);
      }
      break;
    case Kind::kRecoveryReport:
    case Kind::kRecoveryStatus:
      return TakeRecovery(change, path, delta);
    case Kind::kKnownBroker:
      SetOrErase(&known_brokers, BrokerId(path.number), ValueOf(change, DecodeKnownBroker(change.data.value_or(""))));
      delta->features = true;
      break;
    case Kind::kMaintenance:
      return TakeMaintenance(change, BrokerId(path.number), delta);
    case Kind::kFeatures:
      features = {ValueOf(change, DecodeFeatures(change.data.value_or(""))).value_or(Features()), VersionOf(change),
                  change.mzxid};
      delta->features = true;
      break;
    case Kind::kTombstone:
      return TakeTombstone(change, path.name, delta);
    case Kind::kQuarantineReport:
      return TakeReport(change, path, delta);
    case Kind::kBroker:
      return TakeBroker(change, BrokerId(path.number), delta);
    case Kind::kTopic:
      TakeTopic(change, path.name, delta);
      if (std::exchange(topic_czxids[path.name], change.czxid) != change.czxid) TouchTopic(path.name, delta);
      if (!change.data.has_value()) topic_czxids.erase(path.name);
      break;
    case Kind::kPartitionState:
      return TakeState(change, {path.name, path.number}, delta);
    case Kind::kTopicConfig:
      if (TakeConfig(change, path.name, &topic_configs)) delta->topic_configs.insert(path.name);
      break;
    case Kind::kBrokerConfig:
      delta->broker_configs |= TakeConfig(change, path.name, &broker_configs);
      break;
    case Kind::kClientConfig:
      // A znode without data is only the parent of others.
      if (TakeConfig(change.data == "" ? ZnodeChange() : change, path.name, &client_configs))
        delta->client_configs.insert(path.name);
      break;
    case Kind::kController:
    case Kind::kControllerEpoch:
      return TakeController(change, path.kind, delta);
    case Kind::kDeleteTopic:
      return TakeDeletion(change, path.name, delta);
    case Kind::kPreferredElection:
      elections = ValueOf(change, DecodeElections(change.data.value_or(""), change.version)).value_or(Elections{});
      elections.version = VersionOf(change);
      delta->admin = true;
      break;
    case Kind::kGroupSlot:
      return TakeSlot(change, path.number, delta);
    case Kind::kEpochFloor:
      return TakeEpochFloor(change);
  }
}

}  // namespace synod::broker::cluster
