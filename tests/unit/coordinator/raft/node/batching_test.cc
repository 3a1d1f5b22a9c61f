#include "tests/unit/coordinator/raft/node/node_fixture.h"

namespace synod::node {
namespace {

class BatchingTest : public NodeTest {
 protected:
  // Runs what is due without advancing the clock.
  void Settle() {
    for (int round = 0; round < 10; ++round) {
      bool reached = false;
      executor_.Post([&reached] { reached = true; });
      while (!reached) executor_.RunOne();
    }
  }
  void Submit(size_t commands) {
    for (size_t i = 0; i < commands; ++i) node_->Submit("x");
    Settle();
  }
  void FinishSync() {
    log_.FinishSync();
    Settle();
  }
  void Acknowledge() {
    for (const auto& [to, message] : transport_.Take<consensus::Message>()) {
      if (to == ServerId(2)) Answer(message);
    }
    Settle();
  }
  // Commits an entry of `commands`, and leaves the next one synced here but not committed.
  void LeadWithEntryInFlight(size_t commands) {
    Up(2);
    Lead();
    FinishSync();
    Submit(commands);
    FinishSync();
    Acknowledge();
    Submit(1);
    FinishSync();
  }
};

// L2
TEST_F(BatchingTest, ALightlyLoadedLeaderDoesNotWaitForTheCommit) {
  LeadWithEntryInFlight(BatchDelay::kBusyCommands - 1);
  const LogIndex in_flight = log_.last_index();
  Submit(1);
  EXPECT_EQ(log_.last_index(), in_flight + 1);
}

// L2
TEST_F(BatchingTest, ABusyLeaderWaitsForTheCommit) {
  LeadWithEntryInFlight(BatchDelay::kBusyCommands);
  const LogIndex in_flight = log_.last_index();
  Submit(1);
  EXPECT_EQ(log_.last_index(), in_flight);
  Acknowledge();
  EXPECT_EQ(log_.last_index(), in_flight + 1);
}

// L2
TEST_F(BatchingTest, ADistantQuorumDelaysAnEntryOnlyUpToTheLimit) {
  LeadWithEntryInFlight(BatchDelay::kBusyCommands);
  const LogIndex in_flight = log_.last_index();
  const absl::Duration start = executor_.now();
  Submit(1);
  while (log_.last_index() == in_flight && executor_.now() < start + absl::Seconds(1)) executor_.RunOne();
  EXPECT_EQ(executor_.now() - start, BatchDelay::kMaxDelay);
}

// L2
TEST_F(BatchingTest, ABusyFollowerForwardsInTimeThoughItsDiskHangs) {
  Up(2);
  Follow(Term(1));
  Say(2, interfaces::ForwardCredit{Term(1), 1000});
  consensus::Message append = From(2, MessageType::kAppend, Term(1));
  const std::vector<std::string> commands(BatchDelay::kBusyCommands, "x");
  append.entries = {{.term = Term(1),
                     .index = LogIndex(1),
                     .type = consensus::EntryType::kCommands,
                     .payload = MakeSharedBytes(interfaces::EncodeBatch({}, commands))}};
  append.commit = LogIndex(1);
  Say(2, append);
  ASSERT_TRUE(log_.SyncInFlight());
  Submit(1);
  EXPECT_EQ(transport_.Take<interfaces::Forward>().size(), 1u);
  const absl::Duration start = executor_.now();
  Submit(1);
  while (transport_.Take<interfaces::Forward>().empty() && executor_.now() < start + absl::Seconds(1))
    executor_.RunOne();
  EXPECT_EQ(executor_.now() - start, BatchDelay::kMaxDelay);
}

// L8
TEST_F(BatchingTest, ALeaderWhoseSyncIsSlowGoesOnAtTheSpeedOfItsFollowersUpToABound) {
  Up(2);
  Up(3);
  Lead();
  const auto commit_without_leader = [this] {
    for (const uint32_t server : {2U, 3U}) {
      consensus::Message reply = From(server, MessageType::kAppendReply, node_->term());
      reply.match = log_.last_index();
      node_->OnPeerMessage(Id(server), reply);
    }
    Settle();
  };
  FinishSync();
  const LogIndex before = log_.last_index();
  Submit(1);
  Submit(1);
  EXPECT_EQ(log_.last_index(), before + 1);
  commit_without_leader();
  EXPECT_EQ(log_.last_index(), before + 2);

  for (int megabytes = 0; megabytes < 40; ++megabytes) {
    ASSERT_EQ(node_->Submit(std::string(1 << 20, 'x')), SubmitResult::kQueued);
    commit_without_leader();
  }
  EXPECT_EQ(log_.last_index(), before + 2 + (NodeConfig().queue_bytes_max >> 20));
  FinishSync();
  FinishSync();
  EXPECT_GT(log_.last_index(), before + 2 + (NodeConfig().queue_bytes_max >> 20));
}

// L8
TEST_F(BatchingTest, AnEntryIsFlushedToThePeersBeforeItIsWritten) {
  Up(2);
  Lead();
  FinishSync();
  const LogIndex before = log_.last_index();
  std::vector<LogIndex> written_at_flush;
  transport_.on_flush = [&] { written_at_flush.push_back(log_.last_index()); };
  Submit(1);
  EXPECT_EQ(log_.last_index(), before + 1);
  EXPECT_EQ(written_at_flush, std::vector<LogIndex>{before});
}

}  // namespace
}  // namespace synod::node
