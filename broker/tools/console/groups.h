// Consumer groups, share groups and their lag.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/model/group_lag.h"
#include "broker/tools/client/groups.h"
#include "broker/tools/client/share_groups.h"
#include "broker/tools/console/cluster.h"

namespace synod::console::topics {

struct GroupSummary {
  std::string state, group_protocol;
  size_t members = 0;
  std::set<std::string> topics;  // the first ones
  size_t topic_count = 0;
  broker::GroupLag lag;
  std::optional<kafka::ShareTotals> share;
};
using GroupSummaryMap = std::map<std::string, GroupSummary>;
struct GroupSummaries {
  GroupSummaryMap groups;
  bool complete = true;  // every broker has listed and described its groups
};

// Where the logs begin and end. A partition whose leader did not tell is missing.
struct LogBounds {
  Offsets start;
  ListedOffsets end;

  // nullopt: unknown.
  std::optional<broker::PartitionLag> LagOf(const TopicPartition& partition, const Offsets& committed) const;
};

struct GroupDetails {
  GroupDescription description;
  std::string group_protocol;
  int32_t coordinator = -1;
  Offsets committed;  // of a share group: its start offsets
  LogBounds logs;
  broker::GroupLag lag;
  std::optional<kafka::ShareOffsets> share;
  bool assignments_complete = true;  // false: the members may have more partitions than `description` lists
  Settings settings;                 // those of its protocol; empty if they could not be read
};

struct LagSample {
  int64_t time_ms = 0, lag = 0;
};

// Thread-safe.
class Groups {
 public:
  explicit Groups(Cluster* cluster) : cluster_(*cluster) {}

  Shared<GroupSummaries> Summaries();
  // The groups with a commit or a member in the topic, and their lag in it alone.
  Shared<GroupSummaries> ConsumersOf(const std::string& topic);
  // Also makes Sample follow the group. NotFound.
  Shared<GroupDetails> View(const std::string& name);
  std::vector<LagSample> History(const std::string& name);
  // Adds to the history of the viewed groups, and now and then of all. One thread calls it every 2 s.
  void Sample();

 private:
  struct Listing {
    std::map<int32_t, kafka::ListedGroups> by_coordinator;
    bool complete = true;
  };

  Shared<Listing> List(const Metadata& metadata, std::chrono::milliseconds max_age);
  absl::StatusOr<GroupSummaries> LoadSummaries(const std::string& only_topic);  // empty: all
  Shared<GroupDetails> Details(const std::string& name);
  absl::StatusOr<GroupDetails> LoadDetails(const std::string& name);
  absl::StatusOr<int32_t> CoordinatorOf(const Metadata& metadata, const std::string& name, kafka::ListedGroup* listed);
  LogBounds BoundsOf(const Metadata& metadata, const std::vector<TopicPartition>& partitions);
  void AddSample(const std::string& name, std::optional<int64_t> lag);

  Cluster& cluster_;
  Cached<Listing> listing_;
  Cached<GroupSummaries> summaries_;
  CachedByName<GroupSummaries> consumers_;
  CachedByName<GroupDetails> details_;
  Time next_full_sample_;  // Sample's own

  std::mutex mutex_;
  std::map<std::string, Time> viewed_;
  std::map<std::string, std::vector<LagSample>> history_;
};

}  // namespace synod::console::topics
