#include "broker/handlers/records/fetch.h"

#include <gtest/gtest.h>

#include "broker/model/record_batch.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

using Partition = protocol::FetchResponse::Responses::Partitions;

class FetchTest : public ::testing::Test {
 protected:
  FetchTest() {
    cluster_.CreateTopic("t", {1}, 2);
    cluster_.CreateTopic("elsewhere", {2});
    cluster_.Run(absl::Milliseconds(20));
  }

  struct Result {
    bool answered = false;
    std::string bytes;
    protocol::FetchResponse response;
    std::vector<Partition> all() const {
      std::vector<Partition> partitions;
      for (const auto& topic : response.responses) {
        partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
      }
      return partitions;
    }
  };
  static protocol::FetchRequest Request(const std::vector<int64_t>& offsets, const std::string& topic = "t") {
    protocol::FetchRequest request;
    request.min_bytes = 1;
    request.topics.emplace_back().topic = topic;
    for (size_t i = 0; i < offsets.size(); ++i) {
      auto& partition = request.topics[0].partitions.emplace_back();
      partition.partition = static_cast<int32_t>(i);
      partition.fetch_offset = offsets[i];
      partition.partition_max_bytes = 1 << 20;
    }
    return request;
  }
  std::shared_ptr<Result> Begin(const protocol::FetchRequest& request, int16_t version = 11) {
    auto result = std::make_shared<Result>();
    cluster_.at(1).fetch->Handle({.version = version, .listener = "PLAINTEXT"}, request,
                                 [result, version](const protocol::FetchResponse& response) {
                                   response.Encode(version, &result->bytes);
                                   result->response = *protocol::FetchResponse::Decode(result->bytes, version);
                                   result->answered = true;
                                 });
    return result;
  }
  // Answered at once.
  std::vector<Partition> Ask(const protocol::FetchRequest& request, int16_t version = 11) {
    asked_.push_back(Begin(request, version));
    EXPECT_TRUE(asked_.back()->answered);
    return asked_.back()->all();
  }
  // Answered after the broker has asked the ensemble who leads.
  std::vector<Partition> AskBeyondTheLog(const protocol::FetchRequest& request, int16_t version = 11) {
    asked_.push_back(Begin(request, version));
    EXPECT_TRUE(cluster_.RunUntil([&] { return asked_.back()->answered; }, absl::Seconds(2)));
    return asked_.back()->all();
  }
  static ErrorCode Error(const Partition& partition) { return static_cast<ErrorCode>(partition.error_code); }
  static size_t Batches(const Partition& partition) {
    size_t count = 0;
    for (std::string_view rest = *partition.records; !rest.empty(); ++count) {
      rest.remove_prefix(BatchHeader::Decode(rest).size_bytes());
    }
    return count;
  }
  void Produce(const std::string& value) {
    auto sent = cluster_.Send(value);
    ASSERT_TRUE(cluster_.RunUntil([&] { return sent->answered; }));
    ASSERT_TRUE(sent->acknowledged());
  }

  ReplicaCluster cluster_{1, 2};
  std::vector<std::shared_ptr<Result>> asked_;  // their bytes hold the records
};

TEST_F(FetchTest, EveryPartitionAskedForIsAnswered) {
  Produce("a");
  const auto answers = Ask(Request({0, 0, 0}));
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_EQ(Batches(answers[0]), 1u);
  EXPECT_EQ(answers[0].high_watermark, 1);
  EXPECT_EQ(answers[1].records, "");
  EXPECT_EQ(Error(answers[2]), ErrorCode::kUnknownTopicOrPartition);
}

TEST_F(FetchTest, ConsumerSeesOnlyWhatIsBelowTheHighWatermark) {
  cluster_.at(1).syncs.Hold();
  cluster_.Send("a", 1);
  protocol::FetchRequest request = Request({0});
  EXPECT_EQ(Ask(request)[0].records, "");
  request.topics[0].partitions[0].fetch_offset = 1;
  EXPECT_EQ(Error(Ask(request)[0]), ErrorCode::kNone) << "between the high watermark and the end there is nothing yet";
  request.topics[0].partitions[0].fetch_offset = 2;
  EXPECT_EQ(Error(AskBeyondTheLog(request)[0]), ErrorCode::kOffsetOutOfRange);
}

TEST_F(FetchTest, LeaderWhoseSessionIsLostDoesNotSendAConsumerBackToTheBeginning) {
  Produce("a");
  cluster_.at(1).replicas->SetSessionHeld(false);
  EXPECT_EQ(Error(Ask(Request({1}))[0]), ErrorCode::kNone);
  EXPECT_EQ(Error(Ask(Request({2}))[0]), ErrorCode::kNotLeaderOrFollower)
      << "another may lead by now, and have offset 1";
  cluster_.at(1).replicas->SetSessionHeld(true);
  EXPECT_EQ(Error(AskBeyondTheLog(Request({2}))[0]), ErrorCode::kOffsetOutOfRange);
}

// B18: the consumer may have its offset from the new leader.
TEST_F(FetchTest, B18ReplacedLeaderDoesNotCallAnOffsetOutOfRange) {
  Produce("a");
  cluster_.ReplaceLeaderUnseen(2);
  const std::vector<Partition> answers = AskBeyondTheLog(Request({2, 2}));
  EXPECT_EQ(Error(answers.at(0)), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(Error(answers.at(1)), ErrorCode::kOffsetOutOfRange) << "it still leads the other partition";
}

TEST_F(FetchTest, B18ReplacedLeaderDoesNotReportDivergence) {
  Produce("a");
  protocol::FetchRequest request = Request({2});
  request.topics[0].partitions[0].last_fetched_epoch = 0;
  EXPECT_TRUE(AskBeyondTheLog(request, 12).at(0).diverging_epoch.has_value());
  cluster_.ReplaceLeaderUnseen(2);
  const Partition answer = AskBeyondTheLog(request, 12).at(0);
  EXPECT_EQ(Error(answer), ErrorCode::kNotLeaderOrFollower);
  EXPECT_FALSE(answer.diverging_epoch.has_value());
}

TEST_F(FetchTest, B18SilentEnsembleDelaysOnlyFetchesBeyondTheLog) {
  Produce("a");
  cluster_.at(1).store->Cut();
  EXPECT_EQ(Batches(Ask(Request({0})).at(0)), 1u);
  const std::vector<Partition> answers = AskBeyondTheLog(Request({0, 2}));
  EXPECT_EQ(Batches(answers.at(0)), 1u);
  EXPECT_EQ(Error(answers.at(1)), ErrorCode::kNotLeaderOrFollower);
}

TEST_F(FetchTest, B18TopicIsDeletedWhileTheEnsembleIsAsked) {
  const auto result = Begin(Request({2}));
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Seconds(2));
  ASSERT_TRUE(result->answered);
  const ErrorCode error = Error(result->all().at(0));
  EXPECT_TRUE(error == ErrorCode::kUnknownTopicOrPartition || error == ErrorCode::kNotLeaderOrFollower)
      << ErrorCodeName(error);
}

TEST_F(FetchTest, WaitingConsumerFollowsATopicThatIsCreatedAgain) {
  protocol::FetchRequest request = Request({0});
  request.max_wait_ms = 10'000;
  const auto result = Begin(request);
  cluster_.at(1).store->HoldImage(true);
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Milliseconds(50));
  cluster_.CreateTopic("t", {1});
  cluster_.Run(absl::Milliseconds(50));
  cluster_.at(1).store->HoldImage(false);
  cluster_.Run(absl::Milliseconds(50));
  ASSERT_FALSE(result->answered) << "the image must show both changes at once";
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Milliseconds(50));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(Error(result->all().at(0)), ErrorCode::kUnknownTopicOrPartition);
}

TEST_F(FetchTest, WaitsUntilThereAreRecords) {
  protocol::FetchRequest request = Request({0, 0});
  request.max_wait_ms = 500;
  const auto result = Begin(request);
  cluster_.Run(absl::Milliseconds(100));
  EXPECT_FALSE(result->answered);
  Produce("a");
  cluster_.Run(absl::Milliseconds(1));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(Batches(result->all()[0]), 1u);
}

TEST_F(FetchTest, AnswersWithNothingWhenTheTimeIsUp) {
  protocol::FetchRequest request = Request({0});
  request.max_wait_ms = 500;
  const auto result = Begin(request);
  cluster_.Run(absl::Milliseconds(499));
  EXPECT_FALSE(result->answered);
  cluster_.Run(absl::Milliseconds(2));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(result->all().size(), 1u);
}

TEST_F(FetchTest, PartitionThatGoesInTheMomentInWhichTheTimeIsUpIsAnsweredToo) {
  cluster_.at(1).replicas->deadlines()->After(absl::Milliseconds(500), [&] { cluster_.Replica(1)->Retire(); });
  protocol::FetchRequest request = Request({0});
  request.max_wait_ms = 500;
  auto result = Begin(request);
  cluster_.Run(absl::Seconds(1));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(Error(result->all()[0]), ErrorCode::kNotLeaderOrFollower);
}

TEST_F(FetchTest, WaitsForMinBytesOverAllPartitions) {
  protocol::FetchRequest request = Request({0});
  request.max_wait_ms = 10000;
  request.min_bytes = 150;  // a batch has about 70
  const auto result = Begin(request);
  Produce("a");
  Produce("b");
  cluster_.Run(absl::Milliseconds(5));
  EXPECT_FALSE(result->answered);
  Produce("c");
  cluster_.Run(absl::Milliseconds(5));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(Batches(result->all()[0]), 3u);
}

TEST_F(FetchTest, FirstBatchIsGivenWholeHoweverSmallTheLimits) {
  Produce(std::string(5000, 'x'));
  Produce("b");
  protocol::FetchRequest request = Request({0});
  request.max_bytes = 100;
  request.topics[0].partitions[0].partition_max_bytes = 100;
  EXPECT_EQ(Batches(Ask(request)[0]), 1u);
}

TEST_F(FetchTest, AnErrorIsAnsweredWithoutWaiting) {
  protocol::FetchRequest request = Request({0}, "elsewhere");
  request.max_wait_ms = 10000;
  const auto answers = Ask(request, 12);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(Error(answers[0]), ErrorCode::kNotLeaderOrFollower);
  ASSERT_TRUE(answers[0].current_leader.has_value());
  EXPECT_EQ(answers[0].current_leader->leader_id, 2);
}

TEST_F(FetchTest, OtherLeaderEpochsAreFenced) {
  protocol::FetchRequest request = Request({0});
  request.topics[0].partitions[0].current_leader_epoch = 5;
  EXPECT_EQ(Error(Ask(request)[0]), ErrorCode::kUnknownLeaderEpoch);
}

TEST_F(FetchTest, ConsumerThatWaitsHearsOfANewLeader) {
  protocol::FetchRequest request = Request({0});
  request.max_wait_ms = 10000;
  const auto result = Begin(request);
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Milliseconds(5));
  ASSERT_TRUE(result->answered);
  EXPECT_EQ(Error(result->all()[0]), ErrorCode::kUnknownTopicOrPartition);
}

TEST_F(FetchTest, ReadCommittedGetsAListOfAbortedTransactionsWhichIsEmpty) {
  protocol::FetchRequest request = Request({0});
  EXPECT_FALSE(Ask(request)[0].aborted_transactions.has_value());
  request.isolation_level = 1;
  EXPECT_TRUE(Ask(request)[0].aborted_transactions.has_value());
}

// An answer with records of one partition does not wait for the other's; an answer without any does.
TEST_F(FetchTest, RecordsThatAreNotInMemoryHoldUpNobodyElse) {
  cluster_.CreateTopic("old", {1});
  cluster_.Run(absl::Milliseconds(20));
  const auto sent = cluster_.Send("a", -1, -1, "old");
  ASSERT_TRUE(cluster_.RunUntil([&] { return sent->acknowledged(); }));
  cluster_.disk(1).ForgetCache();
  Produce("b");
  protocol::FetchRequest request = Request({0}, "old");
  request.topics.push_back(Request({0}).topics[0]);
  const std::vector<Partition> both = Ask(request);
  EXPECT_EQ(Batches(both.at(0)), 0u);
  EXPECT_EQ(Batches(both.at(1)), 1u);

  cluster_.disk(1).ForgetCache();
  const auto waits = Begin(Request({0}, "old"));
  EXPECT_FALSE(waits->answered);
  EXPECT_TRUE(cluster_.RunUntil([&] { return waits->answered; }, absl::Milliseconds(10)));
  EXPECT_EQ(Batches(waits->all().at(0)), 1u);
}

}  // namespace
}  // namespace synod::broker::handlers
