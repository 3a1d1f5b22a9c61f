#include "tests/unit/broker/controller/small_cluster.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/controller/election.h"
#include "coordinator/base/check.h"

namespace synod::broker::controller {

using cluster::PartitionState;
using cluster::Write;
using cluster::WriteOutcome;
using cluster::WriteResult;
using sim::SessionEvent;

SmallCluster::SmallCluster(uint64_t seed, sim::EnsembleOptions ensemble_options)
    : ensemble(&loop, &clock, seed, ensemble_options), random_(seed) {}

SmallCluster::~SmallCluster() = default;

void SmallCluster::Start(int id, const std::string& log_dir_id) {
  SYNOD_CHECK(!Running(id));
  if (!log_dir_id.empty() || log_dirs_[id].empty()) {
    log_dirs_[id] = log_dir_id.empty() ? absl::StrCat("disk-", id) : log_dir_id;
  }
  auto made = std::make_unique<Broker>();
  Broker* broker = made.get();
  broker->options = options;
  broker->options.id = BrokerId(id);
  broker->log_dir_id = log_dirs_[id];
  broker->client = ensemble.NewClient();
  broker->controller = std::make_unique<Controller>(
      Controller::Parts{&broker->options, &broker->image, broker->client.get(), &clock, &loop, random_.Fork()});
  broker->client->OnSession([this, broker, id](SessionEvent event) {
    if (event == SessionEvent::kLost) {
      broker->session_good = false;
      return broker->controller->OnSessionLost();
    }
    broker->session_good = true;
    if (event == SessionEvent::kNew) Register(id);
    broker->controller->OnSessionBack();
  });
  broker->client->Follow(&broker->image, [this, broker, id](const cluster::ImageDelta& delta) {
    broker->controller->OnImage(delta);
    Lead(id);
  });
  brokers_[id] = std::move(made);
  Register(id);
}

void SmallCluster::Kill(int id) {
  broker(id).controller.reset();
  broker(id).client.reset();
  brokers_.erase(id);
}

// Its own stale node goes with the same transaction (B2).
void SmallCluster::Register(int id) {
  Broker& self = broker(id);
  cluster::BrokerInfo info;
  info.registration.log_dir_id = self.log_dir_id;
  info.endpoints = {{"PLAINTEXT", "host", 9092}};
  info.leaving = self.leaving;
  // These brokers have no logs to report.
  info.features = cluster::SupportedFeatures({std::string(cluster::kLogComparisonFeature)});
  const std::string path = cluster::BrokerPath(BrokerId(id));
  std::vector<Write> writes = {Write::DeleteTree(path), Write::Create(path, cluster::EncodeBroker(info, 0))};
  writes.back().ephemeral = true;
  writes.back().make_parents = true;
  self.client->Commit(std::move(writes), [this, id, session = self.client->session()](const WriteOutcome& outcome) {
    if (outcome.result == WriteResult::kDone) return;
    loop.PostAfter(absl::Milliseconds(100), [this, id, session] {
      if (Running(id) && broker(id).client->session() == session) Register(id);
    });
  });
}

void SmallCluster::Leave(int id) {
  broker(id).leaving = true;
  const std::string path = cluster::BrokerPath(BrokerId(id));
  const cluster::Value now = *ensemble.Get(path);
  cluster::BrokerInfo info = *cluster::DecodeBroker(now.data, BrokerId(id), now.czxid);
  info.leaving = true;
  ensemble.Commit({Write::Set(path, cluster::EncodeBroker(info, 0), -1)});
}

int SmallCluster::ActingController() const {
  for (const auto& [id, broker] : brokers_) {
    if (broker->controller->acting()) return id;
  }
  return 0;
}

// Looks at every partition that the broker leads for followers to take in.
void SmallCluster::Lead(int id) {
  if (catch_up == absl::ZeroDuration()) return;
  for (const auto& [name, topic] : broker(id).image.topics()) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const TopicPartition partition{name, static_cast<int32_t>(i)};
      if (WithFollowers(id, partition).has_value()) TakeInLater(id, partition);
    }
  }
}

void SmallCluster::TakeInLater(int id, const TopicPartition& name) {
  loop.PostAfter(catch_up, [this, id, name] {
    if (Running(id)) TakeIn(id, name);
  });
}

std::optional<PartitionState> SmallCluster::WithFollowers(int id, const TopicPartition& name) {
  const cluster::ClusterImage& image = broker(id).image;
  const cluster::PartitionInfo* partition = image.partition(name);
  const cluster::BrokerInfo* self = image.broker(BrokerId(id));
  if (self == nullptr || !partition->state.has_value() || partition->state->leader != self->id) return std::nullopt;
  if (!InSyncNow(*partition, *self) || image.topic(name.topic)->deleting) return std::nullopt;
  // Who is there now is in sync, or catches up at once; who is not is taken out.
  PartitionState next = *partition->state;
  next.isr.clear();
  next.registrations.clear();
  std::vector<BrokerId> candidates = partition->replicas;
  if (std::find(candidates.begin(), candidates.end(), self->id) == candidates.end()) candidates.push_back(self->id);
  for (const BrokerId id : candidates) {
    const cluster::BrokerInfo* broker = image.broker(id);
    if (broker == nullptr || (broker->leaving && !InSyncNow(*partition, *broker))) continue;
    next.registrations[id] = broker->registration;
    next.isr.push_back(id);
  }
  const auto in_order = [](std::vector<BrokerId> ids) { return std::set<BrokerId>(ids.begin(), ids.end()); };
  const bool same =
      in_order(next.isr) == in_order(partition->state->isr) && next.registrations == partition->state->registrations;
  return same ? std::nullopt : std::optional(next);
}

void SmallCluster::TakeIn(int id, const TopicPartition& name) {
  const cluster::ClusterImage& image = broker(id).image;
  if (image.partition(name) == nullptr) return;
  const std::optional<PartitionState> next = WithFollowers(id, name);
  if (!next.has_value()) return;
  std::vector<Write> writes;
  if (image.epoch_floor_version() >= 0) {
    writes.push_back(Write::Check(std::string(cluster::kEpochFloorPath), image.epoch_floor_version()));
  }
  writes.push_back(Write::Set(cluster::PartitionStatePath(name), cluster::EncodePartitionState(*next), next->version));
  broker(id).client->Commit(std::move(writes), [this, id, name](const WriteOutcome& outcome) {
    if (outcome.result != WriteResult::kDone) TakeInLater(id, name);
  });
}

void SmallCluster::CreateTopic(const std::string& name, const std::vector<std::vector<int>>& replicas) {
  cluster::TopicInfo topic;
  topic.id.bytes.fill(++topics_made_);
  for (const std::vector<int>& ids : replicas) {
    cluster::PartitionInfo& partition = topic.partitions.emplace_back();
    for (const int id : ids) partition.replicas.push_back(BrokerId(id));
  }
  Write create = Write::Create(cluster::TopicPath(name), cluster::EncodeTopic(topic));
  Write config = Write::Put(cluster::TopicConfigPath(name), cluster::EncodeConfig({}));
  create.make_parents = config.make_parents = true;
  const WriteOutcome outcome = ensemble.Commit({create, config});
  SYNOD_CHECK(outcome.result == WriteResult::kDone) << outcome.message;
}

void SmallCluster::DeleteTopic(const std::string& name) {
  Write mark = Write::Create(cluster::DeleteTopicPath(name), "");
  mark.make_parents = true;
  ensemble.Commit({Write::Check(cluster::TopicPath(name), -1), mark});
}

void SmallCluster::ChangeTopic(const std::string& name, const std::function<void(cluster::TopicInfo*)>& change) {
  const cluster::Value now = *ensemble.Get(cluster::TopicPath(name));
  cluster::TopicInfo topic = *cluster::DecodeTopic(now.data);
  change(&topic);
  ensemble.Commit({Write::Set(cluster::TopicPath(name), cluster::EncodeTopic(topic), now.version)});
}

void SmallCluster::ChangeIsr(const TopicPartition& partition, const std::vector<int>& isr) {
  PartitionState state = *State(partition);
  state.isr.clear();
  for (const int id : isr) state.isr.push_back(BrokerId(id));
  ensemble.Commit(
      {Write::Set(cluster::PartitionStatePath(partition), cluster::EncodePartitionState(state), state.version)});
}

std::optional<PartitionState> SmallCluster::State(const TopicPartition& partition) const {
  const std::optional<cluster::Value> value = ensemble.Get(cluster::PartitionStatePath(partition));
  if (!value.has_value()) return std::nullopt;
  return *cluster::DecodePartitionState(value->data, value->version);
}

std::string SmallCluster::StateText(const TopicPartition& partition) const {
  const std::optional<PartitionState> state = State(partition);
  if (!state.has_value()) return "none";
  const std::string isr =
      absl::StrJoin(state->isr, ",", [](std::string* out, BrokerId id) { absl::StrAppend(out, id.value()); });
  return absl::StrCat(state->leader.value(), "/", state->leader_epoch.value(), "[", isr, "]");
}

std::vector<cluster::GroupSlot> SmallCluster::Slots() const {
  std::vector<cluster::GroupSlot> slots;
  for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) {
    const std::optional<cluster::Value> value = ensemble.Get(cluster::GroupSlotPath(slot));
    slots.push_back(value.has_value() ? *cluster::DecodeGroupSlot(value->data, value->version) : cluster::GroupSlot{});
  }
  return slots;
}

void SmallCluster::RunFor(absl::Duration time) {
  bool over = false;
  loop.PostAfter(time, [&over] { over = true; });
  StepUntil([&over] { return over; });
}

bool SmallCluster::RunUntil(const std::function<bool()>& done) {
  auto over = std::make_shared<bool>(false);
  loop.PostAfter(absl::Minutes(1), [over] { *over = true; });
  StepUntil([&] { return *over || done(); });
  return done();
}

void SmallCluster::StepUntil(const std::function<bool()>& done) {
  loop.RunUntil([&] {
    for (const auto& [id, broker] : brokers_) broker->controller->CheckInvariants();
    return done();
  });
}

}  // namespace synod::broker::controller
