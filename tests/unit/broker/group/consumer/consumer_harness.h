// The consumer group "g" on two coordinators, and clients that the test steps.
#pragma once

#include <string>

#include "broker/cluster/features.h"
#include "broker/group/consumer/embedded.h"
#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {

class ConsumerHarness : public CoordinatorHarness, public ::testing::Test {
 public:
  using CoordinatorHarness::Run;
  struct Client {
    ConsumerHeartbeat request;  // with all fields
    Partitions assignment;
  };

  ConsumerHarness() {
    defaults.consumer_groups.assignment_interval.value = absl::ZeroDuration();
    Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
    Put(std::string(cluster::kClusterIdPath), cluster::EncodeClusterId("test"));
    CreateTopic("t", 4);
    Start(1);
    Start(2);
    Run(absl::Milliseconds(50));
    FailOver();
  }

  void Put(const std::string& path, const std::string& data) {
    auto write = cluster::Write::Put(path, data);
    write.make_parents = true;
    EXPECT_EQ(ensemble.Commit({write}).result, cluster::WriteResult::kDone);
    Run(absl::Milliseconds(50));
  }
  void FailOver() {
    owner = 3 - owner;
    GiveGroup("g", owner);
    Run(absl::Milliseconds(50));
  }
  Broker& coordinator() { return *brokers.at(owner); }
  const LiveGroup& live() {
    Awaited<const LiveGroup*> found;
    coordinator().groups->Describe("g", [reply = found.Reply()](ErrorCode, const LiveGroup* group) { reply(group); });
    return *Await(found);
  }
  size_t StoredMembers() { return ensemble.tree().Children(MembersPath("g")).size(); }

  static Client Consumer(const std::string& id, std::optional<std::string> instance = std::nullopt) {
    return {{.member = {id, std::move(instance)},
             .client_host = "10.0.0.1",
             .principal = "User:" + id,
             .rebalance_timeout = absl::Seconds(20),
             .topics = std::set<std::string>{"t"},
             .owned = Partitions()}};
  }
  HeartbeatAnswer Send(const ConsumerHeartbeat& request) {
    Awaited<HeartbeatAnswer> answer;
    coordinator().groups->Heartbeat("g", request, answer.Reply());
    return Await(answer);
  }
  // A heartbeat that succeeds. The client takes new partitions, and keeps those that it should revoke.
  void Beat(Client* client) {
    const HeartbeatAnswer answer = Send(client->request);
    ASSERT_EQ(answer.error, ErrorCode::kNone) << answer.message;
    client->request.epoch = answer.epoch;
    client->assignment = answer.assignment.value();
    client->request.owned->insert(client->assignment.begin(), client->assignment.end());
  }
  void Revoke(Client* client) {
    client->request.owned = client->assignment;
    Beat(client);
  }
  // G7: three heartbeats of each, and one for the revocation.
  void Converge(const std::vector<Client*>& clients) {
    for (int round = 0; round < 4; ++round) {
      for (Client* client : clients) Revoke(client);
    }
    EXPECT_EQ(live().state_name(), "Stable");
  }
  void Leave(const Client& client, int32_t epoch = kLeaveEpoch) {
    EXPECT_EQ(Send({client.request.member, epoch}).epoch, epoch);
  }
  ErrorCode CommitAs(const Client& client, int32_t epoch, int32_t partition) {
    Commit commit = OneOffset("g", "t", partition, 7);
    commit.member = client.request.member;
    commit.generation = epoch;
    return Await(StartCommit(owner, commit)).topics[0].partitions[0].error;
  }

  int32_t owner = 2;
};

}  // namespace synod::broker::group
