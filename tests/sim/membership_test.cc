// Online membership changes, one failure at a time, on simulated servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/roster_lines.h"
#include "tests/sim/sim_server.h"

namespace synod::sim {
namespace {

using ::testing::HasSubstr;
using Ids = std::vector<uint32_t>;
using Answer = std::shared_ptr<std::optional<service::ReconfigureResult>>;

std::vector<node::Seed> VoterSeeds(const Ids& ids) {
  std::vector<node::Seed> seeds;
  seeds.reserve(ids.size());
  for (const uint32_t id : ids) seeds.push_back(SeedOf(id));
  return seeds;
}

class SimulatedMembership : public ::testing::Test {
 protected:
  void SetUp() override { spdlog::set_level(spdlog::level::off); }
  void TearDown() override {
    EXPECT_EQ(invariants_.violation().value_or(""), "");
    for (const auto& [id, server] : servers_) EXPECT_EQ(server->fatal().value_or(""), "");
  }

  void Start(const Ids& ids, const Ids& file) {
    for (const uint32_t id : ids) {
      EnableReconfig(VoterSeeds(file), &options_);
      servers_[id] = std::make_unique<SimServer>(&world_, &network_, &invariants_, &truth_, ServerId(id), options_);
      servers_[id]->Start();
    }
  }
  void Form(const Ids& ids) {
    Start(ids, ids);
    ASSERT_TRUE(Until([&] { return std::all_of(ids.begin(), ids.end(), [&](auto id) { return Ready(id); }); }));
  }
  bool Until(const std::function<bool()>& done, absl::Duration most = absl::Seconds(10)) {
    for (const absl::Duration end = world_.now() + most; !done();) {
      if (world_.now() >= end || !world_.Step()) return false;
    }
    return true;
  }
  void Pass(absl::Duration time) {
    Until([] { return false; }, time);
  }

  service::Service& At(uint32_t id) { return *servers_.at(id)->endpoint()->service; }
  bool Ready(uint32_t id) { return At(id).Status().ready; }
  uint32_t Leader() {
    for (const auto& [id, server] : servers_) {
      if (server->up() && server->node()->leading()) return id;
    }
    return 0;
  }
  // The voters of a server's configuration.
  Ids Voters(uint32_t id) {
    Ids voters;
    const node::NodeStatus status = servers_.at(id)->node()->Status();
    for (const consensus::Member& member : status.configuration.members) {
      if (member.role == consensus::MemberRole::kVoter) voters.push_back(member.identity.server.value());
    }
    return voters;
  }
  Answer Ask(uint32_t id, const Ids& target, bool administrator = true) {
    auto answer = std::make_shared<Answer::element_type>();
    service::ReconfigureRequest request;
    request.change.members = LinesOf(VoterSeeds(target));
    request.administrator = administrator;
    At(id).Reconfigure(request, [answer](const service::ReconfigureResult& result) { *answer = result; });
    return answer;
  }
  service::ReconfigureResult Await(const Answer& answer) {
    EXPECT_TRUE(Until([&] { return answer->has_value(); }, absl::Seconds(40)));
    return answer->value_or(service::ReconfigureResult{.unavailable = true, .message = "no answer"});
  }
  void Change(uint32_t id, const Ids& target) {
    const service::ReconfigureResult result = Await(Ask(id, target));
    ASSERT_THAT(result.config, HasSubstr(LinesOf(VoterSeeds(target)) + "\nversion=")) << result.message;
  }
  bool Writes(uint32_t id) {
    auto reply = std::make_shared<std::optional<service::ErrorCode>>();
    service::CallRequest call;
    call.request.operation = service::CreateOp{.path = "/n", .data = "x", .on_existing = service::OnExisting::kSet};
    At(id).Call(std::move(call), [reply](const service::Reply& r) { *reply = r.error; });
    return Until([&] { return reply->has_value(); }) && **reply == service::ErrorCode::kOk;
  }

  ServerOptions options_;
  World world_{1};
  SimNetwork network_{&world_};
  consensus::Invariants invariants_;
  EventTruth truth_{&world_, options_.watch_window_bytes};
  std::map<uint32_t, std::unique_ptr<SimServer>> servers_;
};

TEST_F(SimulatedMembership, GrowsAndShrinksWithoutItsLeaderAndCommitsNeverPauseFor100Ms) {  // M1, M2, M4
  options_.sync_delay_max = absl::Microseconds(200);  // so that the disk's rare stalls are short
  Form({1});
  Start({2, 3, 4, 5}, {1, 2, 3, 4, 5});
  Pass(absl::Seconds(1));
  EXPECT_FALSE(servers_[2]->node()->Status().started) << "it waits to be added";
  absl::Duration last = world_.now(), longest;
  Zxid highest;
  for (const Ids& target : {Ids{1, 2, 3}, Ids{1, 2, 3, 4, 5}, Ids{3, 4, 5}}) {
    const Answer answer = Ask(1, target);
    absl::Duration next_write;
    ASSERT_TRUE(Until([&] {
      if (world_.now() >= next_write) {
        next_write = world_.now() + absl::Milliseconds(5);
        service::CallRequest call;
        call.request.operation = service::CreateOp{.path = "/n"};
        At(target.size() == 3 && target[0] == 3 ? 3 : 1).Call(std::move(call), [](const service::Reply&) {});
      }
      for (const auto& [id, server] : servers_) {
        if (server->state_machine()->last_zxid() <= highest) continue;
        highest = server->state_machine()->last_zxid();
        longest = std::max(longest, world_.now() - std::exchange(last, world_.now()));
      }
      return answer->has_value();
    }));
    ASSERT_EQ((*answer)->message, "");
    EXPECT_EQ(Voters(Leader()), target);
  }
  EXPECT_LT(longest, absl::Milliseconds(100));
  Pass(absl::Seconds(1));
  EXPECT_EQ(servers_[3]->node()->Status().configuration.members.size(), 3u);
  EXPECT_TRUE(At(1).Status().removed && !Ready(1) && !Writes(1));
  const Zxid when_removed = At(1).Status().zxid;
  EXPECT_TRUE(Writes(3));
  Pass(absl::Seconds(1));
  EXPECT_EQ(At(1).Status().zxid, when_removed) << "a removed server receives no log";
  Change(4, {1, 3, 4, 5});
  EXPECT_EQ(Voters(Leader()), (Ids{1, 3, 4, 5}));
  EXPECT_TRUE(Until([&] { return Ready(1); }) && Writes(1));
}

TEST_F(SimulatedMembership, AMistypedSecondServerIsWithdrawnAndStopsNothing) {  // M3, M5
  Form({1});
  EXPECT_EQ(Await(Ask(1, {1, 2}, /*administrator=*/false)).error, roster::Error::kNoAuth);
  const Answer first = Ask(1, {1, 2});
  Pass(absl::Seconds(25));
  EXPECT_TRUE(Writes(1));
  EXPECT_EQ(At(1).Roster().servers.at(1).state, "pending");
  EXPECT_EQ(Await(Ask(1, {1, 3})).error, roster::Error::kReconfigInProgress);
  EXPECT_THAT(Await(first).message, HasSubstr("withdrawn"));
  Pass(absl::Milliseconds(20));
  EXPECT_EQ(At(1).Roster().servers.size(), 1u);
}

TEST_F(SimulatedMembership, ALiveVoterIsNotRemovedWhileAnotherIsDown) {  // M3
  Form({1, 2, 3});
  Change(1, {1, 2, 3});
  servers_[3]->Crash();
  ASSERT_TRUE(Until([&] { return Leader() != 0; }));
  EXPECT_THAT(Await(Ask(1, {1, 3})).message, HasSubstr("withdrawn"));
  EXPECT_EQ(Voters(1), (Ids{1, 2, 3}));
  EXPECT_TRUE(Writes(2));
}

TEST_F(SimulatedMembership, ADeadServerIsReplacedByTheFirstChangeAndAPendingOneVotesOnceItRuns) {  // M3, M9
  Form({1, 2, 3});
  servers_[3]->Crash();
  ASSERT_TRUE(Until([&] { return Leader() != 0; }));
  EXPECT_THAT(Await(Ask(1, {1, 2, 3, 4})).message, HasSubstr("server 3 is not connected"));
  EXPECT_EQ(At(1).Status().state_machine_version, 1u);
  Change(1, {1, 2, 4});
  Pass(absl::Milliseconds(100));
  EXPECT_EQ(Voters(1), (Ids{1, 2}));
  EXPECT_EQ(At(1).Status().pending_servers, 1u);
  Start({4}, {1, 4});
  EXPECT_TRUE(Until([&] { return Voters(1) == Ids{1, 2, 4}; }));
  servers_[3]->Start();
  EXPECT_TRUE(Until([&] { return At(3).Status().removed; })) << "it learns of its removal from a peer (M6)";
}

TEST_F(SimulatedMembership, AChangeThatStallsAfterVotesMovedIsSuperseded) {  // M1, M5
  Form({1, 2, 3});
  Start({4, 5}, {1, 2, 3, 4, 5});
  const Answer first = Ask(1, {1, 4, 5});
  const uint32_t leader = Leader();
  ASSERT_TRUE(Until([&] { return Voters(leader).size() == 4; }));
  servers_[4]->Crash();
  servers_[5]->Crash();
  ASSERT_TRUE(Until([&] { return At(2).Roster().stalled; }, absl::Seconds(35)));
  EXPECT_FALSE(first->has_value());
  Change(2, {1, 2, 3});
  EXPECT_TRUE(Await(first).unavailable);
  EXPECT_EQ(Voters(Leader()), (Ids{1, 2, 3}));
}

TEST_F(SimulatedMembership, AVoterThatWasAwayFollowsAnUnknownLeaderAndNoFileUndoesTheChange) {  // M6, D10
  Form({1, 2, 3});
  Change(1, {1, 2, 3});
  servers_[3]->Crash();
  Start({4, 5}, {1, 2, 4, 5});
  ASSERT_TRUE(Until([&] { return Leader() != 0; }));
  Change(1, {3, 4, 5});
  servers_[1]->Crash();
  servers_[2]->Crash();
  servers_[3]->Start();
  ASSERT_TRUE(Until([&] { return Ready(3) && Voters(3) == Ids{3, 4, 5}; }));
  servers_[3]->Crash();
  servers_[3]->Wipe();
  servers_[3]->Start();
  ASSERT_TRUE(Until([&] { return servers_[4]->node()->Status().configuration.IsVoter(servers_[3]->identity()); }));
  Pass(absl::Seconds(1));
  servers_[Leader()]->node()->TransferLeadership(ServerId(3));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Leader(), 3u);
  EXPECT_EQ(servers_[3]->state_machine()->Setting("membership"), LinesOf(VoterSeeds({3, 4, 5})));
}

TEST_F(SimulatedMembership, AServerIsReadyOnlyWhenTheSettingsAreInForce) {  // L9
  Start({1, 2, 3}, {1, 2, 3});
  ASSERT_TRUE(Until([&] {
    for (const auto& [id, server] : servers_) {
      if (Ready(id) && !server->state_machine()->Setting("membership")) return true;
    }
    return Ready(1) && Ready(2) && Ready(3);
  }));
  for (const auto& [id, server] : servers_)
    EXPECT_EQ(server->state_machine()->Setting("membership"), LinesOf(VoterSeeds({1, 2, 3}))) << id;
}

TEST_F(SimulatedMembership, AStoppingLeaderHandsOverToAServerThatStillRuns) {  // R12
  options_.sync_delay_max = absl::Microseconds(200);
  Form({1, 2, 3, 4, 5});
  Pass(absl::Seconds(1));
  const uint32_t leader = Leader(), stopped = leader == 1 ? 2 : 1;
  servers_[stopped]->Kill();
  servers_[leader]->node()->PrepareStop([] {});  // before it has noticed
  ASSERT_EQ(servers_[leader]->node()->Status().core.transfer_target, ServerId(stopped));
  ASSERT_TRUE(Until([&] { return Leader() != 0 && Leader() != leader; }, absl::Milliseconds(100)));
  EXPECT_EQ(servers_[Leader()]->node()->TransferLeadership(ServerId(stopped)), consensus::ProposeResult::kInvalid);
}

TEST_F(SimulatedMembership, ALeaderWhoseDiskHangsReleasesItsClientsWithoutTouchingTheDisk) {  // L8
  options_.sync_delay_max = absl::Microseconds(200);
  Form({1, 2, 3});
  Pass(absl::Seconds(1));
  const uint32_t hung = Leader();
  const Term term = servers_[hung]->node()->term();
  servers_[hung]->HangSync(absl::Seconds(8));
  ASSERT_TRUE(Writes(hung));
  const uint64_t syncs = servers_[hung]->syncs();
  Pass(absl::Seconds(2));
  EXPECT_TRUE(Writes(hung)) << "the followers commit without it";
  Pass(absl::Milliseconds(1500));
  EXPECT_THAT(At(hung).Status().refusal, HasSubstr("log sync hangs"));
  Pass(absl::Seconds(2));
  EXPECT_FALSE(Ready(hung));
  EXPECT_EQ(servers_[hung]->syncs(), syncs);
  EXPECT_EQ(servers_[hung]->node()->term(), term);
  EXPECT_TRUE(Writes(hung % 3 + 1));
  ASSERT_TRUE(Until([&] { return Ready(hung); }));
  EXPECT_TRUE(Writes(hung));
}

}  // namespace
}  // namespace synod::sim
