// State-machine version 2: multis beyond the limits of version 1 (L6).
#include <string>
#include <utility>

#include "coordinator/state/statemachine/limits.h"
#include "tests/unit/coordinator/state/statemachine/harness.h"

namespace synod::statemachine {
namespace {

MultiOp RootChecks(size_t count) { return {std::vector<TreeOp>(count, CheckOp{"/"})}; }

TEST(LargeMulti, OnlyAMultiBeyondTheFirstLimitsNeedsVersion2) {
  constexpr uint32_t kMaxData = 4 << 20;
  EXPECT_EQ(VersionNeeded(CreateOp{"/a"}, kMaxData), 1u);
  EXPECT_EQ(VersionNeeded(RootChecks(kMaxMultiOps), kMaxData), 1u);
  EXPECT_EQ(VersionNeeded(RootChecks(kMaxMultiOps + 1), kMaxData), 2u);
  const access::Acl acl = {{31, "digest", "u:" + std::string(1000, 'x')}};
  EXPECT_EQ(VersionNeeded(MultiOp{std::vector<TreeOp>(1000, SetAclOp{"/", acl})}, kMaxData), 1u);
  EXPECT_EQ(VersionNeeded(MultiOp{std::vector<TreeOp>(1100, SetAclOp{"/", acl})}, kMaxData), 2u);
}

// A log written before the raise, or by an older follower after it, replays to the same result.
TEST(LargeMulti, TheCommandsOwnVersionDecidesItsLimits) {
  Harness h;
  h.Unary(RaiseVersionOp{2});
  EXPECT_EQ(h.Apply({.operation = RootChecks(6000)}).error, tree::Error::kTooLarge);
  EXPECT_EQ(h.Apply({.operation = RootChecks(6000), .version = 2}).error, tree::Error::kOk);
}

TEST(LargeMulti, TheCountFollowsFromMaxDataBytes) {
  EXPECT_EQ(MultiOpsMax(1024, 2), 5000u);
  EXPECT_EQ(MultiOpsMax(1048575, 2), 65'535u);
  EXPECT_EQ(MultiOpsMax(32 << 20, 2), 500'000u);
  Harness h;
  EXPECT_EQ(h.Apply({.max_data_bytes = 96'000, .operation = RootChecks(6000), .version = 2}).error, tree::Error::kOk);
  const Outcome over = h.Apply({.max_data_bytes = 96'000, .operation = RootChecks(6001), .version = 2});
  EXPECT_EQ(over.results.back().error, tree::Error::kTooLarge);
}

TEST(LargeMulti, AclsMayUseTheRoomThatDataLeaves) {
  const OperationBytes bytes{.data = 1 << 20, .acl = 2 << 20};
  EXPECT_TRUE(bytes.TooLarge(4 << 20, 1));
  EXPECT_FALSE(bytes.TooLarge(4 << 20, 2));
  EXPECT_TRUE(bytes.TooLarge(2 << 20, 2));
}

TEST(LargeMulti, ItIsAllOrNothing) {
  Harness h;
  MultiOp multi;
  for (int i = 0; i < 6000; ++i) multi.ops.push_back(CreateOp{"/n" + std::to_string(i)});
  const uint64_t before = h.machine.tree().digest();
  MultiOp failing = multi;
  failing.ops.push_back(DeleteOp{"/missing"});
  EXPECT_EQ(h.Apply({.operation = std::move(failing), .version = 2}).error, tree::Error::kNoNode);
  EXPECT_EQ(h.machine.tree().digest(), before);
  EXPECT_EQ(h.Apply({.operation = std::move(multi), .version = 2}).results.back().path, "/n5999");
  EXPECT_EQ(h.seen.events_of.back().size(), 6000u);
  EXPECT_EQ(h.machine.digest(), h.machine.ComputeDigest());
}

TEST(LargeMulti, AnOlderServerStopsAtItButAppliesItsRefusal) {
  Harness newer, older({.version_known = 1});
  const std::string command = EncodeCommand({.operation = RootChecks(6000), .version = 2});
  EXPECT_EQ(newer.machine.VersionOf(command), 2u);
  EXPECT_EQ(older.TryApplyBytes({command}).code(), absl::StatusCode::kUnimplemented);
  for (const auto shortage : {interfaces::Shortage::kVersion, interfaces::Shortage::kMemory}) {
    const std::string grows = EncodeCommand({.operation = MultiOp{{CreateOp{"/a"}}}, .version = 2});
    const std::string refusal = newer.machine.AdmitCommand(grows, shortage);
    EXPECT_EQ(newer.machine.VersionOf(refusal), 1u);
    EXPECT_TRUE(older.TryApplyBytes({refusal}).ok());
    EXPECT_FALSE(older.Exists("/a"));
  }
}

}  // namespace
}  // namespace synod::statemachine
