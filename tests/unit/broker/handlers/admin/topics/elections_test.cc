// ElectLeaders: specification section 8.2.
#include "broker/handlers/admin/topics/elections.h"

#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

constexpr int8_t kPreferred = 0;
constexpr int8_t kUnclean = 1;

class ElectionsTest : public AdminTest {
 protected:
  using Results = std::map<TopicPartition, int16_t>;

  Results Elect(int8_t type, std::optional<std::vector<TopicPartition>> partitions, int32_t timeout_ms = 5000) {
    protocol::ElectLeadersRequest request;
    request.election_type = type;
    request.timeout_ms = timeout_ms;
    if (partitions) request.topic_partitions.emplace();
    for (const TopicPartition& p : partitions.value_or(std::vector<TopicPartition>())) {
      request.topic_partitions->push_back({p.topic, {p.partition}});
    }
    const auto response = Ask(broker().admin.elections, &Elections::Elect, request);
    EXPECT_EQ(response.error_code, 0);
    Results results;
    for (const auto& topic : response.replica_election_results) {
      for (const auto& partition : topic.partition_result)
        results[{topic.topic, partition.partition_id}] = partition.error_code;
    }
    return results;
  }
  void SetState(const TopicPartition& at, int32_t leader, const std::vector<int32_t>& isr) {
    cluster::PartitionState state = *broker().image.partition(at)->state;
    state.leader = BrokerId(leader);
    state.leader_epoch = state.leader_epoch + 1;
    state.isr = {isr.begin(), isr.end()};
    state.registrations.clear();
    for (const int32_t id : isr) {
      const cluster::BrokerInfo* const info = broker().image.broker(BrokerId(id));
      state.registrations[BrokerId(id)] = info == nullptr ? Registration{1, "gone"} : info->registration;
    }
    Put(cluster::PartitionStatePath(at), cluster::EncodePartitionState(state));
    Settle();
  }
  void MakeTopic(const std::string& name, int32_t partitions) {
    CreateTopicsRequest request = Creation(name, -1, -1);
    for (int32_t p = 0; p < partitions; ++p) request.topics[0].assignments.push_back({p, {1, 2, 3}});
    ASSERT_EQ(Create(request).error_code, 0);
    Settle();
  }
  int32_t Leader(const TopicPartition& at) { return broker().image.partition(at)->state->leader.value(); }
};

TEST_F(ElectionsTest, GivesLeadershipBackToThePreferredReplica) {
  MakeTopic("t", 2);
  SetState({"t", 0}, 2, {1, 2, 3});
  EXPECT_EQ(Elect(kPreferred, {{{"t", 0}, {"t", 1}}}),
            (Results{{{"t", 0}, 0}, {{"t", 1}, Code(ErrorCode::kElectionNotNeeded)}}));
  EXPECT_EQ(Leader({"t", 0}), 1);
}

TEST_F(ElectionsTest, OfAllPartitionsOnlyThoseAreNamedForWhichThereWasSomethingToDo) {
  MakeTopic("t", 3);
  EXPECT_EQ(Elect(kPreferred, std::nullopt), Results());
  SetState({"t", 1}, 3, {1, 2, 3});
  EXPECT_EQ(Elect(kPreferred, std::nullopt), (Results{{{"t", 1}, 0}}));
}

TEST_F(ElectionsTest, ErrorsOfPreferredElections) {
  MakeTopic("t", 2);
  SetState({"t", 0}, 2, {2, 3});
  EXPECT_EQ(Elect(kPreferred, {{{"none", 0}, {"t", 0}, {"t", 9}}}),
            (Results{{{"none", 0}, Code(ErrorCode::kUnknownTopicOrPartition)},
                     {{"t", 0}, Code(ErrorCode::kPreferredLeaderNotAvailable)},
                     {{"t", 9}, Code(ErrorCode::kUnknownTopicOrPartition)}}));
  Unregister(1);
  Settle();
  EXPECT_EQ(Elect(kPreferred, {{{"t", 1}}}), (Results{{{"t", 1}, Code(ErrorCode::kPreferredLeaderNotAvailable)}}));
}

TEST_F(ElectionsTest, UncleanElectionLetsAnOutOfSyncReplicaLead) {
  MakeTopic("t", 1);
  EXPECT_EQ(Elect(kUnclean, {{{"t", 0}}}), (Results{{{"t", 0}, Code(ErrorCode::kElectionNotNeeded)}}));
  SetState({"t", 0}, -1, {3});
  Unregister(3);
  Settle();
  EXPECT_EQ(Elect(kUnclean, {{{"t", 0}}}), (Results{{{"t", 0}, 0}}));
  EXPECT_EQ(Leader({"t", 0}), 1);
}

TEST_F(ElectionsTest, UncleanElectionNeedsABrokerThatIsThere) {
  MakeTopic("t", 1);
  for (const int32_t id : {1, 2, 3}) Unregister(id);
  Settle();
  EXPECT_EQ(Elect(kUnclean, {{{"t", 0}}}), (Results{{{"t", 0}, Code(ErrorCode::kEligibleLeadersNotAvailable)}}));
}

TEST_F(ElectionsTest, TheTimeoutAnswersWhileTheControllerIsAway) {
  MakeTopic("t", 1);
  SetState({"t", 0}, 2, {1, 2, 3});
  controller_.SetAway(true);
  EXPECT_EQ(Elect(kPreferred, {{{"t", 0}}}, 200), (Results{{{"t", 0}, Code(ErrorCode::kRequestTimedOut)}}));
  EXPECT_EQ(broker().image.elections().preferred, (std::set<TopicPartition>{{"t", 0}})) << "it is still asked for";
  controller_.SetAway(false);
  Settle();
  EXPECT_EQ(Leader({"t", 0}), 1);
}

TEST_F(ElectionsTest, UnknownKindsAreRefused) {
  protocol::ElectLeadersRequest request;
  request.election_type = 5;
  EXPECT_EQ(Ask(broker().admin.elections, &Elections::Elect, request).error_code, Code(ErrorCode::kInvalidRequest));
}

}  // namespace
}  // namespace synod::broker::handlers
