// Fetch, ListOffsets and replication on a partition with transactions, which are written directly to its leader.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/model/record_batch.h"
#include "tests/support/replica_cluster.h"

namespace synod::broker::handlers {
namespace {

using replication::ReplicaCluster;

class ReadCommittedTest : public ::testing::Test {
 protected:
  using Aborted = std::vector<std::pair<int64_t, int64_t>>;  // producer and first offset
  struct Fetched {
    ErrorCode error = ErrorCode::kNone;
    int64_t stable = -1;
    std::vector<int64_t> batches;
    Aborted aborted;
  };

  explicit ReadCommittedTest(BrokerOptions options = {}) : cluster_(1, 3, std::move(options)) {
    cluster_.UseRealElections();
    cluster_.CreateTopic("t", {1, 2, 3});
    cluster_.Run(absl::Milliseconds(50));
  }
  replication::Partition* leader() { return cluster_.Replica(leader_); }
  void Send(int64_t producer, const std::string& key = "k") {
    const BatchHeader fields{.attributes = BatchHeader::kTransactional,
                             .producer_id = producer,
                             .producer_epoch = 0,
                             .base_sequence = sequences_[producer]++};
    const int64_t time = cluster_.clock.WallMillis();
    ASSERT_EQ(leader()->Append(BatchBuilder(fields).Add(key, "v", time).Build()).error, ErrorCode::kNone);
  }
  void End(int64_t producer, bool commit) {
    ASSERT_EQ(leader()->AppendMarker({producer, 0, commit, ++number_}).error, ErrorCode::kNone);
  }
  void Replicate() {
    ASSERT_TRUE(cluster_.RunUntil([&] { return leader()->high_watermark() == leader()->log()->end_offset(); }));
  }
  static protocol::FetchRequest Request(int64_t offset, int32_t max_bytes = 1 << 20) {
    protocol::FetchRequest request;
    request.isolation_level = 1;
    request.min_bytes = 1;
    request.topics.emplace_back().topic = "t";
    request.topics[0].partitions.emplace_back().fetch_offset = offset;
    request.topics[0].partitions[0].partition_max_bytes = max_bytes;
    return request;
  }
  void Begin(const protocol::FetchRequest& request, int16_t version = 11) {
    fetched_.reset();
    cluster_.at(leader_).fetch->Handle({.version = version}, request, [this](const protocol::FetchResponse& response) {
      const auto& answer = response.responses.at(0).partitions.at(0);
      session_id_ = response.session_id;
      fetched_ = {static_cast<ErrorCode>(answer.error_code), answer.last_stable_offset, {}, {}};
      for (auto rest = answer.records.value_or(""); !rest.empty();
           rest.remove_prefix(BatchHeader::Decode(rest).size_bytes()))
        fetched_->batches.push_back(BatchHeader::Decode(rest).base_offset);
      if (!answer.aborted_transactions.has_value()) return;
      for (const auto& aborted : *answer.aborted_transactions)
        fetched_->aborted.emplace_back(aborted.producer_id, aborted.first_offset);
    });
  }
  Fetched Await() {
    EXPECT_TRUE(cluster_.RunUntil([&] { return fetched_.has_value(); }, absl::Seconds(1)));
    return fetched_.value_or(Fetched());
  }
  Fetched Ask(const protocol::FetchRequest& request, int16_t version = 11) {
    Begin(request, version);
    return Await();
  }
  protocol::ListOffsetsResponse::Topics::Partitions List(int64_t timestamp, int8_t isolation_level) {
    protocol::ListOffsetsRequest request;
    request.isolation_level = isolation_level;
    request.topics.emplace_back().name = "t";
    request.topics[0].partitions.emplace_back().timestamp = timestamp;
    protocol::ListOffsetsResponse answer;
    cluster_.at(leader_).offsets->List({.version = 7}, request, [&](const auto& response) { answer = response; });
    return answer.topics.at(0).partitions.at(0);
  }

  std::optional<Fetched> fetched_;
  ReplicaCluster cluster_;
  int32_t leader_ = 1;
  int32_t number_ = 0;
  int32_t session_id_ = 0;
  std::map<int64_t, int32_t> sequences_;
};

TEST_F(ReadCommittedTest, T2AFetchWaitsUntilTheMarkerIsReplicated) {
  Send(1);
  Replicate();
  protocol::FetchRequest request = Request(0);
  request.isolation_level = 0;
  EXPECT_EQ(Ask(request).batches.size(), 1u);
  EXPECT_EQ(Ask(request).stable, 0);
  request.isolation_level = 1;
  request.max_wait_ms = 30'000;
  End(1, true);
  Begin(request);
  EXPECT_FALSE(fetched_.has_value());
  EXPECT_THAT(Await().batches, ::testing::ElementsAre(0, 1));
  EXPECT_EQ(Await().stable, 2);
}

// Redpanda 3036, and Jepsen's report on Bufstream.
TEST_F(ReadCommittedTest, T2InterleavedAbortsAreListedFromEveryOffsetAndUnderTinyLimits) {
  Send(1);
  Send(2);
  End(2, false);
  Send(2);
  End(1, false);
  Send(1);
  End(2, true);
  End(1, false);
  Replicate();
  const std::pair<int64_t, int64_t> a{1, 0}, b{2, 1}, c{1, 5};
  const std::vector<Aborted> to_the_end = {{a, b, c}, {a, b, c}, {a, b, c}, {a, c}, {a, c}, {c}, {c}, {c}};
  const std::vector<Aborted> of_one_batch = {{a}, {a, b}, {a, b}, {a}, {a}, {c}, {c}, {c}};
  for (int64_t offset = 0; offset < 8; ++offset) {
    EXPECT_EQ(Ask(Request(offset)).aborted, to_the_end[offset]) << offset;
    const Fetched tiny = Ask(Request(offset, 1));
    EXPECT_THAT(tiny.batches, ::testing::ElementsAre(offset));
    EXPECT_EQ(tiny.aborted, of_one_batch[offset]) << offset;
  }
}

TEST_F(ReadCommittedTest, T2ListOffsetsEndsAtTheLastStableOffsetAndCountsTrailingMarkers) {
  Send(1);
  Send(2);
  End(2, true);
  Replicate();
  End(1, true);
  EXPECT_EQ(List(-1, 1).offset, 0);
  EXPECT_EQ(List(-1, 1).trailing_markers, 0);
  EXPECT_EQ(List(0, 1).offset, -1);
  EXPECT_EQ(List(-3, 1).offset, -1);
  EXPECT_EQ(List(0, 0).offset, 0);
  EXPECT_EQ(List(-1, 0).offset, 3);
  EXPECT_EQ(List(-1, 0).trailing_markers, 1);
  Replicate();
  EXPECT_EQ(List(-1, 1).offset, 4);
  EXPECT_EQ(List(-1, 1).trailing_markers, 2);
}

// Jepsen's report on Bufstream.
TEST_F(ReadCommittedTest, T10AnIdlePartitionHasItsLastStableOffsetAfterARestart) {
  Send(1);
  End(1, false);
  Send(2);
  Replicate();
  for (const int32_t id : {1, 2, 3}) cluster_.Crash(id);
  for (const int32_t id : {1, 2, 3}) cluster_.Start(id);
  cluster_.Run(absl::Seconds(5));
  leader_ = cluster_.State()->leader.value();
  EXPECT_EQ(List(-1, 1).offset, 2);
  EXPECT_EQ(Ask(Request(0)).aborted, (Aborted{{1, 0}}));
}

TEST_F(ReadCommittedTest, AFollowerOfAnOlderReleaseGetsNoRecordsFromTheFirstTransactionOn) {
  cluster_.Crash(3);
  cluster_.Send("plain");
  cluster_.Run(absl::Seconds(1));
  protocol::FetchRequest first = Request(0);
  first.replica_state = protocol::FetchRequest::ReplicaState{3, 1};
  EXPECT_EQ(Ask(first, 15).batches.size(), 1u);
  protocol::FetchRequest waiting = first;
  waiting.topics[0].partitions[0].fetch_offset = 1;
  waiting.max_wait_ms = 30'000;
  first.session_epoch = 0;
  Ask(first, 15);
  waiting.session_id = session_id_;
  waiting.session_epoch = 1;
  Begin(waiting, 15);
  ASSERT_FALSE(fetched_.has_value());
  Send(1);
  EXPECT_EQ(Await().error, ErrorCode::kUnsupportedVersion);
  EXPECT_TRUE(Await().batches.empty());
  EXPECT_EQ(Ask(first, 15).error, ErrorCode::kUnsupportedVersion);
  first.knows_transactions = true;
  EXPECT_EQ(Ask(first, 15).batches.size(), 2u);
}

// Broker 3 stops inside a transaction, whose abort marker is then compacted away.
class MissedMarkerTest : public ReadCommittedTest {
 protected:
  static BrokerOptions QuickCompaction() {
    BrokerOptions options;
    options.topic_defaults = {{"cleanup.policy", "compact"},
                              {"delete.retention.ms", "1000"},
                              {"segment.ms", "100"},
                              {"min.cleanable.dirty.ratio", "0.01"}};
    options.min_insync_replicas = 1;
    options.retention_check_interval = absl::Milliseconds(500);
    options.replica_lag_time_max = absl::Seconds(2);
    return options;
  }
  MissedMarkerTest() : ReadCommittedTest(QuickCompaction()) {}
  void SetUp() override {
    cluster::Write write =
        cluster::Write::Put(std::string(cluster::kFeaturesPath), cluster::EncodeFeatures(cluster::SupportedFeatures()));
    write.make_parents = true;
    ASSERT_EQ(cluster_.ensemble.Commit({write}).result, cluster::WriteResult::kDone);
    Send(1, "aborted");
    Replicate();
    cluster_.Crash(3, sim::CrashKind::kKeepAll);
    End(1, false);
    Send(1, "committed");
    End(1, true);
    for (int i = 0; i < 20; ++i) {
      cluster_.SendKeyed("other", "filler");
      cluster_.Run(absl::Milliseconds(300));
    }
    ASSERT_THAT(Ask(Request(0, 1)).batches, ::testing::ElementsAre(2));
  }
  void ExpectOnlyTheCommitWhen3Leads() {
    cluster_.Start(3);
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 3; }));
    for (const int32_t id : {1, 2}) cluster_.Crash(id);
    leader_ = 3;
    ASSERT_TRUE(cluster_.RunUntil([&] { return leader()->leadership() != nullptr; }));
    Replicate();
    const Fetched fetched = Ask(Request(0, 1));
    EXPECT_THAT(fetched.batches, ::testing::ElementsAre(2));
    EXPECT_TRUE(fetched.aborted.empty());
    EXPECT_EQ(fetched.stable, leader()->high_watermark());
  }
};

// Redpanda 16295.
TEST_F(MissedMarkerTest, T2B19TheFollowerCopiesTheLogAgainBeforeItLeads) { ExpectOnlyTheCommitWhen3Leads(); }

// It may have inherited the value from a leader that still had the marker.
TEST_F(MissedMarkerTest, T2B19ItDoesSoEvenWithTheLeadersPurgedOffset) {
  for (const std::string& path : cluster_.disk(1).Files()) {
    if (path.ends_with("/purged-offset")) cluster_.disk(3).Put(path, cluster_.disk(1).Contents(path));
  }
  ExpectOnlyTheCommitWhen3Leads();
}

}  // namespace
}  // namespace synod::broker::handlers
