#include "broker/tools/cli/placement/replica_plan.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

class ReplicaPlanner {
 public:
  ReplicaPlanner(const Assignment& current, const std::map<int32_t, std::string>& racks, const PlacementGoal& goal,
                 const PartitionSizes& sizes)
      : goal_(goal) {
    std::map<std::string, int> rack_numbers;
    for (const auto& [id, rack] : racks) {
      if (goal.leaving.contains(id)) continue;
      brokers_[id].rack = rack_numbers.emplace(rack, static_cast<int>(rack_numbers.size())).first->second;
    }
    if (rack_numbers.contains("")) {
      for (auto& [id, broker] : brokers_) broker.rack = 0;
    }
    for (const auto& [name, replicas] : current) {
      const bool covered = goal.Covers(name.topic);
      const size_t index = partitions_.size();
      if (covered) {
        if (index == 0 || partitions_.back().name->topic != name.topic) ++topics_;
        partitions_.push_back(
            {&name, &replicas, replicas, topics_ - 1, goal.by_bytes && sizes.contains(name) ? sizes.at(name) : 0});
      }
      for (const int32_t id : replicas) {
        if (!brokers_.contains(id)) continue;
        if (covered) {
          brokers_[id].held.insert(index);
          brokers_[id].bytes += partitions_[index].bytes;
        } else {
          ++brokers_[id].other_replicas;
        }
      }
    }
    for (auto& [id, broker] : brokers_) {
      broker.of_topic.resize(topics_);
      for (const size_t index : broker.held) ++broker.of_topic[partitions_[index].topic];
    }
  }

  absl::StatusOr<Assignment> Plan() {
    for (size_t index = 0; index < partitions_.size(); ++index) SYNOD_RETURN_IF_ERROR(Evacuate(index));
    for (size_t index = 0; index < partitions_.size() && goal_.replication_factor > 0; ++index)
      SYNOD_RETURN_IF_ERROR(Resize(index));
    if (goal_.rebalance) {
      for (size_t index = 0; index < partitions_.size(); ++index) SpreadOverRacks(index);
      for (bool moved = true; moved;) moved = goal_.by_bytes ? MoveBytes() : MoveOneReplica();
    }
    BalanceLeaders();
    Assignment changes;
    for (const Partition& partition : partitions_) {
      if (partition.replicas != *partition.before) changes[*partition.name] = partition.replicas;
    }
    return changes;
  }

 private:
  struct Partition {
    const TopicPartition* name;
    const std::vector<int32_t>* before;
    std::vector<int32_t> replicas;
    size_t topic;
    int64_t bytes;  // 0 unless the goal is by bytes
  };
  struct Broker {
    int rack = 0;
    std::set<size_t> held;      // indexes of partitions_
    std::vector<int> of_topic;  // how many of them each topic has
    size_t other_replicas = 0;  // of topics that the goal does not cover
    int64_t bytes = 0;          // of those held
    size_t leads = 0;
    std::set<size_t> reorderable;  // those that it leads and whose order may change
  };

  int64_t InRack(const Partition& partition, int rack) const {
    return std::count_if(partition.replicas.begin(), partition.replicas.end(), [&](int32_t id) {
      const auto broker = brokers_.find(id);
      return broker != brokers_.end() && broker->second.rack == rack;
    });
  }

  // Counts one replica more or fewer on the broker, if it is live.
  void Account(size_t index, int32_t id, int change) {
    const auto broker = brokers_.find(id);
    if (broker == brokers_.end()) return;
    if (change > 0) broker->second.held.insert(index);
    if (change < 0) broker->second.held.erase(index);
    broker->second.bytes += change * partitions_[index].bytes;
    broker->second.of_topic[partitions_[index].topic] += change;
  }

  void Move(size_t index, int32_t from, int32_t to) {
    std::ranges::replace(partitions_[index].replicas, from, to);
    Account(index, from, -1);
    Account(index, to, 1);
  }

  absl::Status Resize(size_t index) {
    Partition& partition = partitions_[index];
    while (partition.replicas.size() < goal_.replication_factor) {
      const std::optional<int32_t> to = Destination(partition);
      if (!to.has_value()) {
        return absl::FailedPreconditionError(absl::StrCat("replication factor ", goal_.replication_factor,
                                                          " needs as many brokers, but only ", brokers_.size(),
                                                          " are running; start another broker first"));
      }
      partition.replicas.push_back(*to);
      Account(index, *to, 1);
    }
    const auto surplus = [&](int32_t id) {
      if (!brokers_.contains(id)) return std::tuple(true, int64_t{0}, size_t{0});
      return std::tuple(false, InRack(partition, brokers_[id].rack), brokers_[id].held.size());
    };
    while (partition.replicas.size() > goal_.replication_factor) {
      // From the back, so that the preferred leader stays in a tie.
      const int32_t id = *std::ranges::max_element(partition.replicas.rbegin(), partition.replicas.rend(), {}, surplus);
      std::erase(partition.replicas, id);
      Account(index, id, -1);
    }
    return absl::OkStatus();
  }

  // The best broker for one more replica; nullopt if all have one.
  std::optional<int32_t> Destination(const Partition& partition) const {
    std::optional<int32_t> best;
    std::tuple<int64_t, int64_t, size_t, int, size_t> best_cost;
    for (const auto& [id, broker] : brokers_) {
      if (HasBroker(partition.replicas, id)) continue;
      const std::tuple cost(InRack(partition, broker.rack), partition.bytes > 0 ? broker.bytes : 0, broker.held.size(),
                            broker.of_topic[partition.topic], broker.other_replicas);
      if (best.has_value() && cost >= best_cost) continue;
      best = id;
      best_cost = cost;
    }
    return best;
  }

  absl::Status Evacuate(size_t index) {
    const Partition& partition = partitions_[index];
    for (const int32_t id : *partition.before) {
      if (goal_.leaving.contains(id)) {
        const std::optional<int32_t> to = Destination(partition);
        if (!to.has_value()) {
          return absl::FailedPreconditionError(absl::StrCat(
              "topic ", partition.name->topic, " has replication factor ", partition.replicas.size(), ", but only ",
              brokers_.size(), " running brokers would remain; start another broker first"));
        }
        Move(index, id, *to);
      } else if (goal_.rebalance && !brokers_.contains(id)) {
        return absl::FailedPreconditionError(absl::StrCat("broker ", id, " is down and has a replica of ",
                                                          ToString(*partition.name), "; start it, or use --exclude ",
                                                          id, " to move its replicas to the other brokers"));
      }
    }
    return absl::OkStatus();
  }

  // While one rack has several replicas and another has none, moves the one on the fullest broker.
  void SpreadOverRacks(size_t index) {
    const Partition& partition = partitions_[index];
    for (;;) {
      const std::optional<int32_t> to = Destination(partition);
      if (!to.has_value() || InRack(partition, brokers_[*to].rack) > 0) return;
      std::optional<int32_t> from;
      for (const int32_t id : partition.replicas) {
        if (InRack(partition, brokers_[id].rack) < 2) continue;
        if (!from.has_value() || brokers_[id].held.size() > brokers_[*from].held.size()) from = id;
      }
      if (!from.has_value()) return;
      Move(index, *from, *to);
    }
  }

  bool MayMove(const Partition& partition, int32_t from, int32_t to) const {
    const int source = brokers_.at(from).rack, target = brokers_.at(to).rack;
    return !HasBroker(partition.replicas, to) &&
           (source == target || InRack(partition, target) < InRack(partition, source));
  }

  // The best replica to move between two brokers: one that saves a copy or moves anyway, then one of the topic that is
  // most uneven between them.
  std::optional<size_t> ReplicaToMove(int32_t from, int32_t to) const {
    const Broker& source = brokers_.at(from);
    const Broker& target = brokers_.at(to);
    std::optional<size_t> best;
    std::pair<int, int> best_cost;
    for (const size_t index : source.held) {
      const Partition& partition = partitions_[index];
      const std::pair cost((HasBroker(*partition.before, from) ? 1 : 0) - (HasBroker(*partition.before, to) ? 1 : 0),
                           target.of_topic[partition.topic] - source.of_topic[partition.topic]);
      if ((best.has_value() && cost >= best_cost) || !MayMove(partition, from, to)) continue;
      best = index;
      best_cost = cost;
    }
    return best;
  }

  bool MoveOneReplica() {
    std::vector<std::tuple<size_t, size_t, int32_t>> by_load;
    by_load.reserve(brokers_.size());
    for (const auto& [id, broker] : brokers_) by_load.emplace_back(broker.held.size(), broker.other_replicas, id);
    std::sort(by_load.begin(), by_load.end());
    for (auto full = by_load.rbegin(); full != by_load.rend(); ++full) {
      for (const auto& [load, others, to] : by_load) {
        if (load + 2 > std::get<0>(*full)) break;
        if (const std::optional<size_t> index = ReplicaToMove(std::get<2>(*full), to)) {
          Move(*index, std::get<2>(*full), to);
          return true;
        }
      }
    }
    return false;
  }

  // The replica that leaves the smallest gap between two brokers. One that would merely reverse the gap stays.
  std::optional<size_t> ReplicaForGap(int32_t from, int32_t to, int64_t gap) const {
    std::optional<size_t> best;
    int64_t best_gap = gap;
    for (const size_t index : brokers_.at(from).held) {
      const int64_t left = gap - 2 * partitions_[index].bytes;
      if (left < -gap / 2 || std::abs(left) >= best_gap || !MayMove(partitions_[index], from, to)) continue;
      best = index;
      best_gap = std::abs(left);
    }
    return best;
  }

  // Each move lowers the sum of the squares of the brokers' bytes, so the moves end.
  bool MoveBytes() {
    std::set<std::pair<int64_t, int32_t>> by_load;
    int64_t total = 0;
    for (const auto& [id, broker] : brokers_) {
      by_load.emplace(broker.bytes, id);
      total += broker.bytes;
    }
    for (auto full = by_load.rbegin(); full != by_load.rend(); ++full) {
      for (const auto& [bytes, to] : by_load) {
        const int64_t gap = full->first - bytes;
        if (gap <= total / std::ssize(brokers_) / 10) break;
        if (const std::optional<size_t> index = ReplicaForGap(full->second, to, gap)) {
          Move(*index, full->second, to);
          return true;
        }
      }
    }
    return false;
  }

  void BalanceLeaders() {
    for (size_t index = 0; index < partitions_.size(); ++index) {
      const Partition& partition = partitions_[index];
      const auto leader = brokers_.find(partition.replicas.front());
      if (leader == brokers_.end()) continue;
      ++leader->second.leads;
      if (goal_.rebalance || partition.replicas != *partition.before) leader->second.reorderable.insert(index);
    }
    for (bool shifted = true; shifted;) {
      std::vector<std::pair<size_t, int32_t>> by_leads;
      by_leads.reserve(brokers_.size());
      for (const auto& [id, broker] : brokers_) by_leads.emplace_back(broker.leads, id);
      std::sort(by_leads.begin(), by_leads.end());
      shifted = std::any_of(by_leads.rbegin(), by_leads.rend(), [&](const auto& busy) {
        return busy.first >= by_leads.front().first + 2 && ShiftLeadership(busy.second);
      });
    }
  }

  // Passes one leadership from `start` to a broker that has at least two fewer. They may share no partition, so this
  // searches breadth-first for a chain in which every broker passes one on.
  bool ShiftLeadership(int32_t start) {
    std::map<int32_t, size_t> reached_by = {{start, 0}};  // the partition that a broker would take over
    std::vector<int32_t> queue = {start};
    for (size_t next = 0; next < queue.size(); ++next) {
      for (const size_t index : brokers_[queue[next]].reorderable) {
        if (reached_by.size() == brokers_.size()) break;
        for (const int32_t id : partitions_[index].replicas) {
          if (brokers_.contains(id) && reached_by.emplace(id, index).second) queue.push_back(id);
        }
      }
      int32_t id = *std::min_element(queue.begin(), queue.end(),
                                     [this](int32_t a, int32_t b) { return brokers_[a].leads < brokers_[b].leads; });
      if (brokers_[id].leads + 2 > brokers_[start].leads) continue;
      ++brokers_[id].leads;
      --brokers_[start].leads;
      while (id != start) {
        const size_t index = reached_by[id];
        std::vector<int32_t>& replicas = partitions_[index].replicas;
        const int32_t previous = replicas.front();
        std::iter_swap(replicas.begin(), std::find(replicas.begin(), replicas.end(), id));
        brokers_[previous].reorderable.erase(index);
        brokers_[id].reorderable.insert(index);
        id = previous;
      }
      return true;
    }
    return false;
  }

  const PlacementGoal& goal_;
  std::map<int32_t, Broker> brokers_;  // those that are live and stay
  std::vector<Partition> partitions_;  // those that the goal covers
  size_t topics_ = 0;
};

}  // namespace

absl::StatusOr<Assignment> PlanReplicas(const Assignment& current, const std::map<int32_t, std::string>& racks,
                                        const PlacementGoal& goal, const PartitionSizes& sizes) {
  return ReplicaPlanner(current, racks, goal, sizes).Plan();
}

bool HasBroker(const std::vector<int32_t>& brokers, int32_t broker) {
  return std::find(brokers.begin(), brokers.end(), broker) != brokers.end();
}

std::vector<int32_t> BrokersWithout(std::vector<int32_t> brokers, const std::vector<int32_t>& removed) {
  std::erase_if(brokers, [&removed](int32_t id) { return HasBroker(removed, id); });
  return brokers;
}

}  // namespace synod::cli
