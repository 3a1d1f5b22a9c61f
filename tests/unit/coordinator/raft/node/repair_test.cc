// A node whose log is damaged, or whose peer's is (D6).
#include <gtest/gtest.h>

#include <utility>

#include "tests/unit/coordinator/raft/node/node_fixture.h"

namespace synod::node {
namespace {

consensus::Entry Noop(uint64_t term, uint64_t index) {
  return {Term(term), LogIndex(index), consensus::EntryType::kNoop, MakeSharedBytes("")};
}

consensus::RecoveredLog HundredEntries(ToyLog* log) {
  for (uint64_t i = 1; i <= 100; ++i) log->entries.push_back(Noop(1, i));
  consensus::RecoveredLog recovered;
  recovered.hard_state.term = Term(1);
  recovered.last = LogIndex(100);
  recovered.term_runs = {{Term(1), LogIndex(1)}};
  recovered.vote_end = {Term(1), LogIndex(100)};
  return recovered;
}

// D6, counterexample 7: server 3 is dead, entry 50 exists nowhere any more, and server 2 with its shorter log gets no
// vote: without a snapshot from who does not lead either nobody ever would.
TEST_F(NodeTest, ADamagedEntryIsCoveredByAPeersSnapshotWithoutALeader) {
  consensus::RecoveredLog recovered = HundredEntries(&log_);
  log_.rotten = LogIndex(50);
  recovered.damaged = {log_.rotten};
  recovered.commit = LogIndex(90);
  Start(std::move(recovered));
  Up(2);
  Run(absl::Seconds(3));
  EXPECT_EQ(state_.applied, LogIndex(49));
  EXPECT_EQ(node_->leader(), ServerId(0));
  ASSERT_FALSE(transport_.Take<interfaces::RepairRequest>().empty());
  interfaces::RepairReply reply;
  reply.index = LogIndex(50);
  reply.snapshot_index = LogIndex(80);
  Say(2, reply);
  const auto asked = transport_.Take<interfaces::SnapshotRequest>();
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].first, ServerId(2));
  EXPECT_EQ(asked[0].second.index, LogIndex(50));
  SaySnapshot(LogIndex(80));
  EXPECT_EQ(state_.applied, LogIndex(90)) << "what stands behind the snapshot stays";
  Lead();
}

TEST_F(NodeTest, ARecordThatWasCutInThisTurnIsNeitherMendedNorHandedOut) {
  consensus::RecoveredLog recovered = HundredEntries(&log_);
  log_.rotten = LogIndex(50);
  recovered.damaged = {log_.rotten};
  Start(std::move(recovered));
  Up(3);
  const auto overwrite = [this](uint64_t term, uint64_t index) {
    consensus::Message append = From(2, MessageType::kAppend, Term(term));
    append.log_end = {Term(1), LogIndex(index - 1)};
    append.entries = {Noop(term, index)};
    node_->OnPeerMessage(Id(2), std::move(append));
  };
  overwrite(2, 60);
  Say(3, interfaces::RepairRequest{LogIndex(60), Term(1)});
  EXPECT_FALSE(transport_.Take<interfaces::RepairReply>().at(0).second.found);

  overwrite(3, 50);
  Say(3, interfaces::RepairReply{.index = LogIndex(50), .found = true, .entry = Noop(1, 50), .previous_term = Term(1)});
  EXPECT_EQ(log_.repairs, 0);
}

TEST_F(NodeTest, ARecordIsHandedOutOnlyWithTheTermBeforeIt) {
  consensus::RecoveredLog recovered = HundredEntries(&log_);
  recovered.first = LogIndex(50);
  recovered.snapshot_index = state_.applied = LogIndex(80);
  recovered.snapshot_term = Term(1);
  Start(std::move(recovered));
  for (uint64_t index : {50, 51}) {
    Say(3, interfaces::RepairRequest{LogIndex(index), Term(1)});
    const interfaces::RepairReply reply = transport_.Take<interfaces::RepairReply>().at(0).second;
    EXPECT_EQ(reply.found, index == 51);
    EXPECT_EQ(reply.snapshot_index, LogIndex(80));
  }
}

TEST_F(NodeTest, ARecordThatCanBeReadAgainNeedsNoPeer) {
  consensus::RecoveredLog recovered = HundredEntries(&log_);
  recovered.commit = LogIndex(90);
  log_.rotten = LogIndex(1);
  Start(std::move(recovered));
  Run(absl::Seconds(1));
  EXPECT_EQ(state_.applied, LogIndex(0));
  log_.rotten = LogIndex(0);
  Run(absl::Seconds(1));
  EXPECT_EQ(state_.applied, LogIndex(90));
}

// D9, L11
TEST_F(NodeTest, WhatWasHeldBackForASnapshotThatFindsNoRoomIsApplied) {
  Start(HundredEntries(&log_));
  Up(2);
  snapshots_.while_finishing = [this] {
    consensus::Message heartbeat = From(2, MessageType::kAppend, Term(1));
    heartbeat.log_end = {Term(1), LogIndex(100)};
    heartbeat.commit = LogIndex(90);
    node_->OnPeerMessage(Id(2), std::move(heartbeat));
    return absl::ResourceExhaustedError("full");
  };
  SaySnapshot(LogIndex(80));
  EXPECT_EQ(state_.applied, LogIndex(90));
}

// Server 3 needs a record that has rotted since the leader applied it. Were it needed for the quorum, no snapshot would
// ever become due.
class RotUnderTheLeader : public NodeTest {
 protected:
  RotUnderTheLeader() {
    Start(HundredEntries(&log_));
    Up(2);
    Up(3);
    Lead();
    log_.rotten = LogIndex(50);
    consensus::Message behind = From(3, MessageType::kAppendReply, node_->term());
    behind.match = LogIndex(49);
    Say(3, std::move(behind));
    Run(absl::Milliseconds(100));
  }

  bool PeerWaits() { return node_->Status().core.peers.back().needs_snapshot; }
  void EndWrite(size_t number, absl::Status status) {
    ASSERT_EQ(snapshots_.writes.size(), number + 1);
    snapshots_.writes[number](std::move(status));
    Run(absl::Milliseconds(20));
  }
};

TEST_F(RotUnderTheLeader, ASnapshotIsTakenAndSentOnceThereIsRoom) {
  EXPECT_TRUE(PeerWaits()) << "and is not sent the same again and again";
  EndWrite(0, absl::ResourceExhaustedError("full"));
  EXPECT_EQ(transport_.Take<interfaces::SnapshotOffer>().size(), 0u);
  EndWrite(1, absl::OkStatus());
  EXPECT_EQ(transport_.Take<interfaces::SnapshotOffer>().size(), 1u);
}

TEST_F(RotUnderTheLeader, WithoutRoomForASnapshotItHandsOver) {
  EndWrite(0, absl::ResourceExhaustedError("full"));
  EXPECT_EQ(node_->Status().core.transfer_target, ServerId(0)) << "there is the reserve";
  EndWrite(1, absl::ResourceExhaustedError("full"));
  EXPECT_EQ(node_->Status().core.transfer_target, ServerId(2));
}

TEST_F(NodeTest, TheCoreHearsOfTheEndOfATransferThatANewerOneReplaced) {
  int ended = 0;
  SnapshotSender sender({&executor_, &executor_, &snapshots_, &transport_, 100, StorageId(1), [] { return Term(1); },
                         [&](ServerId, bool) { ++ended; }, nullptr});
  sender.Begin(ServerId(2), snapshots_.newest = LogIndex(10), /*for_core=*/true, {});
  sender.Begin(ServerId(2), snapshots_.newest = LogIndex(20), /*for_core=*/false, {});
  sender.OnPeerDown(ServerId(2));
  EXPECT_EQ(ended, 1);
}

TEST_F(NodeTest, D9ChunksThatAreSlowAreNotSentAgainButLostOnesAre) {
  SnapshotSender sender({&executor_, &executor_, &snapshots_, &transport_, 100, StorageId(1), [] { return Term(1); },
                         [](ServerId, bool) {}, nullptr});
  snapshots_.chunk = interfaces::SnapshotChunk();
  absl::Duration now;
  sender.Begin(ServerId(2), snapshots_.newest = LogIndex(10), /*for_core=*/true, now);
  const uint64_t id = transport_.Take<interfaces::SnapshotOffer>().at(0).second.id;
  // Returns the number of chunks that are sent in answer.
  const auto report = [&](uint64_t next_chunk, absl::Duration after) {
    sender.Tick(now += after);
    sender.OnProgress(ServerId(2), {id, next_chunk, interfaces::SnapshotProgress::State::kReceiving}, now);
    Run(absl::Milliseconds(10));
    return transport_.Take<interfaces::SnapshotData>().size();
  };
  ASSERT_EQ(report(0, {}), 8u);
  for (uint64_t chunk = 1; chunk < 8; ++chunk) EXPECT_EQ(report(chunk, absl::Seconds(3)), 0u) << chunk;
  EXPECT_EQ(report(8, absl::Seconds(3)), 8u);
  EXPECT_EQ(report(8, {}), 0u) << "the answer to an offer that had waited behind the chunks";
  EXPECT_EQ(report(8, absl::Seconds(3)), 8u) << "the answer to a new offer";
}

TEST_F(NodeTest, WhoIsAskedForAnAppliedRecordThatHasRottedTakesASnapshot) {
  consensus::RecoveredLog recovered = HundredEntries(&log_);
  recovered.commit = LogIndex(90);
  Start(std::move(recovered));
  Up(3);
  for (uint64_t index : {91, 90}) {
    log_.rotten = LogIndex(index);
    Say(3, interfaces::RepairRequest{LogIndex(index), Term(1)});
    Run(absl::Milliseconds(100));
    EXPECT_EQ(snapshots_.writes.size(), index == 90 ? 1u : 0u);
  }
}

}  // namespace
}  // namespace synod::node
