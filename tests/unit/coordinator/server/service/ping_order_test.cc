// Connections whose pongs keep their place among the replies (S6).
#include "tests/unit/coordinator/server/service/fakes.h"

namespace synod::service::testing {
namespace {

class PingOrder : public ::testing::Test {
 protected:
  using Log = std::vector<std::string>;

  PingOrder() {
    w.Follow(2);
    door.id = w.service.Open(&door, {.numbers_own_writes = false, .address = {}, .pings_in_order = true});
    w.service.Connect(door.id, World::NewSession(absl::Seconds(9)));
    w.ApplyAll();
    w.service.Ping(door.id, 0);  // the next report is not due for a while
    AcknowledgeAll();
    door.Take();
  }
  size_t AcknowledgeAll() {
    const std::vector<LivenessReport> reports = w.Reports();
    for (const LivenessReport& report : reports) w.Acknowledge(report);
    return reports.size();
  }

  FakeDoor door;
  World w;
};

TEST_F(PingOrder, RequestsBehindAPingWaitForOneReportThatIsSentAtOnce) {
  w.service.Ping(door.id, 0);
  EXPECT_TRUE(w.node.sent.empty()) << "a ping alone waits for the interval";
  w.Submit(door, {Read(1, Exists{"/"}), Read(2, Create("/a"))});
  EXPECT_EQ(door.Take(), Log{});
  EXPECT_TRUE(w.node.submitted.empty()) << "its reply could not wait for the pong";
  EXPECT_EQ(AcknowledgeAll(), 1u);
  w.ApplyAll();
  EXPECT_EQ(door.Take(), (Log{"pong 2", "reply 1 Ok", "reply 2 Ok"}));
}

TEST_F(PingOrder, APongWaitsForTheWriteBeforeIt) {
  w.Submit(door, {Read(1, Create("/a"))});
  w.service.Ping(door.id, 0);
  w.Submit(door, {Read(2, Create("/b"))});
  AcknowledgeAll();
  EXPECT_EQ(door.Take(), Log{});
  w.ApplyAll();
  EXPECT_EQ(door.Take(), (Log{"reply 1 Ok", "pong 2", "reply 2 Ok"}));
}

TEST_F(PingOrder, AlternatingPingsAndRequestsDoNotFloodTheLeader) {
  for (uint64_t i = 0; i < 200; ++i) {
    w.service.Ping(door.id, 0);
    w.Submit(door, {Read(i, Exists{"/"})});
  }
  EXPECT_EQ(AcknowledgeAll(), 8u);
  EXPECT_EQ(AcknowledgeAll(), 1u);
  const Log log = door.Take();
  ASSERT_EQ(log.size(), 400u);
  EXPECT_EQ(log[398], "pong 201");
  EXPECT_EQ(log[399], "reply 199 Ok");
}

TEST_F(PingOrder, APingAloneWaitsThroughALongElection) {
  w.LoseLeader();
  w.service.Ping(door.id, 0);
  w.loop.Advance(absl::Seconds(4));  // longer than requests are held
  w.Follow(3);
  AcknowledgeAll();
  EXPECT_EQ(door.Take(), Log{"pong 2"});
}

}  // namespace
}  // namespace synod::service::testing
