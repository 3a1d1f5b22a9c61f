// Z5: the learner protocol against a scripted leader, the threads that speak it, and the pauses between snapshots.
#include "coordinator/migration/zkobserver/learner.h"

#include <gtest/gtest.h>

#include "coordinator/migration/zkobserver/backoff.h"
#include "coordinator/migration/zkobserver/votes.h"
#include "tests/support/eventually.h"
#include "tests/support/loopback_server.h"

namespace synod::zkobserver {
namespace {

using enum PacketType;
using testing::LoopbackServer;
constexpr int64_t kOne = int64_t{1} << 32, kTwo = int64_t{2} << 32;

std::string Text(const std::string& text) { return Int(static_cast<int32_t>(text.size())) + text; }
std::string Header(int64_t zxid, int32_t type) { return Long(zxid) + Int(0) + Long(zxid) + Long(0) + Int(type); }
// It creates a session whose id is its zxid.
std::string SessionTxn(int64_t zxid) { return Header(zxid, -10) + Int(4000); }
std::string Inform(int64_t zxid) { return EncodePacket(kInform, zxid, SessionTxn(zxid)); }
std::string Pair(int64_t zxid) { return EncodePacket(kProposal, zxid, SessionTxn(zxid)) + EncodePacket(kCommit, zxid); }
std::string Snap(int64_t zxid) {
  const std::string root = Text("") + Int(-1) + Long(-1) + std::string(60, '\0');
  return EncodePacket(kSnap, zxid) + Int(0) + Int(0) + root + Text("/") + Text("BenWasHere");
}
std::string Diff() { return EncodePacket(kDiff, 0); }
std::string NewLeader(const char* servers = "server.1=0.0.0.0:2888:3888:participant\nversion=0") {
  return EncodePacket(kNewLeader, kTwo, servers);
}
std::string UpToDate() { return EncodePacket(kUpToDate, -1); }

class LearnerTest : public ::testing::Test, public Stream {
 protected:
  absl::Status Read(char* buffer, size_t size) override {
    if (input_.size() < size) return absl::AbortedError("closed");
    input_.erase(0, input_.copy(buffer, size));
    return absl::OkStatus();
  }
  absl::Status Write(std::string_view bytes) override {
    output_ += bytes;
    return absl::OkStatus();
  }
  absl::Status Attach(std::optional<int64_t> zxid, const std::string& script) {
    history_ = {};
    history_.zxid = zxid;
    events_.clear();
    output_.clear();
    input_ = EncodePacket(kLeaderInfo, kTwo, Int(0x10000)) + script;
    learner_.emplace(&options_, SourceServer{-1, "zk1", 2888, 0, "", true}, this, &history_,
                     [this](Event event, size_t) {
                       events_.push_back(std::move(event));
                       return absl::OkStatus();
                     });
    const absl::Status greeted = learner_->Greet();
    return greeted.ok() ? learner_->Synchronize() : greeted;
  }
  absl::Status Feed(const std::string& packet) {
    input_ = packet;
    return learner_->Step();
  }

  ObserverOptions options_;
  History history_;
  std::optional<Learner> learner_;
  std::string input_, output_;
  std::vector<Event> events_;
};

TEST_F(LearnerTest, ASnapshotIsSettledOnlyAtUpToDate) {
  ASSERT_TRUE(Attach({}, Snap(kOne + 5) + Pair(kOne + 5) + NewLeader("") + Inform(kOne + 6) + UpToDate()).ok());
  ASSERT_EQ(events_.size(), 1);
  EXPECT_EQ(std::get<Attached>(events_[0]).image->sessions().size(), 2);
  EXPECT_EQ(history_.zxid, kOne + 6);
  EXPECT_TRUE(Feed(Inform(kTwo + 1)).ok());
  EXPECT_FALSE(Feed(Inform(kTwo + 3)).ok());
  EXPECT_EQ(history_.zxid, kTwo + 1);
}

TEST_F(LearnerTest, ADiffIsHeldBackUntilUpToDateAndRepeatsAreSkipped) {
  const std::string diff = Diff() + Pair(kOne + 2) + Pair(kOne + 3) + Pair(kOne + 3) + NewLeader();
  EXPECT_FALSE(Attach(kOne + 1, diff).ok());
  EXPECT_TRUE(events_.empty());
  EXPECT_EQ(history_.zxid, kOne + 1);
  ASSERT_TRUE(Attach(kOne + 1, diff + UpToDate()).ok());
  EXPECT_EQ(ServerName(std::get<Attached>(events_.at(0)).leader), "server 1 (zk1:2888)");
  EXPECT_EQ(std::get<Commits>(events_.at(1)).txns.size(), 2);
}

TEST_F(LearnerTest, ADiffWithAGapOrAboveTheBufferLeadsToASnapshot) {
  EXPECT_FALSE(Attach(kOne + 1, Diff() + Pair(kOne + 3) + NewLeader() + UpToDate()).ok());
  EXPECT_TRUE(history_.needs_snapshot && !learner_->fatal());
  options_.buffer_bytes = 10;
  EXPECT_TRUE(absl::IsResourceExhausted(Attach(kOne + 1, Diff() + Pair(kOne + 2))));
  EXPECT_TRUE(history_.needs_snapshot);
}

TEST_F(LearnerTest, ASourceThatIsBehindIsFatalUnlessItMayBeDeposed) {
  for (const std::string& script : {EncodePacket(kTrunc, kOne + 3), Snap(kOne + 3) + NewLeader() + UpToDate()}) {
    EXPECT_TRUE(absl::IsDataLoss(Attach(kOne + 9, script)) && learner_->fatal());
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(Attach(kTwo + kOne + 1, "")) && !learner_->fatal());
  EXPECT_TRUE(absl::IsUnavailable(Attach(kOne, EncodePacket(kTrunc, 7))) && history_.needs_snapshot);
}

TEST_F(LearnerTest, AServersIdIsNeverAcknowledgedWith) {
  options_.id = 300;
  EXPECT_FALSE(Attach(kOne, Diff() + EncodePacket(kPing, kOne) + NewLeader("server.300=a:1:2") + UpToDate()).ok());
  EXPECT_TRUE(learner_->fatal());
  EXPECT_EQ(output_, EncodePacket(kObserverInfo, 0, Long(300) + Int(0x10000) + Long(0)) +
                         EncodePacket(kAckEpoch, kOne, Int(-1)));
}

TEST_F(LearnerTest, AReconfigReplacesTheServers) {
  ASSERT_TRUE(Attach(kTwo, Diff() + NewLeader() + UpToDate()).ok());
  const std::string txn =
      Header(kTwo + 1, 16) + Text("/zookeeper/config") + Text("server.1=a:1:2\nserver.2=b:1:2:observer;2181") + Int(-1);
  ASSERT_TRUE(Feed(EncodePacket(kInformAndActivate, kTwo + 1, Long(1) + txn)).ok());
  EXPECT_EQ(history_.servers.at(1), (SourceServer{2, "b", 1, 2, "b:2181", false}));
  EXPECT_EQ(history_.zxid, kTwo + 1);
}

TEST_F(LearnerTest, SyncedCarriesThePingAfterTheAnswerAndPingsNameTheSessions) {
  ASSERT_TRUE(Attach(kTwo, Diff() + NewLeader() + UpToDate()).ok());
  ASSERT_TRUE(learner_->KeepAlive({{-7, 4000}}).ok() && learner_->RequestSync(3, true).ok());
  ASSERT_TRUE(Feed(EncodePacket(kPing, kTwo)).ok() && Feed(EncodePacket(kSync, 0)).ok());
  EXPECT_EQ(events_.size(), 1);
  ASSERT_TRUE(Feed(EncodePacket(kPing, kTwo + 1)).ok());
  EXPECT_EQ(std::get<Synced>(events_.at(1)).proposed_zxid, kTwo + 1);
  EXPECT_TRUE(output_.ends_with(EncodePacket(kPing, kTwo + 1, Long(-7) + Int(4000))));
}

TEST(Observer, ItsThreadDeliversCommitsAndSendsWhatTheCallerAsksFor) {
  const std::string keeps_alive = EncodePacket(kPing, kTwo + 1, Long(-7) + Int(4000));
  const LoopbackServer leader([&](int socket) {
    const auto await = [socket](const std::string& wanted) {
      for (std::string received; !received.ends_with(wanted);) {
        const std::string byte = LoopbackServer::Receive(socket, 1);
        if (byte.empty()) return false;
        received += byte;
      }
      return true;
    };
    LoopbackServer::Send(
        socket, EncodePacket(kLeaderInfo, kTwo, Int(0x10000)) + Diff() + NewLeader("") + UpToDate() + Inform(kTwo + 1));
    if (!await(Int(1) + "/")) return;  // the path of the sync request
    LoopbackServer::Send(socket, EncodePacket(kPing, kTwo + 1));
    if (!await(keeps_alive)) return;
    LoopbackServer::Send(socket, EncodePacket(kSync, 0));
    LoopbackServer::Drain(socket);
  });
  Observer observer({.servers = {{.host = "127.0.0.1", .quorum_port = leader.port()}},
                     .last_zxid = kTwo,
                     .silence_limit = testing::kEventuallyPatience});
  const auto next = [&] { return observer.Next(testing::kEventuallyPatience).value(); };
  EXPECT_EQ(std::get<Attached>(next()).epoch, 2);
  EXPECT_EQ(std::get<Commits>(next()).txns.size(), 1);
  observer.KeepAlive({{-7, 4000}});
  const uint64_t request = observer.RequestSync(/*await_ping=*/false);
  EXPECT_EQ(std::get<Synced>(next()).request, request);
  EXPECT_EQ(observer.leader_zxid(), kTwo + 1);
}

TEST(VotePoll, ASilentServerHoldsUpNeitherTheOthersNorTheEnd) {
  const LoopbackServer silent(LoopbackServer::Drain);
  const LoopbackServer leading([](int socket) {
    LoopbackServer::Send(socket, Int(36) + Int(2) + Long(5) + Long(kTwo) + Long(1) + Long(2));
    LoopbackServer::Drain(socket);
  });
  VotePoll poll(
      {{.host = "127.0.0.1", .election_port = silent.port()}, {.host = "127.0.0.1", .election_port = leading.port()}},
      /*tls=*/static_cast<const tls::Context*>(nullptr));
  std::vector<Vote> votes;
  ASSERT_TRUE(testing::Eventually([&] {
    votes = poll.Await(absl::ZeroDuration());
    return votes[0].state == Vote::State::kSilent && votes[1].answered();
  }));
  EXPECT_EQ(votes[1].state, Vote::State::kLeading);
  EXPECT_EQ(votes[1].leader, 5);
}

TEST(Backoff, SnapshotsGetRarerUntilThereHasBeenNoneForLong) {
  Backoff backoff;
  absl::Duration now;
  for (const int seconds : {1, 4, 16, 64, 256, 300, 300}) {
    backoff.OnSnapshot(now, now);
    EXPECT_EQ(backoff.NextPause(now), absl::Seconds(seconds));
    now += absl::Seconds(seconds);
  }
  now += absl::Hours(1);
  backoff.OnSnapshot(now - absl::Seconds(9), now);
  EXPECT_EQ(backoff.NextPause(now), absl::Seconds(9));
}

}  // namespace
}  // namespace synod::zkobserver
