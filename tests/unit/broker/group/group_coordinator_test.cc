#include "broker/group/group_coordinator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "broker/slots/slot_lookup.h"
#include "tests/unit/broker/group/coordinator_harness.h"
#include "tests/unit/broker/model/logged_lines.h"

namespace synod::broker::group {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Two brokers; all groups are at the first.
struct TwoBrokers : CoordinatorHarness {
  TwoBrokers() {
    CreateTopic("t", 8);
    Start(1);
    Run(absl::Milliseconds(10));
    AssignSlots();
    Start(2);
    Run(absl::Milliseconds(50));
  }
};

TEST(GroupCoordinator, CommittedOffsetsAreFetched) {
  TwoBrokers t;
  EXPECT_EQ(t.CommitOne(1, "g", "t", 3, 42), ErrorCode::kNone);
  Commit commit = t.OneOffset("g", "t", 4, 7);
  commit.topics[0].partitions[0].value.leader_epoch = 5;
  commit.topics[0].partitions[0].value.metadata = "by hand";
  t.Await(t.StartCommit(1, commit));
  for (const int32_t broker : {1, 2}) {
    const auto fetched = t.Fetch(broker, "g");
    EXPECT_EQ(fetched.error, ErrorCode::kNone);
    EXPECT_THAT(fetched.offsets, SizeIs(2));
    EXPECT_EQ(fetched.at("t", 3), 42);
    EXPECT_EQ(fetched.offsets.at({"t", 4}).leader_epoch, 5);
    EXPECT_EQ(fetched.offsets.at({"t", 4}).metadata, "by hand");
    // What one coordinator acknowledged the next one knows.
    t.Kill(1);
    t.Run(absl::Milliseconds(200));
    t.AssignSlots();
    t.Run(absl::Milliseconds(20));
  }
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t/3")->data, "42") << "in decimal text, for whoever looks";
}

TEST(GroupCoordinator, OthersAreSentAway) {
  TwoBrokers t;
  EXPECT_EQ(t.CommitOne(2, "g", "t", 0, 1), ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Fetch(2, "g").error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Heartbeat(2, "g", "a", 1), ErrorCode::kNotCoordinator);
  EXPECT_EQ(slots::CoordinatorOf(t.brokers[2]->image, "g")->id, BrokerId(1));
  EXPECT_EQ(t.Await(t.Join(1, "", GroupHarness::Request(""))).error, ErrorCode::kInvalidGroupId);
}

TEST(GroupCoordinator, WrongPartitionsAreRefusedOneByOne) {
  TwoBrokers t;
  Commit commit = t.OneOffset("g", "t", 0, 1);
  auto& partitions = commit.topics[0].partitions;
  partitions.push_back({8, {2}});
  partitions.push_back({1, {3, -1, std::string(4097, 'x')}});
  commit.topics.push_back({"unknown", {}, {{0, {1}}}});
  const Commit answer = t.Await(t.StartCommit(1, commit));
  EXPECT_EQ(answer.topics[0].partitions[0].error, ErrorCode::kNone);
  EXPECT_EQ(answer.topics[0].partitions[1].error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(answer.topics[0].partitions[2].error, ErrorCode::kOffsetMetadataTooLarge);
  EXPECT_EQ(answer.topics[1].partitions[0].error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_THAT(t.Fetch(1, "g").offsets, SizeIs(1));
}

TEST(GroupCoordinator, B8CommitsOfAnIntervalAreOneTransactionForAllSlots) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 1);
  const uint64_t before = t.brokers[1]->groups->writes().transactions();
  std::vector<Awaited<Commit>> answers;
  for (int turn = 0; turn < 20; ++turn) {
    for (int i = 0; i < 40; ++i) answers.push_back(t.StartCommit(1, t.OneOffset(absl::StrCat("g", i), "t", 0, turn)));
    t.Run(absl::Milliseconds(1));
  }
  for (const auto& answer : answers) EXPECT_EQ(t.Await(answer).topics[0].partitions[0].error, ErrorCode::kNone);
  EXPECT_LE(t.brokers[1]->groups->writes().transactions() - before, 6u) << "800 commits in 20 ms";
  EXPECT_EQ(t.Fetch(1, "g7").at("t", 0), 19);
}

TEST(GroupCoordinator, AnOrdinaryCommitIsOneWrite) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 1);
  std::vector<std::string> touched;
  t.ensemble.Observe([&](const sim::MemoryTree::Changes& changes, int64_t) {
    for (const auto& change : changes) touched.push_back(change.path);
  });
  t.CommitOne(1, "g", "t", 0, 2);
  EXPECT_THAT(touched, ElementsAre("/consumers/g/offsets/t/0"));
}

TEST(GroupCoordinator, B8AWriteOfAFormerOwnerFindsItsSlotGone) {
  TwoBrokers t;
  EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 10), ErrorCode::kNone);
  const std::string member = t.MakeStable(1, "h");
  t.brokers[1]->client->HoldImage(true);
  t.GiveGroup("g", 2);
  EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 20), ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t/0")->data, "10");
  // It knows at once, though its image does not; the other slots are not disturbed.
  EXPECT_EQ(t.Heartbeat(1, "g", "a", 1), ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Heartbeat(1, "h", member, 1), ErrorCode::kNone);
  EXPECT_EQ(t.Fetch(2, "g").at("t", 0), 10);
}

TEST(GroupCoordinator, OneLostSlotDoesNotFailTheCommitsOfOthersBesideIt) {
  TwoBrokers t;
  t.brokers[1]->client->HoldImage(true);
  t.GiveGroup("g", 2);
  const auto lost = t.StartCommit(1, t.OneOffset("g", "t", 0, 1));
  const auto kept = t.StartCommit(1, t.OneOffset("h", "t", 0, 1));
  EXPECT_EQ(t.Await(lost).topics[0].partitions[0].error, ErrorCode::kNotCoordinator);
  EXPECT_EQ(t.Await(kept).topics[0].partitions[0].error, ErrorCode::kNone);
}

// Counterexample 13: slot given to Y at zxid 500, X's last acknowledged commit at 495.
TEST(GroupCoordinator, Counterexample13TheLastCommitBeforeASlotMovesIsSeenAfter) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 10);
  t.Run(absl::Milliseconds(10));
  const auto last = t.StartCommit(1, t.OneOffset("g", "t", 0, 11));
  t.Run(absl::Microseconds(1500));  // it has arrived, its answer not
  t.GiveGroup("g", 2);
  EXPECT_EQ(t.Await(last).topics[0].partitions[0].error, ErrorCode::kNone);
  t.AwaitOwner(2, "g");
  EXPECT_EQ(t.Fetch(2, "g").at("t", 0), 11);
}

// The other way round: X, whose image stands still, must not hand out what Y has replaced.
TEST(GroupCoordinator, Counterexample13AFormerOwnerHandsOutNoOldOffsets) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 10);
  t.brokers[1]->client->HoldImage(true);
  t.GiveGroup("g", 2);
  t.Run(absl::Milliseconds(20));
  EXPECT_EQ(t.CommitOne(2, "g", "t", 0, 20), ErrorCode::kNone);
  EXPECT_EQ(t.Fetch(1, "g").error, ErrorCode::kNotCoordinator);
}

TEST(GroupCoordinator, B7WithoutTheEnsembleTheRoleEndsAtOnce) {
  TwoBrokers t;
  const std::string member = t.MakeStable(1, "g");
  const auto joining = t.Join(1, "g", GroupHarness::Request(""));
  t.brokers[1]->client->Cut();
  const auto committing = t.StartCommit(1, t.OneOffset("h", "t", 0, 1));
  const auto fetching = t.StartFetch(1, "h");
  t.Run(absl::Milliseconds(1900));
  EXPECT_FALSE(joining.came() || committing.came());
  t.Run(absl::Milliseconds(200));  // two thirds of 3 s: lost
  EXPECT_EQ(joining->error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(committing->topics[0].partitions[0].error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.Heartbeat(1, "g", member, 1), ErrorCode::kCoordinatorNotAvailable);
  // Back before anybody else was named: the same group, without a round.
  t.brokers[1]->client->Heal();
  t.Run(absl::Milliseconds(50));
  EXPECT_EQ(t.Heartbeat(1, "g", member, 1), ErrorCode::kNone);
  EXPECT_EQ(t.CommitOne(1, "h", "t", 0, 2), ErrorCode::kNone);
}

TEST(GroupCoordinator, LogShowsRebalancesWithTheirCausesAndMembersThatTimeOut) {
  const LoggedLines log;
  TwoBrokers t;
  const std::string member = t.MakeStable(1, "g");
  t.Run(absl::Seconds(60));
  using ::testing::StartsWith;
  EXPECT_THAT(log.With("group g"),
              ElementsAre(StartsWith("info group g: rebalance started (a member joined): member " + member),
                          StartsWith("info group g: rebalance completed: generation 1, 1 members"),
                          StartsWith("info group g: member removed (session timed out): member " + member),
                          StartsWith("info group g: rebalance started (a member timed out): member " + member),
                          "info group g: rebalance completed: the group is empty"));
}

TEST(GroupCoordinator, B7ANewSessionIsNoOwnerUntilItIsNamed) {
  TwoBrokers t;
  const std::string member = t.MakeStable(1, "g");
  t.brokers[1]->client->Expire();
  t.Run(absl::Milliseconds(50));
  EXPECT_EQ(t.Heartbeat(1, "g", member, 1), ErrorCode::kNotCoordinator) << "the slot names its life before";
  EXPECT_EQ(slots::CoordinatorOf(t.brokers[2]->image, "g"), nullptr);
  t.AssignSlots();
  t.Run(absl::Milliseconds(50));
  const int32_t owner = t.OwnerOf(slots::SlotOf("g"))->broker.value();
  EXPECT_EQ(t.Heartbeat(owner, "g", member, 1), ErrorCode::kNone);
}

TEST(GroupCoordinator, B8AnUnknownOutcomeIsReadBeforeAnythingIsBuiltOnIt) {
  for (uint64_t seed = 1; seed < 20; ++seed) {
    CoordinatorHarness t(seed);
    t.CreateTopic("t", 1);
    t.Start(1);
    t.Run(absl::Milliseconds(10));
    t.AssignSlots();
    t.Run(absl::Milliseconds(20));
    t.CommitOne(1, "g", "t", 0, 10);
    const std::string member = t.MakeStable(1, "h");
    t.brokers[1]->client->lose_one_in = 1;
    EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 20), ErrorCode::kCoordinatorNotAvailable);
    t.brokers[1]->client->lose_one_in = 0;
    t.Run(absl::Milliseconds(500));
    EXPECT_EQ(absl::StrCat(t.Fetch(1, "g").at("t", 0)), t.ensemble.Get("/consumers/g/offsets/t/0")->data);
    EXPECT_EQ(t.Heartbeat(1, "h", member, 1), ErrorCode::kNone);
  }
}

// What Store allows: a read that is begun after a write, and overtakes it.
struct LateWrites : cluster::Store {
  cluster::Store* store;
  Executor* executor;
  LateWrites(cluster::Store* store, Executor* executor) : store(store), executor(executor) {}
  void Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) override {
    executor->PostAfter(absl::Milliseconds(30), [this, writes = std::move(writes), done = std::move(done)]() mutable {
      store->Commit(std::move(writes), std::move(done));
    });
  }
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override {
    store->Read(std::move(paths), std::move(done));
  }
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override {
    store->List(std::move(path), with_data, std::move(done));
  }
};

TEST(GroupCoordinator, B7BackInItsRoleItWaitsForItsOwnLastWrites) {
  TwoBrokers t;
  auto& broker = *t.brokers[1];
  LateWrites late(broker.client.get(), &t.loop);
  broker.groups =
      std::make_unique<GroupCoordinator>(&broker.options, &broker.image, &late, &t.clock, &t.loop, Random(1));
  broker.groups->OnRegistered(*broker.registration);
  t.CommitOne(1, "g", "t", 0, 10);
  const auto last = t.StartCommit(1, t.OneOffset("g", "t", 0, 20));
  t.Run(absl::Milliseconds(10));
  broker.groups->OnSessionLost();
  EXPECT_EQ(last->topics[0].partitions[0].error, ErrorCode::kCoordinatorNotAvailable);
  broker.groups->OnRegistered(*broker.registration);
  EXPECT_EQ(t.Fetch(1, "g").at("t", 0), 20) << "done after all, and so it stays";
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t/0")->data, "20");
  t.Run(absl::Milliseconds(100));
  broker.groups.reset();
}

TEST(GroupCoordinator, ARefusedWriteIsToldAndForgotten) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 10);
  t.brokers[1]->client->refuse_one_in = 1;
  Commit commit = t.OneOffset("g", "t", 0, 20);
  commit.topics[0].partitions[0].value.metadata = "new";
  EXPECT_EQ(t.Await(t.StartCommit(1, commit)).topics[0].partitions[0].error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.CommitOne(1, "g", "t", 1, 20), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.CommitOne(1, "new", "t", 1, 20), ErrorCode::kCoordinatorNotAvailable) << "the first of a topic";
  t.brokers[1]->client->refuse_one_in = 0;
  const auto fetched = t.Fetch(1, "g");
  EXPECT_EQ(fetched.at("t", 0), 10);
  EXPECT_EQ(fetched.offsets.at({"t", 0}).metadata, "");
  EXPECT_EQ(t.CommitOne(1, "new", "t", 1, 20), ErrorCode::kNone);
}

TEST(GroupCoordinator, ACoordinatorThatDiesIsFollowedWithinASecondAndWithoutARound) {
  TwoBrokers t;
  std::map<std::string, std::string> members;
  std::vector<std::pair<std::string, Awaited<JoinAnswer>>> joins;
  for (int i = 0; i < 1000; ++i) {
    const std::string group = absl::StrCat("group", i);
    joins.emplace_back(group, t.Join(1, group, GroupHarness::Request("")));
  }
  for (const auto& [group, join] : joins) {
    members[group] = t.Await(join).member_id;
    t.Sync(1, group, join->member_id, 1, {{join->member_id, "all"}});
  }
  t.Run(absl::Milliseconds(100));
  for (const auto& [group, join] : joins) {
    Commit commit = t.OneOffset(group, "t", 0, 5);
    commit.member.member_id = join->member_id;
    commit.generation = 1;
    t.StartCommit(1, commit);
  }
  t.Run(absl::Milliseconds(100));
  t.Kill(1);
  t.Run(absl::Milliseconds(101));  // grace
  t.AssignSlots();
  const absl::Duration named = t.loop.now();
  // Somebody asks for the last one at once: it comes before the others.
  t.AwaitOwner(2, "group999");
  EXPECT_EQ(t.Heartbeat(2, "group999", members["group999"], 1), ErrorCode::kNone);
  EXPECT_LT(t.loop.now() - named, absl::Milliseconds(15));
  for (const auto& [group, member] : members) EXPECT_EQ(t.Heartbeat(2, group, member, 1), ErrorCode::kNone) << group;
  EXPECT_LT(t.loop.now() - named, absl::Milliseconds(200));
  EXPECT_EQ(t.Fetch(2, "group500").at("t", 0), 5);
}

TEST(GroupCoordinator, WhileReadingTakesLongClientsAreTold) {
  TwoBrokers t;
  const std::string member = t.MakeStable(1, "g");
  t.GiveGroup("g", 2);
  t.AwaitOwner(2, "g");
  t.brokers[2]->client->Cut();
  Awaited<ErrorCode> heartbeat;
  t.brokers[2]->groups->Heartbeat("g", {member, {}}, 1, heartbeat.Reply());
  const auto commit = t.StartCommit(2, t.OneOffset("g", "t", 0, 1));
  const auto sync = t.Sync(2, "g", member, 1);
  t.Run(absl::Milliseconds(1100));
  EXPECT_EQ(*heartbeat, ErrorCode::kNone) << "it has its session";
  EXPECT_EQ(commit->topics[0].partitions[0].error, ErrorCode::kCoordinatorLoadInProgress);
  EXPECT_EQ(sync->error, ErrorCode::kRebalanceInProgress);
  std::vector<LiveGroup*> groups;
  EXPECT_EQ(t.brokers[2]->groups->List(&groups), ErrorCode::kCoordinatorLoadInProgress);
  t.brokers[2]->client->Heal();
  t.Run(absl::Milliseconds(200));
  EXPECT_EQ(t.Heartbeat(2, "g", member, 1), ErrorCode::kNone);
  EXPECT_EQ(t.brokers[2]->groups->List(&groups), ErrorCode::kNone);
}

TEST(GroupCoordinator, OffsetsGoWithTheirTopic) {
  TwoBrokers t;
  t.CreateTopic("other", 1);
  t.Run(absl::Milliseconds(5));
  t.CommitOne(1, "g", "other", 0, 1);
  t.CommitOne(1, "g", "t", 0, 10);
  t.CommitOne(1, "g", "t", 1, 11);
  t.DeleteTopic("t");
  t.Run(absl::Milliseconds(20));
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t"), std::nullopt);
  EXPECT_THAT(t.Fetch(1, "g").offsets, SizeIs(1));
  // Another life of it begins without them, even if nobody was there to see the old one end.
  t.CreateTopic("t", 4);
  t.Run(absl::Milliseconds(5));
  t.CommitOne(1, "g", "t", 0, 20);
  t.CommitOne(1, "g", "t", 1, 21);
  t.Kill(1);
  t.DeleteTopic("t");
  t.CreateTopic("t", 4);
  t.Run(absl::Milliseconds(200));
  t.AssignSlots();
  t.Run(absl::Milliseconds(50));
  EXPECT_EQ(t.Fetch(2, "g").at("t", 0), -1);
  EXPECT_EQ(t.CommitOne(2, "g", "t", 0, 3), ErrorCode::kNone);
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t/1"), std::nullopt);
}

TEST(GroupCoordinator, B9OffsetsOfAMissingTopicStayUntilItHasATombstone) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 10);
  const TopicId id = cluster::DecodeTopic(t.ensemble.Get(cluster::TopicPath("t"))->data)->id;
  t.ensemble.Commit({cluster::Write::DeleteTree(cluster::TopicPath("t"))});
  t.Run(absl::Milliseconds(20));
  EXPECT_NE(t.ensemble.Get("/consumers/g/offsets/t/0"), std::nullopt);
  t.ensemble.Commit({sim::PutTombstone(id)});
  t.Run(absl::Milliseconds(20));
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t"), std::nullopt);
}

TEST(GroupCoordinator, ALargeCommitTakesSeveralTransactions) {
  TwoBrokers t;
  t.CreateTopic("wide", 5000);
  t.Run(absl::Milliseconds(5));
  Commit commit{.group = "g", .topics = {{"wide"}}};
  for (int32_t i = 0; i < 5000; ++i) commit.topics[0].partitions.push_back({i, {i, 1, std::string(200, 'm')}});
  const Commit answer = t.Await(t.StartCommit(1, commit));
  for (const auto& partition : answer.topics[0].partitions) ASSERT_EQ(partition.error, ErrorCode::kNone);
  EXPECT_THAT(t.Fetch(1, "g").offsets, SizeIs(5000));
  // So does its removal.
  Awaited<ErrorCode> deleted;
  t.brokers[1]->groups->Delete("g", deleted.Reply());
  EXPECT_EQ(t.Await(deleted), ErrorCode::kNone);
  EXPECT_EQ(t.ensemble.Get("/consumers/g"), std::nullopt);
}

TEST(GroupCoordinator, GroupsAreDeletedWhenEmpty) {
  TwoBrokers t;
  const auto erase = [&](const std::string& group) {
    Awaited<ErrorCode> answer;
    t.brokers[1]->groups->Delete(group, answer.Reply());
    return t.Await(answer);
  };
  EXPECT_EQ(erase("g"), ErrorCode::kGroupIdNotFound);
  const std::string member = t.MakeStable(1, "g");
  EXPECT_EQ(erase("g"), ErrorCode::kNonEmptyGroup);
  Awaited<ErrorCode> left;
  t.brokers[1]->groups->Leave("g", {{member, {}}},
                              [reply = left.Reply()](ErrorCode, const std::vector<ErrorCode>& e) { reply(e.front()); });
  EXPECT_EQ(t.Await(left), ErrorCode::kNone);
  EXPECT_EQ(erase("g"), ErrorCode::kNone);
  EXPECT_EQ(t.ensemble.Get("/consumers/g"), std::nullopt);
  EXPECT_EQ(erase("g"), ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 1), ErrorCode::kNone) << "the name is free";
}

TEST(GroupCoordinator, OffsetsAreRemovedUnlessSomebodyReadsTheTopic) {
  TwoBrokers t;
  t.CreateTopic("u", 2);
  t.Run(absl::Milliseconds(5));
  for (const char* topic : {"t", "u"}) t.CommitOne(1, "g", topic, 0, 1);
  const auto remove = [&](std::vector<TopicPartition> partitions) {
    Awaited<std::vector<ErrorCode>> answer;
    t.brokers[1]->groups->RemoveOffsets("g", std::move(partitions),
                                        [reply = answer.Reply()](ErrorCode error, std::vector<ErrorCode> errors) {
                                          if (error != ErrorCode::kNone) errors = {error};
                                          reply(errors);
                                        });
    return t.Await(answer);
  };
  JoinRequest reader = GroupHarness::Request("", std::string("\0\0\0\0\0\1\0\1t", 9));
  const JoinAnswer joined = t.Await(t.Join(1, "g", reader));
  t.Await(t.Sync(1, "g", joined.member_id, 1));
  EXPECT_THAT(remove({{"t", 0}, {"u", 0}, {"v", 0}, {"u", 1}}),
              ElementsAre(ErrorCode::kGroupSubscribedToTopic, ErrorCode::kNone, ErrorCode::kUnknownTopicOrPartition,
                          ErrorCode::kNone));
  EXPECT_THAT(t.Fetch(1, "g").offsets, SizeIs(1));
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/u/0"), std::nullopt);
}

TEST(GroupCoordinator, WhatNobodyNeedsExpires) {
  TwoBrokers t;
  t.defaults.offsets_retention = absl::Hours(2);
  t.brokers[1]->options.offsets_retention = absl::Hours(2);
  t.CommitOne(1, "simple", "t", 0, 1);
  JoinRequest reader = GroupHarness::Request("", std::string("\0\0\0\0\0\1\0\1t", 9));
  reader.session_timeout = absl::Minutes(30);
  const JoinAnswer joined = t.Await(t.Join(1, "g", reader));
  t.Await(t.Sync(1, "g", joined.member_id, 1));
  Commit commit = t.OneOffset("g", "t", 0, 1);
  commit.member.member_id = joined.member_id;
  commit.generation = 1;
  t.Await(t.StartCommit(1, commit));
  for (int i = 0; i < 9; ++i) {
    t.Run(absl::Minutes(20));
    EXPECT_EQ(t.Heartbeat(1, "g", joined.member_id, 1), ErrorCode::kNone);
  }
  EXPECT_EQ(t.ensemble.Get("/consumers/simple"), std::nullopt) << "last commit three hours ago";
  EXPECT_EQ(t.Fetch(1, "g").at("t", 0), 1) << "its reader lives";
  t.Run(absl::Hours(2));  // its session ends after half an hour
  EXPECT_EQ(t.Fetch(1, "g").at("t", 0), 1);
  t.Run(absl::Hours(1));
  EXPECT_EQ(t.ensemble.Get("/consumers/g"), std::nullopt);
  std::vector<LiveGroup*> groups;
  EXPECT_EQ(t.brokers[1]->groups->List(&groups), ErrorCode::kNone);
  EXPECT_THAT(groups, IsEmpty());
}

TEST(GroupCoordinator, ZnodesThatSomebodyRemovedAreReadAgain) {
  TwoBrokers t;
  t.CommitOne(1, "g", "t", 0, 1);
  t.ensemble.Commit({cluster::Write::DeleteTree("/consumers/g")});
  EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 2), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(t.CommitOne(1, "g", "t", 0, 3), ErrorCode::kNone);
  EXPECT_EQ(t.ensemble.Get("/consumers/g/offsets/t/0")->data, "3");
}

TEST(GroupCoordinator, AnyNameIsAGroup) {
  TwoBrokers t;
  const std::vector<std::string> names = {"", "..", "a/b", "%", "caf\xc3\xa9", std::string("\0x", 2)};
  for (size_t i = 0; i < names.size(); ++i)
    EXPECT_EQ(t.CommitOne(1, names[i], "t", 0, static_cast<int64_t>(i)), ErrorCode::kNone);
  t.Kill(1);
  t.Run(absl::Milliseconds(200));
  t.AssignSlots();
  t.Run(absl::Milliseconds(50));
  std::vector<LiveGroup*> groups;
  EXPECT_EQ(t.brokers[2]->groups->List(&groups), ErrorCode::kNone);
  EXPECT_THAT(groups, SizeIs(names.size()));
  for (size_t i = 0; i < names.size(); ++i) EXPECT_EQ(t.Fetch(2, names[i]).at("t", 0), static_cast<int64_t>(i));
}

}  // namespace
}  // namespace synod::broker::group
