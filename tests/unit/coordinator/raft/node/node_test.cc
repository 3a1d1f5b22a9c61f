#include "coordinator/raft/node/node.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/unit/coordinator/raft/node/node_fixture.h"

namespace synod::node {
namespace {

using interfaces::Shortage;

// S2
TEST_F(NodeTest, UnansweredCommandsAreAskedForOncePerLeaderAndConnectionToIt) {
  Up(2);
  EXPECT_EQ(observer_.resubmits, 0) << "without a leader there is nobody to submit to";
  Follow(Term(1));
  EXPECT_EQ(observer_.resubmits, 1);
  Follow(Term(1));
  EXPECT_EQ(observer_.resubmits, 1);
  node_->OnPeerDown(ServerId(2));
  Up(2);
  Follow(Term(1));
  EXPECT_EQ(observer_.resubmits, 2) << "what was forwarded over the old connection may be lost";
  Up(3);
  Say(3, From(3, MessageType::kAppend, Term(2)));
  EXPECT_EQ(observer_.resubmits, 3) << "another leader";
}

// S2. The core loses and finds its leader between two outputs, so it reports no role change. A service that is not
// asked to resubmit waits for a leader for ever.
TEST_F(NodeTest, ResubmitsAfterReconnectingToTheLeaderWithinOneTurnOfTheLoop) {
  Up(2);
  Follow(Term(1));
  ASSERT_EQ(observer_.resubmits, 1);
  node_->OnPeerDown(ServerId(2));
  node_->OnPeerUp(HelloOf(2));
  node_->OnPeerMessage(Id(2), From(2, MessageType::kAppend, Term(1)));
  Run(absl::Milliseconds(20));
  EXPECT_EQ(observer_.resubmits, 2);
  Follow(Term(1));
  EXPECT_EQ(observer_.resubmits, 2);
}

// L5, counterexample 20
TEST_F(NodeTest, AWallClockThatJumpsDoesNotMoveTheLogsClock) {
  Up(2);
  Up(3);
  Lead();
  const auto times = [&] {
    node_->Submit("x");
    Run(absl::Milliseconds(20));
    log_.FinishSync();
    const auto batch = interfaces::DecodeBatch(*log_.entries.back().payload);
    EXPECT_TRUE(batch.ok()) << batch.status();
    return batch->times;
  };
  const interfaces::BatchTimes before = times();
  clock_.wall_ms = absl::ToInt64Milliseconds(absl::Hours(24 * 3650));
  const interfaces::BatchTimes jumped = times();
  clock_.wall_ms = 0;
  const interfaces::BatchTimes back = times();
  EXPECT_EQ(jumped.wall_ms, before.wall_ms + absl::ToInt64Milliseconds(absl::Hours(24 * 3650)));
  EXPECT_GT(jumped.log_clock_us, before.log_clock_us);
  EXPECT_LT(jumped.log_clock_us, before.log_clock_us + 1'000'000);
  EXPECT_GT(back.log_clock_us, jumped.log_clock_us);
}

// L11
TEST_F(NodeTest, ForwardsOnlyOnTheLeadersCreditAndForgetsItWithTheConnection) {
  Up(2);
  Follow(Term(1));
  EXPECT_EQ(node_->Submit("first"), SubmitResult::kQueued);
  Run(absl::Milliseconds(20));
  EXPECT_TRUE(transport_.Take<interfaces::Forward>().empty());
  Say(2, interfaces::ForwardCredit{Term(1), 1000});
  auto forwards = transport_.Take<interfaces::Forward>();
  ASSERT_EQ(forwards.size(), 1u);
  EXPECT_EQ(forwards[0].first, ServerId(2));
  EXPECT_EQ(forwards[0].second.term, Term(1));
  EXPECT_EQ(forwards[0].second.commands, std::vector<std::string>{"first"});
  node_->OnPeerDown(ServerId(2));
  Up(2);
  Follow(Term(1));
  EXPECT_EQ(node_->Submit("second"), SubmitResult::kQueued);
  Run(absl::Milliseconds(20));
  EXPECT_TRUE(transport_.Take<interfaces::Forward>().empty()) << "credit of a connection that is gone";
  Say(2, interfaces::ForwardCredit{Term(1), 1000});
  EXPECT_EQ(transport_.Take<interfaces::Forward>().size(), 1u);
}

// S2, L11
TEST_F(NodeTest, ALeaderTakesForwardsOfItsOwnTermOnly) {
  Up(2);
  Up(3);
  Lead();
  EXPECT_GE(observer_.resubmits, 1) << "the own clients' commands too";
  EXPECT_FALSE(transport_.Take<interfaces::ForwardCredit>().empty());
  LogIndex before = log_.last_index();
  Say(2, interfaces::Forward{node_->term() - 1, {"of another time"}});
  EXPECT_EQ(log_.last_index(), before);
  Say(2, interfaces::Forward{node_->term(), {"now"}});
  EXPECT_EQ(log_.last_index(), before + 1);
}

// L2
TEST_F(NodeTest, WhatQueuesDuringASyncBecomesTheNextEntry) {
  Up(2);
  Up(3);
  Lead();
  log_.FinishSync();
  Run(absl::Milliseconds(20));
  log_.FinishSync();
  LogIndex before = log_.last_index();
  node_->Submit("a");
  Run(absl::Milliseconds(20));
  EXPECT_EQ(log_.last_index(), before + 1) << "a lonely command goes at once";
  node_->Submit("b");
  node_->Submit("c");
  Run(absl::Milliseconds(20));
  EXPECT_EQ(log_.last_index(), before + 1) << "the sync of the first has not ended";
  log_.FinishSync();
  Run(absl::Milliseconds(20));
  EXPECT_EQ(log_.last_index(), before + 2) << "both in one entry";
}

// L11
TEST_F(NodeTest, GrowthIsRefusedWhileAMajorityHasNoRoom) {
  Up(2);
  Up(3);
  Lead();
  const auto says = [&](uint32_t server, bool disk_low) {
    interfaces::DigestReport report;
    report.disk_low = disk_low;
    Say(server, report);
  };
  const auto shortage = [&] {
    node_->Submit("x");
    return state_.shortage;
  };
  EXPECT_EQ(shortage(), Shortage::kNone);
  transport_.Take<interfaces::DigestReport>();
  node_->SetDiskLow(true);
  EXPECT_EQ(shortage(), Shortage::kNone) << "two have room";
  const auto told = transport_.Take<interfaces::DigestReport>();
  ASSERT_EQ(told.size(), 2u) << "whoever leads next must know";
  EXPECT_TRUE(told[0].second.disk_low && told[1].second.disk_low);
  says(3, true);
  EXPECT_EQ(shortage(), Shortage::kDisk);
  node_->SetDiskLow(false);
  EXPECT_EQ(shortage(), Shortage::kNone);
  node_->OnPeerDown(ServerId(2));
  EXPECT_EQ(shortage(), Shortage::kDisk) << "server 2 may have lost its room meanwhile";
  says(3, false);
  EXPECT_EQ(shortage(), Shortage::kNone);
}

// L11, D12
TEST_F(NodeTest, ASnapshotThatFindsTheDiskFullIsWrittenOnceThereIsRoom) {
  Up(2);
  Up(3);
  Lead();
  absl::Status said;
  node_->TakeSnapshot([&](absl::StatusOr<uint64_t> records) { said = records.status(); });
  ASSERT_EQ(snapshots_.writes.size(), 1u);
  snapshots_.writes[0](absl::ResourceExhaustedError("full"));
  EXPECT_TRUE(absl::IsResourceExhausted(said)) << said;
  EXPECT_EQ(reserves_released_, 1);
  Run(absl::Milliseconds(50));
  ASSERT_EQ(snapshots_.writes.size(), 2u) << "the reserve is room";
  snapshots_.writes[1](absl::ResourceExhaustedError("full"));
  Run(absl::Seconds(1));
  EXPECT_EQ(snapshots_.writes.size(), 2u) << "nothing is gained by trying all the time";
  Run(absl::Seconds(5));
  EXPECT_EQ(snapshots_.writes.size(), 3u);
}

TEST_F(NodeTest, D7ASnapshotKeepsTheLogForAConnectedFollowerThatIsBehind) {
  Up(2);
  Up(3);
  Lead();  // server 3 acknowledges nothing
  node_->TakeSnapshot([](const absl::StatusOr<uint64_t>& records) { EXPECT_TRUE(records.ok()); });
  ASSERT_EQ(snapshots_.writes.size(), 1u);
  snapshots_.writes[0](absl::OkStatus());
  ASSERT_GE(node_->Status().snapshot_index, LogIndex(1));
  EXPECT_EQ(log_.kept_from, LogIndex(1));
}

// D15: a restart does not replay the entries of a snapshot, so it cannot mark them again.
class SavedMarksTest : public NodeTest {
 protected:
  SavedMarksTest() {
    save_history_ = [this](const std::string& file) {
      saved_ = interfaces::HistoryReport::Decode(file)->marks;
      return absl::OkStatus();
    };
    Start({});
    Up(2);
  }
  std::vector<interfaces::HistoryMark> saved_;
};

TEST_F(SavedMarksTest, ARequestedSnapshotWaitsForThem) {
  Lead();
  node_->TakeSnapshot([](const absl::StatusOr<uint64_t>& records) { EXPECT_TRUE(records.ok()); });
  while (snapshots_.writes.empty() && executor_.now() < absl::Minutes(1)) executor_.RunOne();
  ASSERT_EQ(snapshots_.writes.size(), 1u);
  EXPECT_FALSE(saved_.empty());
  snapshots_.writes[0](absl::OkStatus());
}

TEST_F(SavedMarksTest, ThoseOfItsSenderPrecedeAnInstalledSnapshot) {
  const interfaces::HistoryMark covered{LogIndex(1), Term(1), 7}, later{LogIndex(9), Term(2), 8};
  Say(2, interfaces::HistoryReport{.marks = {covered, later}});
  std::vector<interfaces::HistoryMark> saved_before;
  snapshots_.while_finishing = [&] {
    saved_before = saved_;
    return absl::OkStatus();
  };
  SaySnapshot(LogIndex(5));
  EXPECT_EQ(saved_before, std::vector{covered});
}

// D7, R18 (etcd#18055)
TEST_F(NodeTest, ASnapshotAskedForWhileOneIsWrittenIsRefusedAndHarmsNeither) {
  Up(2);
  Up(3);
  Lead();
  std::vector<absl::Status> said;
  auto note = [&](absl::StatusOr<uint64_t> records) { said.push_back(records.status()); };
  node_->TakeSnapshot(note);
  node_->TakeSnapshot(note);
  ASSERT_EQ(snapshots_.writes.size(), 1u);
  ASSERT_EQ(said.size(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(said[0])) << said[0];
  snapshots_.writes[0](absl::OkStatus());
  ASSERT_EQ(said.size(), 2u);
  EXPECT_TRUE(said[1].ok()) << said[1];
  node_->TakeSnapshot(note);
  EXPECT_EQ(snapshots_.writes.size(), 2u);
}

// D7, D9: applied at once it would be overwritten; or, were the snapshot left out, the own next one would not name what
// was deleted since.
TEST_F(NodeTest, WhatIsCommittedWhileASnapshotGoesLiveIsAppliedBehindIt) {
  Up(2);
  consensus::Message append = From(2, MessageType::kAppend, Term(1));
  for (uint64_t i = 1; i <= 3; ++i) {
    const std::string command = "c" + std::to_string(i);
    append.entries.push_back({.term = Term(1),
                              .index = LogIndex(i),
                              .type = consensus::EntryType::kCommands,
                              .payload = MakeSharedBytes(interfaces::EncodeBatch({}, {command}))});
  }
  Say(2, append);
  log_.FinishSync();
  snapshots_.while_finishing = [&] {
    consensus::Message heartbeat = From(2, MessageType::kAppend, Term(1));
    heartbeat.log_end = {Term(1), LogIndex(3)};
    heartbeat.commit = LogIndex(3);
    node_->OnPeerMessage(Id(2), std::move(heartbeat));
    return absl::OkStatus();
  };
  SaySnapshot(LogIndex(2));
  EXPECT_EQ(state_.applied, LogIndex(3));
  EXPECT_EQ(state_.commands, std::vector<std::string>{"c3"});
}

// L11
TEST_F(NodeTest, ASnapshotThatWasReceivedShowsThatThereIsRoomAgain) {
  Up(2);
  Follow(Term(1));
  node_->TakeSnapshot([](absl::StatusOr<uint64_t>) {});
  ASSERT_EQ(snapshots_.writes.size(), 1u);
  snapshots_.writes[0](absl::ResourceExhaustedError("full"));
  ASSERT_TRUE(node_->SnapshotLacksRoom());
  SaySnapshot(LogIndex(5));
  EXPECT_EQ(state_.applied, LogIndex(5));
  EXPECT_FALSE(node_->SnapshotLacksRoom());
}

TEST_F(NodeTest, WhatWasFoundAtTheStartIsNotedAsSynced) {  // D3: or its last record, once rotten, would pass for torn
  Run(absl::Milliseconds(100));
  EXPECT_EQ(log_.marks, 1);
}

// R51 (ZooKeeper-4766): where each election wrote the whole tree, four of them took minutes.
TEST_F(NodeTest, AnElectionWritesNoSnapshot) {
  Up(2);
  Up(3);
  Lead();
  Follow(node_->term() + 1);
  Lead();
  EXPECT_TRUE(snapshots_.writes.empty());
}

// L6
TEST_F(NodeTest, TheVersionRisesOnlyWhenEveryMemberKnowsIt) {
  state_.known = 2;
  Up(2);
  Up(3);
  Lead();
  using Commands = std::vector<std::string>;
  const auto logged = [this](std::string command) {
    node_->Submit(std::move(command));
    for (int i = 0; i < 20; ++i) {
      Run(absl::Milliseconds(10));
      log_.FinishSync();
      for (auto& [to, message] : transport_.Take<consensus::Message>()) {
        if (to == ServerId(2)) Answer(message);
      }
    }
    return std::exchange(state_.commands, {});
  };
  interfaces::DigestReport report;
  report.state_machine_version_known = 2;
  Say(2, report);
  EXPECT_EQ(logged("version 2"), Commands{"no"}) << "server 3 has not said what it knows";
  node_->OnPeerDown(ServerId(2));
  Up(2);
  Say(3, report);
  EXPECT_EQ(logged("version 2"), Commands{"no"}) << "server 2 may have been started with an older program";
  Say(2, report);
  EXPECT_EQ(logged("version 1"), Commands{"version 1"}) << "a rollback is still possible";
  EXPECT_EQ(logged("version 2"), (Commands{"raise 2", "version 2"}));
  EXPECT_EQ(logged("version 2"), Commands{"version 2"});
}

// L6
TEST_F(NodeTest, ANewerCommandIsForwardedOnlyToALeaderThatKnowsItsVersion) {
  state_.known = 2;
  Up(2);
  Follow(Term(1));
  Say(2, interfaces::ForwardCredit{Term(1), 1000});
  for (const uint32_t leader_knows : {1u, 2u}) {
    interfaces::DigestReport report;
    report.state_machine_version_known = leader_knows;
    Say(2, report);
    node_->Submit("version 2");
    Follow(Term(1));
    const auto forwards = transport_.Take<interfaces::Forward>();
    ASSERT_EQ(forwards.size(), 1u);
    EXPECT_EQ(forwards[0].second.commands, std::vector<std::string>{leader_knows == 2 ? "version 2" : "no"});
  }
}

// L11
TEST_F(NodeTest, AFollowerGetsAllCreditBackForACommandThatWasRefused) {
  Up(2);
  Lead();
  transport_.Take<interfaces::ForwardCredit>();
  interfaces::Forward forward;
  forward.term = node_->term();
  forward.commands = {"version 2" + std::string(991, '.')};
  Say(2, forward);
  log_.FinishSync();
  Run(absl::Milliseconds(20));
  uint64_t granted = 0;
  for (const auto& [to, credit] : transport_.Take<interfaces::ForwardCredit>()) granted += credit.bytes;
  EXPECT_EQ(granted, 1000u);
}

// L6, D10: between the removal of its old storage and the addition of its new one it is no member.
TEST_F(NodeTest, TheVersionWaitsForAServerThatLostItsDisk) {
  state_.known = 2;
  Up(2);
  Lead();
  interfaces::PeerHello hello;
  hello.identity = {ServerId(3), StorageId(999)};
  hello.ensemble = EnsembleId(7);
  hello.empty = false;
  node_->OnPeerUp(hello);
  interfaces::DigestReport report;
  report.state_machine_version_known = 1;
  node_->OnPeerMessage(hello.identity, report);
  report.state_machine_version_known = 2;
  Say(2, report);
  for (int i = 0; i < 100; ++i) {
    node_->Submit("version 2");
    Run(absl::Milliseconds(10));
    log_.FinishSync();
    for (auto& [to, message] : transport_.Take<consensus::Message>()) {
      Answer(message);
      consensus::Message reply = From(3, MessageType::kAppendReply, message.term);
      reply.from = hello.identity;
      reply.match = log_.entries.back().index;
      node_->OnPeerMessage(hello.identity, std::move(reply));
    }
  }
  EXPECT_TRUE(node_->Status().configuration.IsVoter(hello.identity));
  EXPECT_FALSE(state_.commands.empty());
  EXPECT_EQ(state_.commands, std::vector<std::string>(state_.commands.size(), "no"));
}

// D14
TEST_F(NodeTest, ASnapshotThatFailsForAPassingCauseIsWrittenLaterAndRefusesNoWrites) {
  Up(2);
  Up(3);
  Lead();
  absl::Status said;
  node_->TakeSnapshot([&](absl::StatusOr<uint64_t> records) { said = records.status(); });
  snapshots_.writes.at(0)(absl::AbortedError("Too many open files"));
  EXPECT_TRUE(absl::IsUnavailable(said)) << said;
  EXPECT_EQ(reserves_released_, 0);
  EXPECT_FALSE(node_->SnapshotLacksRoom());
  Run(absl::Seconds(1));
  EXPECT_EQ(snapshots_.writes.size(), 1u);
  Run(absl::Seconds(5));
  EXPECT_EQ(snapshots_.writes.size(), 2u);
}

// D14
TEST_F(NodeTest, AnInstallThatFailsForAPassingCauseIsDropped) {
  Up(2);
  Follow(Term(1));
  snapshots_.while_finishing = [] { return absl::AbortedError("Too many open files"); };
  SaySnapshot(LogIndex(5));
  EXPECT_EQ(state_.applied, LogIndex(0));
  snapshots_.while_finishing = nullptr;
  SaySnapshot(LogIndex(5));
  EXPECT_EQ(state_.applied, LogIndex(5));
}

interfaces::DigestReport DigestAt(LogIndex index, uint64_t digest) {
  return {.index = index, .digest = digest, .digest_version = 1};
}

// D13
TEST_F(NodeTest, WritesResumeWhenAMajorityAgreesAgain) {
  Up(2);
  Up(3);
  Lead();
  Say(2, DigestAt(state_.applied, 2));
  Say(3, DigestAt(state_.applied, 3));
  ASSERT_TRUE(node_->Status().writes_stopped);
  const LogIndex last = log_.last_index();
  node_->Submit("held");
  log_.FinishSync();
  Run(absl::Milliseconds(20));
  EXPECT_EQ(log_.last_index(), last);
  Say(2, DigestAt(state_.applied, state_.digest()));
  EXPECT_FALSE(node_->Status().writes_stopped);
  EXPECT_EQ(log_.last_index(), last + 1);
}

// D13: a repaired server has no digest of the index at which writes stopped.
TEST_F(NodeTest, DigestsAreComparedAtEveryEntryWhileWritesAreStopped) {
  const auto commit_noop = [this](uint64_t index) {
    consensus::Message append = From(2, MessageType::kAppend, Term(1));
    append.log_end = {Term(index == 1 ? 0 : 1), LogIndex(index - 1)};
    append.entries.push_back({Term(1), LogIndex(index), consensus::EntryType::kNoop, MakeSharedBytes("")});
    append.commit = LogIndex(index);
    transport_.Take<interfaces::DigestReport>();
    Say(2, append);
    log_.FinishSync();
    Run(absl::Milliseconds(20));
    return transport_.Take<interfaces::DigestReport>().size();
  };
  Up(2);
  Up(3);
  Say(2, DigestAt(LogIndex(1), 2));
  Say(3, DigestAt(LogIndex(1), 3));
  EXPECT_GT(commit_noop(1), 0u) << "its peers wait for the digest of this index";
  EXPECT_EQ(commit_noop(2), 2u);
  EXPECT_TRUE(node_->Status().writes_stopped);
  Say(3, DigestAt(LogIndex(2), state_.digest()));
  EXPECT_FALSE(node_->Status().writes_stopped);
  EXPECT_EQ(commit_noop(3), 0u);
}

}  // namespace
}  // namespace synod::node
