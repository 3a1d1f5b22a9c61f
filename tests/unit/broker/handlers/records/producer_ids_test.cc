#include "broker/handlers/records/producer_ids.h"

#include <gtest/gtest.h>

#include <set>

#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

class ProducerIdsTest : public ::testing::Test {
 protected:
  ProducerIdsTest() {
    for (int32_t id : {1, 2}) {
      auto& process = cluster_.at(id);
      ids_.push_back(std::make_unique<ProducerIds>(DataParts{.options = process.options.get(),
                                                             .image = &process.image,
                                                             .store = process.store.get(),
                                                             .replicas = process.replicas.get()}));
    }
  }
  std::shared_ptr<protocol::InitProducerIdResponse> Begin(size_t broker,
                                                          const protocol::InitProducerIdRequest& request = {}) {
    auto answer = std::make_shared<protocol::InitProducerIdResponse>();
    answer->error_code = INT16_MAX;  // none yet
    ids_[broker]->Handle({.version = 4}, request, [answer](const auto& response) { *answer = response; });
    return answer;
  }

  ReplicaCluster cluster_{1, 2};
  std::vector<std::unique_ptr<ProducerIds>> ids_;
};

TEST_F(ProducerIdsTest, NoTwoProducersOfAnyBrokerHaveTheSameId) {
  std::vector<std::shared_ptr<protocol::InitProducerIdResponse>> answers;
  for (int i = 0; i < 2500; ++i) {
    for (size_t broker : {0, 1}) answers.push_back(Begin(broker));
  }
  cluster_.Run(absl::Milliseconds(100));
  std::set<int64_t> seen;
  for (const auto& answer : answers) {
    ASSERT_EQ(answer->error_code, 0);
    EXPECT_EQ(answer->producer_epoch, 0);
    EXPECT_TRUE(seen.insert(answer->producer_id).second) << answer->producer_id;
  }
}

TEST_F(ProducerIdsTest, BlockWhoseTakingIsUncertainIsNobodys) {
  cluster_.at(1).store->lose_one_in = 2;
  std::set<int64_t> seen;
  for (int i = 0; i < 5000; ++i) {
    const auto answer = Begin(0);
    ASSERT_TRUE(cluster_.RunUntil([&] { return answer->error_code != INT16_MAX; }));
    ASSERT_EQ(answer->error_code, 0);
    ASSERT_TRUE(seen.insert(answer->producer_id).second);
  }
}

TEST_F(ProducerIdsTest, ProducersBeginWhileTheEnsembleIsAwayB7) {
  ids_[0]->TakeAhead();
  cluster_.Run(absl::Milliseconds(100));
  // However many began before.
  for (int i = 0; i < 700; ++i) EXPECT_EQ(Begin(0)->error_code, 0);
  cluster_.Run(absl::Milliseconds(100));
  cluster_.at(1).store->Cut();
  std::set<int64_t> seen;
  for (int i = 0; i < 500; ++i) {
    const auto answer = Begin(0);
    ASSERT_EQ(answer->error_code, 0) << i;
    EXPECT_TRUE(seen.insert(answer->producer_id).second);
  }
}

TEST_F(ProducerIdsTest, WhoWaitsIsRefusedWhenTheEnsembleIsAway) {
  cluster_.at(1).store->Cut();
  const auto answer = Begin(0);
  ASSERT_TRUE(cluster_.RunUntil([&] { return answer->error_code != INT16_MAX; }, absl::Seconds(6)));
  EXPECT_EQ(answer->error_code, static_cast<int16_t>(ErrorCode::kCoordinatorNotAvailable));
}

TEST_F(ProducerIdsTest, TransactionsAreRefusedForGood) {
  protocol::InitProducerIdRequest request;
  request.transactional_id = "mine";
  EXPECT_EQ(Begin(0, request)->error_code, static_cast<int16_t>(ErrorCode::kUnsupportedVersion));
  request = {};
  request.producer_id = 5;
  EXPECT_EQ(Begin(0, request)->error_code, static_cast<int16_t>(ErrorCode::kInvalidRequest));
}

}  // namespace
}  // namespace synod::broker::handlers
