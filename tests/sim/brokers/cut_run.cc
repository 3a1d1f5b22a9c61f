#include "tests/sim/brokers/cut_run.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/sim/brokers/administrator.h"
#include "tests/sim/brokers/group_member.h"
#include "tests/sim/brokers/loss_checker.h"
#include "tests/sim/brokers/producer.h"
#include "tests/sim/brokers/run_parts.h"

namespace synod::sim {
namespace {

using broker::BrokerId;
using broker::TopicPartition;

constexpr NodeNumber kCutClients = 100;
constexpr int32_t kCutPartitions = 4;
// A report, a handover that times out and the removal of the old leader follow each other.
constexpr absl::Duration kTimeToAdapt = absl::Seconds(16);
constexpr absl::Duration kTimeWatched = absl::Seconds(7);
constexpr absl::Duration kTimeToSettle = absl::Seconds(60);

class CutRun {
 public:
  explicit CutRun(const RunOptions& options) : options_(options) {
    broker::BrokerOptions common;
    common.leader_rebalance_interval = absl::Seconds(3);
    common.group_initial_rebalance_delay = absl::Milliseconds(100);
    common.group_session_timeout_min = absl::Seconds(1);
    common.peer_timeout = absl::Seconds(3);
    common.absent_replica_wait = absl::Seconds(3);
    // With a short lag time, a leader has removed its followers before they report it.
    common.removes_silent_followers = random_.OneIn(2);
    if (!common.removes_silent_followers) common.replica_lag_time_max = absl::Milliseconds(random_.Between(800, 4000));
    for (int id = 1; id <= count_; ++id)
      brokers_.push_back(std::make_unique<SimBroker>(&world_, &network_, below_.get(), id, common));
    for (int32_t index = 0; index < kCutPartitions; ++index) partitions_.push_back({"alpha", index});
  }

  RunResult Run() {
    if (Begin()) {
      Cut();
      loop_.StepUntil(kTimeToAdapt, nullptr);
      Watch();
      JudgeSlots();
      Finish();
    }
    ++counts_["runs with lasting cuts"];
    return {loop_.ok() ? "" : "with lasting cuts: " + loop_.failure(), counts_, world_.events(), world_.trace()};
  }

 private:
  bool Begin() {
    for (const auto& each : brokers_) each->Start();
    admin_.Create("alpha", kCutPartitions, 3);
    if (!loop_.Await(kTimeToSettle, "it does not begin",
                     [this] { return judge_.topics_born() == 0 ? "the topic is missing" : judge_.Unsettled(); }))
      return false;
    for (const TopicPartition& partition : partitions_) {
      StartProducer(partition, Promise::kExactlyOnce);
      if (random_.OneIn(2)) StartProducer(partition, Promise::kMayBeLost);
    }
    member_ = std::make_unique<GroupMember>(&world_, &network_, kCutClients, count_, &truth_,
                                            absl::StrCat("readers-", random_.Below(100)), partitions_,
                                            [this](const std::string&, const TopicPartition& partition,
                                                   int64_t offset) { committed_[partition] = offset; });
    member_->Start();
    loop_.StepUntil(absl::Milliseconds(random_.Between(500, 2000)), nullptr);
    return true;
  }

  void StartProducer(const TopicPartition& partition, Promise promise) {
    const ProducerOptions options{partition, promise, absl::Milliseconds(random_.Between(100, 400))};
    producers_.push_back(std::make_unique<SimProducer>(&world_, &network_, kCutClients, count_, &truth_, options));
    producers_.back()->Start();
  }

  // ---- the cuts ----

  enum class Shape : uint8_t { kPair, kOneDirection, kAlone, kInbound, kAll, kAny, kEnsemble };

  bool IsInShape(Shape shape, int one, int other, int caller, int callee) {
    switch (shape) {
      case Shape::kPair:
        return std::minmax(caller, callee) == std::minmax(one, other);
      case Shape::kOneDirection:
        return caller == other && callee == one;
      case Shape::kAlone:
        return caller == one || callee == one;
      case Shape::kInbound:
        return callee == one;
      case Shape::kAll:
        return true;
      case Shape::kAny:
        return random_.OneIn(3);
      case Shape::kEnsemble:
        break;
    }
    return false;
  }

  void Cut() {
    const auto shape = static_cast<Shape>(random_.Below(static_cast<uint64_t>(Shape::kEnsemble) + 1));
    const int one = static_cast<int>(random_.Between(1, static_cast<uint64_t>(count_))), other = one % count_ + 1;
    if (shape == Shape::kEnsemble) {
      loop_.Say(absl::StrCat("broker ", one, " loses the ensemble"));
      without_ensemble_ = one;
      return parts_.broker(BrokerId(one)).session()->Cut();
    }
    const bool in_two_steps = random_.OneIn(3);
    for (const bool first_step : {true, false}) {
      for (int caller = 1; caller <= count_; ++caller) {
        for (int callee = 1; callee <= count_; ++callee) {
          const bool now = (!in_two_steps || caller == other || callee == other) == first_step;
          if (caller == callee || !now || !IsInShape(shape, one, other, caller, callee)) continue;
          loop_.Say(absl::StrCat("broker ", caller, " cannot connect to broker ", callee));
          network_.BlockCalls(caller, callee);
        }
      }
      if (first_step && in_two_steps) loop_.StepUntil(absl::Milliseconds(random_.Below(8000)), nullptr);
    }
  }

  // ---- what must hold while they last ----

  bool MustServe(const TopicPartition& partition) const {
    const std::vector<BrokerId>& replicas = judge_.ReplicasOf(partition);
    return std::ranges::any_of(replicas, [&](BrokerId one) {
      return std::ranges::any_of(replicas, [&](BrokerId other) {
        return one != other && one.value() != without_ensemble_ && other.value() != without_ensemble_ &&
               !network_.Blocked(one.value(), other.value()) && !network_.Blocked(other.value(), one.value());
      });
    });
  }

  bool LeadsWithoutEnsemble(const TopicPartition& partition) const {
    if (without_ensemble_ == 0) return false;
    const auto* const replica =
        parts_.broker(BrokerId(without_ensemble_)).node()->replicas()->Find(partition.topic, partition.partition);
    return replica != nullptr && replica->leadership() != nullptr;
  }

  void Watch() {
    const auto states = judge_.states().states();
    std::map<TopicPartition, int64_t> ends;
    for (const TopicPartition& partition : partitions_) ends[partition] = truth_.acknowledged_end(partition);
    loop_.StepUntil(kTimeWatched, nullptr);
    for (const TopicPartition& partition : partitions_) {
      const std::string name = partition.ToString();
      if (judge_.states().states().at(partition).leader != states.at(partition).leader)
        loop_.Fail("the leadership of " + name + " keeps moving (B50)");
      if (LeadsWithoutEnsemble(partition) && states.at(partition).leader != BrokerId(without_ensemble_))
        loop_.Fail("the replaced leader of " + name + " keeps its clients (B51)");
      if (!MustServe(partition)) continue;
      ++counts_["partitions that served under a lasting cut"];
      if (truth_.acknowledged_end(partition) <= ends[partition]) loop_.Fail(name + " takes no writes (B49, B50)");
      if (committed_[partition] <= ends[partition]) loop_.Fail("the group makes no progress in " + name + " (B51)");
    }
    for (const auto& each : brokers_) {
      for (const BrokerId other : each->node()->disk_report().unreachable) {
        if (!network_.Blocked(each->id(), other.value()))
          loop_.Fail(absl::StrCat("broker ", each->id(), " reports broker ", other.value(), " as unreachable (B48)"));
      }
    }
  }

  void JudgeSlots() {
    std::set<BrokerId> cut;
    for (const auto& each : brokers_) {
      for (const BrokerId other : each->node()->disk_report().unreachable) cut.insert({BrokerId(each->id()), other});
    }
    for (int32_t slot = 0; slot < broker::cluster::kGroupSlots && std::ssize(cut) < count_; ++slot) {
      const auto owner = broker::cluster::DecodeGroupSlot(below_->Get(broker::cluster::GroupSlotPath(slot))->data, 0);
      if (cut.contains(owner->broker)) loop_.Fail(absl::StrCat("slot ", slot, " stays behind a cut link (B52)"));
    }
  }

  void Finish() {
    loop_.Say("the cuts end");
    network_.HealAll();
    for (const auto& each : brokers_) each->session()->Heal();
    for (const auto& producer : producers_) producer->Drain();
    const auto why_not = [this]() -> std::string {
      for (const auto& producer : producers_) {
        if (!producer->Idle()) return producer->ToString();
      }
      for (const auto& each : brokers_) {
        if (!each->node()->disk_report().unreachable.empty()) return "a report of an unreachable broker stays (B48)";
      }
      return judge_.Unsettled();
    };
    if (loop_.Await(kTimeToSettle, "not quiet after the cuts", why_not)) judge_.JudgeLogs();
    FailOnViolation(parts_);
  }

  const RunOptions options_;
  World world_{options_.seed};
  RunLoop loop_{&world_, options_.verbose, [this] { FailOnViolation(parts_); }};
  Random random_ = world_.random().Fork();
  const int count_ = options_.machines != 0 ? options_.machines : static_cast<int>(random_.Between(3, 4));
  BrokerNetwork network_{&world_};
  const std::unique_ptr<EnsembleBelow> below_ = MakeBelow(options_.seed / kCutSeedStride, &world_);
  RecordTruth truth_;
  RunCounts counts_;
  ClusterJudge::Brokers brokers_;
  ClusterJudge judge_{&world_, below_.get(), &brokers_, &truth_};
  const RunParts parts_{&world_, &loop_, &network_, below_.get(), &brokers_, &judge_, &truth_, &counts_};
  ClusterFacts facts_{parts_};
  LossChecker losses_{parts_, &facts_};
  Administrator admin_{&world_, &network_, kCutClients, count_, {}, ""};
  std::vector<TopicPartition> partitions_;
  std::vector<std::unique_ptr<SimProducer>> producers_;
  std::unique_ptr<GroupMember> member_;
  std::map<TopicPartition, int64_t> committed_;  // by the group
  int without_ensemble_ = 0;
};

}  // namespace

RunResult RunWithCuts(const RunOptions& options) { return CutRun(options).Run(); }

}  // namespace synod::sim
