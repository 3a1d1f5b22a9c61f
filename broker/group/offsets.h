// The offsets that a group has committed, and the writes that change them in the ensemble.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/cluster/store.h"
#include "broker/group/pending_offsets.h"
#include "broker/group/requests.h"
#include "broker/model/ids.h"

namespace synod::broker::group {

// Pure; kept by one coordinator. What it shows is durable. A change is first staged (its writes go out) and then
// settled (their outcome is known), in the same order; any of them may fail without the others, and what is in the
// ensemble is then as if it had never been.
class Offsets {
 public:
  explicit Offsets(std::string_view group);

  // ---- commits ----
  // Appends the writes that make `value` the committed offset: one, unless leader epoch or metadata change, or the
  // topic is new here.
  void Stage(const Commit::Topic& topic, Commit::Partition* partition, std::vector<cluster::Write>* writes);
  // `done`: the writes are durable; `value` is taken.
  void Settle(const Commit::Topic& topic, Commit::Partition* partition, bool done);

  // ---- removal ----
  // False: nothing is there, nor on its way; there is nothing to settle.
  bool StageRemoval(const TopicPartition& partition, std::vector<cluster::Write>* writes);
  void SettleRemoval(const TopicPartition& partition, bool done);
  // The ensemble deletes some thousand nodes in one transaction at most, so that a large removal takes several, in this
  // order.
  struct Removal {
    std::vector<cluster::Write> writes;
    size_t nodes = 0;  // that it deletes at most
  };
  // The topic is gone, or this life of it: its offsets are no longer shown.
  std::vector<Removal> RemoveTopic(const std::string& topic);
  // Everything of the group, not only offsets. They are shown on.
  std::vector<Removal> RemoveGroup() const;

  // ---- loading ----
  // A topic's znode with its children, as Store::List gives them. What is no offset is passed over.
  using Children = std::vector<std::pair<std::string, cluster::Value>>;
  void Load(const std::string& topic, const TopicId& id, const Children& children);

  // Null: none committed.
  const CommittedOffset* Find(std::string_view topic, int32_t partition) const;
  struct Line {
    TopicPartition partition;
    const CommittedOffset* value;
  };
  std::vector<Line> All() const;  // by topic and partition
  // Whether the topic's offsets are of this life of it. Some were written without an id, by older software: those are
  // taken for it, and `writes` gets what says so from now on.
  bool IsOf(const std::string& topic, const TopicId& id, std::vector<cluster::Write>* writes);
  std::vector<std::string> Topics() const;
  // Of the topic that the offsets were committed for. REQUIRES: it is one of Topics().
  const TopicId& IdOf(const std::string& topic) const { return topics_.at(topic).id; }
  size_t size() const { return size_; }
  // An estimate of the ensemble's memory for them, with those that are staged or pending. Visits every offset.
  uint64_t StoredBytes() const;

  PendingOffsets& pending() { return pending_; }
  const PendingOffsets& pending() const { return pending_; }

  // `settled`: every write has been settled.
  void CheckInvariants(bool settled) const;

 private:
  struct Partition {
    CommittedOffset value;
    bool committed = false;
    // Staged changes of leader epoch and metadata whose outcome is open: until it is known, every commit writes them
    // again.
    int32_t open_details = 0;
  };
  struct Topic {
    TopicId id;
    std::string path;
    // The znode of the topic. A commit that finds none writes it; those behind it rely on that, and fail if it does.
    enum class Znode : uint8_t { kNone, kStaged, kThere } znode = Znode::kNone;
    std::map<int32_t, Partition> partitions;
  };

  static size_t Committed(const Topic& topic);
  static void Dismantle(const Topic& topic, std::vector<Removal>* removals);
  Partition* FindPartition(const std::string& topic, int32_t partition);

  std::string group_path_;
  std::string offsets_path_;
  PendingOffsets pending_;
  std::map<std::string, Topic, std::less<>> topics_;
  size_t size_ = 0;  // committed
};

}  // namespace synod::broker::group
