// Z4: a mirroring ensemble is closed.
#include <optional>
#include <string>
#include <utility>

#include "coordinator/server/service/leader/founding_gate.h"
#include "tests/unit/coordinator/server/service/watch_fakes.h"

namespace synod::service::testing {
namespace {

// As given out by ZooKeeper's server 100, so it looks like the id of a read-only session.
constexpr SessionId kMirroredSession{int64_t{100} << 56 | 7};
constexpr statemachine::MirrorPosition kMirroredUpTo{Zxid(0x500000009), 42};

class Mirrored : public ::testing::Test {
 protected:
  absl::StatusCode Do(statemachine::Operation operation) {
    absl::StatusCode code = absl::StatusCode::kUnknown;
    w.service.Mirror(std::move(operation),
                     [&](const absl::StatusOr<MirrorDescription>& done) { code = done.status().code(); });
    w.loop.Run();
    w.ApplyAll();
    return code;
  }
  // One session with a timeout of a second, and a container that is due for removal.
  statemachine::MirrorBatchOp Batch(bool finishing) {
    statemachine::MirrorBatchOp batch;
    batch.generation = 1;
    batch.sequence = ++sequence;
    batch.sessions.push_back({kMirroredSession, 1000, std::string(16, 'p')});
    statemachine::MirroredZnode& container = batch.znodes.emplace_back();
    container.path = "/container";
    container.fields.czxid = container.fields.mzxid = container.fields.pzxid = Zxid(5);
    container.fields.children_created = 1;
    container.fields.container = true;
    batch.position = kMirroredUpTo;
    batch.finishing = finishing;
    return batch;
  }
  static statemachine::BeginMirrorOp Begin() { return {"zk:2888", 9}; }
  static statemachine::FinishMirrorOp Finish() { return {1, kMirroredUpTo, kMirroredUpTo.zxid}; }
  void Mirror(bool finishing) {
    ASSERT_EQ(Do(Begin()), absl::StatusCode::kOk);
    ASSERT_EQ(Do(Batch(finishing)), absl::StatusCode::kOk);
  }
  FakeDoor& Resume(Zxid seen = kMirroredUpTo.zxid) {
    ConnectRequest request = World::NewSession();
    request.session = kMirroredSession;
    request.password = std::string(16, 'p');
    request.last_zxid = seen;
    return w.Connect(request, /*native=*/false);
  }

  World w;
  uint64_t sequence = 0;
};

TEST_F(Mirrored, ClientsAreTurnedAwayButNeverExpired) {
  w.Lead();
  FakeDoor& before = w.Connect();
  FakeStream stream;
  OpenStream(&w, &stream, Watching("/", true));
  Mirror(/*finishing=*/false);
  for (FakeDoor* door : {&before, &Resume(), &w.Connect()}) EXPECT_EQ(door->closed, CloseReason::kNoQuorum);
  EXPECT_EQ(stream.end, WatchEnd::kNoQuorum);
  EXPECT_THAT(w.service.Status().refusal, ::testing::HasSubstr("mirroring ZooKeeper at zk:2888 (zxid 0x500000009)"));
}

TEST_F(Mirrored, NothingExpiresUntilAFullTimeoutAfterTheFinish) {
  w.Lead();
  Mirror(/*finishing=*/false);
  w.loop.Advance(absl::Seconds(70));
  EXPECT_TRUE(w.node.submitted.empty());
  ASSERT_EQ(Do(Finish()), absl::StatusCode::kOk);
  w.loop.Advance(absl::Milliseconds(900));
  w.ApplyAll();
  EXPECT_EQ(w.machine.sessions().count(), 1u);
  w.loop.Advance(absl::Seconds(70));
  w.ApplyAll();
  EXPECT_EQ(w.machine.sessions().count(), 0u);
  EXPECT_FALSE(w.machine.tree().HasUserZnodes());
}

TEST_F(Mirrored, ImportedSessionsOutliveTheFoundingWait) {
  w.Lead();
  w.Connect();
  w.ApplyOther(statemachine::SetSettingOp{std::string(FoundingGate::kSetting), "2 0"});
  w.loop.Advance(absl::Seconds(20));
  w.ApplyOther(statemachine::SetSettingOp{std::string(FoundingGate::kSetting), ""});
  w.loop.Advance(absl::Seconds(5));
  EXPECT_TRUE(w.node.submitted.empty());
  w.loop.Advance(absl::Seconds(2));
  w.ApplyAll();
  EXPECT_EQ(w.machine.sessions().count(), 0u);
}

TEST_F(Mirrored, HandshakesWaitForTheCutOverForALimitedTime) {
  w.Follow(2);
  Mirror(/*finishing=*/true);
  FakeDoor& early = Resume();
  w.loop.Advance(absl::Milliseconds(900));
  EXPECT_FALSE(early.closed);
  w.loop.Advance(absl::Milliseconds(200));
  EXPECT_EQ(early.closed, CloseReason::kNoQuorum);
  FakeDoor& abandoned = Resume();
  ASSERT_EQ(Do(Batch(/*finishing=*/false)), absl::StatusCode::kOk);
  EXPECT_EQ(abandoned.closed, CloseReason::kNoQuorum);
  ASSERT_EQ(Do(Batch(/*finishing=*/true)), absl::StatusCode::kOk);
  FakeDoor& held = Resume();
  ASSERT_EQ(Do(Finish()), absl::StatusCode::kOk);
  w.ApplyAll();
  EXPECT_EQ(held.connected.session, kMirroredSession);
  EXPECT_EQ(held.connected.timeout, absl::Seconds(6));
}

TEST_F(Mirrored, AFollowerThatHasNotAppliedTheBeginDoesNotExpireASession) {
  w.Follow(2);
  w.node.answer_barriers = false;
  FakeDoor& door = Resume(Zxid(0));
  EXPECT_FALSE(door.closed);
  World leader;
  statemachine::Command begin;
  begin.operation = Begin();
  begin.version = statemachine::kMigrationVersion;
  leader.Apply(begin);
  Install(&w, &leader);
  w.node.AnswerBarriers(true);
  EXPECT_EQ(door.closed, CloseReason::kNoQuorum);
}

TEST_F(Mirrored, ACallThatIsBoundToFailIsNotLogged) {
  w.Lead();
  w.ApplyOther(Create("/taken"));
  EXPECT_EQ(Do(Begin()), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Do(Batch(false)), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(w.machine.last_zxid(), Zxid(1));
}

}  // namespace
}  // namespace synod::service::testing
