#include "coordinator/raft/node/stale_copy_check.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace synod::node {
namespace {

// Server 1 leads three voters, which have all acknowledged its log.
class StaleCopies : public ::testing::Test {
 protected:
  using Type = consensus::MessageType;

  void SetUp() override {
    consensus::RecoveredLog recovered;
    for (const uint32_t server : {1u, 2u, 3u})
      recovered.snapshot_configuration.members.push_back({Voter(server), consensus::MemberRole::kVoter, ""});
    core_ = std::make_unique<consensus::Core>(consensus::CoreConfig{.self = Voter(1)}, recovered, nullptr, Random(1));
    Connect(2);
    Connect(3);
    while (core_->role() != consensus::Role::kPreCandidate) core_->Tick();
    Receive(Type::kPreVoteReply, 2, core_->term() + 1);
    Receive(Type::kVoteReply, 2, core_->term());
    (void)core_->TakeOutput();  // its own vote counts from here
    ASSERT_EQ(core_->role(), consensus::Role::kLeader);
    Write();
  }

  static consensus::Identity Voter(uint32_t server) { return {ServerId(server), StorageId(server)}; }

  void Receive(Type type, uint32_t from, Term term) {
    consensus::Message message;
    message.type = type;
    message.from = Voter(from);
    message.to = ServerId(1);
    message.term = term;
    if (type == Type::kAppendReply) message.match = core_->last_index();
    core_->Step(message);
  }

  void Write() {
    core_->Propose(consensus::EntryType::kCommands, MakeSharedBytes(std::string("x")));
    (void)core_->TakeOutput();
    core_->LogSynced(core_->last_index(), core_->cut_counter());
    for (const uint32_t server : {2u, 3u}) Receive(Type::kAppendReply, server, core_->term());
  }

  void Connect(uint32_t server) {
    interfaces::PeerHello hello;
    hello.identity = Voter(server);
    peers_.OnConnected(hello);
    core_->PeerConnected(hello.identity);
  }

  void Restart(uint32_t server) {
    peers_.OnDisconnected(ServerId(server));
    check_.OnPeerDown(*core_, ServerId(server));
    core_->PeerDisconnected(ServerId(server));
    Connect(server);
  }

  bool IsSentNotice(uint32_t server) {
    interfaces::DigestReport report;
    report.state_machine_version_known = 3;
    peers_.OnReport(ServerId(server), report);
    return check_.TakeNotice(*core_, peers_, Voter(server)).has_value();
  }

  std::unique_ptr<consensus::Core> core_;
  PeerTable peers_;
  StaleCopyCheck check_;
};

TEST_F(StaleCopies, OfTwoVotersThatReturnTogetherOnlyOneMayStartOver) {  // K8
  Restart(2);
  Restart(3);
  EXPECT_FALSE(IsSentNotice(2));
  EXPECT_TRUE(IsSentNotice(3));
}

TEST_F(StaleCopies, AVoterCountsAgainOnceItHasOutlivedItsNotice) {  // K8
  Restart(2);
  EXPECT_TRUE(IsSentNotice(2));
  EXPECT_FALSE(IsSentNotice(2));
  Restart(3);
  EXPECT_FALSE(IsSentNotice(3));
  Write();
  Restart(3);
  EXPECT_TRUE(IsSentNotice(3));
}

TEST_F(StaleCopies, AConnectedVoterThatDoesNotAnswerCannotReplaceAnother) {  // K8
  for (uint32_t tick = 0; tick < consensus::CoreConfig().election_ticks_max; ++tick) {
    core_->Tick();
    Receive(Type::kAppendReply, 2, core_->term());
  }
  ASSERT_EQ(core_->role(), consensus::Role::kLeader);
  Restart(2);
  EXPECT_FALSE(IsSentNotice(2));
}

}  // namespace
}  // namespace synod::node
