// What an operator can read about replication in a broker's log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/replication/fetch_failures.h"
#include "tests/support/replica_cluster.h"
#include "tests/unit/broker/model/logged_lines.h"

namespace synod::broker::replication {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class ReplicationLog : public ::testing::Test {
 protected:
  ReplicationLog() {
    cluster_.CreateTopic("t", {1, 2});
    cluster_.Run(absl::Seconds(1));
    cluster_.Send("a");
    cluster_.Run(absl::Seconds(1));
  }

  LoggedLines log_;
  ReplicaCluster cluster_;
};

TEST_F(ReplicationLog, HealthyPartitionLogsOnlyItsRoles) {
  cluster_.Run(absl::Seconds(20));
  EXPECT_THAT(log_.With(""), ::testing::UnorderedElementsAre(StartsWith("info t-0: became leader"),
                                                             StartsWith("info t-0: became follower of broker 1")));
}

TEST_F(ReplicationLog, IsrChangesNameTheReplicaAndTheLag) {
  cluster_.at(2).syncs.Hold();
  cluster_.Send("b");
  cluster_.Run(absl::Seconds(60));
  EXPECT_THAT(log_.With("ISR shrank"),
              ElementsAre(StartsWith("info t-0: ISR shrank (replica 2 is lagging): ISR [1,2] -> [1]; it is at offset 1 "
                                     "of 2 and last caught up ")));
  cluster_.Crash(2);
  cluster_.Start(2);
  cluster_.Run(absl::Seconds(5));
  EXPECT_THAT(log_.With("ISR expanded"), ElementsAre("info t-0: ISR expanded (replica 2 caught up): ISR [1] -> [1,2]"));
}

TEST_F(ReplicationLog, FailedFetchRequestIsAWarning) {
  cluster_.SetControllerAway(true);
  cluster_.Crash(1);
  cluster_.Run(absl::Seconds(1));
  EXPECT_THAT(log_.With("fetch request"),
              ::testing::Contains(AllOf(StartsWith("warning broker 1: fetch request to this leader failed"),
                                        HasSubstr("retrying for t-0"))));
}

TEST_F(ReplicationLog, RepeatedFetchErrorIsLoggedOnceAndSoIsItsRecovery) {
  EventLog events(&cluster_.clock, &cluster_.loop);
  FetchFailures failures(BrokerId(7), &events);
  failures.OnPartitionFailed({}, {"u", 0}, ErrorCode::kUnknownLeaderEpoch);
  failures.OnPartitionSucceeded({});
  EXPECT_THAT(log_.With("u-0"), IsEmpty()) << "normal after a leader change";
  for (int i = 0; i < 15; ++i) failures.OnPartitionFailed({}, {"u", 0}, ErrorCode::kUnknownLeaderEpoch);
  failures.OnPartitionSucceeded({});
  EXPECT_THAT(log_.With("u-0"), ElementsAre("warning u-0: fetch from leader 7 failed (UNKNOWN_LEADER_EPOCH): retrying",
                                            "info u-0: fetch from leader 7 succeeds again: 15 had failed"));
  for (int i = 0; i < 15; ++i) failures.OnRequestFailed("connection refused", 3, {"v", 0});
  failures.OnRequestSucceeded();
  failures.OnRequestSucceeded();
  EXPECT_THAT(log_.With("broker 7"), ElementsAre(HasSubstr("connection refused; retrying for v-0 and 2 more"),
                                                 HasSubstr("succeed again: 15 had failed")));
}

TEST_F(ReplicationLog, TruncationNamesTheOffsets) {
  cluster_.at(1).syncs.Hold();
  cluster_.Send("lost by the leader");
  cluster_.Run(absl::Milliseconds(50));
  cluster_.SetControllerAway(true);
  for (const int32_t id : {1, 2}) cluster_.Crash(id);
  for (const int32_t id : {1, 2}) cluster_.Start(id);
  cluster_.Run(absl::Seconds(1));
  cluster_.SetControllerAway(false);
  cluster_.Run(absl::Seconds(5));
  EXPECT_THAT(log_.With("truncating"),
              ElementsAre("info t-0: truncating the log (diverged from the leader): from offset 2 to 1, leader 1"));
}

TEST_F(ReplicationLog, RetentionNamesTheLimit) {
  Partition* const leader = cluster_.Replica(1);
  TopicSettings settings = leader->log()->settings();
  settings.segment_ms = 1;
  settings.retention_ms = -1;
  settings.retention_bytes = 0;
  leader->log()->SetSettings(settings);
  leader->Retain();
  EXPECT_THAT(log_.With("deleted"), ElementsAre(AllOf(StartsWith("info t-0: deleted segments (retention.bytes): 1 "),
                                                      HasSubstr("the log starts at offset 1"))));
}

}  // namespace
}  // namespace synod::broker::replication
