// The session timeouts of classic members whose group is loaded again.
#include <gtest/gtest.h>

#include "tests/unit/broker/group/coordinator_harness.h"

namespace synod::broker::group {
namespace {

void StartOwnerAndSpare(CoordinatorHarness* t) {
  t->Start(1);
  t->Run(absl::Milliseconds(10));
  t->AssignSlots();
  t->Start(2);
  t->Run(absl::Milliseconds(50));
}

TEST(GroupReload, B7RepeatedReloadsKeepNoDeadMemberAndRemoveNoLiveOne) {
  for (const absl::Duration outage : {absl::Milliseconds(300), absl::Seconds(60)}) {
    CoordinatorHarness t;
    StartOwnerAndSpare(&t);
    const std::string live = t.MakeStable(1, "live");
    const std::string late = t.MakeStable(1, "late");
    const std::string dead = t.MakeStable(1, "dead");
    for (int reloads = 1; reloads <= 4; ++reloads) {
      t.LoseSession(1, outage);
      t.Run(absl::Seconds(3));  // of a session timeout of 10
      EXPECT_EQ(t.Heartbeat(1, "live", live, 1), ErrorCode::kNone);
      if (reloads < 3) continue;
      EXPECT_EQ(t.Heartbeat(1, "late", late, 1), ErrorCode::kNone);
    }
    EXPECT_EQ(t.Heartbeat(1, "dead", dead, 1), ErrorCode::kUnknownMemberId);
  }
}

TEST(GroupReload, B7AMemberHasAFullTimeoutAfterAnotherBrokerHadItsGroup) {
  CoordinatorHarness t;
  StartOwnerAndSpare(&t);
  const std::string member = t.MakeStable(1, "g");
  t.LoseSession(1, absl::Seconds(1));
  t.Run(absl::Seconds(9));
  for (const int32_t owner : {2, 1}) {
    t.GiveGroup("g", owner);
    t.Run(absl::Seconds(9));
    EXPECT_EQ(t.Heartbeat(owner, "g", member, 1), ErrorCode::kNone);
  }
}

// A removal is stored only with the next assignment, so a reload before that brings the member back.
TEST(GroupReload, B7ADeadMemberWhoseRemovalWasNotStoredIsRemovedAgainAtOnce) {
  CoordinatorHarness t;
  StartOwnerAndSpare(&t);
  const std::string live = t.MakeStable(1, "g");
  const auto dead = t.Join(1, "g", GroupHarness::Request(""));
  ASSERT_EQ(t.Await(t.Join(1, "g", GroupHarness::Request(live))).generation, 2);
  ASSERT_EQ(t.Await(t.Sync(1, "g", live, 2, {{t.Await(dead).member_id, "all"}})).error, ErrorCode::kNone);
  for (int reloads = 1; reloads <= 6; ++reloads) {
    t.LoseSession(1, absl::Seconds(1));
    t.Run(absl::Seconds(3));
    EXPECT_EQ(t.Heartbeat(1, "g", live, 2), reloads < 4 ? ErrorCode::kNone : ErrorCode::kRebalanceInProgress);
  }
}

}  // namespace
}  // namespace synod::broker::group
