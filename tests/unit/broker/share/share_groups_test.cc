// Share groups on three whole brokers. The group is "g", and the topic "t" has two partitions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "absl/strings/str_join.h"
#include "broker/cluster/share_znodes.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/group/share/share_group.h"
#include "broker/share/idle_groups.h"
#include "tests/unit/broker/transaction/transaction_cluster.h"

namespace synod::broker::share {
namespace {

using Acks = std::vector<protocol::ShareFetchRequest::Topics::Partitions::AcknowledgementBatches>;
constexpr int8_t kAccept = 1;
constexpr int8_t kRelease = 2;
constexpr int8_t kRenew = 4;

std::string NameOfError(int16_t code) { return std::string(ErrorCodeName(static_cast<ErrorCode>(code))); }

class ShareCluster : public transaction::TransactionCluster {
 public:
  explicit ShareCluster(const BrokerOptions& options = {}) : TransactionCluster(options) {
    for (const auto& listed : Ask(1, protocol::MetadataRequest{}, 12).topics) {
      if (listed.name == "t") topic = listed.topic_id;
    }
  }

  protocol::ShareGroupHeartbeatResponse Heartbeat(const std::string& member, int32_t epoch) {
    protocol::ShareGroupHeartbeatRequest request{"g", member, epoch};
    if (epoch == 0) request.subscribed_topic_names = std::vector<std::string>{"t"};
    return Ask(OwnerOf("g"), request, 1);
  }
  std::string Configure(const std::string& key, const std::string& value, const std::string& group = "g") {
    const protocol::IncrementalAlterConfigsRequest request{{{32, group, {{key, 0, value}}}}};
    const int16_t error = Ask(1, request, 1).responses.at(0).error_code;
    Run(absl::Milliseconds(50));
    return NameOfError(error);
  }
  // One batch.
  void Append(int records, int32_t partition = 0) { AppendAt(LeaderOf(partition), /*acks=*/-1, records, partition); }
  void AppendAt(int32_t broker, int16_t acks, int records, int32_t partition = 0) {
    BatchBuilder builder;
    for (int i = 0; i < records; ++i) builder.Add("key", "value", clock.WallMillis());
    const std::string batch = builder.Build();
    EXPECT_FALSE(Ask(broker, protocol::ProduceRequest{{}, acks, 10'000, {{"t", {{partition, batch}}}}}, 12).HasError());
  }
  // For partition 0. The broker becomes the only member of the ISR.
  void ElectUncleanly(int32_t broker, const Registration& registration) {
    const std::string path = cluster::PartitionStatePath({"t", 0});
    cluster::PartitionState state = *cluster::DecodePartitionState(ensemble.Get(path)->data, 0);
    state.leader = BrokerId(broker);
    state.isr = {state.leader};
    state.registrations = {{state.leader, registration}};
    state.unclean_epoch = state.leader_epoch = LeaderEpoch(state.leader_epoch.value() + 1);
    ensemble.Commit({cluster::Write::Put(path, cluster::EncodePartitionState(state))});
  }
  // The group starts at 0 with these records.
  void Start(int records) {
    EXPECT_EQ(Reset(0), "NONE");
    Append(records);
  }

  // For partition 0. It opens a session if the member has none at that broker.
  protocol::ShareFetchRequest Request(const std::string& member, int32_t broker, Acks acks, int32_t records) {
    return {.group_id = "g",
            .member_id = member,
            .share_session_epoch = epochs[{member, broker}]++,
            .max_wait_ms = 100,
            .max_records = records,
            .share_acquire_mode = 1,
            .topics = {{topic, {{0, std::move(acks)}}}}};
  }
  // The errors, and then "0-4x1" for offsets 0 to 4 in their first delivery.
  static std::string Summary(const protocol::ShareFetchResponse& response) {
    std::vector<std::string> words;
    if (response.error_code != 0) words.push_back(NameOfError(response.error_code));
    for (const auto& of_topic : response.responses) {
      for (const auto& partition : of_topic.partitions) {
        if (partition.acknowledge_error_code != 0)
          words.push_back("ack:" + NameOfError(partition.acknowledge_error_code));
        if (partition.error_code != 0) words.push_back(NameOfError(partition.error_code));
        EXPECT_EQ(partition.records.value().empty(), partition.acquired_records.empty());
        for (const auto& range : partition.acquired_records)
          words.push_back(absl::StrCat(range.first_offset, "-", range.last_offset, "x", range.delivery_count));
      }
    }
    return absl::StrJoin(words, " ");
  }
  std::string Fetch(const std::string& member, Acks acks = {}, int32_t records = 100, int32_t broker = 0) {
    if (broker == 0) broker = LeaderOf(0);
    return Summary(Ask(broker, Request(member, broker, std::move(acks), records), 2));
  }
  std::string Acknowledge(const std::string& member, Acks acks) { return Fetch(member, std::move(acks), 0); }

  std::string Reset(int64_t offset) {
    const auto response = Ask(OwnerOf("g"), protocol::AlterShareGroupOffsetsRequest{"g", {{"t", {{0, offset}}}}}, 0);
    return NameOfError(response.error_code != 0 ? response.error_code
                                                : response.responses.at(0).partitions.at(0).error_code);
  }
  std::string Position() {
    const auto found = Ask(OwnerOf("g"), protocol::DescribeShareGroupOffsetsRequest{{{"g"}}}, 1).groups.at(0);
    if (found.topics.empty()) return NameOfError(found.error_code);
    const auto& first = found.topics.at(0).partitions.at(0);
    return absl::StrCat("start ", first.start_offset, ", lag ", first.lag, ", on loan ", first.on_loan, ", given up ",
                        first.given_up, ", deleted ", first.deleted);
  }
  std::string DeleteGroup() {
    return NameOfError(Ask(OwnerOf("g"), protocol::DeleteGroupsRequest{{"g"}}, 2).results.at(0).error_code);
  }

  TopicId topic;
  std::map<std::pair<std::string, int32_t>, int32_t> epochs;
};

TEST(ShareAssignment, EveryMemberAndEveryPartitionIsServedEvenly) {
  for (size_t members = 1; members < 9; ++members) {
    for (int32_t partitions = 1; partitions < 9; ++partitions) {
      std::vector<size_t> loads;
      std::vector<int> readers(partitions);
      for (size_t index = 0; index < members; ++index) {
        const std::vector<int32_t> own = group::SharedPartitionsOf(index, members, partitions, 3);
        loads.push_back(own.size());
        for (const int32_t partition : own) ++readers.at(partition);
      }
      EXPECT_GE(std::ranges::min(loads), 1U);
      EXPECT_LE(std::ranges::max(loads) - std::ranges::min(loads), 1U);
      EXPECT_GE(std::ranges::min(readers), 1);
      EXPECT_LE(std::ranges::max(readers) - std::ranges::min(readers), 1);
    }
  }
}

TEST(ShareGroups, Q1MembersShareAPartitionFromItsEnd) {
  ShareCluster c;
  c.Append(3);
  EXPECT_EQ(c.Fetch("a"), "UNKNOWN_TOPIC_OR_PARTITION") << "it has not joined";
  EXPECT_EQ(c.Heartbeat("a", 0).assignment.value().topic_partitions.at(0).partitions.size(), 2U);
  c.Run(absl::Seconds(1));
  EXPECT_EQ(c.Fetch("a"), "");
  const auto waiting = c.Send(c.LeaderOf(0), c.Request("a", c.LeaderOf(0), {}, 4), 2);
  c.Append(10);
  c.Run(absl::Milliseconds(20));
  EXPECT_EQ(c.Fetch("b"), "7-12x1");
  EXPECT_EQ(c.Summary(waiting->value()), "3-6x1");
  EXPECT_EQ(c.Acknowledge("b", {{6, 8, {kAccept}}}), "ack:INVALID_RECORD_STATE");
  EXPECT_EQ(c.Fetch("b", {{7, 9, {kAccept, kRelease, kAccept}}}), "8-8x2");
  EXPECT_EQ(c.Position(), "start 3, lag 8, on loan 8, given up 0, deleted 0");
}

TEST(ShareGroups, Q6LocksEndWithTheirTimeOrConnectionUnlessTheyAreRenewed) {
  ShareCluster c;
  c.Start(3);
  EXPECT_EQ(c.Fetch("a"), "0-2x1");
  c.Run(absl::Seconds(20));
  protocol::ShareFetchRequest renewal = c.Request("a", c.LeaderOf(0), {{1, 1, {kRenew}}}, 0);
  renewal.is_renew_ack = true;
  renewal.max_wait_ms = renewal.max_bytes = 0;
  EXPECT_EQ(c.Summary(c.Ask(c.LeaderOf(0), renewal, 2)), "");
  c.Run(absl::Seconds(11));
  c.connection = 2;
  EXPECT_EQ(c.Fetch("b"), "0-0x2 2-2x2");
  c.NodeOf(c.LeaderOf(0)).dispatch()->OnClosed(1);
  EXPECT_EQ(c.Fetch("b"), "1-1x2");
  EXPECT_EQ(c.Fetch("a"), "SHARE_SESSION_NOT_FOUND");
}

TEST(ShareGroups, Q2AFailoverKeepsAcknowledgementsAndUsesUpNoDelivery) {
  ShareCluster c;
  c.Start(6);
  EXPECT_EQ(c.Fetch("a"), "0-5x1");
  EXPECT_EQ(c.Acknowledge("a", {{1, 1, {kRelease}}, {2, 3, {kAccept}}}), "");
  c.Kill(c.LeaderOf(0));
  EXPECT_EQ(c.Position(), "start 0, lag 4, on loan 0, given up 0, deleted 0");
  EXPECT_EQ(c.Fetch("b"), "0-0x1 1-1x2 4-5x1");
}

TEST(ShareGroups, Q2AFormerLeaderNeitherDeliversNorConfirms) {
  ShareCluster c;
  c.Start(4);
  const int32_t former = c.LeaderOf(0);
  EXPECT_EQ(c.Fetch("a", {}, 2), "0-1x1");
  c.StoreOf(former).HoldImage(true);
  c.MoveLeader(0, c.LeaderOf(1));
  EXPECT_EQ(c.Fetch("b"), "0-3x1");
  EXPECT_EQ(c.Acknowledge("b", {{1, 3, {kAccept}}}), "");
  EXPECT_EQ(c.Fetch("a", {{0, 0, {kAccept}}}, 2, former), "ack:NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(c.Fetch("a", {}, 2, former), "NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(c.Position(), "start 0, lag 1, on loan 1, given up 0, deleted 0");
}

// The group finishes offsets 0 to 5. Then a former leader is elected, which shares only 0 and 1 with that log and has
// `stranded` other records. Returns what the group gets once that log ends at offset 8.
std::string FetchAfterAnUncleanElection(int stranded) {
  ShareCluster c;
  c.Start(2);
  const int32_t former = c.LeaderOf(0);
  const Registration registration =
      cluster::DecodePartitionState(c.ensemble.Get(cluster::PartitionStatePath({"t", 0}))->data, 0)
          ->registrations.at(BrokerId(former));
  c.StoreOf(former).HoldImage(true);
  c.MoveLeader(0, c.LeaderOf(1));
  if (stranded > 0) c.AppendAt(former, /*acks=*/1, stranded);
  c.Append(4);
  EXPECT_EQ(c.Fetch("a"), "0-5x1");
  EXPECT_EQ(c.Acknowledge("a", {{0, 5, {kAccept}}}), "");
  c.ElectUncleanly(former, registration);
  c.StoreOf(former).HoldImage(false);
  c.Run(absl::Seconds(1));
  c.Append(6 - stranded);
  return c.Fetch("b");
}

TEST(ShareGroups, Q3AfterAnUncleanElectionTheOffsetsThatTheLogLostAreDeliveredAgain) {
  EXPECT_EQ(FetchAfterAnUncleanElection(/*stranded=*/0), "2-7x1");
}

// A stated limit: the stored progress has one leader epoch, and not the offset at which that began.
TEST(ShareGroups, Q3RecordsThatOnlyAnUncleanlyElectedLeaderHadCanBeSkipped) {
  EXPECT_EQ(FetchAfterAnUncleanElection(/*stranded=*/3), "5-7x1");
}

TEST(ShareGroups, Q7NothingIsLentOrFinishedWhileWritesFail) {
  ShareCluster c;
  c.Start(4);
  EXPECT_EQ(c.Fetch("a", {}, 2), "0-1x1");
  c.StoreOf(c.LeaderOf(0)).refuse_one_in = 1;
  EXPECT_EQ(c.Fetch("a", {{0, 1, {kAccept}}}), "ack:NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR");
  for (int i = 0; i < 30; ++i) EXPECT_EQ(c.Fetch("a"), "KAFKA_STORAGE_ERROR");
  EXPECT_EQ(c.NodeOf(c.LeaderOf(0)).GetFigures().shares.stalled, 1U);
  c.StoreOf(c.LeaderOf(0)).refuse_one_in = 0;
  c.Run(absl::Seconds(1));
  EXPECT_EQ(c.Fetch("a"), "0-3x1");
  EXPECT_EQ(c.NodeOf(c.LeaderOf(0)).GetFigures().shares.stalled, 0U);
}

TEST(ShareGroups, Q3RecordsThatAreGivenUpOrDeletedAreCounted) {
  ShareCluster c;
  EXPECT_EQ(c.Configure("share.delivery.count.limit", "2"), "NONE");
  c.Start(10);
  EXPECT_EQ(c.Fetch("a", {}, 1), "0-0x1");
  EXPECT_EQ(c.Fetch("a", {{0, 0, {kRelease}}}, 1), "0-0x2");
  EXPECT_EQ(c.Fetch("a", {{0, 0, {kRelease}}}, 1), "1-1x1");
  EXPECT_FALSE(c.Ask(c.LeaderOf(0), protocol::DeleteRecordsRequest{{{"t", {{0, 5}}}}, 10'000}, 2).HasError());
  EXPECT_EQ(c.Position(), "start 1, lag 5, on loan 1, given up 1, deleted 3");
  EXPECT_EQ(c.Fetch("a", {{1, 1, {kAccept}}}), "5-9x1");
  EXPECT_EQ(c.Position(), "start 5, lag 5, on loan 5, given up 1, deleted 3");
  EXPECT_EQ(c.NodeOf(c.LeaderOf(0)).GetFigures().shares.given_up, 1U);
}

TEST(ShareGroups, Q5ReadCommittedSkipsAbortedRecordsAndWaitsForOpenOnes) {
  ShareCluster c;
  EXPECT_EQ(c.Configure("share.isolation.level", "read_committed"), "NONE");
  EXPECT_EQ(c.Reset(0), "NONE");
  auto producer = c.NewProducer();
  for (const bool commit : {false, true}) {
    ASSERT_EQ(c.Produce(producer, 0, "x"), ErrorCode::kNone);
    EXPECT_EQ(c.Fetch("a"), "");
    ASSERT_EQ(c.End(&producer, commit), ErrorCode::kNone);
    c.Run(absl::Seconds(1));
  }
  EXPECT_EQ(c.Fetch("a"), "2-2x1");
  EXPECT_EQ(c.Position(), "start 2, lag 1, on loan 1, given up 0, deleted 0");
  EXPECT_EQ(c.Acknowledge("a", {{2, 2, {kAccept}}}), "");
  EXPECT_EQ(c.Position(), "start 4, lag 0, on loan 0, given up 0, deleted 0");
}

TEST(ShareGroups, Q5AGroupWithoutWorkersPassesAbortedRecordsAndNoOthers) {
  ShareCluster c;
  EXPECT_EQ(c.Configure("share.isolation.level", "read_committed"), "NONE");
  for (size_t i = 0; i < 2 * IdleGroups::kMaxVisits; ++i)  // these are visited first
    ASSERT_EQ(c.Configure("share.isolation.level", "read_committed", absl::StrCat("other", i)), "NONE");
  EXPECT_EQ(c.Reset(0), "NONE");
  auto producer = c.NewProducer();
  const auto transact = [&](bool commit) {
    ASSERT_EQ(c.Produce(producer, 0, "x"), ErrorCode::kNone);
    ASSERT_EQ(c.End(&producer, commit), ErrorCode::kNone);
    c.Run(absl::Seconds(12));
  };
  transact(false);
  EXPECT_EQ(c.Position(), "start 2, lag 0, on loan 0, given up 0, deleted 0");
  EXPECT_EQ(c.Reset(0), "NONE");
  c.Run(absl::Seconds(62));
  EXPECT_EQ(c.Position(), "start 2, lag 0, on loan 0, given up 0, deleted 0");
  transact(true);
  transact(false);
  EXPECT_THAT(c.Position(), testing::StartsWith("start 2, "));
  EXPECT_EQ(c.Fetch("a"), "2-2x1");
}

TEST(ShareGroups, Q4AResetNeedsAnEmptyGroupAndReachesALeaderThatRemembersIt) {
  ShareCluster c;
  c.Start(2);
  const int32_t epoch = c.Heartbeat("a", 0).member_epoch;
  EXPECT_EQ(c.Fetch("a"), "0-1x1");
  EXPECT_EQ(c.Acknowledge("a", {{0, 1, {kAccept}}}), "");
  c.MoveSlotOf("g");
  EXPECT_EQ(c.Reset(1), "NON_EMPTY_GROUP");
  EXPECT_EQ(c.DeleteGroup(), "NON_EMPTY_GROUP");
  EXPECT_EQ(c.Heartbeat("a", epoch).member_epoch, epoch);
  c.Run(absl::Seconds(46));
  EXPECT_EQ(c.Reset(1), "NONE");
  EXPECT_EQ(c.Fetch("b"), "1-1x1");
  // The same name again, with a znode of any version.
  EXPECT_EQ(c.DeleteGroup(), "NONE");
  EXPECT_FALSE(c.ensemble.Get(cluster::ShareGroupPath("g")));
  for (int i = 0; i < 10; ++i) EXPECT_EQ(c.Reset(0), "NONE");
  EXPECT_EQ(c.Acknowledge("b", {{1, 1, {kAccept}}}), "ack:NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(c.Fetch("b"), "0-1x1");
}

TEST(ShareGroups, Q6ABusyPartitionDoesNotStarveARecordThatMustBeDeliveredAlone) {
  ShareCluster c;
  EXPECT_EQ(c.Configure("share.delivery.count.limit", "3"), "NONE");
  c.MoveLeader(1, c.LeaderOf(0));
  c.Start(1);
  EXPECT_EQ(c.Fetch("a"), "0-0x1");
  protocol::ShareFetchRequest both = c.Request("a", c.LeaderOf(0), {{0, 0, {kRelease}}}, 100);
  both.topics[0].partitions.push_back({1});
  EXPECT_EQ(c.Summary(c.Ask(c.LeaderOf(0), both, 2)), "0-0x2");
  c.Append(1);
  c.Append(5, 1);
  EXPECT_EQ(c.Fetch("a"), "1-1x1 0-4x1");
  c.Append(5, 1);
  EXPECT_EQ(c.Fetch("a", {{0, 1, {kRelease, kAccept}}}), "0-0x3");
  EXPECT_EQ(c.Fetch("a"), "5-9x1");
}

TEST(ShareGroups, Q3AGroupDoesNotExpireWhileItsTopicExists) {
  BrokerOptions options;
  options.offsets_retention = absl::Minutes(1);
  ShareCluster c(options);
  c.Start(3);
  const std::string before = c.Position();
  c.Run(absl::Minutes(11));
  EXPECT_EQ(c.Position(), before);
  EXPECT_FALSE(c.Ask(1, protocol::DeleteTopicsRequest{.topic_names = {"t"}, .timeout_ms = 10'000}, 5).HasError());
  c.Run(absl::Minutes(11));
  EXPECT_TRUE(c.Ask(c.OwnerOf("g"), protocol::ListGroupsRequest{}, 5).groups.empty());
}

TEST(ShareGroups, ItCanStartAtATime) {
  ShareCluster c;
  for (const char* bad : {"by_duration:", "by_duration:P", "by_duration:PT", "by_duration:2H", "none"})
    EXPECT_EQ(c.Configure("share.auto.offset.reset", bad), "INVALID_CONFIG") << bad;
  EXPECT_EQ(c.Configure("share.auto.offset.reset", "by_duration:PT0M1.5S"), "NONE");
  c.Append(2);
  c.Run(absl::Seconds(2));
  c.Append(2);
  c.Heartbeat("a", 0);
  EXPECT_EQ(c.Fetch("a"), "2-3x1");
}

TEST(ShareGroups, ATopicThatIsCreatedAgainIsReadFromItsStart) {
  ShareCluster c;
  c.Heartbeat("a", 0);
  EXPECT_EQ(c.Fetch("a"), "");
  const int32_t leader = c.LeaderOf(0);
  EXPECT_FALSE(c.Ask(1, protocol::DeleteTopicsRequest{.topic_names = {"t"}, .timeout_ms = 10'000}, 5).HasError());
  c.Run(absl::Seconds(1));
  EXPECT_EQ(c.Fetch("a", {{0, 0, {kAccept}}}, 1, leader), "ack:UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_ID");
  c.Heartbeat("a", -1);
  c.MoveSlotOf("g");
  EXPECT_FALSE(c.Ask(1, protocol::CreateTopicsRequest{{{"t", 1, 3}}}, 7).HasError());
  c.Run(absl::Seconds(1));
  EXPECT_FALSE(c.ensemble.Get(cluster::ShareTopicPath("g", c.topic)));
  c.Append(2);
  c.topic = c.Heartbeat("b", 0).assignment.value().topic_partitions.at(0).topic_id;
  EXPECT_EQ(c.Fetch("b"), "0-1x1");
}

TEST(ShareGroups, ANameBelongsToOneKindOfGroup) {
  ShareCluster c;
  const protocol::OffsetCommitRequest commit{.group_id = "g", .topics = {{.name = "t", .partitions = {{0, 1}}}}};
  const auto commit_error = [&] {
    return NameOfError(c.Ask(c.OwnerOf("g"), commit, 8).topics.at(0).partitions.at(0).error_code);
  };
  EXPECT_EQ(commit_error(), "NONE");
  EXPECT_EQ(NameOfError(c.Heartbeat("a", 0).error_code), "GROUP_ID_NOT_FOUND");
  EXPECT_EQ(c.DeleteGroup(), "NONE");
  EXPECT_EQ(c.Heartbeat("a", 0).error_code, 0);
  c.MoveSlotOf("g");
  EXPECT_EQ(commit_error(), "GROUP_ID_NOT_FOUND");
  EXPECT_EQ(c.Ask(c.OwnerOf("g"), protocol::ListGroupsRequest{}, 5).groups.at(0).group_type, "share");
}

TEST(ShareGroups, SessionsAreBoundedAndBelongToTheirPrincipal) {
  BrokerOptions options;
  options.share_groups.max_sessions = options.share_groups.max_size = options.share_groups.max_partitions = 1;
  ShareCluster c(options);
  c.Start(1);
  EXPECT_EQ(c.Heartbeat("a", 0).error_code, 0);
  EXPECT_EQ(NameOfError(c.Heartbeat("b", 0).error_code), "GROUP_MAX_SIZE_REACHED");
  EXPECT_EQ(c.Fetch("a"), "0-0x1");
  EXPECT_EQ(c.Fetch("b"), "SHARE_SESSION_LIMIT_REACHED");
  for (const Acks& bad : {Acks{{1, 0, {kAccept}}}, Acks{{0, 0, {kRenew}}}, Acks{{0, 2, {kAccept, kAccept}}},
                          Acks{{0, 0, {kAccept}}, {0, 0, {kAccept}}}, Acks{{0, INT64_MAX, {kAccept}}}})
    EXPECT_EQ(c.Acknowledge("a", bad), "ack:INVALID_REQUEST");
  EXPECT_EQ(c.Acknowledge("a", {{0, 99'999, std::vector<int8_t>(100'000, kAccept)}}), "ack:INVALID_RECORD_STATE");
  protocol::ShareFetchRequest request = c.Request("a", c.LeaderOf(0), {}, 1);
  request.topics[0].partitions.push_back({1});
  EXPECT_EQ(c.Summary(c.Ask(c.LeaderOf(0), request, 2)), "SHARE_SESSION_LIMIT_REACHED");
  EXPECT_EQ(c.Fetch("a"), "INVALID_SHARE_SESSION_EPOCH");
  c.principal = "User:other";
  EXPECT_EQ(c.Fetch("a"), "SHARE_SESSION_NOT_FOUND");
}

TEST(ShareGroups, ASessionThatLeftOutUnreadablePartitionsIsOpenedAgain) {  // B53
  ShareCluster c;
  c.Start(1);
  protocol::ShareFetchRequest request = c.Request("a", c.LeaderOf(0), {}, 1);
  for (int32_t absent = 1000; absent < 1100; ++absent) request.topics[0].partitions.push_back({absent});
  const auto partitions = c.Ask(c.LeaderOf(0), request, 2).responses.at(0).partitions;
  EXPECT_EQ(partitions.size(), 101U);
  EXPECT_EQ(NameOfError(partitions.back().error_code), "UNKNOWN_TOPIC_OR_PARTITION");
  c.Run(absl::Seconds(5));
  EXPECT_EQ(c.Fetch("a"), "SHARE_SESSION_NOT_FOUND");
}

TEST(ShareGroups, TheMetricsComeInTimeWhileTheEnsembleIsSilent) {
  ShareCluster c;
  c.Start(1);
  c.StoreOf(c.OwnerOf("g")).Cut();
  std::vector<SharePosition> positions;
  c.NodeOf(c.OwnerOf("g")).AskEndOffsets({}, [&](const node::Figures& all) { positions = all.share_positions; });
  c.Run(absl::Milliseconds(900));
  ASSERT_EQ(positions.size(), 2U);
  EXPECT_EQ(positions[0].error, ErrorCode::kCoordinatorNotAvailable);
}

TEST(ShareGroups, B20TheCoordinatorReportsThePartitionsOfALeaderThatWasRolledBack) {
  ShareCluster c;
  c.Heartbeat("a", 0);
  const cluster::BrokerInfo old{
      .id = BrokerId(c.LeaderOf(0)), .registration = {0, "disk"}, .endpoints = {{"PLAINTEXT", "h", 1}}};
  c.ensemble.Commit({cluster::Write::Set(cluster::BrokerPath(old.id), cluster::EncodeBroker(old, 0), -1)});
  c.Run(absl::Seconds(1));
  EXPECT_EQ(c.NodeOf(c.OwnerOf("g")).GetFigures().shares.stalled, 1U);
}

TEST(ShareGroups, B20TheyAreRefusedWhileTheFeatureIsHeldBack) {
  ShareCluster c({.features_held_back = {"share.groups"}});
  EXPECT_EQ(NameOfError(c.Heartbeat("a", 0).error_code), "UNSUPPORTED_VERSION");
  EXPECT_EQ(c.Fetch("a"), "UNSUPPORTED_VERSION");
  EXPECT_EQ(c.Reset(0), "UNSUPPORTED_VERSION");
}

}  // namespace
}  // namespace synod::broker::share
