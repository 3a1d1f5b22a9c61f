#include "broker/controller/topic_deletion.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "broker/cluster/expiry_report.h"
#include "broker/cluster/features.h"
#include "broker/cluster/kept_offsets.h"
#include "broker/cluster/links/link_image.h"
#include "broker/cluster/stored_config.h"
#include "broker/cluster/topic_setting_table.h"
#include "broker/cluster/undeletion.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::controller {

using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;

namespace {

// The ensemble deletes at most 5,000 nodes in one transaction (client::DeleteTreeOptions).
constexpr size_t kMaxNodes = 4500;
constexpr size_t kMaxWrites = 600;  // a delete-tree is up to six operations of the 5,000 that a multi may have
constexpr size_t kKeptSettingBytesMax = 100;  // only lists of throttled replicas need more

size_t NodesOf(const cluster::TopicInfo& topic) { return 2 * topic.partitions.size() + 3; }  // with its settings

// Above every epoch that the topic can have had: one write beyond the image may be on its way, never two. It may be the
// one that puts a state at the floor of the cluster or of a link.
LeaderEpoch FloorAbove(const cluster::TopicInfo& topic, const cluster::ClusterImage& image) {
  LeaderEpoch above = std::max(image.epoch_floor(), image.links().EpochFloor(topic.id)) + 1;
  for (const cluster::PartitionInfo& partition : topic.partitions) {
    if (partition.state.has_value()) above = std::max(above, partition.state->leader_epoch + 2);
  }
  return above;
}

cluster::KeptTopic KeptTopicOf(const std::string& name, const cluster::ClusterImage& image, int64_t until_ms) {
  const std::vector<cluster::PartitionInfo>& partitions = image.topic(name)->partitions;
  cluster::KeptTopic kept{until_ms, static_cast<int32_t>(partitions.size())};
  // Replicas that are being added count too, or an unfinished copy could pass for a complete one that is gone.
  for (const cluster::PartitionInfo& partition : partitions)
    kept.replicas += static_cast<int32_t>(partition.replicas.size());
  for (const auto& [key, value] : cluster::FromStoredConfig(image.topic_config(name))) {
    if (cluster::FindTopicSetting(key) != nullptr && !key.ends_with(".throttled.replicas") &&
        value.size() <= kKeptSettingBytesMax)
      kept.config[key] = value;
  }
  return kept;
}

// Deletes the znodes of topics that are no longer kept, and of the oldest ones that exceed the limit. A topic's mark
// has the first of its names, so it goes first.
std::vector<Write> SurplusKeptOffsets(const cluster::Store::Children::value_type& znodes,
                                      const cluster::ClusterImage& image) {
  constexpr size_t kOverheadBytes = 150;
  struct Znodes {
    std::vector<std::string> names;
    size_t bytes = 0;
  };
  std::map<std::pair<int64_t, TopicId>, Znodes, std::greater<>> newest_first;
  for (const auto& [name, value] : znodes) {
    const auto parsed = cluster::ParseKeptOffsetsName(name);
    if (!parsed.has_value()) continue;
    // The image may not show the deletion yet.
    if (!image.tombstones().contains(parsed->topic_id) && value.czxid > image.zxid()) continue;
    const cluster::KeptTopic* const kept = image.kept(parsed->topic_id);
    Znodes& of_topic = newest_first[{kept == nullptr ? 0 : kept->until_ms, parsed->topic_id}];
    of_topic.names.push_back(name);
    of_topic.bytes += kOverheadBytes + name.size() + value.data.size();
  }
  std::vector<Write> writes;
  size_t room = cluster::kKeptOffsetsTotalBytes;
  size_t path_bytes = 0;
  for (const auto& [key, of_topic] : newest_first) {
    if (image.kept(key.second) != nullptr && of_topic.bytes <= room) {
      room -= of_topic.bytes;
      continue;
    }
    for (const std::string& name : of_topic.names) {
      if (writes.size() == kMaxWrites || path_bytes > cluster::Store::kMaxBytes / 4) return writes;
      writes.push_back(Write::DeleteTree(std::string(cluster::kKeptOffsetsPath) + "/" + name));
      path_bytes += writes.back().path.size();
    }
  }
  return writes;
}

}  // namespace

TopicDeletion::TopicDeletion(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options,
                             const Clock* clock)
    : mandate_(mandate), image_(image), options_(options), clock_(clock) {
  OnImage();
  ExpireTombstones();
  ExpireKeptOffsets();
}

void TopicDeletion::OnImage() {
  if (busy_ || image_->zxid() < seen_after_) return;
  // The floor is there from the first controller on, before the first state, so that leaders always have a version to
  // check.
  if (image_->deletions().empty() && image_->epoch_floor_version() >= 0) return;
  Batch batch;
  batch.floor = image_->epoch_floor();
  for (const std::string& name : image_->deletions()) {
    if (!Add(name, &batch)) break;
  }
  // Written even if it stays the same: its version tells lives of a topic apart (ClusterImage::epoch_floor_version).
  const std::string floor = cluster::EncodeNumber(batch.floor.value());
  const std::string floor_path(cluster::kEpochFloorPath);
  const int32_t version = image_->epoch_floor_version();
  batch.writes.push_back(version < 0 ? Write::Create(floor_path, floor) : Write::Set(floor_path, floor, version));
  batch.writes.back().make_parents = version < 0;
  busy_ = true;
  mandate_->Commit(std::move(batch.writes), [this](const WriteOutcome& outcome) { OnOutcome(outcome); });
}

bool TopicDeletion::Add(const std::string& name, Batch* batch) const {
  if (batch->writes.size() + 4 > kMaxWrites || batch->bytes > cluster::Store::kMaxBytes / 2) return false;
  const cluster::TopicInfo* topic = image_->topic(name);
  if (topic == nullptr || !options_->delete_topics) {
    batch->writes.push_back(Write::Delete(cluster::DeleteTopicPath(name)));
    return true;
  }
  if (batch->nodes + NodesOf(*topic) > kMaxNodes) {
    if (batch->writes.empty()) AddPart(name, *topic, batch);
    return false;
  }
  batch->nodes += NodesOf(*topic);
  batch->floor = std::max(batch->floor, FloorAbove(*topic, *image_));
  AddRemoval(name, *topic, batch);
  return true;
}

void TopicDeletion::AddPart(const std::string& name, const cluster::TopicInfo& topic, Batch* batch) const {
  batch->floor = std::max(batch->floor, FloorAbove(topic, *image_));
  batch->writes.push_back(Write::Check(cluster::DeleteTopicPath(name), -1));
  size_t left = 0;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    if (!topic.partitions[i].state.has_value()) continue;
    if (batch->writes.size() < kMaxWrites) {
      batch->writes.push_back(Write::DeleteTree(cluster::PartitionPath({name, static_cast<int32_t>(i)})));
    } else {
      ++left;
    }
  }
  if (left == 0) AddRemoval(name, topic, batch);
}

void TopicDeletion::AddRemoval(const std::string& name, const cluster::TopicInfo& topic, Batch* batch) const {
  // It fails if the mark is gone, so that a topic created again meanwhile is safe.
  batch->writes.push_back(Write::Delete(cluster::DeleteTopicPath(name)));
  cluster::Tombstone tombstone{name, clock_->WallMillis()};
  const absl::Duration retention = std::min(options_->deleted_topic_retention, kTombstoneLifetime);
  const cluster::LinkedTopic* const linked = image_->links().Following(topic.id);
  // An undelete would pass an unfinished restore off as a whole topic.
  const bool whole = linked == nullptr || !linked->restoring();
  if (whole && retention > absl::ZeroDuration() && cluster::IsInForce(*image_, cluster::kUndeleteFeature))
    tombstone.kept = KeptTopicOf(name, *image_, tombstone.deleted_ms + absl::ToInt64Milliseconds(retention));
  batch->writes.push_back(Write::Put(cluster::TombstonePath(topic.id), cluster::EncodeTombstone(tombstone)));
  batch->bytes += batch->writes.back().data.size();
  batch->writes.back().make_parents = true;
  if (tombstone.kept.has_value() && cluster::IsInForce(*image_, cluster::kKeptOffsetsFeature)) {
    batch->writes.push_back(Write::Put(cluster::KeptOffsetsMarkPath(topic.id), ""));
    batch->writes.back().make_parents = true;
  }
  batch->writes.push_back(Write::DeleteTree(cluster::TopicPath(name)));
  batch->writes.push_back(Write::DeleteTree(cluster::TopicConfigPath(name)));
  // The znode of a promoted topic stays, so that the link does not copy it again.
  if (linked != nullptr) batch->writes.push_back(Write::DeleteTree(cluster::LinkedTopicPath(topic.id)));
}

// A tombstone stays while a broker, which must be down then, still reports replicas of the topic in quarantine.
void TopicDeletion::ExpireTombstones() {
  std::set<TopicId> reported;
  for (const auto& [key, report] : image_->quarantine_reports()) reported.insert(key.second);
  const int64_t now_ms = clock_->WallMillis();
  const int64_t expired_ms = now_ms - absl::ToInt64Milliseconds(kTombstoneLifetime);
  const bool disputed = cluster::TimeIsDisputed(*image_);
  std::vector<Write> writes;
  for (const auto& [id, tombstone] : image_->tombstones()) {
    if (writes.size() == kMaxWrites || disputed) break;
    const std::optional<cluster::KeptTopic>& kept = tombstone.kept;
    if (tombstone.deleted_ms < expired_ms && !reported.contains(id)) {
      writes.push_back(Write::DeleteTree(cluster::TombstonePath(id)));
    } else if (kept.has_value() && kept->until_ms <= now_ms && !IsBeingUndeleted(*kept, *image_)) {
      writes.push_back(Write::Set(cluster::TombstonePath(id),
                                  cluster::EncodeTombstone({tombstone.topic, tombstone.deleted_ms}),
                                  tombstone.version));
    }
  }
  const absl::Duration next = writes.size() == kMaxWrites ? absl::Seconds(1) : ExpiryInterval();
  if (!writes.empty()) mandate_->Commit(std::move(writes), [](const WriteOutcome&) {});
  mandate_->After(next, [this] { ExpireTombstones(); });
}

void TopicDeletion::ExpireKeptOffsets() {
  mandate_->List(std::string(cluster::kKeptOffsetsPath), [this](const cluster::Store::Children& znodes) {
    std::vector<Write> writes;
    if (znodes.has_value()) writes = SurplusKeptOffsets(*znodes, *image_);
    mandate_->After(writes.empty() ? ExpiryInterval() : absl::Seconds(1), [this] { ExpireKeptOffsets(); });
    if (!writes.empty()) mandate_->Commit(std::move(writes), [](const WriteOutcome&) {});
  });
}

absl::Duration TopicDeletion::ExpiryInterval() const {
  const absl::Duration retention = options_->deleted_topic_retention;
  if (retention <= absl::ZeroDuration()) return absl::Minutes(1);
  return std::clamp(retention / 60, absl::Seconds(1), absl::Minutes(1));
}

void TopicDeletion::OnOutcome(const WriteOutcome& outcome) {
  if (outcome.result == WriteResult::kDone) {
    busy_ = false;
    seen_after_ = outcome.zxid;
    return OnImage();
  }
  // Still busy: the image will have moved on by then.
  mandate_->After(kRetryDelay, [this] {
    busy_ = false;
    OnImage();
  });
}

}  // namespace synod::broker::controller
