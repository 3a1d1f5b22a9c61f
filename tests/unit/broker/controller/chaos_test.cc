// Controllers under faults, from seeds: what must never happen is judged at every write; when the faults end, all must
// be as it should.
#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/election.h"
#include "gtest/gtest.h"
#include "tests/support/search_share.h"
#include "tests/support/state_judge.h"
#include "tests/unit/broker/controller/small_cluster.h"

namespace synod::broker::controller {
namespace {

constexpr int kBrokers = 4;

class Chaos {
 public:
  explicit Chaos(uint64_t seed)
      : random_(seed), cluster_(seed, {absl::Microseconds(100), absl::Milliseconds(20), absl::Seconds(3)}) {
    cluster_.options.leader_rebalance_interval = absl::Seconds(5);
    cluster_.ensemble.Observe([this](const auto& changes, int64_t) {
      judge_.See(changes);
      EXPECT_EQ(judge_.violation(), "");
    });
    for (int id = 1; id <= kBrokers; ++id) cluster_.Start(id);
  }

  void Step() {
    const int id = static_cast<int>(random_.Between(1, kBrokers));
    const std::string topic = absl::StrCat("t", random_.Below(3));
    const bool exists = cluster_.ensemble.Get(cluster::TopicPath(topic)).has_value();
    if (!cluster_.Running(id)) {
      cluster_.Start(id, random_.OneIn(6) ? absl::StrCat("disk-", id, "-", ++disks_) : "");
    } else {
      Disturb(id);
    }
    switch (random_.Below(8)) {
      case 0:
      case 1:
        if (!exists) cluster_.CreateTopic(topic, Places());
        break;
      case 2:
        if (exists && random_.OneIn(2)) cluster_.DeleteTopic(topic);
        break;
      case 3:
        if (exists) Move(topic);
        break;
      case 4:
        AskForElections(topic);
        break;
      default:
        break;
    }
    cluster_.RunFor(absl::Milliseconds(random_.Below(random_.OneIn(4) ? 4000 : 300)));
  }

  void EndFaults() {
    for (int id = 1; id <= kBrokers; ++id) {
      if (cluster_.Running(id) && cluster_.broker(id).leaving) cluster_.Kill(id);
      if (!cluster_.Running(id)) cluster_.Start(id);
      sim::MemoryEnsemble::Client& client = *cluster_.broker(id).client;
      client.lose_one_in = client.refuse_one_in = client.repeat_one_in = 0;
      client.HoldImage(false);
      client.Heal();
    }
    cluster_.RunFor(absl::Seconds(30));
  }

  void ExpectAllIsWell() {
    int acting = 0;
    for (int id = 1; id <= kBrokers; ++id) acting += cluster_.broker(id).controller->acting() ? 1 : 0;
    EXPECT_EQ(acting, 1);
    const cluster::ClusterImage& image = cluster_.broker(1).image;
    EXPECT_EQ(image.brokers().size(), static_cast<size_t>(kBrokers));
    EXPECT_TRUE(image.deletions().empty());
    EXPECT_EQ(image.elections().version, -1);
    EXPECT_TRUE(image.problems().empty());
    EXPECT_TRUE(ReassignSlotsIsDone());
    for (const auto& [name, topic] : image.topics()) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const TopicPartition partition{name, static_cast<int32_t>(i)};
        ExpectPartitionIsWell(absl::StrCat(partition.ToString(), " ", cluster_.StateText(partition)),
                              topic.partitions[i], image.brokers());
      }
    }
  }

 private:
  void Disturb(int id) {
    sim::MemoryEnsemble::Client& client = *cluster_.broker(id).client;
    switch (random_.Below(9)) {
      case 0:
      case 1:
        return cluster_.Kill(id);
      case 2:
        return client.cut() ? client.Heal() : client.Cut();
      case 3:
        return client.Expire();
      case 4:
        return client.HoldImage(random_.OneIn(2));
      case 5:
        client.lose_one_in = random_.OneIn(2) ? 3 : 0;
        client.refuse_one_in = random_.OneIn(2) ? 3 : 0;
        client.repeat_one_in = random_.OneIn(2) ? 3 : 0;
        return;
      case 6:
        if (cluster_.ensemble.Get(cluster::BrokerPath(BrokerId(id))).has_value()) cluster_.Leave(id);
        return;
      default:
        return client.Heal();
    }
  }

  std::vector<int> SomeBrokers() {
    std::vector<int> ids;
    const size_t count = random_.Between(1, 3);
    while (ids.size() < count) {
      const int id = static_cast<int>(random_.Between(1, kBrokers));
      if (std::find(ids.begin(), ids.end(), id) == ids.end()) ids.push_back(id);
    }
    return ids;
  }
  std::vector<std::vector<int>> Places() {
    std::vector<std::vector<int>> places(random_.Between(1, 6));
    for (std::vector<int>& replicas : places) replicas = SomeBrokers();
    return places;
  }

  // Begins a reassignment of one partition, or cancels the one that runs.
  void Move(const std::string& topic) {
    cluster_.ChangeTopic(topic, [this](cluster::TopicInfo* info) {
      cluster::PartitionInfo& partition = info->partitions[random_.Below(info->partitions.size())];
      const auto without = [](std::vector<BrokerId> ids, const std::vector<BrokerId>& others) {
        std::erase_if(ids, [&](BrokerId id) { return std::find(others.begin(), others.end(), id) != others.end(); });
        return ids;
      };
      if (!partition.adding.empty() || !partition.removing.empty()) {
        partition.replicas = without(partition.replicas, partition.adding);
        partition.adding.clear();
        partition.removing.clear();
        return;
      }
      std::vector<BrokerId> target;
      for (const int id : SomeBrokers()) target.push_back(BrokerId(id));
      partition.adding = without(target, partition.replicas);
      partition.removing = without(partition.replicas, target);
      partition.replicas = target;
      partition.replicas.insert(partition.replicas.end(), partition.removing.begin(), partition.removing.end());
    });
  }

  void AskForElections(const std::string& topic) {
    cluster::ClusterImage::Elections elections;
    for (int32_t i = 0; i < 6; ++i) elections.preferred.insert({topic, i});
    cluster::Write ask =
        cluster::Write::Put(std::string(cluster::kPreferredElectionPath), cluster::EncodeElections(elections));
    ask.make_parents = true;
    cluster_.ensemble.Commit({ask});
  }

  bool ReassignSlotsIsDone() {
    const cluster::ClusterImage& image = cluster_.broker(1).image;
    for (const cluster::GroupSlot& slot : cluster_.Slots()) {
      const cluster::BrokerInfo* owner = image.broker(slot.broker);
      if (owner == nullptr || owner->registration != slot.registration) return false;
    }
    return true;
  }

  static void ExpectPartitionIsWell(const std::string& name, const cluster::PartitionInfo& partition,
                                    const Brokers& brokers) {
    ASSERT_TRUE(partition.state.has_value()) << name;
    const cluster::PartitionState& state = *partition.state;
    if (state.leader == kNoBroker) {
      for (const BrokerId id : state.isr) {
        EXPECT_NE(state.registrations.at(id).log_dir_id, brokers.at(id).registration.log_dir_id)
            << name << ": " << id << " could lead";
      }
      return;
    }
    EXPECT_TRUE(partition.adding.empty() && partition.removing.empty()) << name;
    for (const BrokerId id : partition.replicas)
      EXPECT_TRUE(InSyncNow(partition, brokers.at(id))) << name << ": " << id;
    EXPECT_EQ(state.isr.size(), partition.replicas.size()) << name;
    EXPECT_EQ(state.leader, partition.replicas.front()) << name;
  }

  Random random_;
  sim::StateJudge judge_;
  SmallCluster cluster_;
  int disks_ = 0;
};

TEST(ControllerChaos, B3HoldsAtEveryWriteAndAllSettlesWhenFaultsEnd) {
  const char* one = std::getenv("SYNOD_SEED");
  const uint64_t first = one == nullptr ? 1 : std::strtoull(one, nullptr, 10);
  for (uint64_t seed = first; seed < first + (one == nullptr ? SearchShare(150) : 1) && !::testing::Test::HasFailure();
       ++seed) {
    SCOPED_TRACE(absl::StrCat("SYNOD_SEED=", seed));
    Chaos chaos(seed);
    for (int step = 0; step < 100 && !::testing::Test::HasFailure(); ++step) chaos.Step();
    if (::testing::Test::HasFailure()) break;
    chaos.EndFaults();
    chaos.ExpectAllIsWell();
  }
}

}  // namespace
}  // namespace synod::broker::controller
