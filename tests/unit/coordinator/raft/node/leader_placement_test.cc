// Rule L18: where the leadership goes by itself.
#include "tests/unit/coordinator/raft/node/node_fixture.h"

namespace synod::node {
namespace {

class LeaderPlacementTest : public NodeTest {
 protected:
  LeaderPlacementTest() {
    Up(2);
    Up(3);
    Lead();
  }

  // A client writes all the time, and the followers acknowledge at once. Returns who was first told to take over, or 0.
  uint64_t SuccessorWithin(int seconds, absl::Duration sync = absl::Milliseconds(10), uint32_t lagging = 0) {
    const absl::Duration end = executor_.now() + absl::Seconds(seconds);
    for (absl::Duration synced_at = executor_.now(); executor_.now() < end;) {
      node_->Submit("x");
      Run(absl::Milliseconds(5));
      if (executor_.now() - synced_at >= sync) {
        log_.FinishSync();
        synced_at = executor_.now();
      }
      for (const auto& [to, message] : transport_.Take<consensus::Message>()) {
        if (message.type == MessageType::kTimeoutNow) return to.value();
        const auto server = static_cast<uint32_t>(to.value());
        consensus::Message reply = From(server, MessageType::kAppendReply, message.term);
        reply.match = server == lagging ? LogIndex(1) : log_.last_index();
        node_->OnPeerMessage(Id(server), reply);
      }
    }
    return 0;
  }

  static constexpr absl::Duration kSlow = absl::Milliseconds(150);
};

TEST_F(LeaderPlacementTest, WithoutPrioritiesAndSlowDisksItStays) { EXPECT_EQ(SuccessorWithin(40), 0U); }

TEST_F(LeaderPlacementTest, ADiskThatStaysSlowHandsOverToTheQuickServerWithTheHighestPriority) {
  Say(3, interfaces::Fitness{.priority = 1});
  EXPECT_EQ(SuccessorWithin(9, kSlow), 0U);
  EXPECT_EQ(node_->Status().slow_sync_ms, 0U);
  EXPECT_EQ(SuccessorWithin(5, kSlow), 3U);
  EXPECT_GE(node_->Status().slow_sync_ms, 150U);
  EXPECT_GE(transport_.Take<interfaces::Fitness>().back().second.sync_ms, 150U);
}

TEST_F(LeaderPlacementTest, OneSyncMustHangForSecondsBeforeItHandsOver) {  // L8
  EXPECT_EQ(SuccessorWithin(2, absl::InfiniteDuration()), 0U);
  EXPECT_NE(SuccessorWithin(2, absl::InfiniteDuration()), 0U);
}

TEST_F(LeaderPlacementTest, AnIdleServerReportsTheFewSyncsThatItHasMade) {
  SuccessorWithin(2, absl::Milliseconds(500));
  const auto reports = transport_.Take<interfaces::Fitness>();
  ASSERT_FALSE(reports.empty());
  EXPECT_GE(reports.back().second.sync_ms, 500U);
}

TEST_F(LeaderPlacementTest, ItStaysIfNoMajorityIsQuicker) {
  Say(2, interfaces::Fitness{.sync_ms = 100});
  EXPECT_EQ(SuccessorWithin(20, kSlow), 0U);
  EXPECT_EQ(node_->Status().slow_sync_ms, 0U);
}

TEST_F(LeaderPlacementTest, AHigherPriorityTakesOverOnceItHasBeenStable) {
  Say(2, interfaces::Fitness{.priority = 1});
  Say(3, interfaces::Fitness{.priority = 2});
  EXPECT_EQ(SuccessorWithin(28), 0U);
  EXPECT_EQ(SuccessorWithin(5), 3U);
}

TEST_F(LeaderPlacementTest, AReconnectionBeginsTheWaitAgain) {
  Say(3, interfaces::Fitness{.priority = 1});
  EXPECT_EQ(SuccessorWithin(20), 0U);
  node_->OnPeerDown(ServerId(3));
  Up(3);
  Say(3, interfaces::Fitness{.priority = 1});
  EXPECT_EQ(SuccessorWithin(28), 0U);
  EXPECT_EQ(SuccessorWithin(5), 3U);
}

TEST_F(LeaderPlacementTest, APriorityDoesNotCountWithASlowDiskACutLinkOrALag) {
  Say(2, interfaces::Fitness{.priority = 1, .sync_ms = 150});
  Say(3, interfaces::Fitness{.priority = 1, .voters_missed = 1});
  EXPECT_EQ(SuccessorWithin(35), 0U);
  node_->OnPeerDown(ServerId(3));
  Up(3);
  Say(3, interfaces::Fitness{.priority = 1});
  EXPECT_EQ(SuccessorWithin(35, absl::Milliseconds(10), /*lagging=*/3), 0U);
}

TEST_F(LeaderPlacementTest, APriorityDoesNotUndoAnOperatorsTransferButASlowDiskDoes) {
  Say(3, interfaces::Fitness{.priority = 1, .requested_term = node_->term()});
  EXPECT_EQ(SuccessorWithin(35), 0U);
  EXPECT_EQ(SuccessorWithin(15, kSlow), 3U);
}

TEST_F(LeaderPlacementTest, AnOperatorsTransferIsAnnouncedAndWithdrawnIfItFails) {
  ASSERT_EQ(node_->TransferLeadershipOnRequest(ServerId(3)), consensus::ProposeResult::kAccepted);
  EXPECT_EQ(transport_.Take<interfaces::Fitness>().back().second.requested_term, node_->term() + 1);
  node_->OnPeerDown(ServerId(3));
  SuccessorWithin(2);
  EXPECT_EQ(transport_.Take<interfaces::Fitness>().back().second.requested_term, Term(0));
}

}  // namespace
}  // namespace synod::node
