// Rule D7: the log that a leader keeps for its followers.
#include "coordinator/raft/node/log_retention.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace synod::node {
namespace {

class LogRetentionTest : public ::testing::Test {
 protected:
  LogRetentionTest() {
    now_.core.first = LogIndex(100);
    now_.snapshot = LogIndex(1000);
    now_.connected = {ServerId(2), ServerId(3)};
    for (const ServerId server : now_.connected)
      now_.core.peers.push_back({.identity = {server, StorageId(1)}, .match = LogIndex(1000), .next = LogIndex(1001)});
  }
  consensus::PeerProgress& Peer(size_t server) { return now_.core.peers.at(server - 2); }
  // The log keeps its last 100 entries in any case, and one byte is above the limit.
  uint64_t KeepFrom(uint64_t log_bytes = 0) {
    const LogIndex from = retention_.KeepFrom(now_);
    retention_.OnCompacted(std::min(from, now_.snapshot - 100), log_bytes);
    return from.value();
  }

  LogRetention::Situation now_;
  LogRetention retention_;
};

TEST_F(LogRetentionTest, D7TheLogStaysThroughATransferAndTheReplayAfterIt) {
  EXPECT_EQ(KeepFrom(), 1001U);
  Peer(3).match = LogIndex(0);
  Peer(3).needs_snapshot = true;
  now_.transfers[ServerId(3)] = LogIndex(200);
  EXPECT_EQ(KeepFrom(), 201U);
  now_.transfers.clear();
  Peer(3).needs_snapshot = false;
  Peer(3).next = LogIndex(201);
  EXPECT_EQ(KeepFrom(), 201U);
  Peer(3).match = LogIndex(500);
  Peer(3).next = LogIndex(700);
  EXPECT_EQ(KeepFrom(), 501U);
}

TEST_F(LogRetentionTest, D7NothingStaysForAFollowerThatIsAwayOrTooFarBehindOrOnALowDisk) {
  Peer(3).match = LogIndex(500);
  now_.disk_low = true;
  EXPECT_EQ(KeepFrom(), 1001U);
  now_.disk_low = false;
  now_.connected.pop_back();
  EXPECT_EQ(KeepFrom(), 1001U);
  now_.transfers[ServerId(2)] = LogIndex(50);
  EXPECT_EQ(KeepFrom(), 1001U);
}

TEST_F(LogRetentionTest, D7AtTheLimitOnlyTheSlowestIsGivenUpAndItIsNamedUntilItHasCaughtUp) {
  KeepFrom(1);
  Peer(3).match = LogIndex(990);
  EXPECT_EQ(KeepFrom(1), 1001U);
  EXPECT_TRUE(retention_.Outrun(now_.core).empty());
  Peer(2).match = LogIndex(800);
  Peer(3).match = LogIndex(300);
  EXPECT_EQ(KeepFrom(), 801U);
  EXPECT_EQ(retention_.Outrun(now_.core), std::vector{ServerId(3)});

  now_.snapshot = LogIndex(2000);
  KeepFrom();
  Peer(3).match = LogIndex(1000);
  EXPECT_EQ(retention_.Outrun(now_.core), std::vector{ServerId(3)}) << "an old snapshot does not end it";
  Peer(3).match = LogIndex(2000);
  EXPECT_TRUE(retention_.Outrun(now_.core).empty());
  now_.snapshot = LogIndex(3000);
  KeepFrom();
  EXPECT_TRUE(retention_.Outrun(now_.core).empty());
}

}  // namespace
}  // namespace synod::node
