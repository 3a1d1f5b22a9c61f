// The loop itself, with a toy below and above it: one node of three, its peers played by the test.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "coordinator/base/crc32c.h"
#include "coordinator/raft/node/node.h"
#include "tests/unit/coordinator/raft/node/toys.h"

namespace synod::node {

using consensus::Identity;
using consensus::MessageType;

class NodeTest : public ::testing::Test {
 protected:
  NodeTest() : clock_(&executor_) { Start({}); }

  static Identity Id(uint32_t server) { return {ServerId(server), StorageId(server * 11)}; }
  void Start(consensus::RecoveredLog recovered) {
    NodeConfig config;
    config.core.self = Id(1);
    NodeStart start;
    start.ensemble = EnsembleId(7);
    start.empty = false;
    start.recovered = std::move(recovered);
    start.recovered.snapshot_configuration = All();
    for (uint32_t i = 1; i <= 3; ++i) config.seeds.push_back({ServerId(i), consensus::MemberRole::kVoter, "h"});
    NodeDependencies deps;
    deps.loop = &executor_;
    deps.worker = &executor_;
    deps.clock = &clock_;
    deps.random = Random(1);
    deps.log = &log_;
    deps.snapshots = &snapshots_;
    deps.transport = &transport_;
    deps.state_machine = &state_;
    deps.observer = &observer_;
    deps.save_founding = [](EnsembleId, const consensus::Configuration&) { return absl::OkStatus(); };
    deps.save_history = save_history_;
    deps.make_raise_version = [](uint32_t version) { return "raise " + std::to_string(version); };
    deps.release_reserve = [this] { return reserves_released_++ == 0; };
    deps.fatal = [](absl::Status status) { FAIL() << status; };
    node_ = std::make_unique<Node>(config, std::move(deps), std::move(start));
    node_->Start();
  }
  static consensus::Configuration All() {
    consensus::Configuration all;
    for (uint32_t i = 1; i <= 3; ++i) all.members.push_back({Id(i), consensus::MemberRole::kVoter, "h"});
    return all;
  }

  void Run(absl::Duration time) {
    absl::Duration end = executor_.now() + time;
    while (executor_.now() < end && executor_.RunOne()) {
    }
  }
  static interfaces::PeerHello HelloOf(uint32_t server) {
    interfaces::PeerHello hello;
    hello.identity = Id(server);
    hello.ensemble = EnsembleId(7);
    hello.empty = false;
    return hello;
  }
  void Up(uint32_t server) {
    node_->OnPeerUp(HelloOf(server));
    Run(absl::Milliseconds(20));
  }
  void Say(uint32_t server, interfaces::PeerMessage message) {
    node_->OnPeerMessage(Id(server), std::move(message));
    Run(absl::Milliseconds(20));
  }
  consensus::Message From(uint32_t server, MessageType type, Term term) {
    consensus::Message message;
    message.type = type;
    message.from = Id(server);
    message.to = ServerId(1);
    message.term = term;
    return message;
  }
  // Server 2 leads in `term` and says so.
  void Follow(Term term) { Say(2, From(2, MessageType::kAppend, term)); }
  // Server 2 sends its snapshot, which holds nothing.
  void SaySnapshot(LogIndex index) {
    interfaces::SnapshotOffer offer;
    offer.id = 5;
    offer.term = Term(1);
    offer.meta.index = index;
    offer.meta.term = Term(1);
    offer.meta.configuration = All();
    Say(2, offer);
    interfaces::SnapshotData all;
    all.id = 5;
    all.chunk.checksum = Crc32c("");
    all.chunk.last = true;
    Say(2, std::move(all));
  }

  // Until this node leads, with an entry of its term applied: server 2 grants every vote and acknowledges every append.
  void Lead() {
    for (int round = 0; round < 300 && !node_->LeadingAndCaughtUp(); ++round) {
      Run(absl::Milliseconds(10));
      log_.FinishSync();
      for (auto& [to, message] : transport_.Take<consensus::Message>()) {
        if (to == ServerId(2)) Answer(message);
      }
    }
    ASSERT_TRUE(node_->LeadingAndCaughtUp());
  }
  void Answer(const consensus::Message& message) {
    consensus::Message reply = From(2, MessageType::kAppendReply, message.term);
    if (message.type == MessageType::kPreVote) reply.type = MessageType::kPreVoteReply;
    if (message.type == MessageType::kVote) reply.type = MessageType::kVoteReply;
    if (message.type == MessageType::kAppend) {
      reply.match = message.entries.empty() ? message.log_end.index : message.entries.back().index;
      reply.read_round = message.read_round;
    }
    node_->OnPeerMessage(Id(2), std::move(reply));
  }

  sim::TestExecutor executor_;
  ExecutorClock clock_;
  ToyLog log_;
  ToySnapshots snapshots_;
  ToyTransport transport_;
  ToyState state_;
  Observer observer_;
  int reserves_released_ = 0;
  std::function<absl::Status(const std::string&)> save_history_;  // for the next Start
  std::unique_ptr<Node> node_;
};

}  // namespace synod::node
