#include "tests/exhaustive/outages/cluster.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/record_batch.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/check.h"

namespace synod::sim {
namespace {

constexpr NodeNumber kOutageClient = 100;
// Used once, so it has no connection that a power failure left half open.
constexpr int kElectionLane = 1000;
constexpr absl::Duration kProduceTimeout = absl::Milliseconds(100);
constexpr absl::Duration kStepTimeout = absl::Seconds(10);

}  // namespace

OutageCluster::OutageCluster(uint64_t seed) : world_(seed), client_(&network_, kOutageClient, &client_loop_) {
  for (int id = 1; id <= kOutageBrokers; ++id) {
    brokers_.push_back(std::make_unique<SimBroker>(&world_, &network_, &ensemble_, id, broker::BrokerOptions()));
    for (const auto& volume : brokers_.back()->volumes()) volume->Calm();
  }
  ensemble_.Observe([this](const std::vector<broker::cluster::ZnodeChange>& changes) {
    for (const broker::cluster::ZnodeChange& change : changes) See(change);
  });
}

// ---- machines ----

bool OutageCluster::Form(int controller) {
  Start(controller);
  Run(absl::Milliseconds(500));
  for (int id = 1; id <= kOutageBrokers; ++id) Start(id);
  Run(absl::Milliseconds(500));
  CreateTopic("two", 2);
  CreateTopic("one", 1);
  Run(absl::Seconds(1));
  return std::ranges::all_of(partitions_, [this](const Partition& partition) {
    return HasLeader(partition) && partition.state.isr.size() == kOutageBrokers;
  });
}

void OutageCluster::CreateTopic(const std::string& topic, int min_insync_replicas) {
  broker::protocol::CreateTopicsRequest request;
  request.topics = {{topic, -1, -1}};
  request.topics[0].configs = {{"min.insync.replicas", absl::StrCat(min_insync_replicas)}};
  std::vector<int32_t> replicas = {1, 2, 3};
  do {
    const auto index = static_cast<int32_t>(request.topics[0].assignments.size());
    request.topics[0].assignments.push_back({index, replicas});
    partitions_.push_back({.name = {topic, index}, .min_insync_replicas = min_insync_replicas});
  } while (std::ranges::next_permutation(replicas).found);
  client_.Call(1, client_.IdleLane(1, 0), request, 5, kStepTimeout, [](const auto&) {});
}

void OutageCluster::Start(int machine) { machine == kEnsembleMachine ? ensemble_.Start() : BrokerAt(machine).Start(); }

bool OutageCluster::Stop(int machine, bool clean) {
  Send(All(), -1);
  Run(absl::Microseconds(world_.random().Between(300, 5000)));
  if (machine == kEnsembleMachine) {
    ensemble_.Stop();
  } else {
    SimBroker& stopping = BrokerAt(machine);
    LookAt(machine);
    if (clean) stopping.Leave();
    if (clean && !RunUntil(kStepTimeout, [&stopping] { return stopping.left(); })) return false;
    stopping.Crash(CrashKind::kAny);
  }
  Run(4 * StoppableEnsemble::kDisconnectGrace);  // the others notice
  return true;
}

OutageCluster::DiskCopy OutageCluster::CopyDisk(int id) {
  DiskCopy copy;
  for (const auto& volume : BrokerAt(id).volumes()) copy.volumes.emplace_back(*volume);
  for (const Partition& partition : partitions_) copy.synced.push_back(LogOf(partition, id, /*only_synced=*/true));
  return copy;
}

void OutageCluster::RestoreDisk(int id, const DiskCopy& copy) {
  for (size_t i = 0; i < copy.volumes.size(); ++i) BrokerAt(id).RollBack(*BrokerAt(id).volumes()[i], copy.volumes[i]);
  for (size_t i = 0; i < partitions_.size(); ++i)
    partitions_[i].replicas.at(id - 1) = {ReplicaFacts::Disk::kOutdated, copy.synced[i]};
}

void OutageCluster::EmptyDisk(int id) {
  BrokerAt(id).Wipe();
  for (Partition& partition : partitions_) partition.replicas.at(id - 1) = {ReplicaFacts::Disk::kEmpty, {}};
}

// ---- requests ----

void OutageCluster::Send(const std::vector<const Partition*>& partitions, int16_t acks) {
  using broker::protocol::ProduceResponse;
  const std::string value = absl::StrCat("record ", ++values_);
  const std::string batch = broker::BatchBuilder().Add("key", value, 1'700'000'000'000).Build();
  std::map<NodeNumber, broker::protocol::ProduceRequest> requests;
  for (const Partition* partition : partitions) {
    if (!HasLeader(*partition)) continue;
    auto& topics = requests[partition->state.leader.value()].topic_data;
    if (topics.empty() || topics.back().name != partition->name.topic) topics.push_back({partition->name.topic, {}});
    topics.back().partition_data.push_back({partition->name.partition, batch});
  }
  const auto note = [this, acks, value](const absl::StatusOr<const ProduceResponse*>& answer) {
    --unanswered_;
    if (!answer.ok() || acks != -1) return;
    for (const auto& topic : (*answer)->responses) {
      for (const auto& result : topic.partition_responses) {
        if (result.error_code == 0)
          Find({topic.name, result.index}).acknowledged.push_back({result.base_offset, value});
      }
    }
  };
  for (auto& [leader, request] : requests) {
    request.acks = acks;
    request.timeout_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(kProduceTimeout));
    ++unanswered_;
    client_.Call(leader, client_.IdleLane(leader, 0), request, 9, 2 * kProduceTimeout, note);
  }
}

void OutageCluster::Write(const std::vector<const Partition*>& partitions, int16_t acks) {
  Send(partitions, acks);
  SYNOD_CHECK(RunUntil(kStepTimeout, [this] { return unanswered_ == 0; })) << "a request outlasts its timeout";
}

void OutageCluster::WriteToAll(int16_t acks) { Write(All(), acks); }

void OutageCluster::RecoverWithout(const std::string& topic, const std::set<int32_t>& brokers) {
  const std::string path = broker::cluster::RecoveryStatusPath(topic);
  const std::string status = ensemble_.Get(path).value().data;
  const auto data = broker::cluster::AddBrokersToLeaveOut(status, {brokers.begin(), brokers.end()},
                                                          broker::cluster::DecodeRecoveryStatus(status).value());
  ensemble_.znodes().Commit({broker::cluster::Write::Put(path, data.value())});
}

void OutageCluster::ElectUncleanly(const std::vector<const Partition*>& partitions) {
  broker::protocol::ElectLeadersRequest request;
  request.election_type = 1;
  auto& topics = request.topic_partitions.emplace();
  for (const Partition* partition : partitions) {
    if (topics.empty() || topics.back().topic != partition->name.topic) topics.push_back({partition->name.topic, {}});
    topics.back().partitions.push_back(partition->name.partition);
  }
  const int id = (*std::ranges::find_if(brokers_, [](const auto& each) { return each->up(); }))->id();
  client_.Call(id, kElectionLane, request, 1, kStepTimeout, [](const auto&) {});
}

// ---- time ----

void OutageCluster::Run(absl::Duration time) {
  RunUntil(time, [] { return false; });
}

bool OutageCluster::RunUntil(absl::Duration within, const std::function<bool()>& done) {
  const auto over = std::make_shared<bool>(false);
  world_.At(within, [over] { *over = true; });
  while (!done()) {
    if (*over) return false;
    world_.Step();
  }
  return true;
}

// ---- the truth ----

OutageCluster::Partition& OutageCluster::Find(const broker::TopicPartition& name) {
  return *std::ranges::find(partitions_, name, &Partition::name);
}

std::vector<const OutageCluster::Partition*> OutageCluster::All() const {
  std::vector<const Partition*> all;
  all.reserve(partitions_.size());
  for (const Partition& partition : partitions_) all.push_back(&partition);
  return all;
}

void OutageCluster::See(const broker::cluster::ZnodeChange& change) {
  const broker::cluster::ImagePath path = broker::cluster::ParseImagePath(change.path);
  if (path.kind != broker::cluster::ImagePath::Kind::kPartitionState) return;
  Partition& partition = Find({std::string(path.name), path.number});
  partition.state = broker::cluster::DecodePartitionState(change.data.value(), change.version).value();
  std::vector<int32_t> isr;
  isr.reserve(partition.state.isr.size());
  for (const broker::BrokerId id : partition.state.isr) isr.push_back(id.value());
  partition.counted.OnInSyncSet(isr, partition.min_insync_replicas);
}

PartitionFacts OutageCluster::FactsOf(const Partition& partition, const std::vector<int>& starting) const {
  const std::vector<Record>& records = partition.acknowledged;
  PartitionFacts facts{.min_insync_replicas = partition.min_insync_replicas, .acknowledged_end = std::ssize(records)};
  for (int id = 1; id <= kOutageBrokers; ++id) {
    const Replica& replica = partition.replicas.at(id - 1);
    const auto lacks = std::ranges::find_if(records, [&](const Record& each) { return !each.IsIn(replica.synced); });
    facts.replicas.push_back({.running = BrokerAt(id).up() || std::ranges::count(starting, id) > 0,
                              .disk = replica.disk,
                              .in_sync = broker::Contains(partition.state.isr, broker::BrokerId(id)),
                              .counted = partition.counted.contains(id),
                              .end = lacks - records.begin()});
  }
  return facts;
}

void OutageCluster::LookAt(int id) {
  for (Partition& partition : partitions_) {
    Replica& replica = partition.replicas.at(id - 1);
    replica.synced = LogOf(partition, id, /*only_synced=*/true);
    if (HasLeader(partition) && IsInSync(partition, broker::BrokerId(id))) replica.disk = ReplicaFacts::Disk::kIntact;
  }
}

void OutageCluster::LookAtReplicas() {
  for (int id = 1; id <= kOutageBrokers; ++id) {
    if (BrokerAt(id).up()) LookAt(id);
  }
}

bool OutageCluster::IsInSync(const Partition& partition, broker::BrokerId id) const {
  const auto member = partition.state.registrations.find(id);
  return member != partition.state.registrations.end() && BrokerAt(id.value()).registration() == member->second;
}

std::set<int32_t> OutageCluster::AwaitedBrokers(const Partition& partition) const {
  const auto znode = ensemble_.Get(broker::cluster::RecoveryStatusPath(partition.name.topic));
  if (!znode.has_value()) return {};
  const broker::cluster::RecoveryStatus status = broker::cluster::DecodeRecoveryStatus(znode->data).value();
  std::set<int32_t> brokers;
  for (const auto& [cause, indexes] : status.waiting) {
    if (std::ranges::count(indexes, partition.name.partition) > 0) brokers.insert(cause.first.value());
  }
  return brokers;
}

OutageCluster::Log OutageCluster::LogOf(const Partition& partition, int id, bool only_synced) const {
  const auto* const replica = BrokerAt(id).node()->replicas()->Find(partition.name.topic, partition.name.partition);
  if (replica == nullptr) return {};
  const int64_t end =
      only_synced ? BrokerAt(id).HeldEnd(replica->topic_id(), partition.name.partition) : replica->log()->end_offset();
  const std::string bytes = BrokerAt(id).Bytes(partition.name, end).value();
  Log log;
  for (std::string_view rest = bytes; !rest.empty();) {
    const auto header = broker::BatchHeader::Decode(rest);
    broker::RecordReader records(rest.substr(0, header.size_bytes()).substr(broker::kBatchHeaderBytes));
    for (broker::Record record; records.Next(&record);)
      log[header.base_offset + record.offset_delta] = record.value.value_or("");
    rest.remove_prefix(header.size_bytes());
  }
  return log;
}

std::string OutageCluster::Fatal() const {
  for (const auto& each : brokers_) {
    if (each->fatal().has_value()) return each->fatal().value();
  }
  return "";
}

}  // namespace synod::sim
