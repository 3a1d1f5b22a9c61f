#include "coordinator/state/statemachine/restore.h"

#include <gtest/gtest.h>

#include <string>

#include "coordinator/state/statemachine/clock_floor.h"
#include "tests/unit/coordinator/state/statemachine/harness.h"

namespace synod::statemachine {
namespace {

class RestoreTest : public ::testing::Test {
 protected:
  static constexpr Zxid kFloor{int64_t{1} << 48};

  // Restores on top of a stored snapshot, and continues with a server that loaded the result.
  void RestoreAndReload(Zxid floor, uint32_t gap) {
    h_.Snapshot(&store_);
    ASSERT_TRUE(h_.machine.Restore({floor, gap}).ok());
    EXPECT_EQ(h_.machine.digest(), h_.machine.ComputeDigest());
    const interfaces::SnapshotMeta meta = h_.Snapshot(&store_);
    const absl::Status loaded = Load(store_, meta, &h_.machine);
    ASSERT_TRUE(loaded.ok()) << loaded.ToString();
  }
  std::string Next(const std::string& parent) {
    return h_.Unary(CreateOp{parent + "/", "", CreateMode::kPersistentSequential}).result.path.substr(parent.size());
  }

  Harness h_;
  Store store_;
};

TEST_F(RestoreTest, SessionsEndAndNumbersJump) {  // K5, K6
  const SessionId session = h_.NewSession(1, {Digest("alice")});
  h_.Numbered(session, 1, CreateOp{"/e", "", CreateMode::kEphemeral, access::Acl{ForDigest("alice")}});
  h_.Unary(SetSettingOp{std::string(kRosterSetting), "a target"});
  RestoreAndReload(kFloor, 1000);
  EXPECT_FALSE(h_.Exists("/e"));
  EXPECT_EQ(h_.Attach(session, 1, 2).error, tree::Error::kSessionExpired);
  EXPECT_EQ(h_.machine.window().begin(), Cursor{kFloor});
  EXPECT_EQ(h_.machine.settings().history_floor, kFloor.value());
  EXPECT_EQ(h_.machine.Setting(kRosterSetting), "");
  EXPECT_EQ(h_.machine.version_in_force(), kOperationsVersion);
  EXPECT_GT(h_.NewSession().value(), kFloor.value());
  EXPECT_GT(h_.Unary(CreateOp{"/lock"}).result.stat.czxid, kFloor);
}

TEST_F(RestoreTest, CountsAsAWriteToEveryZnode) {  // K7
  h_.Unary(CreateOp{"/queue"});
  Next("/queue");
  const tree::Stat before = h_.Unary(CreateOp{"/leaf", "data"}).result.stat;
  RestoreAndReload(kFloor, 1000);
  tree::Stat wanted = before;
  wanted.mzxid = wanted.pzxid = kFloor;
  wanted.version = wanted.aversion = 1000;
  wanted.cversion = 2000;
  EXPECT_EQ(h_.StatOf("/leaf"), wanted);
  EXPECT_EQ(h_.StatOf("/zookeeper/config").version, -1);
  EXPECT_EQ(h_.Unary(SetDataOp{"/leaf", "stale", 0}).error, tree::Error::kBadVersion);
  EXPECT_EQ(Next("/queue"), "/0000001001");
  h_.Unary(MultiOp{{CreateOp{"/leaf/undone"}, DeleteOp{"/missing"}}});
  EXPECT_EQ(h_.StatOf("/leaf"), wanted);
  EXPECT_EQ(Next("/leaf"), "/0000001000");
  h_.Unary(CreateOp{"/new"});
  EXPECT_EQ(Next("/new"), "/0000000000");

  RestoreAndReload(kFloor + 5000, 30);
  EXPECT_EQ(Next("/leaf"), "/0000001031");
  EXPECT_EQ(Next("/queue/0000000000"), "/0000001030");  // a leaf through both restores
}

TEST_F(RestoreTest, OnlyUsedContainersBecomeIdleAndTtlsRestart) {  // K7
  h_.Unary(CreateOp{"/unused", "", CreateMode::kContainer});
  h_.Unary(CreateOp{"/used", "", CreateMode::kContainer});
  h_.Unary(CreateOp{"/ttl", "", CreateMode::kPersistentTtl, std::nullopt, 5000});
  h_.now_ms = 5000;
  h_.Numbered(h_.NewSession(), 1, CreateOp{"/used/e", "", CreateMode::kEphemeral});
  RestoreAndReload(kFloor, 1000);
  const auto idle = h_.machine.tree().FindIdle({9'999'000, h_.machine.last_zxid()}, 10);
  ASSERT_EQ(idle.size(), 1u);
  EXPECT_EQ(idle[0].path, "/used");
  EXPECT_EQ(h_.machine.tree().FindIdle({10'000'000, h_.machine.last_zxid()}, 10).size(), 2u);
}

TEST_F(RestoreTest, ARefusalChangesNothing) {  // K5, K7
  h_.Unary(CreateOp{"/full"});
  h_.Unary(RaiseSequenceOp{"/full", 2'000'000'000});
  const uint64_t digest = h_.machine.digest();
  EXPECT_TRUE(absl::IsFailedPrecondition(h_.machine.Restore({h_.machine.last_zxid(), 1})));
  EXPECT_TRUE(absl::IsInvalidArgument(h_.machine.Restore({ClockFloor(INT64_MAX), 1})));
  const absl::Status overflow = h_.machine.Restore({kFloor, 147'483'648});
  EXPECT_NE(overflow.message().find("/full; the largest gap that fits is 147483647"), std::string::npos);
  EXPECT_EQ(h_.machine.digest(), digest);
  EXPECT_EQ(DefaultCounterGap(1000, 3'601'000), 460'000u);
  EXPECT_EQ(DefaultCounterGap(3'601'000, 1000), 100'000u);
}

TEST_F(RestoreTest, AnImportMovesCountersForwardOnly) {  // K8
  const SessionId session = h_.NewSession();
  h_.Unary(CreateOp{"/queue"});
  h_.Unary(RaiseSequenceOp{"/queue", 7});
  h_.Unary(RaiseSequenceOp{"/queue", 3});
  EXPECT_EQ(h_.Unary(RaiseSequenceOp{"/queue", INT32_MAX}).error, tree::Error::kBadArguments);
  EXPECT_EQ(Next("/queue"), "/0000000007");
  h_.now_ms = kFloorEpochMs + 1000;
  h_.Unary(SetAclOp{"/", access::Acl{ForAnyone(access::kRead), ForDigest("root")}});
  EXPECT_EQ(h_.Unary(JumpZxidOp{}).error, tree::Error::kNoAuth);
  EXPECT_EQ(h_.By({Digest("root")}, JumpZxidOp{}).zxid, Zxid(4'096'000));
  EXPECT_EQ(h_.By({Digest("root")}, JumpZxidOp{}).zxid, Zxid(4'096'001));
  EXPECT_EQ(h_.Numbered(session, 1, CheckOp{"/"}).error, tree::Error::kOk);
  EXPECT_GT(h_.NewSession(2).value(), 4'096'001);
  EXPECT_EQ(h_.machine.digest(), h_.machine.ComputeDigest());
}

}  // namespace
}  // namespace synod::statemachine
