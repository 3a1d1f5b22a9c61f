// A broken invariant costs one replica, and leaves its files as they are. Bad input never causes one.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/replication/follower.h"
#include "tests/unit/broker/replication/directories/two_directories.h"

namespace synod::broker::replication {
namespace {

class BrokenReplicaTest : public ::testing::Test {
 protected:
  // "t" and "neighbor" share the directory /a.
  BrokenReplicaTest() {
    for (const char* const topic : {"t", "other", "neighbor"}) cluster_.Create(topic, {1, 2, 3});
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(cluster_.Write());
    cluster_.Run(absl::Seconds(2));
  }
  // As a bug might: the log loses a record, and the high watermark stays beyond its end.
  void Break(int32_t id) {
    ASSERT_EQ(cluster_.Home(id, "neighbor"), cluster_.Home(id));
    ASSERT_EQ(cluster_.Replica(id)->high_watermark(), 5);
    cluster_.checks_invariants = false;
    ASSERT_TRUE(cluster_.Replica(id)->log()->TruncateTo(4).ok());
    files_ = Files(id);
  }
  std::map<std::string, std::string> Files(int32_t id) {
    std::map<std::string, std::string> files;
    for (const std::string& path : cluster_.disk(id).Files("/a/t-0")) files[path] = cluster_.disk(id).Contents(path);
    return files;
  }
  void ExpectOnlyItIsOffline(int32_t id) {
    cluster_.Run(absl::Seconds(1));
    EXPECT_EQ(cluster_.Replica(id), nullptr);
    cluster_.checks_invariants = true;
    EXPECT_FALSE(Contains(cluster_.State()->isr, BrokerId(id)));
    EXPECT_TRUE(cluster_.Write());
    EXPECT_TRUE(cluster_.Write("neighbor"));
    EXPECT_EQ(cluster_.State("neighbor")->version, 0) << "its directory was disturbed";
    cluster_.Run(absl::Minutes(1));
    const Replicas& replicas = *cluster_.at(id).replicas;
    EXPECT_TRUE(replicas.directories().all_open());
    EXPECT_EQ(replicas.offline().all().size(), 1u);
    EXPECT_TRUE(replicas.offline().all().contains({"t", 0}));
    EXPECT_FALSE(files_.empty());
    EXPECT_TRUE(Files(id) == files_);
  }

  TwoDirectories cluster_{3};
  std::map<std::string, std::string> files_;
};

TEST_F(BrokenReplicaTest, ALeaderHandsOverAndReturnsAfterARestart) {
  Break(1);
  EXPECT_EQ(cluster_.Send("refused")->error, ErrorCode::kKafkaStorageError);
  ExpectOnlyItIsOffline(1);
  cluster_.Crash(1, sim::CrashKind::kKeepAll);
  cluster_.Start(1);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.State()->isr.size() == 3; }));
  EXPECT_EQ(cluster_.Log(1), cluster_.acknowledged);
}

TEST_F(BrokenReplicaTest, AFollowerAppendsNothing) {
  Break(3);
  EXPECT_TRUE(cluster_.Write());
  ExpectOnlyItIsOffline(3);
}

TEST_F(BrokenReplicaTest, RetentionDeletesNothing) {
  Break(1);
  TopicSettings settings = cluster_.Replica(1)->log()->settings();
  settings.retention_bytes = 0;
  cluster_.Replica(1)->log()->SetSettings(settings);
  cluster_.Replica(1)->Retain();
  ExpectOnlyItIsOffline(1);
}

TEST_F(BrokenReplicaTest, AShutdownEndsWithoutCallingItsDirectoryClean) {
  Break(1);
  absl::Status closed = absl::UnknownError("not closed");
  cluster_.at(1).replicas->CloseCleanly([&](absl::Status status) { closed = std::move(status); });
  EXPECT_TRUE(cluster_.RunUntil([&] { return closed.ok(); }, absl::Seconds(1))) << closed;
  EXPECT_TRUE(Files(1) == files_);
  EXPECT_FALSE(cluster_.disk(1, 0).Exists("/a/clean-shutdown"));
  EXPECT_TRUE(cluster_.disk(1, 1).Exists("/b/clean-shutdown"));
}

TEST_F(BrokenReplicaTest, ItsFilesGoWithItsTopic) {
  Break(1);
  cluster_.Replica(1)->Retain();
  ExpectOnlyItIsOffline(1);
  cluster_.DeleteTopic("t");
  cluster_.Run(absl::Seconds(5));
  EXPECT_TRUE(Files(1).empty());
  EXPECT_TRUE(cluster_.at(1).replicas->offline().all().empty());
  cluster_.Create("t", {1, 2, 3});
  EXPECT_NE(cluster_.Replica(1), nullptr);
}

TEST_F(BrokenReplicaTest, ItFailsTheSimulator) {
  Break(1);
  EXPECT_DEATH(cluster_.Replica(1)->CheckInvariants(), "t-0.*high watermark 5, offsets 0 to 4");
}

TEST_F(BrokenReplicaTest, ImpossibleOffsetsFromALeaderBreakNothing) {
  Partition* const follower = cluster_.Replica(2);
  protocol::FetchResponse::Responses::Partitions answer;
  answer.log_start_offset = -1;
  answer.diverging_epoch = {{.epoch = 0, .end_offset = -2}};
  EXPECT_EQ(follower->follower().Take(answer), Taken::kRefused);
  EXPECT_EQ(follower->log()->end_offset(), 5);

  const std::string batch = BatchBuilder({.base_offset = 5, .leader_epoch = 0}).Add("k", "v", 1).Build();
  answer.diverging_epoch.reset();
  answer.records = batch;
  answer.log_start_offset = 6;
  answer.high_watermark = 0;
  EXPECT_EQ(follower->follower().Take(answer), Taken::kAppended);
  EXPECT_EQ(follower->log()->start_offset(), 0);
  EXPECT_EQ(follower->high_watermark(), 5);
  follower->CheckInvariants();
}

}  // namespace
}  // namespace synod::broker::replication
