// A node that frees a large state to receive a snapshot (D9).
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>

#include "tests/unit/coordinator/raft/node/node_fixture.h"

namespace synod::node {
namespace {

class StateUnloaderTest : public NodeTest {
 protected:
  // Server 2 leads, and this server has applied its first ten entries.
  StateUnloaderTest() {
    state_.bytes = NodeConfig().unload_from_bytes;
    snapshots_.chunk = interfaces::SnapshotChunk{.last = true};
    Up(2);
    Append(1, 10, 10);
  }

  void Append(uint64_t first, uint64_t last, uint64_t commit) {
    consensus::Message append = From(2, MessageType::kAppend, Term(1));
    append.log_end = {Term(first == 1 ? 0 : 1), LogIndex(first - 1)};
    append.commit = LogIndex(commit);
    for (uint64_t i = first; i <= last; ++i)
      append.entries.push_back({Term(1), LogIndex(i), consensus::EntryType::kNoop, MakeSharedBytes("")});
    Say(2, std::move(append));
    log_.FinishSync();
  }
  void Offer() {
    const LogIndex own = snapshots_.newest;
    Say(2, interfaces::SnapshotOffer{.id = 5, .term = Term(1), .meta = {LogIndex(50), Term(1), All()}});
    if (own != LogIndex(0)) snapshots_.newest = own;  // the toy counts an install from its beginning
  }
  void Unload() {
    Offer();
    ASSERT_EQ(snapshots_.writes.size(), 1u);
    snapshots_.writes[0](absl::OkStatus());
    Offer();
    ASSERT_FALSE(state_.loaded());
  }
  bool Campaigns() {
    bool asked = false;
    for (const auto& [to, message] : transport_.Take<consensus::Message>())
      asked |= message.type == MessageType::kPreVote;
    return asked;
  }
};

// D9
TEST_F(StateUnloaderTest, ALargeStateIsFreedOnlyWhenItsOwnSnapshotIsDurable) {
  Offer();
  Offer();
  EXPECT_TRUE(state_.loaded());
  EXPECT_TRUE(transport_.Take<interfaces::SnapshotProgress>().empty());
  EXPECT_EQ(snapshots_.newest, LogIndex(10));
  Unload();
  EXPECT_EQ(observer_.unloads, 1);
  EXPECT_NE(node_->Status().refusal, "");
  absl::Status taken;
  node_->TakeSnapshot([&](const absl::StatusOr<uint64_t>& records) { taken = records.status(); });
  EXPECT_TRUE(absl::IsUnavailable(taken)) << taken;
  SaySnapshot(LogIndex(50));
  EXPECT_TRUE(state_.loaded());
  EXPECT_EQ(state_.applied, LogIndex(50));
  EXPECT_EQ(node_->Status().refusal, "");
  Run(absl::Seconds(2));
  EXPECT_TRUE(Campaigns());
}

TEST_F(StateUnloaderTest, ASmallStateStays) {
  --state_.bytes;
  SaySnapshot(LogIndex(50));
  EXPECT_EQ(state_.applied, LogIndex(50));
  EXPECT_EQ(observer_.unloads, 0);
}

TEST_F(StateUnloaderTest, AStateStaysIfTheLogReachesTheSnapshot) {
  Append(11, 50, 10);
  SaySnapshot(LogIndex(50));
  EXPECT_EQ(state_.applied, LogIndex(50));
  EXPECT_EQ(observer_.unloads, 0);
}

// D9
TEST_F(StateUnloaderTest, WithoutAStateItAcknowledgesButNeitherAppliesNorCampaignsUntilItHasReloaded) {
  Unload();
  transport_.sent.clear();
  Append(11, 60, 60);
  const auto replies = transport_.Take<consensus::Message>();
  ASSERT_FALSE(replies.empty());
  EXPECT_EQ(replies.back().second.match, LogIndex(60));
  for (int i = 0; i < 2; ++i) {
    Run(absl::Seconds(1));
    Offer();  // does not postpone the reload any more
  }
  EXPECT_FALSE(state_.loaded());
  EXPECT_EQ(state_.applied, LogIndex(10));
  EXPECT_FALSE(Campaigns());
  Run(absl::Seconds(2));
  EXPECT_TRUE(state_.loaded());
  EXPECT_EQ(state_.applied, LogIndex(60));
  Lead();
}

TEST_F(StateUnloaderTest, UnderALeaderItWaitsForTheNextOfferBeforeItReloads) {
  Unload();
  const auto follow_for = [this](absl::Duration time) {
    for (const absl::Duration end = executor_.now() + time; executor_.now() < end;) Follow(Term(1));
  };
  for (int i = 0; i < 2; ++i) {
    follow_for(absl::Seconds(20));
    EXPECT_FALSE(state_.loaded());
    Offer();
  }
  EXPECT_EQ(observer_.unloads, 1);
  follow_for(absl::Seconds(33));
  EXPECT_TRUE(state_.loaded());
}

TEST_F(StateUnloaderTest, ItReloadsSoonIfTheNextOfferIsWithinItsLog) {
  Append(11, 30, 10);
  Unload();
  for (int i = 0; i < 5 && !state_.loaded(); ++i) {
    Say(2, interfaces::SnapshotOffer{.id = 6, .term = Term(1), .meta = {LogIndex(20), Term(1), All()}});
    Run(absl::Seconds(1));
  }
  EXPECT_TRUE(state_.loaded());
}

TEST_F(StateUnloaderTest, ASlowTransferIsNotGivenUpWhileItsSenderIsConnected) {
  Unload();
  Run(absl::Seconds(20));
  ASSERT_EQ(node_->leader(), ServerId(0));
  Say(2, interfaces::SnapshotData{.id = 5, .chunk = {.checksum = Crc32c(""), .last = true}});
  EXPECT_EQ(state_.applied, LogIndex(50));
}

// D14
TEST_F(StateUnloaderTest, AReloadIsRetriedAfterAShortage) {
  Unload();
  node_->OnPeerDown(ServerId(2));
  snapshots_.chunk = absl::AbortedError("too many open files");
  Run(absl::Seconds(10));
  EXPECT_FALSE(state_.loaded());
  snapshots_.chunk = interfaces::SnapshotChunk{.last = true};
  Run(absl::Seconds(2));
  EXPECT_TRUE(state_.loaded());
  EXPECT_EQ(state_.applied, LogIndex(10));
}

}  // namespace
}  // namespace synod::node
