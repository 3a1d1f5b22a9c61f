#include "broker/cluster/cluster_image.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/image_parts.h"
#include "broker/cluster/maps.h"
#include "broker/cluster/rollback_mark.h"
#include "coordinator/base/check.h"

namespace synod::broker::cluster {
namespace {

using Config = std::map<std::string, std::string>;

const Config& At(const std::map<std::string, Config>& configs, const std::string& name) {
  static const auto* const kNone = new Config;
  return configs.contains(name) ? configs.at(name) : *kNone;
}

}  // namespace

ClusterImage::ClusterImage() : parts_(std::make_unique<Parts>()) {}
ClusterImage::~ClusterImage() = default;

ImageDelta ClusterImage::Apply(const std::vector<ZnodeChange>& changes, int64_t zxid) {
  ImageDelta delta;
  for (const ZnodeChange& change : changes) parts_->Take(change, &delta);
  parts_->zxid = std::max(parts_->zxid, zxid);
  parts_->unassigned.Note(*this, delta);
  delta.acls = parts_->acls.Publish(*this);
  return delta;
}

ImageDelta ClusterImage::Replace(const std::vector<ZnodeChange>& nodes, int64_t zxid) {
  std::set<std::string_view> there;
  for (const ZnodeChange& node : nodes) there.insert(node.path);
  std::vector<ZnodeChange> gone;
  for (auto& [path, mzxid] : parts_->mzxids) {  // order-free: sorted below
    mzxid = 0;                                  // what is in `nodes` counts, whatever was known
    if (there.count(path) == 0) gone.push_back({path, std::nullopt});
  }
  std::sort(gone.begin(), gone.end(), [](const ZnodeChange& a, const ZnodeChange& b) { return a.path < b.path; });
  parts_->zxid = 0;
  ImageDelta delta;
  for (const ZnodeChange& change : gone) parts_->Take(change, &delta);
  for (const ZnodeChange& node : nodes) parts_->Take(node, &delta);
  parts_->zxid = zxid;
  parts_->unassigned.Note(*this, delta);
  delta.acls = parts_->acls.Publish(*this);
  return delta;
}

int64_t ClusterImage::zxid() const { return parts_->zxid; }
int64_t ClusterImage::mzxid(const std::string& path) const {
  const auto found = parts_->mzxids.find(path);
  return found == parts_->mzxids.end() ? 0 : found->second;
}
const std::string& ClusterImage::cluster_id() const { return parts_->cluster_id; }
void ClusterImage::ExpectClusterId(std::string id) { parts_->expected_cluster_id = std::move(id); }
const std::string& ClusterImage::expected_cluster_id() const { return parts_->expected_cluster_id; }
bool ClusterImage::cluster_id_lost() const { return zxid() > 0 && cluster_id() != expected_cluster_id(); }
const std::map<BrokerId, KnownBroker>& ClusterImage::known_brokers() const { return parts_->known_brokers; }
const EnabledFeatures& ClusterImage::features() const { return parts_->features; }
const std::map<BrokerId, BrokerInfo>& ClusterImage::brokers() const { return parts_->brokers; }
const BrokerInfo* ClusterImage::broker(BrokerId id) const { return Find(parts_->brokers, id); }
const std::map<std::string, TopicInfo>& ClusterImage::topics() const { return parts_->topics; }
const TopicInfo* ClusterImage::topic(const std::string& name) const { return Find(parts_->topics, name); }
bool ClusterImage::unreadable(const std::string& topic) const { return parts_->unreadable.count(topic) > 0; }
const TopicInfo* ClusterImage::topic(const TopicId& id, std::string* name) const {
  const std::string* known = Find(parts_->names, id);
  if (known == nullptr) return nullptr;
  if (name != nullptr) *name = *known;
  return Find(parts_->topics, *known);
}

const PartitionInfo* ClusterImage::partition(const TopicPartition& partition) const {
  const TopicInfo* known = topic(partition.topic);
  const bool there = known != nullptr && partition.partition >= 0 &&
                     partition.partition < static_cast<int32_t>(known->partitions.size());
  return there ? &known->partitions[partition.partition] : nullptr;
}

std::optional<LeaderEpoch> ClusterImage::unassigned_in(const TopicPartition& name) const {
  if (const PartitionInfo* const info = partition(name); info != nullptr && info->state.has_value()) {
    const auto& epochs = topic(name.topic)->unassigned_epochs;
    const auto stored = epochs.find(name.partition);
    if (stored != epochs.end() && stored->second == info->state->leader_epoch) return stored->second;
  }
  return parts_->unassigned.Of(name);
}
const ControllerInfo& ClusterImage::controller() const { return parts_->controller; }
const GroupSlot& ClusterImage::group_slot(int32_t slot) const {
  SYNOD_CHECK(slot >= 0 && slot < kGroupSlots) << slot;
  return parts_->slots[slot];
}

const Config& ClusterImage::topic_config(const std::string& topic) const { return At(parts_->topic_configs, topic); }
const Config& ClusterImage::broker_config(const std::string& entity) const {
  return At(parts_->broker_configs, entity);
}
const std::map<std::string, Config>& ClusterImage::client_configs() const { return parts_->client_configs; }
const access::AclTable& ClusterImage::acls() const { return parts_->acls.table(); }
const LinkImage& ClusterImage::links() const { return parts_->links; }
const LossList& ClusterImage::losses() const { return parts_->losses; }
bool ClusterImage::has_topic_config(const std::string& topic) const { return parts_->topic_configs.contains(topic); }
const std::map<TopicId, Tombstone>& ClusterImage::tombstones() const { return parts_->tombstones; }
std::optional<int64_t> ClusterImage::disk_counter(BrokerId broker, std::string_view directory_id) const {
  const int64_t* const counter = Find(parts_->disk_counters, DiskCounterPath(broker, directory_id));
  return counter == nullptr ? std::nullopt : std::optional(*counter);
}
const QuarantineReports& ClusterImage::quarantine_reports() const { return parts_->reports; }
bool ClusterImage::deleted(const TopicId& id) const {
  return parts_->tombstones.contains(id) && !parts_->names.contains(id);
}

bool ClusterImage::quarantined(const std::string& topic) const {
  return parts_->vanished.contains(topic) ||
         std::any_of(parts_->reports.begin(), parts_->reports.end(), [&](const auto& report) {
           return report.second.topic == topic && !parts_->tombstones.contains(report.first.second);
         });
}

const ImageHistory& ClusterImage::history() const { return parts_->history; }
int64_t ClusterImage::history_of(const std::string& topic) const {
  const int64_t* czxid = Find(parts_->topic_czxids, topic);
  return history().id == 0 || czxid == nullptr ? 0 : std::max(history().id, *czxid);
}

bool ClusterImage::trusted(const TopicPartition& name) const {
  const PartitionInfo* info = partition(name);
  // A topic that is older than this history may have had the partition, and records in it.
  if (info == nullptr || !info->state.has_value()) return history().id == 0 || history_of(name.topic) != history().id;
  if (info->state->history != 0) return info->state->history == history_of(name.topic);
  const int64_t* mzxid = Find(parts_->mzxids, PartitionStatePath(name));
  return history().id == 0 || (mzxid != nullptr && *mzxid > history().id);
}

int64_t ClusterImage::untrusted_since(const TopicPartition& name) const {
  const int64_t* mzxid = Find(parts_->mzxids, PartitionStatePath(name));
  if (mzxid == nullptr) mzxid = Find(parts_->mzxids, TopicPath(name.topic));
  return std::max(history_of(name.topic), mzxid == nullptr ? 0 : *mzxid);
}

LeaderEpoch ClusterImage::epoch_floor() const {
  return std::max(parts_->epoch_floor, LeaderEpoch(history().CounterFloor()));
}
int32_t ClusterImage::epoch_floor_version() const { return parts_->epoch_floor_version; }
const std::set<std::string>& ClusterImage::deletions() const { return parts_->deletions; }
const ClusterImage::Elections& ClusterImage::elections() const { return parts_->elections; }
std::vector<std::string> ClusterImage::problems() const {
  std::vector<std::string> lines;
  if (cluster_id_lost())
    lines.push_back(absl::StrCat("/cluster/id: missing or changed; expected the id ", expected_cluster_id()));
  for (const auto& [path, what] : parts_->problems) lines.push_back(absl::StrCat(path, ": ", what));
  for (const auto& [path, what] : parts_->acls.problems()) lines.push_back(absl::StrCat(path, ": ", what));
  return lines;
}

}  // namespace synod::broker::cluster
