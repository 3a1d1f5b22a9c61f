// Transactions on whole brokers, with the failures that Kafka and its other implementations have published.
#include <gtest/gtest.h>

#include <string>

#include "broker/cluster/znode_codec.h"
#include "broker/slots/slot_lookup.h"
#include "broker/transaction/steps.h"
#include "tests/unit/broker/transaction/transaction_cluster.h"

namespace synod::broker::transaction {
namespace {

// The tests check T1, T3, T4, T5, T6, T7, T8, T9 and T11, as their names say.
using enum ErrorCode;
constexpr int16_t kOld = TransactionCluster::kOld;
constexpr int16_t kNew = TransactionCluster::kNew;
constexpr int16_t kOldProduce = 10;
constexpr char kUnstable[] = "UNSTABLE_OFFSET_COMMIT";

// With a record in partition 0 and the offset 7.
Producer BeginOne(TransactionCluster& c, int32_t timeout_ms = 60'000) {
  const Producer p = c.NewProducer(timeout_ms);
  EXPECT_EQ(c.Produce(p, 0, "a"), kNone);
  EXPECT_EQ(c.SendOffset(p, 7), kNone);
  return p;
}

TEST(Transactions, T1T9RecordsAndOffsetsFollowTheDecision) {
  for (const bool commit : {true, false}) {
    TransactionCluster c;
    Producer p = BeginOne(c);
    ASSERT_EQ(c.Add(p, 1), kNone);
    c.MoveSlotOf("g");
    EXPECT_EQ(c.Log(0), "");
    EXPECT_EQ(c.StableOffset(), kUnstable);
    EXPECT_EQ(c.Ask(c.OwnerOf("g"), protocol::DeleteGroupsRequest{{"g"}}, 2).results.at(0).error_code,
              Code(kNonEmptyGroup));
    ASSERT_EQ(c.End(&p, commit), kNone);
    EXPECT_EQ(c.Log(0), commit ? "a +" : "a -");
    EXPECT_EQ(c.Log(1), commit ? "+" : "-");
    EXPECT_EQ(c.StableOffset(), commit ? "7" : "-1");
  }
}

TEST(Transactions, TheOffsetThatWasSentLastWins) {
  TransactionCluster c;
  Producer first = BeginOne(c);
  c.id = "other";
  Producer second = c.NewProducer();
  ASSERT_EQ(c.SendOffset(second, 8), kNone);
  c.MoveSlotOf("g");
  ASSERT_EQ(c.End(&second, true), kNone);
  c.id = "tx";
  ASSERT_EQ(c.End(&first, true), kNone);
  EXPECT_EQ(c.StableOffset(), "8");

  ASSERT_EQ(c.SendOffset(first, 9), kNone);
  ASSERT_FALSE(
      c.Ask(c.OwnerOf("g"), protocol::OffsetCommitRequest{.group_id = "g", .topics = {{"t", {{0, 3}}}}}, 8).HasError());
  c.MoveSlotOf("g");
  ASSERT_EQ(c.End(&first, true), kNone);
  EXPECT_EQ(c.StableOffset(), "3");
}

TEST(Transactions, Kafka17754ALateEndTxnDoesNotEndTheNextTransaction) {
  for (const int16_t version : {kOld, kNew}) {
    TransactionCluster c({.refuse_late_end_txn = version == kOld});
    Producer p = BeginOne(c);
    const protocol::EndTxnRequest late{c.id, p.id, p.epoch, true};
    c.connection = 2;
    ASSERT_EQ(c.End(&p, true, version), kNone);
    ASSERT_EQ(c.Add(p, 1), kNone);
    ASSERT_EQ(c.Produce(p, 1, "b"), kNone);
    c.connection = 1;
    c.Send(c.OwnerOf(c.id), late, version);
    c.Run(absl::Seconds(1));
    c.connection = 2;
    EXPECT_EQ(c.End(&p, false, version), kNone);
    EXPECT_EQ(c.Log(1), "b -");
  }
}

TEST(Transactions, T3Kip890RecordsAndOffsetsAfterTheAbortAreRefused) {
  for (const int16_t version : {kOld, kNew}) {
    TransactionCluster c;
    Producer p = BeginOne(c);
    const Producer late = p;
    ASSERT_EQ(c.End(&p, false, version), kNone);
    const ErrorCode refusal = version == kOld ? kInvalidTxnState : kInvalidProducerEpoch;
    EXPECT_EQ(c.Produce(late, 0, "late", 1, version == kOld ? kOldProduce : 12), refusal);
    EXPECT_EQ(c.SendOffset(late, 8, version), refusal);
    EXPECT_EQ(c.StableOffset(), "-1");
  }
}

TEST(Transactions, T5Kip664AnAdmissionThatArrivesAfterTheAbortIsVoid) {
  TransactionCluster c;
  if (c.OwnerOf("g") == c.OwnerOf(c.id)) c.MoveSlotOf("g");
  Producer p = c.NewProducer();
  ASSERT_EQ(c.Add(p, 0), kNone);
  ASSERT_FALSE(c.Ask(c.OwnerOf(c.id), protocol::AddOffsetsToTxnRequest{c.id, p.id, p.epoch, "g"}, 3).HasError());
  c.hold_responses = kVerifyStep;
  const auto produced = c.Send(c.LeaderOf(0), c.Batch(p, 0, "late", 0), kOldProduce);
  const auto sent = c.Send(c.OwnerOf("g"), c.Offset(p, 7), kOld);
  c.Run(absl::Milliseconds(50));
  ASSERT_EQ(c.End(&p, false, kOld), kNone);
  c.Release();
  EXPECT_TRUE(produced->value().HasError());
  EXPECT_TRUE(sent->value().HasError());
  EXPECT_EQ(c.StableOffset(), "-1");
}

TEST(Transactions, T4TheNextTransactionWaitsForTheMarkers) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  c.hold_requests = kCommitStep;
  ASSERT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Add(p, 1), kConcurrentTransactions);
  EXPECT_EQ(c.Produce(p, 1, "b"), kNotEnoughReplicas);
  EXPECT_EQ(c.SendOffset(p, 8), kCoordinatorLoadInProgress);
  const auto held = c.Send(c.LeaderOf(0), c.Batch(p, 0, "b", 0), 12);
  c.Run(absl::Seconds(1));
  c.Release();
  EXPECT_FALSE(held->value().HasError());
  EXPECT_EQ(c.Log(0), "a +");
}

TEST(Transactions, T8Redpanda3616Kafka19999ACommitSurvivesItsCoordinatorAndItsRepeatedMarker) {
  for (const int16_t version : {kOld, kNew}) {
    TransactionCluster c;
    Producer p = BeginOne(c);
    c.hold_requests = kCommitStep;
    c.Send(c.OwnerOf(c.id), protocol::EndTxnRequest{c.id, p.id, p.epoch, true}, version);
    c.Run(absl::Milliseconds(50));
    ASSERT_EQ(c.Stored().state, State::kPrepareCommit);
    c.hold_requests.reset();
    c.Kill(c.OwnerOf(c.id));
    EXPECT_EQ(c.End(&p, false, version), kInvalidTxnState);
    EXPECT_EQ(c.End(&p, true, version), kNone);
    ASSERT_EQ(c.Produce(p, 0, "b", version == kOld ? 1 : 0), kNone);
    ASSERT_EQ(c.SendOffset(p, 8), kNone);
    c.Release();
    ASSERT_EQ(c.End(&p, false, version), kNone);
    EXPECT_EQ(c.Log(0), "a + b -");
    EXPECT_EQ(c.StableOffset(), "7");
  }
}

TEST(Transactions, Redpanda6019BothParticipantsCommitWhenTheCoordinatorMovesBetweenThem) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  c.MoveSlotOf(c.id);
  ASSERT_EQ(c.Produce(p, 1, "b"), kNone);
  c.Kill(c.LeaderOf(0));
  ASSERT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0) + ", " + c.Log(1), "a +, b +");
}

TEST(Transactions, T8AFormerCoordinatorDoesNotTakeACommitForARetry) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  ASSERT_EQ(c.End(&p, true, kOld), kNone);
  c.Run(absl::Seconds(2));
  const int32_t former = c.OwnerOf(c.id);
  c.StoreOf(former).HoldImage(true);
  c.MoveSlotOf(c.id);
  ASSERT_EQ(c.Add(p, 1), kNone);
  EXPECT_EQ(c.Ask(former, protocol::EndTxnRequest{c.id, p.id, p.epoch, true}, kOld).error_code, Code(kNotCoordinator));
}

TEST(Transactions, T6T7AFencedProducerChangesNothingAndLearnsNothing) {
  TransactionCluster c;
  Producer fenced = BeginOne(c);
  EXPECT_EQ(c.NewProducer().epoch, 1);
  EXPECT_EQ(c.Log(0), "a -");
  EXPECT_EQ(c.End(&fenced, false), kProducerFenced);
  EXPECT_EQ(c.End(&fenced, true, 1), kInvalidProducerEpoch);
  EXPECT_EQ(c.Init(&fenced), kProducerFenced);
  EXPECT_EQ(fenced.epoch, 0);
  EXPECT_EQ(c.Produce(fenced, 1, "b"), kInvalidProducerEpoch);
  EXPECT_EQ(c.SendOffset(fenced, 8), kInvalidProducerEpoch);
}

TEST(Transactions, T11BufstreamACommitThatRacesItsTimeoutIsAnsweredAsItEnds) {
  TransactionCluster c;
  std::string expected;
  for (int wait_ms = 980; wait_ms <= 1005; ++wait_ms) {
    Producer p = c.NewProducer(1000);
    ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
    c.Run(absl::Milliseconds(wait_ms));
    expected += c.End(&p, true) == kNone ? " a +" : " a -";
  }
  c.Run(absl::Seconds(1));
  EXPECT_EQ(" " + c.Log(0), expected);
  EXPECT_TRUE(expected.starts_with(" a +") && expected.ends_with("-")) << expected;
}

TEST(Transactions, T11ANewCoordinatorKeepsTheTimeout) {
  TransactionCluster c;
  BeginOne(c, 3000);
  c.Kill(c.OwnerOf(c.id));
  EXPECT_EQ(c.Log(0), "");
  c.Run(absl::Milliseconds(1100));
  EXPECT_EQ(c.Log(0), "a -");
  EXPECT_EQ(c.Counts().timed_out, 1);
}

TEST(Transactions, Kafka18660TheLastEpochEndsWithANewProducerId) {
  for (const std::string how : {"commit", "time out", "fence"}) {
    SCOPED_TRACE(how);
    TransactionCluster c;
    c.NewProducer(1000);
    Record record = c.Stored();
    record.producer.epoch = 32766;
    record.number = INT32_MAX;
    c.Store(record);
    Producer p = record.producer, retry = p;
    ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
    if (how == "commit") {
      ASSERT_EQ(c.End(&p, true), kNone);
    }
    if (how == "fence") c.NewProducer();
    c.Run(absl::Seconds(2));
    EXPECT_EQ(c.Log(0), how == "commit" ? "a +" : "a -");
    EXPECT_NE(c.Stored().producer.id, record.producer.id);
    EXPECT_EQ(c.Stored().producer.epoch, 0);
    // As Flink does after a restart.
    EXPECT_EQ(c.End(&retry, true, 4), how == "commit" ? kNone : kProducerFenced);
    EXPECT_EQ(c.Init(&retry), how == "commit" ? kNone : kProducerFenced);
  }
}

TEST(Transactions, TheSweepAbortsOnlyWhatTheCoordinatorDoesNotKnow) {
  TransactionCluster c;
  BeginOne(c);
  c.Run(absl::Seconds(11));
  EXPECT_EQ(c.Counts().orphaned, 0);
  c.ensemble.Commit({cluster::Write::Delete(TransactionPath(c.id))});
  c.MoveSlotOf(c.id);
  c.Run(absl::Seconds(11));
  EXPECT_EQ(c.Counts().orphaned, 2);
  EXPECT_EQ(c.Log(0), "a -");
  EXPECT_EQ(c.StableOffset(), "-1");
}

ErrorCode SendStep(TransactionCluster& c, int32_t broker, const Step& step) {
  return static_cast<ErrorCode>(
      c.Ask(broker, protocol::TransactionStepsRequest{false, {step}}, 0).results.at(0).error_code);
}

TEST(Transactions, AFormerOwnerOfASlotNeitherDisownsNorSettlesATransaction) {
  for (const int8_t kind : {kInquireStep, kCommitStep}) {
    TransactionCluster c;
    const std::string name = kind == kInquireStep ? c.id : "g";
    if (c.OwnerOf("g") == c.OwnerOf(c.id)) c.MoveSlotOf("g");
    const int32_t former = c.OwnerOf(name);
    c.StoreOf(former).HoldImage(true);
    c.MoveSlotOf(name);
    const Producer p = c.NewProducer();
    ASSERT_EQ(c.SendOffset(p, 7), kNone);
    EXPECT_EQ(SendStep(c, former, {.kind = kind, .producer_id = p.id, .number = 1, .group_id = "g"}), kNotCoordinator);
  }
}

TEST(Transactions, T5AMarkerOfAnotherLeaderEpochOrBelowTheAdmissionIsNotWritten) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  Step step{.kind = kAbortStep, .producer_id = p.id, .topic_id = c.Stored().participants.partitions.begin()->first};
  EXPECT_EQ(SendStep(c, c.LeaderOf(0), step), kNone);
  c.Kill(c.LeaderOf(0));
  EXPECT_EQ(SendStep(c, c.LeaderOf(0), step), kNotLeaderOrFollower);
  ASSERT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0), "a +");
}

TEST(Transactions, T5ALeaderThatReturnsHasForgottenItsAdmissions) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  const int32_t first = c.LeaderOf(0);
  c.MoveLeader(0, c.LeaderOf(1));
  ASSERT_EQ(c.End(&p, false, kOld), kNone);
  c.MoveLeader(0, first);
  EXPECT_EQ(c.Produce(p, 0, "late", 1, kOldProduce), kInvalidTxnState);
}

TEST(Transactions, T1AFormerLeaderDoesNotSweepWhatItsSuccessorHasCommitted) {
  TransactionCluster c;
  Producer p = c.NewProducer();
  ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
  c.StoreOf(c.LeaderOf(0)).HoldImage(true);
  c.MoveLeader(0, c.LeaderOf(1));
  ASSERT_EQ(c.End(&p, true), kNone);
  c.Run(absl::Seconds(11));
  EXPECT_EQ(c.Counts().orphaned, 0);
  EXPECT_EQ(c.Log(0), "a +");
}

TEST(Transactions, ALateAnswerToTheSweepDoesNotAbortTheNextTransaction) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  c.hold_requests = kInquireStep;
  c.Run(absl::Seconds(10));
  ASSERT_EQ(c.End(&p, true), kNone);
  c.loop.Post([&c] { c.hold_responses = kInquireStep; });
  c.Release();
  ASSERT_EQ(c.Produce(p, 0, "b"), kNone);
  c.Release();
  ASSERT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0), "a + b +");
}

TEST(Transactions, ARestoredDecisionDoesNotCommitALaterTransaction) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  Record restored = c.Stored();
  restored.state = State::kPrepareCommit;
  --restored.history;
  c.Store(restored);
  c.Run(absl::Seconds(11));
  EXPECT_EQ(c.Log(0), "a -") << "without an earlier marker or a higher epoch, the partition cannot tell";
  EXPECT_EQ(c.End(&p, true), kInvalidProducerIdMapping);
  EXPECT_NE(c.NewProducer().id, p.id);
}

TEST(Transactions, ANewHistoryEndsOngoingTransactionsAtOnce) {
  TransactionCluster c;
  BeginOne(c);
  c.ensemble.Commit({cluster::Write::Put("/cluster/id", cluster::EncodeClusterId("c"))});
  c.Run(absl::Seconds(5));
  EXPECT_EQ(c.Log(0), "a -");
}

TEST(Transactions, ADeletedTopicCountsAsFinished) {
  TransactionCluster c;
  Producer p = BeginOne(c);
  ASSERT_FALSE(c.Ask(1, protocol::DeleteTopicsRequest{{}, {"t"}, 5000}, 5).HasError());
  EXPECT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Counts().unfinished, 0);
  EXPECT_EQ(c.StableOffset(), "-1");
}

TEST(Transactions, OnlyIdleIdsAreEvictedOrExpire) {
  TransactionCluster c({.transactional_id_expiration = absl::Seconds(5), .transactional_ids_max = 50});
  c.id = "Aa";
  Producer first = BeginOne(c), second;
  c.Run(absl::Seconds(16));
  c.id = "BB";  // has the same hash
  EXPECT_EQ(c.Init(&second), kCoordinatorNotAvailable);
  c.id = "Aa";
  ASSERT_EQ(c.End(&first, true), kNone);
  c.id = "BB";
  EXPECT_EQ(c.Init(&second), kNone);
  c.id = "Aa";
  EXPECT_EQ(c.Add(first, 0), kInvalidProducerIdMapping);
  EXPECT_EQ(c.Counts().evicted, 1);
  c.Run(absl::Seconds(16));
  EXPECT_EQ(c.Counts().ids, 0);
  EXPECT_FALSE(c.ensemble.Get(TransactionPath("BB")));
}

TEST(Transactions, BadRequestsHarmNobody) {
  TransactionCluster c;
  Producer p = BeginOne(c), none;
  EXPECT_EQ(c.Init(&none, 0), kInvalidTransactionTimeout);
  EXPECT_EQ(c.Init(&none, 3'600'001), kInvalidTransactionTimeout);
  EXPECT_EQ(c.Add(p, 2), kUnknownTopicOrPartition);
  EXPECT_EQ(c.Produce(p, 1, "not added", 0, kOldProduce), kInvalidTxnState);
  protocol::TxnOffsetCommitRequest stale = c.Offset(p, 8);
  stale.generation_id = 4;
  EXPECT_EQ(c.Ask(c.OwnerOf("g"), stale, kNew).topics.at(0).partitions.at(0).error_code, Code(kIllegalGeneration));
  protocol::ProduceRequest unreplicated = c.Batch(p, 0, "b", 1);
  unreplicated.acks = 1;
  EXPECT_TRUE(c.Ask(c.LeaderOf(0), unreplicated, 12).HasError());
  c.id = "another";
  EXPECT_EQ(c.Produce(p, 0, "forged", 1), kInvalidProducerIdMapping);
  c.id = std::string(1025, 'x');
  EXPECT_EQ(c.Init(&none), kInvalidRequest);
  EXPECT_EQ(c.Produce(p, 0, "forged", 1), kInvalidRequest);
  c.id = "tx";
  EXPECT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0), "a +");
  EXPECT_EQ(c.StableOffset(), "7");
}

TEST(Transactions, B20TheyAreRefusedWhileTheFeatureIsHeldBack) {
  TransactionCluster c({.features_held_back = {"transactions"}});
  Producer p;
  EXPECT_EQ(c.Init(&p), kUnsupportedVersion);
  const auto features = c.Ask(1, protocol::ApiVersionsRequest{"a", "1"}, 3).finalized_features;
  ASSERT_EQ(features.size(), 3u);
  EXPECT_EQ(features[0].name, "group.version");
  EXPECT_EQ(features[1].name, "share.version");
  EXPECT_EQ(features[2].name, "synod.acl.ranges");
}

TEST(Transactions, ACopiedZnodeThatTimesOutDoesNotHideTheOriginalFromTheSweep) {
  TransactionCluster c({.transaction_sweep_interval = absl::Seconds(1)});
  Producer p = c.NewProducer();
  ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
  Record copy = c.Stored();
  copy.participants = {};
  copy.timeout_ms = 1;
  while (c.id == "tx" || slots::SlotOf(c.id) != slots::SlotOf("tx")) c.id += 'y';
  c.Store(copy);
  c.id = "tx";
  c.Run(absl::Seconds(3));
  EXPECT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0), "a +");
}

}  // namespace
}  // namespace synod::broker::transaction
