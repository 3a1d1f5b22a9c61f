// Brokers that are nothing but group coordinators, on one ensemble in memory. The test is their controller and steps
// the clock.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/group_coordinator.h"
#include "broker/group/znodes.h"
#include "broker/slots/slot_lookup.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/test_executor.h"
#include "tests/support/tombstone.h"
#include "tests/unit/broker/group/group_harness.h"

namespace synod::broker::group {

class CoordinatorHarness {
 public:
  struct Broker {
    BrokerOptions options;
    cluster::ClusterImage image;
    std::unique_ptr<sim::MemoryEnsemble::Client> client;
    std::optional<Registration> registration;
    std::unique_ptr<GroupCoordinator> groups;

    ~Broker() { groups.reset(); }
  };

  explicit CoordinatorHarness(uint64_t seed = 1, sim::EnsembleOptions options = {})
      : ensemble(&loop, &clock, seed, options), random(seed) {}
  ~CoordinatorHarness() {
    CheckInvariants();
    brokers.clear();
  }

  Broker& Start(int32_t id) {
    auto& broker = *(brokers[id] = std::make_unique<Broker>());
    broker.options = defaults;
    broker.options.id = BrokerId(id);
    broker.client = ensemble.NewClient();
    broker.groups = std::make_unique<GroupCoordinator>(&broker.options, &broker.image, broker.client.get(), &clock,
                                                       &loop, random.Fork());
    broker.client->Follow(&broker.image, [&broker](const auto& delta) { broker.groups->OnImage(delta); });
    broker.client->OnSession([this, id, &broker](sim::SessionEvent event) {
      if (event == sim::SessionEvent::kLost) broker.groups->OnSessionLost();
      if (event == sim::SessionEvent::kBack) broker.groups->OnRegistered(*broker.registration);
      if (event == sim::SessionEvent::kNew) Register(id);
    });
    Register(id);
    return broker;
  }
  void Kill(int32_t id) { brokers.erase(id); }
  // The session does not expire.
  void LoseSession(int32_t id, absl::Duration time) {
    Broker& broker = *brokers.at(id);
    broker.groups->OnSessionLost();
    Run(time);
    broker.groups->OnRegistered(*broker.registration);
  }

  void CheckInvariants() const {
    for (const auto& [id, broker] : brokers) {
      if (broker->groups != nullptr) broker->groups->CheckInvariants();
    }
  }
  void RunUntil(const std::function<bool()>& done) {
    loop.RunUntil([&] {
      if (checks_each_step) CheckInvariants();
      return done();
    });
  }
  void Run(absl::Duration time) {
    bool over = false;
    loop.PostAfter(time, [&over] { over = true; });
    RunUntil([&over] { return over; });
  }
  template <typename T>
  const T& Await(const Awaited<T>& answer, absl::Duration patience = absl::Seconds(20)) {
    const absl::Duration end = loop.now() + patience;
    RunUntil([&] { return answer.came() || loop.now() > end; });
    EXPECT_TRUE(answer.came()) << "no answer";
    static const T kNone{};
    return answer.came() ? *answer : kNone;
  }

  // ---- the controller ----
  // Gives slots whose owner is gone, or another life of it, to the living brokers in turn.
  void AssignSlots() {
    std::vector<std::pair<int32_t, Registration>> living;
    for (const auto& [name, value] : ensemble.tree().Children("/brokers/ids")) {
      const auto broker = cluster::DecodeBroker(value.data, BrokerId(std::stoi(name)), value.czxid);
      living.emplace_back(broker->id.value(), broker->registration);
    }
    if (living.empty()) return;
    for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) {
      const auto owner = OwnerOf(slot);
      const bool lives = owner && std::any_of(living.begin(), living.end(), [&](const auto& broker) {
                           return BrokerId(broker.first) == owner->broker && broker.second == owner->registration;
                         });
      if (!lives) Give(slot, living[next_owner_++ % living.size()]);
    }
  }
  std::optional<cluster::GroupSlot> OwnerOf(int32_t slot) const {
    const auto value = ensemble.Get(cluster::GroupSlotPath(slot));
    if (!value) return std::nullopt;
    return *cluster::DecodeGroupSlot(value->data, value->version);
  }
  void Give(int32_t slot, const std::pair<int32_t, Registration>& to) {
    const auto before = OwnerOf(slot);
    cluster::GroupSlot owner{BrokerId(to.first), to.second, before ? before->epoch + 1 : 1};
    auto write = cluster::Write::Put(cluster::GroupSlotPath(slot), cluster::EncodeGroupSlot(owner));
    write.make_parents = true;
    EXPECT_EQ(ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  void GiveGroup(const std::string& group, int32_t to) {
    Give(slots::SlotOf(group), {to, *brokers.at(to)->registration});
  }

  // Until the image of `broker` shows that it has the group.
  void AwaitOwner(int32_t broker, const std::string& group) {
    RunUntil([&] {
      const cluster::BrokerInfo* const owner = slots::CoordinatorOf(brokers.at(broker)->image, group);
      return owner != nullptr && owner->id == BrokerId(broker);
    });
  }

  // Each time another life of the topic.
  void CreateTopic(const std::string& name, size_t partitions) {
    cluster::TopicInfo topic;
    topic.id.bytes[0] = ++topic_ids_;
    topic.partitions.resize(partitions);
    for (auto& partition : topic.partitions) partition.replicas = {BrokerId(1)};
    auto write = cluster::Write::Put(cluster::TopicPath(name), cluster::EncodeTopic(topic));
    write.make_parents = true;
    EXPECT_EQ(ensemble.Commit({write}).result, cluster::WriteResult::kDone);
  }
  void DeleteTopic(const std::string& name) {
    const TopicId id = cluster::DecodeTopic(ensemble.Get(cluster::TopicPath(name))->data)->id;
    ensemble.Commit({sim::PutTombstone(id), cluster::Write::DeleteTree(cluster::TopicPath(name))});
  }

  // ---- clients ----
  Awaited<JoinAnswer> Join(int32_t broker, const std::string& group, JoinRequest request) {
    Awaited<JoinAnswer> answer;
    brokers.at(broker)->groups->Join(group, std::move(request), answer.Reply());
    return answer;
  }
  Awaited<SyncAnswer> Sync(int32_t broker, const std::string& group, const std::string& member_id, int32_t generation,
                           std::vector<SyncRequest::Assignment> assignments = {}) {
    Awaited<SyncAnswer> answer;
    brokers.at(broker)->groups->Sync(group, {{member_id, {}}, generation, {}, {}, std::move(assignments)},
                                     answer.Reply());
    return answer;
  }
  ErrorCode Heartbeat(int32_t broker, const std::string& group, const std::string& member_id, int32_t generation) {
    Awaited<ErrorCode> answer;
    brokers.at(broker)->groups->Heartbeat(group, {member_id, {}}, generation, answer.Reply());
    return Await(answer);
  }
  static Commit OneOffset(const std::string& group, const std::string& topic, int32_t partition, int64_t offset) {
    Commit commit;
    commit.group = group;
    commit.topics.push_back({topic, {}, {{partition, {offset}}}});
    return commit;
  }
  Awaited<Commit> StartCommit(int32_t broker, Commit commit) {
    Awaited<Commit> answer;
    brokers.at(broker)->groups->CommitOffsets(std::move(commit), answer.Reply());
    return answer;
  }
  ErrorCode CommitOne(int32_t broker, const std::string& group, const std::string& topic, int32_t partition,
                      int64_t offset) {
    const auto answer = StartCommit(broker, OneOffset(group, topic, partition, offset));
    Await(answer);
    return answer.came() ? answer->topics[0].partitions[0].error : ErrorCode::kRequestTimedOut;
  }
  struct Fetched {
    ErrorCode error = ErrorCode::kNone;
    std::map<TopicPartition, CommittedOffset> offsets;
    int64_t at(const std::string& topic, int32_t partition) const {
      const auto it = offsets.find({topic, partition});
      return it == offsets.end() ? -1 : it->second.offset;
    }
  };
  Awaited<Fetched> StartFetch(int32_t broker, const std::string& group) {
    Awaited<Fetched> answer;
    brokers.at(broker)->groups->FetchOffsets(group, [reply = answer.Reply()](ErrorCode error, const Offsets* offsets) {
      Fetched fetched{error, {}};
      if (offsets != nullptr) {
        for (const Offsets::Line& line : offsets->All()) fetched.offsets[line.partition] = *line.value;
      }
      reply(std::move(fetched));
    });
    return answer;
  }
  Fetched Fetch(int32_t broker, const std::string& group) { return Await(StartFetch(broker, group)); }
  // A group with one member, through one round; the member's id.
  std::string MakeStable(int32_t broker, const std::string& group) {
    const JoinAnswer joined = Await(Join(broker, group, GroupHarness::Request("")));
    EXPECT_EQ(joined.error, ErrorCode::kNone);
    EXPECT_EQ(Await(Sync(broker, group, joined.member_id, joined.generation, {{joined.member_id, "all"}})).assignment,
              "all");
    return joined.member_id;
  }

  sim::TestExecutor loop;
  sim::ExecutorClock clock{&loop};
  sim::MemoryEnsemble ensemble;
  Random random;
  BrokerOptions defaults;
  bool checks_each_step = true;  // otherwise only at the end, for states that are too large
  std::map<int32_t, std::unique_ptr<Broker>> brokers;

 private:
  // As Registrar does it: a stale node of the broker's own life before goes in the same transaction.
  void Register(int32_t id) {
    Broker& broker = *brokers.at(id);
    broker.registration.reset();
    cluster::BrokerInfo info;
    info.id = BrokerId(id);
    info.registration.log_dir_id = "dir" + std::to_string(id);
    info.endpoints = {{"PLAINTEXT", "host" + std::to_string(id), 9092}};
    auto create = cluster::Write::Create(cluster::BrokerPath(info.id), cluster::EncodeBroker(info, 0));
    create.ephemeral = true;
    create.make_parents = true;
    broker.client->Commit({cluster::Write::DeleteTree(create.path), create},
                          [this, &broker, info](const auto& outcome) {
                            if (outcome.message == "the session ended") return;  // the next one registers
                            if (outcome.result != cluster::WriteResult::kDone) return this->Register(info.id.value());
                            broker.registration = Registration{outcome.zxid, info.registration.log_dir_id};
                            broker.groups->OnRegistered(*broker.registration);
                          });
  }

  size_t next_owner_ = 0;
  uint8_t topic_ids_ = 0;
};

}  // namespace synod::broker::group
