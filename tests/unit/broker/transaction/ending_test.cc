// What lets a producer or its transaction come to an end, and whose ids are evicted.
#include <gtest/gtest.h>

#include <string>

#include "broker/transaction/rules.h"
#include "tests/unit/broker/transaction/transaction_cluster.h"

namespace synod::broker::transaction {
namespace {

// The tests check T7, T11, T12 and T13, as their names say.
using enum ErrorCode;

TEST(TransactionEnds, T13ACommitIsAnsweredOnAnOlderConnectionOfAPool) {
  TransactionCluster c;
  Producer p = c.NewProducer();
  c.connection = 2;
  ASSERT_EQ(c.Add(p, 0), kNone);
  ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
  c.connection = 1;
  c.Send(c.OwnerOf(c.id), protocol::EndTxnRequest{c.id, p.id, p.epoch, true}, TransactionCluster::kOld);
  c.Run(absl::Seconds(1));
  EXPECT_EQ(c.Log(0), "a +");
}

TEST(TransactionEnds, T12ASequenceOfAnAbortedBatchIsRefusedUntilTheEpochRises) {
  TransactionCluster c;
  Producer p = c.NewProducer();
  ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
  ASSERT_EQ(c.End(&p, false, TransactionCluster::kOld), kNone);
  EXPECT_EQ(c.Produce(p, 0, "b"), kUnknownProducerId);
  ASSERT_EQ(c.Init(&p), kNone);
  EXPECT_EQ(c.Produce(p, 0, "b"), kNone);
  ASSERT_EQ(c.End(&p, true, TransactionCluster::kOld), kNone);
  EXPECT_EQ(c.Log(0), "a - - b +");
}

TEST(TransactionEnds, T7AfterATimeoutAKip890ProducerAbortsAndGoesOn) {
  TransactionCluster c;
  Producer p = c.NewProducer(1000);
  ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
  c.Run(absl::Seconds(3));
  c.MoveSlotOf(c.id);
  Producer retry = p;
  EXPECT_EQ(c.Produce(p, 0, "late", 1), kInvalidProducerEpoch);
  EXPECT_EQ(c.End(&p, true), kProducerFenced);
  EXPECT_EQ(c.End(&p, false, TransactionCluster::kOld), kProducerFenced);
  ASSERT_EQ(c.End(&p, false), kNone);
  EXPECT_EQ(c.End(&retry, false), kNone);
  EXPECT_EQ(retry, p);
  ASSERT_EQ(c.Produce(p, 0, "b"), kNone);
  ASSERT_EQ(c.End(&p, true), kNone);
  EXPECT_EQ(c.Log(0), "a - b +");
}

TEST(TransactionEnds, T7NeitherAnOperatorNorASuccessorLetsTheProducerGoOn) {
  const Context context{.new_producer_id = [] { return 57; }};
  for (const int epoch : {0, 32765, 32766}) {
    const Producer p{7, static_cast<int16_t>(epoch)};
    Record timed_out;
    timed_out.producer = p;
    timed_out.state = State::kOngoing;
    Record forced = timed_out;
    ASSERT_EQ(ForceAbort(context, &forced), kNone);
    EXPECT_EQ(forced.marker(), (Producer{7, static_cast<int16_t>(epoch + 1)}));
    EXPECT_EQ(End(context, p, false, true, &forced), kProducerFenced) << epoch;
    ASSERT_EQ(TimeOut(context, &timed_out), kNone);
    EXPECT_EQ(End(context, p, false, true, &timed_out), kNone) << epoch;
    Complete(&timed_out);
    ASSERT_EQ(Initialize(context, {}, 1000, &timed_out), kNone);
    EXPECT_NE(End(context, p, false, true, &timed_out), kNone) << epoch;
  }
}

TEST(TransactionEnds, T11EveryDecisionShortensTheZnode) {
  Record ongoing;
  ongoing.producer = {0, 0};
  ongoing.state = State::kOngoing;
  Record decided = ongoing;
  decided.state = State::kPrepareAbort;
  decided.producer = {INT64_MAX, 0};
  decided.previous = {INT64_MAX, 32766};
  decided.timeout_ms = INT32_MAX;
  decided.user = UINT32_MAX;
  ongoing.producer.epoch = 32766;
  EXPECT_LT(EncodeRecord(decided).size(), EncodeRecord(ongoing).size());
  EXPECT_EQ(DecodeRecord(EncodeRecord(decided)).value(), decided);
}

TEST(TransactionEnds, T11AFullEnsembleEndsTransactionsAndBeginsNone) {
  for (const std::string how : {"commit", "abort", "time out", "fence"}) {
    SCOPED_TRACE(how);
    TransactionCluster c;
    Producer p = c.NewProducer(1000);
    ASSERT_EQ(c.SendOffset(p, 7), kNone);
    ASSERT_EQ(c.End(&p, true), kNone);
    ASSERT_EQ(c.Produce(p, 0, "a"), kNone);
    ASSERT_EQ(c.SendOffset(p, 100), kNone);
    c.ensemble.full_below = "/";
    if (how == "commit" || how == "abort") {
      EXPECT_EQ(c.End(&p, how == "commit"), kNone);
    }
    if (how == "fence") c.NewProducer();
    c.Run(absl::Seconds(3));
    EXPECT_EQ(c.Log(0), how == "commit" ? "a +" : "a -");
    EXPECT_EQ(c.StableOffset(), how == "commit" ? "100" : "7");
    EXPECT_EQ(c.Add(c.Stored().producer, 0), kCoordinatorNotAvailable);
  }
}

TEST(TransactionEnds, T11WritesThatAFullEnsembleRefusesDoNotStarveADecision) {
  TransactionCluster c;
  c.id = "Aa";
  ASSERT_EQ(c.Produce(c.NewProducer(300), 0, "a"), kNone);
  c.ensemble.full_below = "/";
  // "BB" has the same hash, and so the same coordinator.
  for (int i = 0; i < 600; ++i) {
    c.Send(c.OwnerOf(c.id), protocol::InitProducerIdRequest{"BB", 1000, -1, -1}, 5);
    c.Run(absl::Milliseconds(1));
  }
  EXPECT_EQ(c.Counts().timed_out, 1);
}

// A slot holds three ids, and the names of each test have one hash.
TEST(TransactionalIdEviction, TheLargestUserLosesItsIdleIdsFirstAlsoAtANewCoordinator) {
  TransactionCluster c({.transactional_ids_max = 150});
  const auto init = [&c](const std::string& user, const std::string& id) {
    c.principal = user;
    c.id = id;
    c.Run(absl::Milliseconds(10));
    c.NewProducer();
  };
  const auto exists = [&c](const std::string& id) { return c.ensemble.Get(TransactionPath(id)).has_value(); };
  init("User:quiet", "AaAaAa");
  init("User:leak", "AaAaBB");
  init("User:leak", "AaBBAa");
  c.principal = access::kAnonymous;
  c.MoveSlotOf(c.id);
  init("User:leak", "AaBBBB");
  EXPECT_FALSE(exists("AaAaBB"));
  init("User:new", "BBAaAa");
  EXPECT_FALSE(exists("AaBBAa"));
  EXPECT_TRUE(exists("AaAaAa"));
}

TEST(TransactionalIdEviction, AUserWhoseIdsAreAllBusyDoesNotEvictASmallerOne) {
  TransactionCluster c({.transactional_ids_max = 150});
  c.id = "AaAa";
  const Producer quiet = c.NewProducer();
  c.principal = "User:busy";
  for (const char* const id : {"AaBB", "BBAa"}) {
    c.id = id;
    ASSERT_EQ(c.Add(c.NewProducer(), 0), kNone);
  }
  c.id = "BBBB";
  Producer refused;
  EXPECT_EQ(c.Init(&refused), kCoordinatorNotAvailable);
  c.id = "AaAa";
  EXPECT_EQ(c.Add(quiet, 0), kNone);
}

}  // namespace
}  // namespace synod::broker::transaction
