#include "tests/sim/brokers/cluster_outage.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::sim {

using broker::TopicPartition;

ClusterOutage::ClusterOutage(const RunParts& parts, const ClusterFacts* facts)
    : parts_(parts), facts_(*facts), random_(parts.world->random().Fork()) {}

// ---- the machines ----

std::vector<ClusterOutage::Machine> ClusterOutage::Shuffled() {
  std::vector<Machine> machines;
  for (const auto& each : *parts_.brokers) machines.push_back({each.get()});
  for (size_t i = 0; i < parts_.below->servers(); ++i) machines.push_back({nullptr, i});
  for (size_t i = machines.size(); i > 1; --i) std::swap(machines[i - 1], machines[random_.Below(i)]);
  return machines;
}

std::vector<ClusterOutage::Machine> ClusterOutage::TakeMinority(std::vector<Machine>* machines) {
  uint64_t brokers = random_.Between(1, (parts_.brokers->size() - 1) / 2);
  uint64_t servers = random_.OneIn(4) ? 0 : 1;
  std::vector<Machine> minority;
  std::erase_if(*machines, [&](const Machine& machine) {
    uint64_t& left = machine.broker != nullptr ? brokers : servers;
    if (left == 0) return false;
    --left;
    ++(*parts_.counts)[machine.broker != nullptr ? "absent brokers" : "absent coordinators"];
    minority.push_back(machine);
    return true;
  });
  return minority;
}

void ClusterOutage::Stop(const Machine& machine, bool gracefully) {
  if (machine.broker == nullptr) {
    parts_.loop->Say(absl::StrCat("coordinator ", machine.server + 1, " is switched off"));
    return parts_.below->SetPowered(machine.server, false);
  }
  SimBroker& host = *machine.broker;
  parts_.loop->Say(absl::StrCat("broker ", host.id(), gracefully ? " shuts down" : " is switched off"));
  host.SetPowered(false);
  if (gracefully) host.Leave();
  if (gracefully && host.leaving())
    parts_.loop->StepUntil(
        absl::Seconds(10), [&host] { return !host.up() || host.left(); }, /*stride=*/1);
  host.Crash(host.left() ? CrashKind::kKeepAll : CrashKind::kAny);
}

void ClusterOutage::Start(const Machine& machine) {
  if (machine.broker == nullptr) {
    parts_.loop->Say(absl::StrCat("coordinator ", machine.server + 1, " is switched on"));
    return parts_.below->SetPowered(machine.server, true);
  }
  parts_.loop->Say(absl::StrCat("broker ", machine.broker->id(), " is switched on"));
  machine.broker->SetPowered(true);
  machine.broker->Start();
}

// Sometimes for longer than a session lasts, or than an election waits.
void ClusterOutage::Pause() {
  parts_.loop->StepUntil(absl::Milliseconds(random_.Below(random_.OneIn(8) ? 5000 : 600)), nullptr);
}

void ClusterOutage::StopMinority() {
  std::vector<Machine> machines = Shuffled();
  absent_ = TakeMinority(&machines);
  for (const Machine& machine : absent_) Stop(machine, /*gracefully=*/false);
}

void ClusterOutage::CutPower() {
  ++(*parts_.counts)["power failures of all machines"];
  for (const Machine& machine : Shuffled()) Stop(machine, /*gracefully=*/false);
}

void ClusterOutage::StopAll() {
  if (random_.OneIn(3)) return CutPower();
  ++(*parts_.counts)["stops of all machines in turn"];
  std::vector<Machine> machines = Shuffled();
  const bool orderly = !random_.OneIn(3);
  if (orderly) std::ranges::stable_partition(machines, [](const Machine& each) { return each.broker != nullptr; });
  for (const Machine& machine : machines) {
    Stop(machine, orderly || random_.OneIn(2));
    if (machine.broker != nullptr) Pause();
  }
}

void ClusterOutage::StopGracefully(SimBroker& last) {
  ++(*parts_.counts)["graceful stops of all brokers"];
  for (const Machine& machine : Shuffled()) {
    if (machine.broker != nullptr && machine.broker != &last) Stop(machine, /*gracefully=*/true);
  }
  absent_ = {{&last}};
  Stop(absent_.front(), /*gracefully=*/true);
}

void ClusterOutage::RestartInTurn(absl::Duration within) {
  ++(*parts_.counts)["rolling restarts"];
  for (const Machine& machine : Shuffled()) {
    if (machine.broker == nullptr) continue;
    // One slow disk keeps its replicas behind their leaders.
    SimVolume& slow = *(*parts_.brokers)[random_.Below(parts_.brokers->size())]->volumes().front();
    slow.SetSlow(static_cast<int>(random_.Between(5, 40)));
    parts_.loop->StepUntil(absl::Milliseconds(random_.Below(600)), nullptr);
    Stop(machine, /*gracefully=*/true);
    slow.SetSlow(1);
    Start(machine);
    if (!parts_.loop->Await(within, "a rolling restart stalls", [&] { return WhyNotInSync(*machine.broker); })) return;
  }
}

std::string ClusterOutage::WhyNotInSync(const SimBroker& restarted) const {
  if (!restarted.registration().has_value()) return absl::StrCat("broker ", restarted.id(), " is not registered");
  for (const auto& [partition, state] : parts_.judge->states().states()) {
    if (state.leader == broker::kNoBroker || state.isr.size() < facts_.BrokersOf(partition).size())
      return partition.ToString() + " is under-replicated";
  }
  return "";
}

void ClusterOutage::StartAll(bool but_a_minority) {
  std::vector<Machine> machines = Shuffled();
  if (has_absent()) {
    std::erase_if(machines, [this](const Machine& each) { return each.broker == absent_.front().broker; });
  } else if (but_a_minority) {
    absent_ = TakeMinority(&machines);
  }
  for (const Machine& machine : machines) {
    Start(machine);
    if (machine.broker != nullptr) Pause();
  }
}

void ClusterOutage::StartAbsent() {
  for (const Machine& machine : std::exchange(absent_, {})) Start(machine);
}

bool ClusterOutage::has_absent() const { return !absent_.empty(); }

// ---- progress ----

bool ClusterOutage::MustServe(const TopicPartition& partition) const {
  return ObligationOf(facts_.Of(partition)).serve != Obligation::Serve::kMayWait;
}

bool ClusterOutage::AllMustServe() const {
  return std::ranges::all_of(parts_.judge->states().states(),
                             [this](const auto& each) { return MustServe(each.first); });
}

bool ClusterOutage::AllHaveEnoughReplicas() const {
  return std::ranges::all_of(parts_.judge->states().states(), [this](const auto& each) {
    const PartitionFacts facts = facts_.Of(each.first);
    return std::ranges::count(facts.replicas, true, &ReplicaFacts::running) >= facts.min_insync_replicas;
  });
}

std::vector<TopicPartition> ClusterOutage::Waiting() const {
  std::vector<TopicPartition> waiting;
  for (const auto& [partition, state] : parts_.judge->states().states()) {
    if (state.leader == broker::kNoBroker && std::ranges::any_of(facts_.Of(partition).replicas, &ReplicaFacts::running))
      waiting.push_back(partition);
  }
  return waiting;
}

std::vector<int32_t> ClusterOutage::AwaitedBrokers(const TopicPartition& partition) const {
  const auto node = parts_.below->Get(broker::cluster::RecoveryStatusPath(partition.topic));
  if (!node.has_value()) return {};
  const broker::cluster::RecoveryStatus status = *broker::cluster::DecodeRecoveryStatus(node->data);
  std::vector<int32_t> ids;
  for (const auto& [cause, indexes] : status.waiting) {
    if (std::ranges::count(indexes, partition.partition) > 0) ids.push_back(cause.first.value());
  }
  return ids;
}

bool ClusterOutage::AwaitProgress(absl::Duration within, bool with_writes) {
  std::map<TopicPartition, int64_t> lowest_ends;  // an allowed loss lowers what counts as acknowledged
  std::set<TopicPartition> served;
  const auto why_not = [&] {
    std::string why;
    for (const auto& [partition, state] : parts_.judge->states().states()) {
      const int64_t end = parts_.truth->acknowledged_end(partition);
      int64_t& lowest = lowest_ends.try_emplace(partition, end).first->second;
      lowest = std::min(lowest, end);
      if (served.contains(partition)) continue;
      // The controller has yet to notice that the leader is gone.
      const bool stale =
          state.leader != broker::kNoBroker && facts_.RegisteredFor(state.leader) == absl::ZeroDuration();
      if (!stale && !MustServe(partition)) continue;
      std::string own = parts_.judge->Unsettled(partition);
      if (own.empty() && with_writes && end == lowest) own = partition.ToString() + " acknowledges nothing";
      own.empty() ? void(served.insert(partition)) : void(why = own);
    }
    for (const TopicPartition& partition : Waiting()) {
      if (why.empty() && AwaitedBrokers(partition).empty()) why = partition.ToString() + " names no broker to wait for";
    }
    return why;
  };
  const std::string what = "no progress without an operator";
  if (!parts_.loop->Await(within, what, why_not)) return false;
  // Elections that the model does not demand, as with one of two replicas, change what it demands.
  if (!AllMustServe() && AllHaveEnoughReplicas()) {
    parts_.loop->StepUntil(std::min(facts_.absent_wait(), absl::Seconds(4)) + absl::Seconds(1),
                           [this] { return AllMustServe(); });
    parts_.loop->Await(within, what, why_not);
  }
  if (has_absent()) (*parts_.counts)["partitions that served without a minority"] += served.size();
  (*parts_.counts)["partitions that named what they wait for"] += Waiting().size();
  return parts_.loop->ok() && AllMustServe();
}

void ClusterOutage::JudgeServingLogs(absl::Duration within) {
  std::vector<TopicPartition> serving;
  const auto intact = [](const ReplicaFacts& each) {
    return !each.running || each.disk == ReplicaFacts::Disk::kIntact;
  };
  for (const auto& [partition, state] : parts_.judge->states().states()) {
    if (MustServe(partition) && std::ranges::all_of(facts_.Of(partition).replicas, intact))
      serving.push_back(partition);
  }
  for (const TopicPartition& partition : serving) {
    const auto why_not = [&] { return parts_.judge->Exists(partition) ? parts_.judge->Unsettled(partition) : ""; };
    if (parts_.loop->Await(within, "it does not stay settled", why_not) && parts_.judge->Exists(partition))
      parts_.judge->JudgeLog(partition);
  }
}

}  // namespace synod::sim
