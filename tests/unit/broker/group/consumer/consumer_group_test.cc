#include <gmock/gmock.h>

#include "broker/cluster/acl_znodes.h"
#include "tests/unit/broker/group/consumer/consumer_harness.h"

namespace synod::broker::group {
namespace {

class ConsumerGroups : public ConsumerHarness {
 public:
  // `a` is told to revoke two of its four partitions for `b`.
  void BeginRevocation() {
    Beat(&a);
    Beat(&b);
    Beat(&a);
    ASSERT_EQ(a.assignment.size(), 2u);
    ASSERT_EQ(a.request.owned->size(), 4u);
  }
  void AllowDescribe(const std::string& topic, const std::string& user) {
    Put(cluster::AclPath({.name = topic}),
        cluster::EncodeAcls({{"User:" + user, "*", access::AclOperation::kDescribe, access::Permission::kAllow}}));
  }

  Client a = Consumer("a");
  Client b = Consumer("b");
};

TEST_F(ConsumerGroups, B7RepeatedReloadsKeepNoDeadMemberAndRemoveNoLiveOne) {
  Converge({&a, &b});
  for (int reloads = 1; reloads <= 10; ++reloads) {
    LoseSession(owner, absl::Seconds(60));
    Run(absl::Seconds(10));  // of a session timeout of 45
    Beat(&a);
    EXPECT_EQ(a.assignment.size(), reloads < 5 ? 2u : 4u) << reloads;
  }
}

TEST_F(ConsumerGroups, G1APartitionMovesOnlyAfterItsRevocationAlsoAcrossFailover) {
  BeginRevocation();
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(Send({a.request.member, a.request.epoch}).epoch, a.request.epoch);
    Beat(&b);
    EXPECT_TRUE(b.assignment.empty());
    EXPECT_EQ(Send(b.request).interval, absl::Milliseconds(500));
    EXPECT_EQ(live().state_name(), "Reconciling");
    FailOver();
  }
  Revoke(&a);
  Beat(&b);
  EXPECT_EQ(b.assignment.size(), 2u);
  EXPECT_EQ(Send(b.request).interval, absl::Seconds(5));
}

TEST_F(ConsumerGroups, Kafka16147APartitionReturnsToTheMemberThatIsRevokingIt) {
  BeginRevocation();
  Leave(b);
  Beat(&a);
  EXPECT_EQ(a.assignment.size(), 2u);
  Revoke(&a);
  EXPECT_EQ(a.assignment.size(), 4u);
  b = Consumer("b");
  Beat(&b);
  EXPECT_TRUE(b.assignment.empty());
}

TEST_F(ConsumerGroups, Kafka19233AKnownMemberRejoinsInEachState) {
  BeginRevocation();
  EXPECT_EQ(Send(Consumer("b").request).assignment, Partitions()) << "waiting";
  EXPECT_EQ(Send(Consumer("a").request).assignment, a.assignment) << "revoking";
  EXPECT_EQ(Send(Consumer("a").request).assignment, a.assignment) << "stable";
  Beat(&b);
  EXPECT_EQ(b.assignment.size(), 2u);
  EXPECT_EQ(live().member_count(), 2u);
}

TEST_F(ConsumerGroups, G6LostRepliesFenceNobodyButAFalseClaimDoes) {
  BeginRevocation();
  const ConsumerHeartbeat claiming_all = a.request;
  a.request.owned = a.assignment;
  Send(a.request);
  EXPECT_EQ(Send(claiming_all).error, ErrorCode::kFencedMemberEpoch);
  Leave(b);
  Send(a.request);
  FailOver();
  Beat(&a);
  EXPECT_EQ(a.assignment.size(), 4u);
  ++a.request.epoch;
  EXPECT_EQ(Send(a.request).error, ErrorCode::kFencedMemberEpoch);
}

TEST_F(ConsumerGroups, G3FailoverKeepsEpochsThatWereNotStoredAndWritesNothing) {
  b.request.topics = {"missing"};
  Converge({&a, &b});
  const Client before = a;
  ASSERT_LT(DecodeMember(ensemble.tree().Children(MembersPath("g"))[0].second.data)->epoch, a.request.epoch);
  const int32_t version = ensemble.Get(cluster::GroupStatePath("g"))->version;
  FailOver();
  EXPECT_EQ(live().state_name(), "Stable");
  EXPECT_EQ(CommitAs(a, a.request.epoch, 0), ErrorCode::kNone);
  FailOver();
  Converge({&a, &b});
  EXPECT_EQ(a.request.epoch, before.request.epoch);
  EXPECT_EQ(a.assignment, before.assignment);
  EXPECT_EQ(ensemble.Get(cluster::GroupStatePath("g"))->version, version);
}

TEST_F(ConsumerGroups, G2AFormerCoordinatorAssignsNothing) {
  Beat(&a);
  coordinator().client->HoldImage(true);
  GiveGroup("g", 2);
  EXPECT_EQ(Send(a.request).error, ErrorCode::kNotCoordinator);
}

TEST_F(ConsumerGroups, G6AFormerCoordinatorFencesNobody) {
  coordinator().client->HoldImage(true);
  FailOver();
  Beat(&a);
  owner = 1;
  EXPECT_EQ(Send(a.request).error, ErrorCode::kNotCoordinator);
}

TEST_F(ConsumerGroups, G2AReleaseThatWasNotStoredFreesNothing) {
  BeginRevocation();
  a.request.owned = a.assignment;
  coordinator().client->refuse_one_in = 1;
  EXPECT_EQ(Send(a.request).error, ErrorCode::kCoordinatorNotAvailable);
  coordinator().client->refuse_one_in = 0;
  Beat(&b);
  EXPECT_TRUE(b.assignment.empty());
  Converge({&a, &b});
}

TEST_F(ConsumerGroups, G4Kafka20066AnOlderEpochCommitsOnlyPartitionsHeldSince) {
  BeginRevocation();
  const int32_t old = a.request.epoch;
  EXPECT_EQ(CommitAs(a, old, 3), ErrorCode::kNone) << "while revoking";
  Converge({&a, &b});
  EXPECT_EQ(CommitAs(a, old, 0), ErrorCode::kNone);
  EXPECT_EQ(CommitAs(a, old, 3), ErrorCode::kStaleMemberEpoch);
  Leave(b);
  Converge({&a});
  EXPECT_EQ(CommitAs(a, old, 3), ErrorCode::kStaleMemberEpoch) << "it had another owner in between";
  EXPECT_EQ(CommitAs(a, a.request.epoch + 1, 0), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(CommitAs(b, b.request.epoch, 3), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(CommitOne(owner, "g", "t", 0, 1), ErrorCode::kUnknownMemberId);
}

TEST_F(ConsumerGroups, G5AStaticMemberKeepsItsPartitionsAndItsRetryDoesNotFenceIt) {
  a = Consumer("a", "instance");
  Converge({&a, &b});
  Client next = Consumer("next", "instance");
  EXPECT_EQ(Send(next.request).error, ErrorCode::kUnreleasedInstanceId);
  Leave(a, kAwayEpoch);
  FailOver();
  Send(next.request);
  Beat(&next);
  EXPECT_EQ(next.assignment, a.assignment);
  EXPECT_EQ(next.request.epoch, a.request.epoch);
  EXPECT_EQ(Send(a.request).error, ErrorCode::kFencedInstanceId);
  EXPECT_EQ(CommitAs(a, a.request.epoch, 0), ErrorCode::kFencedInstanceId);
  EXPECT_EQ(StoredMembers(), 2u);
}

TEST_F(ConsumerGroups, Kafka20442TimeoutsRemoveMembersUntilTheGroupIsEmpty) {
  BeginRevocation();
  Run(absl::Seconds(19));
  Beat(&a);
  Run(absl::Seconds(2));
  EXPECT_EQ(Send(a.request).error, ErrorCode::kUnknownMemberId);
  Beat(&b);
  EXPECT_EQ(b.assignment.size(), 4u);
  Run(absl::Seconds(44));
  EXPECT_EQ(live().member_count(), 1u);
  Run(absl::Seconds(2));
  EXPECT_EQ(live().state_name(), "Empty");
  EXPECT_EQ(live().consumer()->target_epoch(), live().epoch());
  EXPECT_EQ(StoredMembers(), 0u);
  EXPECT_EQ(CommitOne(owner, "g", "t", 0, 1), ErrorCode::kNone);
  Run(defaults.offsets_retention + absl::Hours(1));
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath("g")));
}

TEST_F(ConsumerGroups, Kafka19899ARegexFollowsTopicsUntilItIsCleared) {
  a.request.regex = "u.";
  Beat(&a);
  for (const char* name : {"u1", "u2", "u33"}) CreateTopic(name, 1);
  Run(absl::Milliseconds(50));
  Converge({&a});
  EXPECT_EQ(a.assignment.size(), 6u);
  Awaited<std::vector<ErrorCode>> removed;
  coordinator().groups->RemoveOffsets("g", {{"u1", 0}, {"u33", 0}},
                                      [reply = removed.Reply()](ErrorCode, const auto& errors) { reply(errors); });
  EXPECT_THAT(Await(removed), ::testing::ElementsAre(ErrorCode::kGroupSubscribedToTopic, ErrorCode::kNone));
  DeleteTopic("u1");
  Run(absl::Milliseconds(50));
  Converge({&a});
  EXPECT_EQ(a.assignment.size(), 5u);
  a.request.regex = "";
  Converge({&a});
  EXPECT_EQ(a.assignment.size(), 4u);
}

TEST_F(ConsumerGroups, G8Kafka19147MembersShareARegexButNotPermissions) {
  coordinator().options.authorizer = true;
  AllowDescribe("t", "a");
  for (Client* client : {&a, &b}) {
    client->request.topics.reset();
    client->request.regex = ".*";
  }
  Converge({&a, &b});
  EXPECT_TRUE(b.assignment.empty());
  AllowDescribe("t", "b");
  Converge({&a, &b});
  EXPECT_TRUE(a.assignment.empty());
  EXPECT_EQ(b.assignment.size(), 4u);
}

TEST_F(ConsumerGroups, ARegexMayNameItsGroupsAsInJava) {
  for (const char* name : {"u-eu", "uP"}) CreateTopic(name, 1);
  Run(absl::Milliseconds(50));
  a.request.topics.reset();
  // Inside a class or a quotation, the same characters are no group.
  a.request.regex = R"(u-(?<region>[a-z]+)|u[(?<]|u[](?<]|u[[:digit:](?<]|\Q[\E(?<a>x)|\[(?<b>y))";
  Converge({&a});
  EXPECT_EQ(a.assignment.size(), 1u);
  b.request.regex = "(?<=u)P";
  EXPECT_EQ(Send(b.request).error, ErrorCode::kInvalidRegularExpression);
}

TEST_F(ConsumerGroups, ARegexThatIsCostlyToCompileIsRefusedUnread) {
  // The unclosed parenthesis shows that RE2 was not asked.
  const auto refusal = [this](const std::string& piece) {
    a.request.regex = "(";
    for (int i = 0; i < 20; ++i) *a.request.regex += piece;
    return Send(a.request).message;
  };
  EXPECT_THAT(refusal(R"(\pL)"), ::testing::HasSubstr("Unicode classes"));
  EXPECT_THAT(refusal(R"((?i)[a-\x{1e943}])"), ::testing::HasSubstr("Unicode classes"));
  EXPECT_THAT(refusal(".{1000}"), ::testing::HasSubstr("too complex"));
  EXPECT_THAT(refusal("a{0,100}"), ::testing::HasSubstr("too complex"));
  EXPECT_THAT(refusal(".{400,401}"), ::testing::HasSubstr("not valid RE2 syntax"));
}

// Matching the regex takes a slice for each of the topics, which have one partition each.
class SlicedTargets : public ConsumerGroups {
 public:
  static constexpr size_t kTopics = 100;
  SlicedTargets() {
    for (size_t i = 0; i < kTopics; ++i) CreateTopic(std::string(200, 'u') + std::to_string(i), 1);
    Run(absl::Milliseconds(50));
    costly.request.topics.reset();
    costly.request.regex = "u.*|" + std::string(8000, 'x');
  }
  void AwaitTarget() {
    const ConsumerGroup& group = *live().consumer();
    RunUntil([&] { return !group.assigning() && group.epoch() == group.target_epoch(); });
  }

  Client costly = Consumer("costly");
};

TEST_F(SlicedTargets, G7RequestsAreAnsweredMeanwhileAndChangesAreNotLost) {
  Converge({&a, &b});
  Beat(&costly);
  EXPECT_TRUE(costly.assignment.empty());
  Leave(b);
  Client late = Consumer("late");
  Beat(&late);
  CreateTopic("u", 1);
  ASSERT_TRUE(live().consumer()->assigning());
  EXPECT_EQ(live().state_name(), "Assigning");
  EXPECT_TRUE(live().consumer()->SubscribedTopics().contains(std::string(200, 'u') + "99"));
  AwaitTarget();
  Converge({&a, &late, &costly});
  EXPECT_EQ(costly.assignment.size(), kTopics + 1);
  EXPECT_EQ(a.assignment.size(), 2u);
  EXPECT_EQ(late.assignment.size(), 2u);
}

TEST_F(SlicedTargets, G8AForbiddenTopicIsWithheldBeforeTheNextTargetIsReady) {
  coordinator().options.authorizer = true;
  AllowDescribe("t", "a");
  Client first = Consumer("a", "instance"), second = Consumer("b", "instance");
  Converge({&first});
  ASSERT_EQ(first.assignment.size(), 4u);
  Leave(first, kAwayEpoch);
  Beat(&costly);
  Beat(&second);
  ASSERT_TRUE(live().consumer()->assigning());
  EXPECT_TRUE(second.assignment.empty());
  AwaitTarget();
  Converge({&second, &costly});
  EXPECT_TRUE(second.assignment.empty());
}

TEST_F(SlicedTargets, TheGroupMayEmptyOrMoveMeanwhile) {
  Beat(&costly);
  Leave(costly);
  EXPECT_FALSE(live().consumer()->assigning());
  costly.request.epoch = kJoinEpoch;
  Beat(&costly);
  FailOver();
  AwaitTarget();
  Converge({&costly});
  EXPECT_EQ(costly.assignment.size(), kTopics);
}

TEST(WorkSlices, AllGroupsShareOneSliceAndTakeTurns) {
  sim::TestExecutor loop;
  WorkSlices slices(&loop);
  std::string steps;
  std::function<void(char)> run = [&](char group) {
    const bool ended = slices.Run([&](size_t* work) {
      steps += group;
      *work += WorkSlices::kSliceWork / 2;
      return std::ranges::count(steps, group) < (group == 'a' ? 6 : 3);
    });
    if (!ended) slices.Await([&run, group] { run(group); });
  };
  run('a');
  run('b');
  do {
    steps += '|';
  } while (loop.RunOne());
  EXPECT_EQ(steps, "aa|aa|bb|aa|b||");
}

TEST_F(ConsumerGroups, BadRequestsAreRefusedAndHarmNobody) {
  Beat(&a);
  const auto with = [this](auto field, const auto& value) {
    ConsumerHeartbeat request = b.request;
    request.*field = value;
    return Send(request).error;
  };
  EXPECT_EQ(with(&ConsumerHeartbeat::regex, "("), ErrorCode::kInvalidRegularExpression);
  EXPECT_EQ(with(&ConsumerHeartbeat::regex, std::string(9000, 'x')), ErrorCode::kInvalidRegularExpression);
  EXPECT_EQ(with(&ConsumerHeartbeat::assignor, "sticky"), ErrorCode::kUnsupportedAssignor);
  EXPECT_EQ(with(&ConsumerHeartbeat::epoch, -3), ErrorCode::kInvalidRequest);
  EXPECT_EQ(with(&ConsumerHeartbeat::epoch, kAwayEpoch), ErrorCode::kInvalidRequest);
  EXPECT_EQ(with(&ConsumerHeartbeat::owned, a.assignment), ErrorCode::kInvalidRequest);
  EXPECT_EQ(with(&ConsumerHeartbeat::topics, std::nullopt), ErrorCode::kInvalidRequest);
  EXPECT_EQ(with(&ConsumerHeartbeat::topics, std::set{std::string(kMaxMemberBytes, 'x')}),
            ErrorCode::kGroupMaxSizeReached);
  coordinator().options.consumer_groups.max_size = 1;
  EXPECT_EQ(Send(b.request).error, ErrorCode::kGroupMaxSizeReached);
  Beat(&a);
  EXPECT_EQ(a.assignment.size(), 4u);
  EXPECT_EQ(StoredMembers(), 1u);
}

TEST_F(ConsumerGroups, B20NeedsTheFeature) {
  Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures({}));
  EXPECT_THAT(Send(a.request).message, ::testing::HasSubstr("group.protocol=classic"));
  EXPECT_FALSE(ensemble.Get(cluster::GroupPath("g")));
}

TEST_F(ConsumerGroups, K13MembersOfAnotherHistoryRejoinInAHigherEpoch) {
  Beat(&a);
  Put(std::string(cluster::kClusterIdPath), cluster::EncodeClusterId("test"));
  EXPECT_EQ(Send(a.request).error, ErrorCode::kUnknownMemberId);
  EXPECT_GT(live().epoch(), a.request.epoch);
  EXPECT_EQ(StoredMembers(), 0u);
}

TEST_F(ConsumerGroups, T3AnAdmissionFromBeforeARestoreIsVoidAlthoughTheVersionMatches) {
  Put("/transaction", "");
  Commit commit = OneOffset("g", "t", 0, 7);
  commit.admission = {{1, 1}, "/transaction", 0, coordinator().image.history().id};
  EXPECT_EQ(Await(StartCommit(owner, commit)).topics[0].partitions[0].error, ErrorCode::kNone);
  Put(std::string(cluster::kClusterIdPath), cluster::EncodeClusterId("test"));
  EXPECT_EQ(Await(StartCommit(owner, commit)).topics[0].partitions[0].error, ErrorCode::kConcurrentTransactions);
}

TEST_F(ConsumerGroups, G7OneJoinsAThousandWithFewWritesAndMoves) {
  checks_each_step = false;
  CreateTopic("large", 10'000);
  coordinator().options.consumer_groups.assignment_interval.value = absl::Seconds(1);
  coordinator().options.consumer_groups.session_timeout.value = absl::Seconds(60);
  Run(absl::Milliseconds(50));
  a.request.topics = {"large"};
  std::deque<Client> clients(1000, a);
  std::vector<Client*> all;
  all.reserve(clients.size() + 1);
  for (Client& client : clients) {
    client.request.member.member_id = std::to_string(all.size());
    all.push_back(&client);
    Beat(&client);
  }
  Converge(all);
  const std::deque<Client> before = clients;
  const auto writes = std::make_shared<size_t>();
  ensemble.Observe([writes](const auto& changes, int64_t) { *writes += changes.size(); });
  all.push_back(&a);
  Converge(all);
  EXPECT_EQ(a.assignment.size(), 9u);
  for (size_t i = 0; i < clients.size(); ++i)
    ASSERT_TRUE(std::ranges::includes(before[i].assignment, clients[i].assignment));
  EXPECT_LE(*writes, 21u) << "the epoch, two for each of nine members, and two for the new one";
}

TEST_F(ConsumerGroups, AStoredMemberThatIsAheadOfItsGroupMustRejoin) {
  Converge({&a});
  const auto [name, value] = ensemble.tree().Children(MembersPath("g")).at(0);
  MemberRecord record = *DecodeMember(value.data);
  a.request.epoch = record.epoch += 5;
  Put(MembersPath("g") + "/" + name, EncodeMember(record));
  FailOver();
  EXPECT_EQ(Send(a.request).error, ErrorCode::kUnknownMemberId);
}

}  // namespace
}  // namespace synod::broker::group
