#include "broker/controller/assignment.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::broker::controller {
namespace {

struct Place {
  BrokerId id;
  std::string rack;
  size_t replicas = 0;  // of this topic
};

// The brokers in the order in which they get leaderships: neighbours are in different racks as far as possible.
std::vector<Place> RingOf(const std::map<BrokerId, cluster::BrokerInfo>& brokers) {
  const bool racks = std::all_of(brokers.begin(), brokers.end(), [](const auto& b) { return !b.second.rack.empty(); });
  std::map<std::string, size_t> in_rack;
  std::vector<std::tuple<size_t, std::string, BrokerId>> order;
  for (const auto& [id, broker] : brokers) {
    const std::string rack = racks ? broker.rack : "";
    order.emplace_back(racks ? in_rack[rack]++ : 0, rack, id);
  }
  std::sort(order.begin(), order.end());
  std::vector<Place> ring;
  for (auto& [turn, rack, id] : order) ring.push_back({id, std::move(rack)});
  return ring;
}

size_t PositionOf(const std::vector<Place>& ring, BrokerId id) {
  return std::find_if(ring.begin(), ring.end(), [id](const Place& p) { return p.id == id; }) - ring.begin();
}

// The best place for one more replica beside those of `chosen` (positions): in a rack of its own, where there is least
// of this topic, and `shift` places behind the leader, so that the partitions of a dead leader find new ones on
// different brokers.
size_t NextPlace(const std::vector<Place>& ring, const std::vector<size_t>& chosen, size_t shift) {
  std::set<std::string> racks;
  for (const size_t position : chosen) racks.insert(ring[position].rack);
  size_t best = ring.size();
  std::tuple<bool, size_t, size_t> best_cost;
  for (size_t i = 0; i < ring.size(); ++i) {
    if (std::find(chosen.begin(), chosen.end(), i) != chosen.end()) continue;
    const size_t others = ring.size() - 1;
    const size_t behind = (i + ring.size() - chosen.front()) % ring.size() - 1;
    const std::tuple cost(racks.count(ring[i].rack) != 0, ring[i].replicas,
                          (behind + others - shift % others) % others);
    if (best == ring.size() || cost < best_cost) std::tie(best, best_cost) = std::pair(i, cost);
  }
  return best;
}

}  // namespace

std::vector<Replicas> AssignReplicas(const std::map<BrokerId, cluster::BrokerInfo>& brokers, int32_t count,
                                     int32_t replication_factor, const std::vector<Replicas>& existing,
                                     Random* random) {
  SYNOD_CHECK(replication_factor > 0 && static_cast<size_t>(replication_factor) <= brokers.size())
      << replication_factor << " replicas on " << brokers.size() << " brokers";
  std::vector<Place> ring = RingOf(brokers);
  for (const Replicas& replicas : existing) {
    for (const BrokerId id : replicas) {
      if (const size_t position = PositionOf(ring, id); position < ring.size()) ++ring[position].replicas;
    }
  }
  size_t turn = random->Below(ring.size());
  size_t shift = random->Below(ring.size());
  if (!existing.empty()) {
    const size_t last = PositionOf(ring, existing.back().front());
    if (last < ring.size()) turn = last + 1;
    shift = existing.size() / ring.size();
  }
  std::vector<Replicas> places;
  for (int32_t i = 0; i < count; ++i, ++turn) {
    std::vector<size_t> chosen = {turn % ring.size()};
    ++ring[chosen.front()].replicas;
    while (chosen.size() < static_cast<size_t>(replication_factor)) {
      chosen.push_back(NextPlace(ring, chosen, shift + i / ring.size()));
      ++ring[chosen.back()].replicas;
    }
    Replicas& replicas = places.emplace_back();
    for (const size_t position : chosen) replicas.push_back(ring[position].id);
  }
  return places;
}

std::map<BrokerId, std::string> OfflineBrokers(const cluster::ClusterImage& image) {
  std::map<BrokerId, std::string> offline;
  for (const auto& [id, known] : image.known_brokers()) offline[id] = known.rack;
  for (const auto& [name, topic] : image.topics()) {
    for (const cluster::PartitionInfo& partition : topic.partitions) {
      for (const BrokerId id : partition.replicas) offline.try_emplace(id);
    }
  }
  for (const auto& [id, broker] : image.brokers()) offline.erase(id);
  return offline;
}

void AddOfflineReplicas(const std::map<BrokerId, cluster::BrokerInfo>& brokers,
                        const std::map<BrokerId, std::string>& offline, size_t replication_factor,
                        std::vector<Replicas>* places) {
  std::map<BrokerId, size_t> load;
  for (Replicas& replicas : *places) {
    std::set<std::string> racks;
    for (const BrokerId id : replicas) racks.insert(brokers.at(id).rack);
    while (replicas.size() < replication_factor) {
      std::set<std::tuple<bool, size_t, BrokerId>> by_cost;
      for (const auto& [id, rack] : offline) {
        if (!Contains(replicas, id)) by_cost.emplace(racks.contains(rack), load[id], id);
      }
      SYNOD_CHECK(!by_cost.empty()) << replication_factor << " replicas need more brokers";
      const BrokerId best = std::get<BrokerId>(*by_cost.begin());
      replicas.push_back(best);
      racks.insert(offline.at(best));
      ++load[best];
    }
  }
}

}  // namespace synod::broker::controller
