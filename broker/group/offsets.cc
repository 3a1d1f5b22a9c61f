#include "broker/group/offsets.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/budget.h"
#include "broker/group/znodes.h"
#include "coordinator/base/check.h"

namespace synod::broker::group {
namespace {

using cluster::Write;

// Removals beyond it are taken apart, down to steps of so many writes.
constexpr size_t kRemovalNodes = 1000;
constexpr size_t kRemovalWrites = 400;

std::string OffsetPath(const std::string& topic_path, int32_t partition) {
  return absl::StrCat(topic_path, "/", partition);
}

std::string DetailsPath(const std::string& topic_path, int32_t partition) {
  return absl::StrCat(topic_path, "/", partition, kDetailsSuffix.data());
}

template <typename Number>
bool ParseNumber(std::string_view text, Number* out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace

Offsets::Offsets(std::string_view group)
    : group_path_(cluster::GroupPath(group)), offsets_path_(cluster::GroupOffsetsPath(group)), pending_(group) {}

void Offsets::Stage(const Commit::Topic& topic, Commit::Partition* partition, std::vector<Write>* writes) {
  if (!pending_.empty()) {
    const TopicPartition name{topic.name, partition->partition};
    partition->superseded = pending_.ProducersUpTo(name, partition->order);
    for (const int64_t producer_id : partition->superseded) writes->push_back(pending_.Remove(name, producer_id));
  }
  Topic& known = topics_[topic.name];
  if (known.path.empty() || known.id != topic.id) {
    size_ -= Committed(known);
    known = {.id = topic.id, .path = absl::StrCat(offsets_path_, "/", topic.name)};
  }
  partition->wrote_topic = known.znode == Topic::Znode::kNone;
  if (partition->wrote_topic) {
    // What may still lie there is of another life of the topic.
    writes->push_back(Write::DeleteTree(known.path));
    writes->push_back(Write::Put(known.path, known.id.empty() ? std::string() : known.id.ToString()));
    writes->back().make_parents = true;
    known.znode = Topic::Znode::kStaged;
  }
  const CommittedOffset& value = partition->value;
  writes->push_back(Write::Put(OffsetPath(known.path, partition->partition), absl::StrCat(value.offset)));
  Partition& before = known.partitions[partition->partition];
  partition->wrote_details = before.open_details > 0 || before.value.leader_epoch != value.leader_epoch ||
                             before.value.metadata != value.metadata || before.value.origin != value.origin ||
                             value.origin == CommittedOffset::Origin::kLink;
  if (partition->wrote_details) {
    ++before.open_details;
    writes->push_back(Write::Put(DetailsPath(known.path, partition->partition), EncodeDetails(value)));
  }
}

void Offsets::Settle(const Commit::Topic& topic, Commit::Partition* partition, bool done) {
  for (const int64_t producer_id : partition->superseded)
    pending_.SettleRemoval({topic.name, partition->partition}, producer_id, done);
  const auto it = topics_.find(topic.name);
  if (it == topics_.end() || it->second.id != topic.id) return;  // that life of the topic ended meanwhile
  Topic& known = it->second;
  if (partition->wrote_topic) known.znode = done ? Topic::Znode::kThere : Topic::Znode::kNone;
  Partition& now = known.partitions[partition->partition];
  if (partition->wrote_details) --now.open_details;
  if (done) {
    if (!std::exchange(now.committed, true)) ++size_;
    now.value = std::move(partition->value);
  } else if (!now.committed && now.open_details == 0) {
    known.partitions.erase(partition->partition);
  }
}

size_t Offsets::Committed(const Topic& topic) {
  return static_cast<size_t>(std::count_if(topic.partitions.begin(), topic.partitions.end(),
                                           [](const auto& entry) { return entry.second.committed; }));
}

Offsets::Partition* Offsets::FindPartition(const std::string& topic, int32_t partition) {
  const auto known = topics_.find(topic);
  if (known == topics_.end()) return nullptr;
  const auto it = known->second.partitions.find(partition);
  return it == known->second.partitions.end() ? nullptr : &it->second;
}

bool Offsets::StageRemoval(const TopicPartition& partition, std::vector<Write>* writes) {
  Partition* const known = FindPartition(partition.topic, partition.partition);
  if (known == nullptr) return false;
  ++known->open_details;
  const std::string& path = topics_[partition.topic].path;
  writes->push_back(Write::DeleteTree(OffsetPath(path, partition.partition)));
  writes->push_back(Write::DeleteTree(DetailsPath(path, partition.partition)));
  return true;
}

void Offsets::SettleRemoval(const TopicPartition& partition, bool done) {
  Partition* const known = FindPartition(partition.topic, partition.partition);
  if (known == nullptr) return;
  --known->open_details;
  if (!done) return;
  if (std::exchange(known->committed, false)) --size_;
  known->value = {};
  if (known->open_details == 0) topics_[partition.topic].partitions.erase(partition.partition);
}

// All of a topic's znode.
void Offsets::Dismantle(const Topic& topic, std::vector<Removal>* removals) {
  size_t nodes = 2 * topic.partitions.size() + 1;
  if (nodes > kRemovalNodes) {
    for (const auto& [partition, value] : topic.partitions) {
      if (removals->empty() || removals->back().writes.size() + 2 > kRemovalWrites) removals->emplace_back();
      removals->back().writes.push_back(Write::DeleteTree(OffsetPath(topic.path, partition)));
      removals->back().writes.push_back(Write::DeleteTree(DetailsPath(topic.path, partition)));
      removals->back().nodes += 2;
    }
    nodes = 1;
  }
  if (removals->empty() || removals->back().nodes + nodes > kRemovalNodes ||
      removals->back().writes.size() >= kRemovalWrites)
    removals->emplace_back();
  removals->back().writes.push_back(Write::DeleteTree(topic.path));
  removals->back().nodes += nodes;
}

std::vector<Offsets::Removal> Offsets::RemoveTopic(const std::string& topic) {
  std::vector<Removal> removals;
  const auto it = topics_.find(topic);
  if (it == topics_.end()) return removals;
  Dismantle(it->second, &removals);
  size_ -= Committed(it->second);
  topics_.erase(it);
  return removals;
}

std::vector<Offsets::Removal> Offsets::RemoveGroup() const {
  std::vector<Removal> removals;
  for (const auto& [name, topic] : topics_) Dismantle(topic, &removals);
  if (removals.empty()) removals.emplace_back();
  removals.back().writes.push_back(Write::DeleteTree(group_path_));
  removals.back().nodes += 5;  // it, its state, "offsets", "pending", "members"
  return removals;
}

void Offsets::Load(const std::string& topic, const TopicId& id, const Children& children) {
  Topic& known = topics_[topic];
  known.id = id;
  known.path = absl::StrCat(offsets_path_, "/", topic);
  known.znode = Topic::Znode::kThere;
  std::map<int32_t, int64_t> offset_zxids, details_zxids;
  for (const auto& [name, value] : children) {
    std::string_view number = name;
    const bool is_details = number.ends_with(kDetailsSuffix);
    if (is_details) number.remove_suffix(kDetailsSuffix.size());
    int32_t partition = 0;
    if (!ParseNumber(number, &partition) || partition < 0) continue;
    Partition& read = known.partitions[partition];
    (is_details ? details_zxids : offset_zxids)[partition] = value.mzxid;
    if (is_details) {
      DecodeDetails(value.data, &read.value);  // damaged by hand: as if it were not there
    } else if (int64_t offset = 0; ParseNumber(std::string_view(value.data), &offset)) {
      read.value.offset = offset;
      read.value.commit_ms = value.mtime_ms;
      if (!std::exchange(read.committed, true)) ++size_;  // "1" and "01" name one partition
    }
  }
  for (auto& [partition, read] : known.partitions) {
    if (read.value.origin == CommittedOffset::Origin::kLink && offset_zxids[partition] != details_zxids[partition])
      read.value.origin = CommittedOffset::Origin::kUnknown;
  }
}

const CommittedOffset* Offsets::Find(std::string_view topic, int32_t partition) const {
  const auto known = topics_.find(topic);
  if (known == topics_.end()) return nullptr;
  const auto it = known->second.partitions.find(partition);
  return it == known->second.partitions.end() || !it->second.committed ? nullptr : &it->second.value;
}

std::vector<Offsets::Line> Offsets::All() const {
  std::vector<Line> lines;
  lines.reserve(size_);
  for (const auto& [name, topic] : topics_) {
    for (const auto& [partition, value] : topic.partitions) {
      if (value.committed) lines.push_back({{name, partition}, &value.value});
    }
  }
  return lines;
}

bool Offsets::IsOf(const std::string& topic, const TopicId& id, std::vector<Write>* writes) {
  const auto known = topics_.find(topic);
  if (known == topics_.end()) return false;
  if (known->second.id.empty() && !id.empty()) {
    known->second.id = id;
    writes->push_back(Write::Put(known->second.path, id.ToString()));
  }
  return known->second.id == id;
}

std::vector<std::string> Offsets::Topics() const {
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics_) names.push_back(name);
  return names;
}

uint64_t Offsets::StoredBytes() const {
  uint64_t bytes = pending_.StoredBytes();
  for (const auto& [name, topic] : topics_) {
    bytes += kZnodeBytes + name.size();
    for (const auto& [number, partition] : topic.partitions) {
      const CommittedOffset& value = partition.value;
      const bool has_details = partition.open_details > 0 || value.leader_epoch != -1 || !value.metadata.empty() ||
                               value.origin != CommittedOffset::Origin::kUnknown;
      bytes += (has_details ? 2 : 1) * kZnodeBytes + value.metadata.size();
    }
  }
  return bytes;
}

void Offsets::CheckInvariants(bool settled) const {
  size_t committed = 0;
  for (const auto& [name, topic] : topics_) committed += Committed(topic);
  SYNOD_CHECK_EQ(size_, committed) << group_path_;
  pending_.CheckInvariants(settled);
}

}  // namespace synod::broker::group
